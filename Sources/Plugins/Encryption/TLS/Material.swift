import BrokerPluginAPI
import NIOSSL

/// The keys and certificates that settings lead to.
struct Material {
    private(set) var chain: [NIOSSLCertificate] = []
    private var key: NIOSSLPrivateKey?
    private(set) var authorities: [NIOSSLCertificate] = []

    /// - Throws: what is wrong with a file or a text, and what would be right.
    init(_ settings: TLSSettings) throws(PluginError) {
        // One may be a listener's own and the other for all: to choose would trust whom it was meant to keep out.
        for (store, name) in [(settings.identity, "keystore"), (settings.trust, "truststore")]
        where store.path != nil && (store.certificates ?? store.key) != nil {
            throw .reject(
                "Both a file and a text are set as ssl.\(name): set ssl.\(name).location to nothing where the text is to count, or the other way round."
            )
        }
        if !settings.identity.isEmpty { (chain, key) = try Self.identity(settings.identity) }
        if !settings.trust.isEmpty {
            authorities = try Self.authorities(settings.trust, withIssuers: settings.trustsIssuers || settings.isPinned)
        }
    }

    private static func identity(
        _ store: TLSSettings.Store
    ) throws(PluginError) -> ([NIOSSLCertificate], NIOSSLPrivateKey) {
        guard let path = store.path else {
            guard let certificates = store.certificates, let key = store.key else {
                throw .reject(
                    "ssl.keystore.certificate.chain and ssl.keystore.key belong together; one of them is missing.")
            }
            return (
                try Self.certificates(pem(certificates), "ssl.keystore.certificate.chain"),
                try Self.key(pem(key), store.keyPassword, "ssl.keystore.key")
            )
        }
        let bytes = try FileBytes.read(path, for: "ssl.keystore.location")
        if try isPEM(bytes, at: path) {
            return (try certificates(bytes, path), try Self.key(bytes, store.keyPassword ?? store.password, path))
        }
        let file = try pkcs12(bytes, store, path, "ssl.keystore.password")
        guard let key = file.key, !file.certificates.isEmpty else {
            throw .reject("\(path) has no private key, or no certificate for it.")
        }
        return (file.chain, key)
    }

    private static func authorities(
        _ store: TLSSettings.Store, withIssuers: Bool
    ) throws(PluginError) -> [NIOSSLCertificate] {
        guard let path = store.path else {
            return try certificates(pem(store.certificates ?? ""), "ssl.truststore.certificates")
        }
        let bytes = try FileBytes.read(path, for: "ssl.truststore.location")
        if try isPEM(bytes, at: path) { return try certificates(bytes, path) }
        let file = try pkcs12(bytes, store, path, "ssl.truststore.password")
        let found = withIssuers ? file.certificates : file.trusted
        guard !found.isEmpty else { throw .reject("There is no certificate in \(path).") }
        return found
    }

    /// Whether a file is PEM and not PKCS #12, by its bytes: `ssl.keystore.type` is often wrong, and Java does not mind.
    private static func isPEM(_ bytes: [UInt8], at path: String) throws(PluginError) -> Bool {
        if bytes.starts(with: [0xfe, 0xed, 0xfe, 0xed]) {
            throw .reject(
                "\(path) is a JKS file, which only Java can read. Convert it: keytool -importkeystore -srckeystore \(path) "
                    + "-destkeystore store.p12 -deststoretype PKCS12")
        }
        if bytes.first == 0x30 { return false }
        if bytes.firstRange(of: Array("-----BEGIN ".utf8)) != nil { return true }
        throw .reject("\(path) is neither PEM nor PKCS #12.")
    }

    /// With the lines that BoringSSL wants: in a file of properties, or in the environment, they are joined or indented.
    /// Headers and comments have lines of their own.
    private static func pem(_ text: String) -> [UInt8] {
        guard !text.contains("Proc-Type:"), !text.contains("#") else { return Array(text.utf8) }
        let lines = text.split(separator: "-----").flatMap { piece -> [String] in
            piece.hasPrefix("BEGIN ") || piece.hasPrefix("END ")
                ? ["-----\(piece)-----\n"] : piece.split(whereSeparator: \.isWhitespace).map { "\($0)\n" }
        }
        return Array(lines.joined().utf8)
    }

    private static func pkcs12(
        _ bytes: [UInt8], _ store: TLSSettings.Store, _ path: String, _ passwordConfig: String
    ) throws(PluginError) -> PKCS12File {
        do { return try PKCS12File(bytes, password: store.password ?? "") } catch PKCS12File.ParseError.oldEncryption {
            throw .reject(
                "\(path) is encrypted as Java did it before version 17. Make it anew: keytool -importkeystore -srckeystore "
                    + "\(path) -destkeystore new.p12 -deststoretype PKCS12")
        } catch { throw .reject("\(path) cannot be opened: is \(passwordConfig) right? It must be ASCII.") }
    }

    private static func certificates(_ pem: [UInt8], _ source: String) throws(PluginError) -> [NIOSSLCertificate] {
        guard let found = try? NIOSSLCertificate.fromPEMBytes(pem), !found.isEmpty else {
            throw .reject("There is no certificate in \(source): it must begin with -----BEGIN CERTIFICATE-----.")
        }
        return found
    }

    private static func key(
        _ pem: [UInt8], _ password: String?, _ source: String
    ) throws(PluginError) -> NIOSSLPrivateKey {
        do {
            return try NIOSSLPrivateKey(pem: pem, password: password ?? "")
        } catch {
            throw .reject(
                "There is no private key in \(source) that can be read. If it has a password, which must be ASCII, set ssl.key.password."
            )
        }
    }

    func configuration(_ settings: TLSSettings, isServer: Bool) throws(PluginError) -> TLSConfiguration {
        var configuration: TLSConfiguration
        if isServer {
            guard let key else {
                throw .reject(
                    "A listener with TLS needs a key and a certificate: set ssl.keystore.location to a PEM or PKCS #12 file."
                )
            }
            configuration = .makeServerConfiguration(
                certificateChain: chain.map { .certificate($0) }, privateKey: .privateKey(key))
            configuration.certificateVerification =
                switch settings.clientAuthentication {
                case .none: .none
                case .requested: .optionalVerification
                case .required: .noHostnameVerification
                }
            // Java chooses among its keys by these names, and takes 32 KiB of them at most.
            configuration.sendCANameList =
                authorities.reduce(0) { $0 + 2 + (CertificateFields($1)?.subject.count ?? 0) } <= 30_000
            guard settings.clientAuthentication == .none || !authorities.isEmpty else {
                throw .reject(
                    "ssl.client.auth=\(settings.clientAuthentication.rawValue) needs the authorities that clients' certificates "
                        + "are from: set ssl.truststore.location to a PEM or PKCS #12 file.")
            }
        } else {
            configuration = .makeClientConfiguration()
            configuration.certificateChain = chain.map { .certificate($0) }
            configuration.privateKey = key.map { .privateKey($0) }
            configuration.certificateVerification = settings.checksHost ? .fullVerification : .noHostnameVerification
        }
        if !authorities.isEmpty { configuration.trustRoots = .certificates(authorities.map(\.anchor)) }
        try Ciphers.apply(settings, to: &configuration)
        return configuration
    }
}

extension NIOSSLPrivateKey {
    convenience init(pem: [UInt8], password: String) throws {
        try self.init(bytes: pem, format: .pem) { (set: NIOSSLPassphraseSetter<[UInt8]>) in
            // SwiftNIO SSL traps at other bytes. Java refuses them, too.
            set(password.allSatisfy(\.isASCII) ? Array(password.utf8) : [])
        }
    }
}
