import BrokerPluginAPI

/// How far a connection has come with its client: what is to be done next. A pure value.
struct Session: Sendable {
    enum Stage: Hashable, Sendable {
        /// The client and the listener agree on keys; there are no requests yet.
        case handshaking
        /// Only requests to log in are served.
        case authenticating
        /// The client has shown all that the listener wants to see: a principal is to be found for it.
        case authenticated
        /// Every request is served.
        case open
    }

    private(set) var stage: Stage
    /// What is known of the connection by now.
    private(set) var facts: AuthenticationContext
    /// When the client must have logged in again, in monotonic milliseconds; nil for never (KIP-368).
    private(set) var end: Int64?

    init(_ facts: AuthenticationContext) {
        self.facts = facts
        stage = facts.securityProtocol.usesTLS ? .handshaking : Self.stage(afterHandshake: facts)
    }

    private static func stage(afterHandshake facts: AuthenticationContext) -> Stage {
        facts.securityProtocol.usesSASL ? .authenticating : .authenticated
    }

    /// The connection is encrypted from now on.
    mutating func handshakeEnded(with client: TLSPeer) {
        guard stage == .handshaking else { return }
        facts.certificate = client.certificate
        if let host = client.requestedHost { facts.localHost = host }
        stage = Self.stage(afterHandshake: facts)
    }

    /// The client has logged in, for the first time or anew. Nobody becomes another user on an open connection: answers
    /// whether it may go on.
    mutating func loggedIn(_ login: SASLLogin, until end: Int64?) -> Bool {
        guard stage != .handshaking, facts.securityProtocol.usesSASL, facts.login.map({ $0.user == login.user }) ?? true
        else { return false }
        facts.login = login
        self.end = end
        stage = .authenticated
        return true
    }

    /// The principal builder has answered.
    mutating func identified() {
        if stage == .authenticated { stage = .open }
    }

    /// Whether the client has not logged in again in time for a request. One that came in time may have had to wait, but
    /// cannot be put by for later.
    func isOver(readAt read: Int64, takenUpAt now: @autoclosure () -> Int64) -> Bool {
        guard let end else { return false }
        return max(read, now() - 60_000) >= end
    }
}
