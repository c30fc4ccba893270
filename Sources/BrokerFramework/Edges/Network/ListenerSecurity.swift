package import BrokerPluginAPI
package import BrokerWorld
package import NIOCore

/// How a listener protects its connections.
package struct ListenerSecurity: Sendable {
    package var securityProtocol = SecurityProtocol.plaintext
    /// What a new connection is encrypted with; asked each time, since certificates change.
    package var encryption: @Sendable () -> (any TLSEndpoint)? = { nil }
    /// Looks after the logins; nil where there are none.
    package var logins: (any LoginHandler)?
    /// Hears why a client is turned away before it is served.
    package var turnedAway: @Sendable (String, AuthenticationContext) -> Void = { _, _ in }

    package static let plaintext = ListenerSecurity()

    package init() {}
}

/// Answers what clients say to log in.
package protocol LoginHandler: Sendable {
    /// The largest message of a client that has not logged in, in bytes.
    var maximumFrameByteCount: Int { get }

    /// Where it is asked: strangers at one listener hold up no login at another.
    var threads: TaskThreads { get }

    /// Takes a login one step further. The connection waits.
    func answer(
        _ frame: ByteBuffer, from connection: AuthenticationContext, _ progress: inout LoginProgress
    ) async -> LoginStep
}

/// How far a client's login has come.
package struct LoginProgress: Sendable {
    /// The mechanism that was agreed on, and this side of it.
    package struct Exchange: Sendable {
        package var mechanism: String
        package var server: any SASLServer
        /// Whether its messages come without a request around them, as after SaslHandshake in version 0.
        package var isBare: Bool
        /// In monotonic milliseconds.
        package var deadline: Int64

        package init(mechanism: String, server: any SASLServer, isBare: Bool, deadline: Int64) {
            self.mechanism = mechanism
            self.server = server
            self.isBare = isBare
            self.deadline = deadline
        }
    }

    package var exchange: Exchange?
}

/// What becomes of a step.
package enum LoginStep: Sendable {
    case answer(OutboundFrame)
    /// The client is who it says.
    ///
    /// - Parameter end: when it must have logged in again, in monotonic milliseconds; nil for never.
    case success(SASLLogin, until: Int64?, OutboundFrame)
    /// The connection is closed after the answer, if there is one.
    case refusal(OutboundFrame?)
}
