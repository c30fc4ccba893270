public import BrokerModel
public import NIOCore

/// Encrypts connections with TLS: those of listeners, and those to other nodes. A broker uses the first one it has.
public protocol TLSProvider: Sendable {
    /// Makes what a listener encrypts its connections with. May read files.
    ///
    /// - Throws: what is wrong with the settings, for the user who sets them.
    func server(_ settings: TLSSettings) throws(PluginError) -> any TLSEndpoint

    /// Makes what connections to others are encrypted with. May read files.
    ///
    /// - Throws: what is wrong with the settings, for the user who sets them.
    func client(_ settings: TLSSettings) throws(PluginError) -> any TLSEndpoint
}

extension Plugin where Self: TLSProvider {
    public static var kind: PluginKind { .tlsProvider }
}

/// One side of encrypted connections, with its certificates read.
public protocol TLSEndpoint: Sendable {
    /// Encrypts a new channel. Called on its event loop, before it has handlers. When the other side has agreed, the handlers
    /// behind get `TLSUserEvent.handshakeCompleted` of the module NIOTLS.
    ///
    /// - Parameter host: whom a client wants to reach; nil for a server.
    func protect(_ channel: any Channel, host: String?) throws

    /// The same with what its files say now; nil if they say what they said. May read files.
    ///
    /// - Throws: what is wrong with them; the old ones go on to be used.
    func renewed() throws(PluginError) -> (any TLSEndpoint)?

    /// What the other side has shown. On the channel's event loop, once it has agreed.
    func peer(of channel: any Channel) -> TLSPeer

    /// When the first of the certificates that it shows expires; nil if it shows none, or does not tell.
    var expiry: Timestamp? { get }
}

extension TLSEndpoint {
    public var expiry: Timestamp? { nil }
}

/// What is known of the other side of an encrypted connection.
public struct TLSPeer: Hashable, Sendable {
    /// The certificate that it has shown, and that was checked.
    public var certificate: ClientCertificate?
    /// The name by which a client wants to reach the server (RFC 6066, section 3); nil if it has told none.
    public var requestedHost: String?

    public init(certificate: ClientCertificate? = nil, requestedHost: String? = nil) {
        self.certificate = certificate
        self.requestedHost = requestedHost
    }
}

/// What Kafka's `ssl.*` configs say.
public struct TLSSettings: Hashable, Sendable {
    /// Keys or certificates, in a file or as they are.
    public struct Store: Hashable, Sendable {
        /// The file: PEM or PKCS #12.
        public var path: String?
        /// The file's password.
        public var password: String?
        /// Certificates in PEM, in place of a file.
        public var certificates: String?
        /// The private key in PEM, in place of a file.
        public var key: String?
        /// The private key's password.
        public var keyPassword: String?

        public init(
            path: String? = nil, password: String? = nil, certificates: String? = nil, key: String? = nil,
            keyPassword: String? = nil
        ) {
            self.path = path
            self.password = password
            self.certificates = certificates
            self.key = key
            self.keyPassword = keyPassword
        }

        /// Whether nothing is set.
        public var isEmpty: Bool { path == nil && certificates == nil && key == nil }
    }

    /// Whether clients must show a certificate.
    public enum ClientAuthentication: String, Sendable, CaseIterable {
        case none
        case requested
        case required
    }

    /// This side's key and its chain of certificates.
    public var identity = Store()
    /// The authorities that are trusted; the system's if there are none.
    public var trust = Store()
    public var clientAuthentication = ClientAuthentication.none
    /// The versions spoken: `TLSv1.2`, `TLSv1.3`.
    public var versions = ["TLSv1.2", "TLSv1.3"]
    /// By their IANA names; empty for all that are safe.
    public var cipherSuites: [String] = []
    /// Whether a server's certificate must be for the host that the client wants to reach.
    public var checksHost = true
    /// Whether a server's certificate must itself be one of `trust`, whoever has issued it. A provider that cannot see to that throws.
    public var isPinned = false
    /// Whether those are trusted, too, who are in a PKCS #12 file of `trust` only as the issuers of a key's certificate.
    public var trustsIssuers = false

    public init() {}

    /// - Parameter lookup: finds the values of Kafka's configs; nil where none is set.
    public init(_ lookup: ConfigLookup) {
        func text(_ name: String) -> String? { lookup(name).flatMap { $0.isEmpty ? nil : $0 } }
        identity = Store(
            path: text("ssl.keystore.location"), password: text("ssl.keystore.password"),
            certificates: text("ssl.keystore.certificate.chain"), key: text("ssl.keystore.key"),
            keyPassword: text("ssl.key.password"))
        trust = Store(
            path: text("ssl.truststore.location"), password: text("ssl.truststore.password"),
            certificates: text("ssl.truststore.certificates"))
        clientAuthentication = text("ssl.client.auth").map { ClientAuthentication(rawValue: $0) ?? .required } ?? .none
        if let versions = text("ssl.enabled.protocols") { self.versions = ConfigDefinition.items(of: versions) }
        cipherSuites = text("ssl.cipher.suites").map(ConfigDefinition.items) ?? []
        checksHost = lookup("ssl.endpoint.identification.algorithm") != ""
    }
}
