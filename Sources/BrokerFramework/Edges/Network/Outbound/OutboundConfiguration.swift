package import BrokerPluginAPI
package import BrokerWorld
package import NIOCore
internal import NIOPosix

/// What connections to other nodes share. Times are in milliseconds and more than 0.
package struct OutboundConfiguration: Sendable {
    /// The name this side gives itself in requests.
    package var clientID: String
    /// What it says of its software, as ApiVersions asks.
    package var softwareName: String
    package var softwareVersion: String
    package var connectTimeoutMilliseconds: Int64 = 10_000
    /// How long a request may take, unless it says so itself, before its connection is given up.
    package var requestTimeoutMilliseconds: Int64 = 30_000
    /// The largest answer that is accepted, in bytes.
    package var maximumResponseByteCount = 128 << 20
    /// Has the event loops that the connections live on.
    package var group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    /// What requests time out by; nil for the system's clock.
    package var timers: Timers?
    package var opened: ChannelHook = { _ in }
    package var security = OutboundSecurity()
    /// Whether a connection ends when the name that it was opened by turns out to lead elsewhere.
    package var followsNames = false
    /// For how many milliseconds the other machine may be silent, or take no bytes (RFC 5482; on Linux); 0 leaves that to the system.
    package var userTimeout: Int32 = 0

    package init(clientID: String, softwareName: String, softwareVersion: String) {
        self.clientID = clientID
        self.softwareName = softwareName
        self.softwareVersion = softwareVersion
    }
}

/// How connections to other nodes are protected, and how this side logs in there.
package struct OutboundSecurity: Sendable {
    /// A mechanism that the other side is asked for.
    package struct Login: Sendable {
        /// `SCRAM-SHA-512` for example.
        package var mechanism: String
        package var begin: @Sendable () throws(PluginError) -> any SASLClient

        package init(mechanism: String, begin: @escaping @Sendable () throws(PluginError) -> any SASLClient) {
            self.mechanism = mechanism
            self.begin = begin
        }
    }

    /// Asked for each new connection, since certificates change; nil to encrypt nothing.
    package var encryption: (@Sendable () -> any TLSEndpoint)?
    package var login: Login?
    /// Told of each connection whose other side is not who it should be, or does not let this side in.
    package var turnedAway: @Sendable (OutboundError) -> Void = { _ in }

    package init() {}
}
