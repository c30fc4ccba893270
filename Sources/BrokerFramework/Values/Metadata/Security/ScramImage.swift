public import BrokerPluginAPI
package import BrokerWire
internal import HashTreeCollections
internal import NIOCore

/// The SCRAM mechanisms that the cluster keeps credentials for. Raw values are Kafka's codes.
public enum ScramHash: Int8, Sendable, CaseIterable, Comparable {
    case sha256 = 1
    case sha512 = 2

    /// How often a password may be hashed: fewer times are too easy to guess, more would hold up logins.
    package static let iterations = 4096...16_384

    /// `SCRAM-SHA-512`.
    public var mechanism: String {
        switch self {
        case .sha256: "SCRAM-SHA-256"
        case .sha512: "SCRAM-SHA-512"
        }
    }

    public static func < (left: ScramHash, right: ScramHash) -> Bool { left.rawValue < right.rawValue }
}

/// The users that log in by SCRAM, with what the cluster keeps of their passwords.
public struct ScramImage: Equatable, Sendable {
    /// By their names' bytes: Kafka may have made two that are one `String`.
    private var users: TreeDictionary<[UInt8], [ScramHash: ScramCredential]> = [:]
    private(set) var byteCount = 0

    public subscript(user: String, hash: ScramHash) -> ScramCredential? { users[Array(user.utf8)]?[hash] }

    /// The mechanisms of a user, with the iterations of each.
    public func mechanisms(of user: String) -> [(hash: ScramHash, iterations: Int)] {
        (users[Array(user.utf8)] ?? [:]).sorted { $0.key < $1.key }.map { ($0.key, $0.value.iterations) }
    }

    /// Sorted.
    public var names: [String] {
        users.keys.sorted { $0.lexicographicallyPrecedes($1) }.map { String(decoding: $0, as: UTF8.self) }
    }

    mutating func set(_ credential: ScramCredential?, of user: String, _ hash: ScramHash) {
        var own = users[Array(user.utf8)] ?? [:]
        let size = { (kept: ScramCredential?) in kept.map { 512 + user.utf8.count + $0.salt.count } ?? 0 }
        byteCount += size(credential) - size(own[hash])
        own[hash] = credential
        users[Array(user.utf8)] = own.isEmpty ? nil : own
    }

    /// The records that make it, always in the same order.
    var records: [UserScramCredentialRecord] {
        names.flatMap { name in
            (users[Array(name.utf8)] ?? [:]).sorted { $0.key < $1.key }.map { hash, credential in
                UserScramCredentialRecord(credential, of: name, hash)
            }
        }
    }
}

extension UserScramCredentialRecord {
    package init(_ credential: ScramCredential, of user: String, _ hash: ScramHash) {
        self.init(
            name: user, mechanism: hash.rawValue, salt: ByteBuffer(bytes: credential.salt),
            storedKey: ByteBuffer(bytes: credential.storedKey), serverKey: ByteBuffer(bytes: credential.serverKey),
            iterations: Int32(clamping: credential.iterations))
    }

    var credential: ScramCredential {
        ScramCredential(
            salt: Array(buffer: salt), iterations: Int(iterations), storedKey: Array(buffer: storedKey),
            serverKey: Array(buffer: serverKey))
    }
}
