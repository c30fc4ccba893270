public import BrokerPluginAPI
package import BrokerWire
internal import HashTreeCollections
internal import NIOCore

/// The SCRAM mechanisms that the cluster keeps credentials for. Raw values are Kafka's codes.
public enum ScramHash: Int8, Sendable, CaseIterable, Comparable {
    case sha256 = 1
    case sha512 = 2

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
    private var users: TreeDictionary<String, [ScramHash: ScramCredential]> = [:]

    init() {}

    public subscript(user: String, hash: ScramHash) -> ScramCredential? { users[user]?[hash] }

    /// The mechanisms of a user, with the iterations of each.
    public func mechanisms(of user: String) -> [(hash: ScramHash, iterations: Int)] {
        (users[user] ?? [:]).sorted { $0.key < $1.key }.map { ($0.key, $0.value.iterations) }
    }

    /// Whether there is a user of these very bytes.
    package func isSpelled(_ name: String) -> Bool {
        users.index(forKey: name).map { users[$0].key.utf8.elementsEqual(name.utf8) } ?? false
    }

    /// Sorted.
    public var names: [String] { users.keys.sorted() }

    mutating func set(_ credential: ScramCredential?, of user: String, _ hash: ScramHash) {
        var own = users[user] ?? [:]
        own[hash] = credential
        users[user] = own.isEmpty ? nil : own
    }

    /// The records that make it, always in the same order.
    var records: [UserScramCredentialRecord] {
        names.flatMap { name in
            (users[name] ?? [:]).sorted { $0.key < $1.key }.map { hash, credential in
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
