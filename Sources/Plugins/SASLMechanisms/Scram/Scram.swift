public import BrokerPluginAPI
internal import Crypto
internal import CryptoExtras

/// Passwords that nobody on the way learns, and that the cluster does not keep (RFC 5802, RFC 7677), with SHA-256.
public struct ScramSHA256: Scram, Plugin {
    public static let name = "scram-sha-256"
    public static let summary = "Users whom the cluster keeps, with SCRAM and SHA-256."
    public init(_ configuration: NoConfiguration = NoConfiguration()) {}
    var hash: ScramFunctions { .sha256 }
    let tokens = TokenCredentials()
}

/// The same with SHA-512.
public struct ScramSHA512: Scram, Plugin {
    public static let name = "scram-sha-512"
    public static let summary = "Users whom the cluster keeps, with SCRAM and SHA-512."
    public init(_ configuration: NoConfiguration = NoConfiguration()) {}
    var hash: ScramFunctions { .sha512 }
    let tokens = TokenCredentials()
}

/// What both have in common.
protocol Scram: ScramMechanism {
    var hash: ScramFunctions { get }
    var tokens: TokenCredentials { get }
}

extension Scram {
    public func server(for context: SASLContext) -> any SASLServer {
        ScramServer(hash: hash, tokens: tokens, context: context)
    }

    public func client(_ options: [String: String]) throws(PluginError) -> any SASLClient {
        guard let user = options["username"], let password = options["password"] else {
            throw .reject("SCRAM needs a username and a password in sasl.jaas.config.")
        }
        return ScramClient(hash: hash, user: user, password: password, isToken: options["tokenauth"] == "true")
    }

    public func credential(saltedPassword: [UInt8], salt: [UInt8], iterations: Int) -> ScramCredential {
        hash.credential(saltedPassword, salt, iterations)
    }

    public func saltedPassword(_ password: String, salt: [UInt8], iterations: Int) -> [UInt8] {
        hash.saltedPassword(password, salt, iterations)
    }

    public func authenticationCode(of text: [UInt8], key: [UInt8]) -> [UInt8] { hash.hmac(key, text) }
}

/// The hash function that a mechanism is named after, in its three uses.
struct ScramFunctions: Sendable {
    /// `SCRAM-SHA-256` for example.
    let mechanism: String
    let digest: @Sendable ([UInt8]) -> [UInt8]
    let hmac: @Sendable (_ key: [UInt8], _ text: [UInt8]) -> [UInt8]
    /// "Hi" of RFC 5802, which is PBKDF2.
    let saltedPassword: @Sendable (_ password: String, _ salt: [UInt8], _ iterations: Int) -> [UInt8]

    static let sha256 = ScramFunctions(SHA256.self, .sha256)
    static let sha512 = ScramFunctions(SHA512.self, .sha512)

    private init<Hash: HashFunction>(_: Hash.Type, _ function: KDF.Insecure.PBKDF2.HashFunction) {
        mechanism = "SCRAM-SHA-\(Hash.Digest.byteCount * 8)"
        digest = { Array(Hash.hash(data: $0)) }
        hmac = { Array(HMAC<Hash>.authenticationCode(for: $1, using: SymmetricKey(data: $0))) }
        saltedPassword = { password, salt, iterations in
            let key = try? KDF.Insecure.PBKDF2.deriveKey(
                from: Array(password.utf8), salt: salt, using: function, outputByteCount: Hash.Digest.byteCount,
                unsafeUncheckedRounds: iterations)
            return key?.withUnsafeBytes { Array($0) } ?? []
        }
    }

    func credential(_ saltedPassword: [UInt8], _ salt: [UInt8], _ iterations: Int) -> ScramCredential {
        ScramCredential(
            salt: salt, iterations: iterations, storedKey: digest(hmac(saltedPassword, Array("Client Key".utf8))),
            serverKey: hmac(saltedPassword, Array("Server Key".utf8)))
    }
}
