public import BrokerModel
internal import BrokerWire
public import NIOCore

/// Balances as well as can be, and moves no more partitions than that takes.
///
/// Members still give up everything before each rebalance; `CooperativeStickyAssignor` spares them that.
public struct StickyAssignor: PartitionAssignor {
    public init() {}

    public var name: String { "sticky" }

    public func userData(previous: [TopicPartition], generation: Int32) -> ByteBuffer? {
        try? StickyAssignorUserData(
            previousAssignment: previous.byTopic.map { .init(topic: $0, partitions: $1) }, generation: generation
        ).encode(version: 1)
    }

    public func assign(_ group: GroupSubscription) -> [String: [TopicPartition]] {
        StickyBalancer(group, claims: group.members.map { Self.claim(in: $0.userData ?? ByteBuffer()) }).assignment
    }

    /// Nothing, if the bytes are something else. They do not tell their version.
    private static func claim(in bytes: ByteBuffer) -> (partitions: [TopicPartition], generation: Int32) {
        for version: Int16 in [1, 0] {
            var rest = bytes
            guard let told = try? StickyAssignorUserData.decode(consuming: &rest, version: version, isUntrusted: true)
            else { continue }
            return (told.previousAssignment.flattened(\.topic, \.partitions), told.generation)
        }
        return ([], -1)
    }
}

/// Balances and sticks as `StickyAssignor` does, while members go on with what they keep (KIP-429).
///
/// A partition that moves is left out at first: its owner sees that it has lost it, gives it up and joins again, and
/// only then it is given to the new one. So no two members ever hold it.
public struct CooperativeStickyAssignor: PartitionAssignor {
    public init() {}

    public var name: String { "cooperative-sticky" }
    public var isCooperative: Bool { true }

    /// Kafka's clients before 3.5 look for the generation here.
    public func userData(previous: [TopicPartition], generation: Int32) -> ByteBuffer? {
        ByteBuffer(integer: generation)
    }

    public func assign(_ group: GroupSubscription) -> [String: [TopicPartition]] {
        let balancer = StickyBalancer(group, claims: group.members.map { ($0.owned, Self.generation(of: $0)) })
        var owners: [TopicPartition: Set<String>] = [:]
        for member in group.members {
            for partition in member.owned { owners[partition, default: []].insert(member.id) }
        }
        var assignment = balancer.assignment
        for (member, partitions) in assignment {
            assignment[member] = partitions.filter { owners[$0]?.contains(member) ?? true }
        }
        return assignment
    }

    private static func generation(of member: GroupSubscription.Member) -> Int32 {
        guard member.generation < 0, let data = member.userData else { return member.generation }
        return data.getInteger(at: data.readerIndex) ?? -1
    }
}
