/// Says who a connection is from: the principal that authorizers judge and quotas are set for.
///
/// Asked when a client has authenticated as its listener wants it, or at once where that wants nothing, and again whenever the
/// client authenticates anew. It is called on the thread that serves the connection, and must not block. Whoever gets no
/// principal is not served: the connection is closed, and the log has a line about it.
public protocol PrincipalBuilder: Sendable {
    /// The principal: a type, a colon and a name, as in `User:alice`; `User:ANONYMOUS` for somebody who is not known.
    ///
    /// At most 512 bytes and no control characters. Anything else counts as an error.
    ///
    /// - Throws: any error closes the connection.
    func principal(for connection: AuthenticationContext) throws(PluginError) -> String

    /// Whether a client's address plays no part. Only then is a login enough for the console, whose users all come from the
    /// broker's own address. False unless the builder says otherwise; read once, when the broker starts.
    var ignoresAddresses: Bool { get }
}

extension PrincipalBuilder {
    public var ignoresAddresses: Bool { false }
}

extension Plugin where Self: PrincipalBuilder {
    public static var kind: PluginKind { .principalBuilder }
}

/// What is known of a connection, and what its client has proved of itself.
public struct AuthenticationContext: Hashable, Sendable {
    /// The name of the listener that accepted it, `PLAINTEXT` for example.
    public var listener: String
    /// The client's address, without the port.
    public var host: String
    /// The address and port by which the client reached the broker; the name in place of the address where TLS has told it,
    /// which is the client's word and not to be trusted.
    public var localHost: String
    public var localPort: Int
    /// How the listener protects its connections.
    public var securityProtocol: SecurityProtocol
    /// What the client has shown in the TLS handshake; nil if it had to show nothing, or did not.
    public var certificate: ClientCertificate?
    /// As whom the client has logged in by SASL; nil on a listener without.
    public var login: SASLLogin?

    public init(
        listener: String, host: String, localHost: String, localPort: Int,
        securityProtocol: SecurityProtocol = .plaintext, certificate: ClientCertificate? = nil, login: SASLLogin? = nil
    ) {
        self.listener = listener
        self.host = host
        self.localHost = localHost
        self.localPort = localPort
        self.securityProtocol = securityProtocol
        self.certificate = certificate
        self.login = login
    }
}

/// How a listener protects its connections, numbered as in Kafka's records.
public enum SecurityProtocol: Int16, Hashable, Sendable, CaseIterable {
    case plaintext
    case ssl
    case saslPlaintext
    case saslSSL

    /// Whether what is sent is encrypted.
    public var usesTLS: Bool { self == .ssl || self == .saslSSL }

    /// Whether clients log in before they are served.
    public var usesSASL: Bool { self == .saslPlaintext || self == .saslSSL }

    /// As in `listener.security.protocol.map`: `SASL_SSL`.
    public var name: String {
        switch self {
        case .plaintext: "PLAINTEXT"
        case .ssl: "SSL"
        case .saslPlaintext: "SASL_PLAINTEXT"
        case .saslSSL: "SASL_SSL"
        }
    }
}

/// A certificate that was checked against the authorities the listener trusts.
public struct ClientCertificate: Hashable, Sendable {
    /// The distinguished name of its subject, as RFC 2253 writes it: `CN=alice,OU=sales,O=Example`.
    public var subject: String
    /// The whole certificate, in DER.
    public var der: [UInt8]

    public init(subject: String, der: [UInt8]) {
        self.subject = subject
        self.der = der
    }
}

/// What SASL has found out.
public struct SASLLogin: Hashable, Sendable {
    /// `PLAIN`, `SCRAM-SHA-512` and so on.
    public var mechanism: String
    /// The user's name, without a type in front.
    public var user: String
    /// Whether it was by a delegation token of the user's, which is not enough to have others made (KIP-48).
    public var isDelegated: Bool

    public init(mechanism: String, user: String, isDelegated: Bool = false) {
        self.mechanism = mechanism
        self.user = user
        self.isDelegated = isDelegated
    }
}

/// What a principal must look like.
public enum PrincipalName {
    /// Of somebody who is not known.
    public static let anonymous = "User:ANONYMOUS"

    /// Who has one share of what clients share, however many connections that is: a user, or the host of one who is not known.
    package static func owner(_ principal: String, at host: String) -> String {
        principal == anonymous ? "\(principal) \(host)" : principal
    }

    /// The type and the name of a principal.
    package static func parts(of principal: String) -> (type: String, name: String) {
        // Some letters join the colon before them: as characters, the two are one.
        guard let colon = principal.utf8.firstIndex(of: UInt8(ascii: ":")) else { return (principal, "") }
        return (String(principal[..<colon]), String(principal[principal.utf8.index(after: colon)...]))
    }

    /// What is wrong with a principal, as the rest of a sentence that begins with "it"; nil if nothing is.
    public static func problem(with principal: String) -> String? {
        let parts = principal.utf8.split(separator: UInt8(ascii: ":"), maxSplits: 1)
        guard parts.count == 2, principal.utf8.first != UInt8(ascii: ":") else {
            return "is not a type, a colon and a name, as in User:alice"
        }
        guard principal.utf8.count <= 512 else { return "has more than 512 bytes" }
        if principal.utf8.contains(where: { $0 < 0x20 || $0 == 0x7f }) { return "has control characters" }
        return principal.isComposed ? nil : "has letters that are written in more than one way: use composed ones (NFC)"
    }
}
