/// Where a broker listens.
public struct BrokerAddress: Hashable, Sendable, CustomStringConvertible {
    public var host: String
    public var port: Int

    public init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    /// Reads `host`, `host:port`, `[ipv6]` or `[ipv6]:port`; a listener's name in front (`PLAINTEXT://`) is ignored.
    /// The port is 9092 if left out.
    public init(_ text: some StringProtocol) throws(ClientError) {
        var rest = Substring(text)
        if let name = rest.firstRange(of: "://") { rest = rest[name.upperBound...] }
        var port: Substring?
        if rest.first == "[" {
            guard let end = rest.firstIndex(of: "]") else { throw Self.malformed(text) }
            let after = rest[rest.index(after: end)...]
            rest = rest[rest.index(after: rest.startIndex)..<end]
            if !after.isEmpty {
                guard after.first == ":" else { throw Self.malformed(text) }
                port = after.dropFirst()
            }
        } else if let colon = rest.lastIndex(of: ":"), rest.firstIndex(of: ":") == colon {
            // More than one colon without brackets is an IPv6 address without a port.
            port = rest[rest.index(after: colon)...]
            rest = rest[..<colon]
        }
        guard !rest.isEmpty, let number = UInt16(port ?? "9092"), number > 0 else { throw Self.malformed(text) }
        self.init(host: String(rest), port: Int(number))
    }

    /// Reads addresses separated by commas; at least one.
    public static func list(_ text: String) throws(ClientError) -> [BrokerAddress] {
        let items: [Substring] = text.filter { !$0.isWhitespace }.split(separator: ",")
        guard !items.isEmpty else { throw ClientError(.invalidArgument, "no bootstrap server is given") }
        return try items.map { item throws(ClientError) in try BrokerAddress(item) }
    }

    public var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }

    private static func malformed(_ text: some StringProtocol) -> ClientError {
        ClientError(
            .invalidArgument, "'\(text)' is not an address of a broker; write host:port, localhost:9092 for example")
    }
}
