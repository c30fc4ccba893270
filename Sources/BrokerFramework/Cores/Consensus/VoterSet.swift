package import BrokerPrimitives

/// Names a replica: its node id and the id of the directory its metadata log lies in (KIP-853).
///
/// A directory id of `KafkaUUID.zero` says that it is not known, as with statically configured voters.
package struct ReplicaKey: Hashable, Sendable, Comparable {
    package let id: Int32
    package let directoryID: KafkaUUID

    package init(id: Int32, directoryID: KafkaUUID = .zero) {
        self.id = id
        self.directoryID = directoryID
    }

    /// Whether it means that replica: by the id alone, where it knows no directory.
    func names(_ other: ReplicaKey) -> Bool { self == other || self == ReplicaKey(id: other.id) }

    package static func < (left: ReplicaKey, right: ReplicaKey) -> Bool {
        (left.id, left.directoryID) < (right.id, right.directoryID)
    }
}

/// A member of the quorum.
package struct Voter: Hashable, Sendable {
    package let key: ReplicaKey
    package let endpoints: [Endpoint]

    package init(key: ReplicaKey, endpoints: [Endpoint] = []) {
        self.key = key
        self.endpoints = endpoints
    }
}

/// The members of the quorum, in ascending order of id; at most one per id.
package struct VoterSet: Hashable, Sendable {
    package let voters: [Voter]

    /// Keeps the first of several voters with the same id.
    package init(_ voters: [Voter]) {
        let distinct = Dictionary(voters.map { ($0.key.id, $0) }) { first, _ in first }
        self.voters = distinct.values.sorted { $0.key.id < $1.key.id }
    }

    package var count: Int { voters.count }
    package var ids: [Int32] { voters.map(\.key.id) }

    /// How many voters are more than half of them.
    package var majority: Int { voters.count / 2 + 1 }

    package subscript(id: Int32) -> Voter? { voters.first { $0.key.id == id } }

    /// Whether `key` is a member: the id is, and the directory is the one registered, where one is.
    package func contains(_ key: ReplicaKey) -> Bool { self[key.id]?.key.names(key) == true }

    /// Whether every majority of one has a member in common with every majority of the other (Raft, 4.1): at most one member
    /// comes or goes.
    func isNext(to other: VoterSet) -> Bool {
        !voters.isEmpty && Set(voters.map(\.key)).symmetricDifference(other.voters.map(\.key)).count <= 1
    }

    /// Whether `key` is the only member.
    package func isOnly(_ key: ReplicaKey) -> Bool { count == 1 && contains(key) }
}
