import BrokerPluginAPI
import Synchronization

/// What delegation tokens' proofs are held against. Each takes milliseconds to make, and whoever knows a token's id can ask for it.
final class TokenCredentials: Sendable {
    /// Clients take no fewer.
    private static let iterations = 4096
    private static let mostKept = 10_000
    private let bySecret = Mutex<[[UInt8]: ScramCredential]>([:])

    func credential(of secret: [UInt8], _ hash: ScramFunctions) -> ScramCredential {
        if let known = bySecret.withLock({ $0[secret] }) { return known }
        let salt = Array(ScramMessage.nonce().utf8)
        let salted = hash.saltedPassword(ScramMessage.base64(secret), salt, Self.iterations)
        let credential = hash.credential(salted, salt, Self.iterations)
        bySecret.withLock {
            if $0.count >= Self.mostKept { $0 = [:] }
            $0[secret] = credential
        }
        return credential
    }
}
