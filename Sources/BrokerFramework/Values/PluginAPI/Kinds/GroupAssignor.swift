public import BrokerModel

/// Shares out the partitions of a consumer group's topics among its members, on the broker (KIP-848).
///
/// Asked when a member comes or goes, or what they subscribe to changes. Partitions move one by one then: nobody gets one before the
/// member that had it has let go of it. So an assignor should leave with a member what it has.
///
/// Called while the group waits, on any thread: it must not block, and be done within milliseconds for thousands of partitions. Its
/// answer must depend on nothing but the request. The broker checks the answer: one that leaves a partition to nobody whom somebody
/// subscribes to, gives it to two, or to a member that does not subscribe to its topic, is not used; the partitions are shared out
/// evenly then.
public protocol GroupAssignor: Sendable {
    /// The partitions of each member, by its id; who is missing gets none.
    func assign(_ request: GroupAssignmentRequest) throws(PluginError) -> [String: Set<AssignablePartition>]
}

extension Plugin where Self: GroupAssignor {
    public static var kind: PluginKind { .groupAssignor }
}

/// A partition of a topic that members of a group subscribe to.
public struct AssignablePartition: Hashable, Sendable {
    public var topicID: TopicID
    public var partition: PartitionIndex

    public init(topicID: TopicID, partition: PartitionIndex) {
        self.topicID = topicID
        self.partition = partition
    }
}

/// A group whose partitions are to be shared out.
public struct GroupAssignmentRequest: Hashable, Sendable {
    /// The members, by ascending id.
    public var members: [GroupAssignmentMember]
    /// How many partitions each topic has that somebody subscribes to.
    public var partitionCounts: [TopicID: Int]

    public init(members: [GroupAssignmentMember], partitionCounts: [TopicID: Int]) {
        self.members = members
        self.partitionCounts = partitionCounts
    }

    /// All partitions of the topics, in order.
    public var partitions: [AssignablePartition] {
        partitionCounts.sorted { $0.key < $1.key }.flatMap { topic, count in
            (0..<count).map { AssignablePartition(topicID: topic, partition: PartitionIndex($0)) }
        }
    }

    /// Who subscribes to each topic: indices of ``members``, ascending. Computed anew each time, and much faster than by asking every
    /// member about every topic.
    public var subscribers: [TopicID: [Int]] {
        // As a rule many have one set between them: those are compared at once, where a hash would go through all of it.
        var (alike, last): ([[Int]], [[Int]: Int]) = ([], [:])
        for (index, member) in members.enumerated() {
            let sign = [member.topics.count, member.topics.first.hashValue]
            if let known = last[sign], members[alike[known][0]].topics == member.topics {
                alike[known].append(index)
            } else {
                last[sign] = alike.count
                alike.append([index])
            }
        }
        var kinds: [TopicID: [Int]] = [:]
        for (kind, indices) in alike.enumerated() {
            for topic in members[indices[0]].topics { kinds[topic, default: []].append(kind) }
        }
        let lists = Dictionary(uniqueKeysWithValues: Set(kinds.values).map { ($0, $0.flatMap { alike[$0] }.sorted()) })
        return kinds.compactMapValues { lists[$0] }
    }

    /// What is wrong with an answer to this request, as the rest of a sentence that begins with "it". Nil if nothing is.
    public func problem(with answer: [String: Set<AssignablePartition>]) -> String? {
        var owners: [AssignablePartition: String] = [:]
        let known = Dictionary(members.map { ($0.id, $0) }) { first, _ in first }
        for (id, partitions) in answer {
            guard let member = known[id] else { return "gave partitions to \(id), who is no member" }
            for partition in partitions {
                if let other = owners.updateValue(id, forKey: partition) {
                    return "gave partition \(partition.partition) of a topic to both \(other) and \(id)"
                }
                let count = partitionCounts[partition.topicID] ?? 0
                guard partition.partition >= 0, Int(partition.partition) < count,
                    member.topics.contains(partition.topicID)
                else { return "gave \(id) a partition that it does not subscribe to, or that is not there" }
            }
        }
        let left = partitions.first { partition in
            owners[partition] == nil && members.contains { $0.topics.contains(partition.topicID) }
        }
        guard let left else { return nil }
        return "gave partition \(left.partition) of a topic to nobody"
    }
}

/// A member of a group, as an assignor sees it.
public struct GroupAssignmentMember: Hashable, Sendable {
    public var id: String
    /// Set for a static member, which keeps it through restarts.
    public var instanceID: String?
    /// Where it stands, from its `client.rack`.
    public var rack: String?
    /// What it subscribes to.
    public var topics: Set<TopicID>
    /// What it was given last.
    public var partitions: Set<AssignablePartition>

    public init(
        id: String, instanceID: String? = nil, rack: String? = nil, topics: Set<TopicID>,
        partitions: Set<AssignablePartition> = []
    ) {
        self.id = id
        self.instanceID = instanceID
        self.rack = rack
        self.topics = topics
        self.partitions = partitions
    }
}
