package import BrokerModel
package import BrokerPluginAPI
internal import BrokerPrimitives
internal import BrokerWire

/// A group whose partitions the broker shares out (KIP-848).
///
/// A pure value that changes by records alone: what is decided is written down, and applied as it would be when the log is loaded.
package struct ConsumerGroup: Sendable {
    package enum State: String, Sendable, CaseIterable {
        case empty = "Empty"
        /// Something has changed, and nobody has shared out the partitions since.
        case assigning = "Assigning"
        /// Members are on their way to what they were given.
        case reconciling = "Reconciling"
        case stable = "Stable"
    }

    package let id: String
    /// Rises with every change of its members, their subscriptions or their topics.
    package private(set) var epoch: Int32 = 0
    /// The epoch for which partitions were last shared out.
    package private(set) var assignmentEpoch: Int32 = 0
    package private(set) var members: [String: ConsumerMember] = [:]
    /// What each member is to have.
    package private(set) var targets: [String: Set<AssignablePartition>] = [:]
    /// How many partitions that is in all.
    private var targetCount = 0
    /// What the topics were like when the epoch last rose.
    private(set) var topicsHash: Int64 = 0
    /// Who has a partition, or has not let go of it.
    private var owners: [AssignablePartition: String] = [:]
    /// The version of the metadata that the topics were last looked up in; not written down.
    var checkedVersion: Int64 = -1
    /// The members that have not said yet that they have just their partitions; not written down.
    private(set) var unconfirmed: Set<String> = []
    /// Of the patterns that members subscribe to; not written down.
    var patterns: [String: TopicMatcher] = [:]
    /// How many members subscribe to each pattern.
    private(set) var subscriberCounts: [String: Int] = [:]
    /// How many members speak the older protocol, and how many of them know each of its assignors.
    private(set) var classicCount = 0
    private(set) var supporters: [String: Int] = [:]
    /// How often members name each topic, and the memory of all those names: they may be a million.
    private(set) var topicCounts: [String: Int] = [:]
    private(set) var nameByteCount = 0
    /// When partitions were last shared out, on the monotonic clock; nil if not since the group was loaded. Not written down.
    var sharedAt: Int64?
    /// When its last member went, or it was loaded without any; nil while it has members.
    var emptiedAt: Int64?

    init(id: String) { self.id = id }

    package var state: State {
        if members.isEmpty { return .empty }
        if epoch > assignmentEpoch { return .assigning }
        let isStable = members.values.allSatisfy { $0.isAway || $0.state == .stable && $0.epoch == assignmentEpoch }
        return isStable ? .stable : .reconciling
    }

    /// The one that most members name; nil if none names any.
    var preferredAssignor: String? {
        Dictionary(grouping: members.values.compactMap(\.assignor)) { $0 }
            .max { ($0.value.count, $1.key) < ($1.value.count, $0.key) }?.key
    }

    /// How long the group waits before it shares out its partitions again, in milliseconds: a thousand members that come together
    /// need no thousand assignments. In a small group nobody is kept waiting.
    func pause(of interval: Int64, at now: Int64) -> Int64 {
        guard let sharedAt, members.count > 100 || partitionCount > 2000, interval > 0 else { return 0 }
        // That is when the last began, which takes some milliseconds for a thousand partitions.
        return max(0, sharedAt + max(interval, Int64(partitionCount / 20)) - now)
    }

    /// How many partitions the members are to have, or have not let go of.
    var partitionCount: Int { max(targetCount, owners.count) }

    /// Whether nobody but this member has a partition.
    func isFree(_ partition: AssignablePartition, for member: String) -> Bool {
        owners[partition].map { $0 == member } ?? true
    }

    package func member(of instanceID: String) -> ConsumerMember? {
        members.values.first { $0.instanceID?.utf8.elementsEqual(instanceID.utf8) == true }
    }

    /// Those of some topics that no member subscribes to.
    package func unsubscribed(among topics: some Sequence<String>) -> Set<String> {
        let matchers = subscriberCounts.keys.compactMap { patterns[$0] }
        return Set(topics).filter { topic in topicCounts[topic] == nil && !matchers.contains { $0.mayStand(for: topic) }
        }
    }

    mutating func take(_ matchers: [TopicMatcher]) {
        for matcher in matchers { patterns[matcher.pattern] = matcher }
    }

    mutating func confirm(_ owned: Set<AssignablePartition>, of member: String) {
        if members[member]?.partitions == owned { unconfirmed.remove(member) }
    }

    // MARK: Records

    func metadataRecord(of member: ConsumerMember) -> GroupCoordinatorRecord {
        .consumerGroupMemberMetadata(.init(groupID: id, memberID: member.id), member.metadata)
    }

    func assignmentRecord(of member: ConsumerMember) -> GroupCoordinatorRecord {
        .consumerGroupCurrentMemberAssignment(.init(groupID: id, memberID: member.id), member.assignment)
    }

    func targetRecord(_ target: Set<AssignablePartition>, of member: String) -> GroupCoordinatorRecord {
        let value = ConsumerGroupTargetAssignmentMemberValue(
            topicPartitions: target.byTopic.map { .init(topicID: $0, partitions: $1) })
        return .consumerGroupTargetAssignmentMember(.init(groupID: id, memberID: member), value)
    }

    mutating func apply(_ record: GroupCoordinatorRecord) {
        defer {
            owners.trim()
            members.trim()
            targets.trim()
            topicCounts.trim()
            supporters.trim()
        }
        switch record {
        case .consumerGroupMetadata(_, let value?):
            epoch = value.epoch
            topicsHash = value.metadataHash
        case .consumerGroupMemberMetadata(let key, let value):
            guard let value else { return remove(key.memberID) }
            count(-1, subscriber: key.memberID)
            members[key.memberID, default: ConsumerMember(id: key.memberID)].take(value)
            count(1, subscriber: key.memberID)
            if let pattern = value.subscribedTopicRegex, patterns[pattern] == nil {
                patterns[pattern] = TopicMatcher(recorded: pattern)
            }
        case .consumerGroupTargetAssignmentMetadata(_, let value?): assignmentEpoch = value.assignmentEpoch
        case .consumerGroupTargetAssignmentMember(let key, let value):
            targetCount -= targets[key.memberID]?.count ?? 0
            targets[key.memberID] = value.map { Set(byTopic: $0.topicPartitions.map { ($0.topicID, $0.partitions) }) }
            targetCount += targets[key.memberID]?.count ?? 0
        case .consumerGroupCurrentMemberAssignment(let key, let value):
            release(key.memberID)
            guard let value else {
                members[key.memberID]?.partitions = []
                members[key.memberID]?.revoked = []
                return
            }
            var member = members[key.memberID] ?? ConsumerMember(id: key.memberID)
            member.take(value)
            if members.updateValue(member, forKey: member.id)?.partitions != member.partitions {
                unconfirmed.insert(member.id)
            }
            for partition in member.held { owners[partition] = member.id }
        default: break
        }
    }

    private mutating func remove(_ id: String) {
        unconfirmed.remove(id)
        release(id)
        count(-1, subscriber: id)
        members[id] = nil
    }

    /// Only between decisions: in the middle of one a member may go, and come back with the same pattern.
    mutating func forgetUnusedPatterns() {
        if patterns.count != subscriberCounts.count { patterns = patterns.filter { subscriberCounts[$0.key] != nil } }
    }

    private mutating func count(_ more: Int, subscriber id: String) {
        guard let member = members[id] else { return }
        if let pattern = member.pattern { subscriberCounts.add(more, to: pattern) }
        if member.classic != nil { classicCount += more }
        for name in member.protocolNames { supporters.add(more, to: name) }
        for name in member.topics {
            topicCounts.add(more, to: name)
            nameByteCount += more * (50 + name.utf8.count)
        }
    }

    private mutating func release(_ id: String) {
        guard let member = members[id] else { return }
        for partition in member.held where owners[partition] == id {
            owners[partition] = nil
        }
    }
}

/// The topics that there are, as groups see them.
package struct SubscribableTopics: Sendable {
    /// Another one whenever something may have changed.
    package var version: Int64
    /// Nil for a topic that is not there.
    package var find: @Sendable (_ name: String) -> (id: TopicID, partitionCount: Int)?

    package static let none = SubscribableTopics(version: -1) { _ in nil }

    package init(
        version: Int64, find: @escaping @Sendable (_ name: String) -> (id: TopicID, partitionCount: Int)?
    ) {
        self.version = version
        self.find = find
    }
}
