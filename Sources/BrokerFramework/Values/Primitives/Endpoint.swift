/// Where a node listens, as `NAME://host:port`.
public struct Endpoint: Hashable, Sendable, CustomStringConvertible {
    /// The listener's name, in capitals.
    public var name: String
    /// Empty for every address of the machine.
    public var host: String
    /// 0 to 65535; 0 for a port that the system chooses.
    public var port: Int
    /// Kafka's number of the protocol that is spoken there; 0 for PLAINTEXT.
    public var securityProtocol: Int16

    public init(name: String, host: String, port: Int, securityProtocol: Int16 = 0) {
        self.name = name
        self.host = host
        self.port = port
        self.securityProtocol = securityProtocol
    }

    /// Reads `NAME://host:port`; an IPv6 host stands in brackets. Nil for anything else.
    public init?(_ text: String) {
        guard let mark = text.firstRange(of: "://"), let colon = text.lastIndex(of: ":"), colon >= mark.upperBound,
            let port = Int(text[text.index(after: colon)...]), (0...65535).contains(port)
        else { return nil }
        let name = text[..<mark.lowerBound].uppercased()
        var host = text[mark.upperBound..<colon]
        if host.hasPrefix("["), host.hasSuffix("]") { host = host.dropFirst().dropLast() }
        guard !name.isEmpty else { return nil }
        self.init(name: name, host: String(host), port: port)
    }

    /// `host:port`, as an address is written.
    public var address: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }

    /// Whether it stands for all addresses of the machine, so that nobody can connect to it.
    package var hasEveryAddress: Bool { ["", "0.0.0.0", "::", "[::]"].contains(host) }

    /// Whether it means another machine to each who hears it.
    package var isLoopback: Bool { host == "localhost" || host == "127.0.0.1" || host == "::1" }

    public var description: String { "\(name)://\(address)" }
}

extension [Endpoint] {
    /// Only that of a listener, if it is among them: Kafka writes them down in any order.
    package func preferring(_ listener: String) -> Self { first { $0.name == listener }.map { [$0] } ?? self }
}
