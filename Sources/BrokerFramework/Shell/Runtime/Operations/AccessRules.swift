import BrokerHTTP
import BrokerPluginAPI
import BrokerPrimitives

/// Who may see what over HTTP.
struct AccessRules: Sendable {
    private let token: [UInt8]?
    /// Whether only this machine reaches the listener.
    private let isLocal: Bool
    private static let localNames: Set<String> = ["localhost", "127.0.0.1", "[::1]"]

    init(token: String?, listener: Endpoint) {
        // An empty one, as templates leave it, everybody would have.
        self.token = token.flatMap { $0.isEmpty ? nil : Array($0.utf8) }
        isLocal = listener.isLoopback || listener.host.hasPrefix("127.")
    }

    /// Whether a client may see more than whether the broker is well.
    func knows(_ request: HTTPRequest) -> Bool {
        guard let token else { return !isLocal || Self.isOwnName(request.host) }
        // A page cannot send headers with a WebSocket.
        return ConstantTime.areEqual(Array((request.token ?? request.query["token"] ?? "").utf8), token)
    }

    /// Whether somebody may come to the brokers' listeners by way of the console, which others may not even reach.
    func admit(_ request: HTTPRequest, to console: ConsoleDoor) -> Bool {
        token == nil ? console.isGuardedByLogin || isLocal && Self.localNames.contains(request.host) : knows(request)
    }

    /// A foreign page can have any name lead here (DNS rebinding), but it is not at `localhost`, nor at an address of ours.
    private static func isOwnName(_ host: String) -> Bool {
        host == "localhost" || host.hasPrefix("[") || host.allSatisfy("0123456789.".contains)
    }
}
