public import BrokerModel

/// A way to log in. Its name as a plug-in is the mechanism's in lower case: `scram-sha-512`.
///
/// Configured once for a broker; what differs between listeners stands in ``SASLContext``.
public protocol SASLMechanism: Sendable {
    /// Begins a login at this broker. Must not block.
    ///
    /// - Throws: what is wrong with the options, for the log; the client is told no more than that it did not work.
    func server(for context: SASLContext) throws(PluginError) -> any SASLServer

    /// Begins a login of this process at another node.
    ///
    /// - Parameter options: as in ``SASLContext/options``; `username` and `password` as a rule.
    /// - Throws: what is missing.
    func client(_ options: [String: String]) throws(PluginError) -> any SASLClient
}

extension Plugin where Self: SASLMechanism {
    public static var kind: PluginKind { .saslMechanism }
}

/// What a login begins with.
public struct SASLContext: Sendable {
    /// The connection, whose client has not logged in.
    public var connection: AuthenticationContext
    /// When the login begins.
    public var time: Timestamp
    /// The broker's clock: a client may get its token only when the login has begun. Stands at ``time`` unless it is set.
    public var now: @Sendable () -> Timestamp
    /// What `sasl.jaas.config` sets for the mechanism on this listener, by name.
    public var options: [String: String]
    /// Finds what the cluster keeps of a user for this mechanism; nil if there is no such user.
    public var credential: @Sendable (_ user: String) -> ScramCredential?
    /// Finds a delegation token by its id (KIP-48); nil if there is none that is good.
    public var token: @Sendable (_ id: String) -> DelegationToken?

    public init(
        connection: AuthenticationContext, time: Timestamp, options: [String: String] = [:],
        credential: @escaping @Sendable (_ user: String) -> ScramCredential? = { _ in nil },
        token: @escaping @Sendable (_ id: String) -> DelegationToken? = { _ in nil }
    ) {
        self.connection = connection
        self.time = time
        now = { time }
        self.options = options
        self.credential = credential
        self.token = token
    }
}

/// What somebody else can log in with for a while, on behalf of the user who had it made (KIP-48).
public struct DelegationToken: Hashable, Sendable {
    /// As whom it logs in, without a type in front.
    public var owner: String
    /// What shows that somebody has it; in base64 it is the password.
    public var secret: [UInt8]
    /// When it ends.
    public var expiry: Timestamp

    public init(owner: String, secret: [UInt8], expiry: Timestamp) {
        self.owner = owner
        self.secret = secret
        self.expiry = expiry
    }
}

/// The broker's side of one login.
public protocol SASLServer: Sendable {
    /// Answers the client's next message. May take its time, and ask a server elsewhere; the connection waits.
    ///
    /// - Throws: `PluginError.reject` with what the client is told if it is refused; anything else is for the log alone,
    ///   and closes the connection, so that the client tries again.
    mutating func respond(to message: [UInt8]) async throws(PluginError) -> SASLReply
}

/// What a broker says to a client that logs in.
public enum SASLReply: Hashable, Sendable {
    /// More is to come from the client.
    case challenge([UInt8])
    /// The client is who it says.
    ///
    /// - Parameters:
    ///   - message: the last one to the client; empty where the mechanism has none.
    ///   - expiry: when the client must have logged in again; nil for never.
    ///   - isDelegated: whether the client has shown a delegation token of the user's.
    case success(user: String, message: [UInt8] = [], expiry: Timestamp? = nil, isDelegated: Bool = false)
}

/// The client's side of one login.
public protocol SASLClient: Sendable {
    /// The next message to the server; nil when the login is complete.
    ///
    /// - Parameter challenge: what the server has said; nil for the first message.
    /// - Throws: if the server is not who it should be, or nothing can be said.
    mutating func respond(to challenge: [UInt8]?) async throws(PluginError) -> [UInt8]?
}

/// A mechanism whose users' credentials the cluster keeps (RFC 5802).
public protocol ScramMechanism: SASLMechanism {
    /// What is to be kept of a salted password.
    func credential(saltedPassword: [UInt8], salt: [UInt8], iterations: Int) -> ScramCredential

    /// The password salted, which is all that leaves the client.
    func saltedPassword(_ password: String, salt: [UInt8], iterations: Int) -> [UInt8]

    /// The HMAC of a text with the mechanism's hash function (RFC 2104).
    func authenticationCode(of text: [UInt8], key: [UInt8]) -> [UInt8]
}

/// What a broker keeps of a user's password: enough to check it, too little to log in with (RFC 5802).
public struct ScramCredential: Hashable, Sendable {
    public var salt: [UInt8]
    public var iterations: Int
    public var storedKey: [UInt8]
    public var serverKey: [UInt8]

    public init(salt: [UInt8], iterations: Int, storedKey: [UInt8], serverKey: [UInt8]) {
        self.salt = salt
        self.iterations = iterations
        self.storedKey = storedKey
        self.serverKey = serverKey
    }
}
