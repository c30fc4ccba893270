package import BrokerModel
package import BrokerPluginAPI
package import BrokerWire
internal import NIOCore

/// A member of a consumer group (KIP-848), and how far it has come towards what it is to have.
package struct ConsumerMember: Equatable, Sendable {
    /// As `__consumer_offsets` has it.
    package enum State: Int8, Sendable {
        /// It has all that it was given.
        case stable = 0
        /// It must let go of partitions before it gets others.
        case unrevoked = 1
        /// Others still have partitions that it is to get.
        case unreleased = 2
    }

    package var id: String
    /// Set for a static member.
    package var instanceID: String?
    package var rack: String?
    package var clientID = ""
    package var clientHost = ""
    package var topics: [String] = []
    /// The pattern of names that it subscribes to beside them.
    package var pattern: String?
    /// How long it may take to let go of partitions, in milliseconds.
    package var rebalanceTimeout: Int32 = -1
    /// The assignor that it would like.
    package var assignor: String?
    /// What a member knows that speaks the older protocol; nil for any other.
    package var classic: ConsumerGroupMemberMetadataValue.ClassicMemberMetadata?

    /// Of the assignment that it has; −2 while a static member is away.
    package var epoch: Int32 = 0
    package var previousEpoch: Int32 = 0
    package var state = State.stable
    package var partitions: Set<AssignablePartition> = []
    /// What it has to let go of.
    package var revoked: Set<AssignablePartition> = []
    /// What nobody else may have: a partition is the member's until it has let go of it.
    package var held: Set<AssignablePartition> { partitions.union(revoked) }
    /// The epoch from which on it has had each of them. Not written down.
    private(set) var heldSince: [AssignablePartition: Int32] = [:]

    /// The epoch of a static member that will be back soon.
    static let awayEpoch: Int32 = -2

    package var isAway: Bool { epoch == Self.awayEpoch }

    /// What it has next, on its way to `target`.
    ///
    /// It lets go of what is no longer its own first, in the epoch that it is in; then it gets what nobody else has, in the new one.
    ///
    /// - Parameters:
    ///   - owned: what the client says it has; nil if it says nothing.
    ///   - isFree: whether nobody else has a partition.
    func next(
        towards target: Set<AssignablePartition>, epoch targetEpoch: Int32, owned: Set<AssignablePartition>?,
        isFree: (AssignablePartition) -> Bool
    ) -> ConsumerMember {
        func holds(_ partitions: Set<AssignablePartition>) -> Bool {
            !partitions.isEmpty && owned.map { !$0.isDisjoint(with: partitions) } ?? true
        }
        if state == .stable, epoch == targetEpoch, partitions == target { return self }
        var next = self
        next.partitions = partitions.intersection(target)
        next.revoked = revoked.union(partitions.subtracting(target))
        if holds(next.revoked) {
            next.state = .unrevoked
            return next
        }
        let free = target.subtracting(next.partitions).filter { isFree($0) }
        next.partitions.formUnion(free)
        next.revoked = []
        next.state = next.partitions == target ? .stable : .unreleased
        next.enter(targetEpoch)
        return next
    }

    mutating func enter(_ next: Int32) {
        guard next != epoch else { return }
        previousEpoch = epoch
        epoch = next
    }
}

// MARK: In the log

extension ConsumerMember {
    /// What is kept of a subscription, in order. What no topic can be called may take long to hash, whenever the group changes.
    static func topics(among names: [String]) -> [String] {
        Set(names.filter { TopicName.problem(with: $0) == nil }).sorted()
    }

    mutating func take(_ value: ConsumerGroupMemberMetadataValue) {
        instanceID = value.instanceID
        rack = value.rackID
        clientID = value.clientID
        clientHost = value.clientHost
        topics = value.subscribedTopicNames
        pattern = value.subscribedTopicRegex
        rebalanceTimeout = value.rebalanceTimeoutMs
        assignor = value.serverAssignor
        classic = value.classicMemberMetadata
        // Or they would keep all that was read from the log with them.
        for (index, support) in (classic?.supportedProtocols ?? []).enumerated() {
            classic?.supportedProtocols[index].metadata = support.metadata.detached
        }
    }

    var metadata: ConsumerGroupMemberMetadataValue {
        ConsumerGroupMemberMetadataValue(
            instanceID: instanceID, rackID: rack, clientID: clientID, clientHost: clientHost,
            subscribedTopicNames: topics, subscribedTopicRegex: pattern, rebalanceTimeoutMs: rebalanceTimeout,
            serverAssignor: assignor, classicMemberMetadata: classic,
            unknownTaggedFields: classic == nil ? Self.firstTagAsNull : [])
    }

    mutating func take(_ value: ConsumerGroupCurrentMemberAssignmentValue) {
        // Compaction may have taken the records between.
        let known = epoch == value.memberEpoch || epoch == value.previousMemberEpoch ? heldSince : [:]
        epoch = value.memberEpoch
        previousEpoch = value.previousMemberEpoch
        state = State(rawValue: value.state) ?? .stable
        partitions = Set(byTopic: value.assignedPartitions.map { ($0.topicID, $0.partitions) })
        revoked = Set(byTopic: value.partitionsPendingRevocation.map { ($0.topicID, $0.partitions) })
        heldSince = Dictionary(uniqueKeysWithValues: held.map { ($0, known[$0] ?? (isAway ? previousEpoch : epoch)) })
    }

    /// Where `AssignmentEpochs` or `ClassicMemberMetadata` is left out, Kafka 4.3 reads an empty one, and goes wrong with it.
    private static let firstTagAsNull = [UnknownTaggedField(tag: 0, bytes: ByteBuffer(integer: UInt8(0)))]

    var assignment: ConsumerGroupCurrentMemberAssignmentValue {
        ConsumerGroupCurrentMemberAssignmentValue(
            memberEpoch: epoch, previousMemberEpoch: previousEpoch, state: state.rawValue,
            assignedPartitions: partitions.byTopic.map {
                .init(topicID: $0, partitions: $1, unknownTaggedFields: Self.firstTagAsNull)
            },
            partitionsPendingRevocation: revoked.byTopic.map {
                .init(topicID: $0, partitions: $1, unknownTaggedFields: Self.firstTagAsNull)
            })
    }
}

extension Set<AssignablePartition> {
    package init(byTopic topics: [(topicID: TopicID, partitions: [PartitionIndex])]) {
        self.init(topics.flatMap { id, partitions in partitions.map { Element(topicID: id, partition: $0) } })
    }

    /// In order, as messages name them.
    package var byTopic: [(topicID: TopicID, partitions: [PartitionIndex])] {
        Dictionary(grouping: self, by: \.topicID).sorted { $0.key < $1.key }
            .map { ($0.key, $0.value.map(\.partition).sorted()) }
    }
}
