package import BrokerModel
internal import BrokerPrimitives

/// An offset that a group has committed for a partition.
package struct CommittedOffset: Hashable, Sendable {
    package var offset: Offset
    /// −1 where the committer did not know it.
    package var leaderEpoch: LeaderEpoch
    package var metadata: String
    package var commitTimestamp: Timestamp
    /// When the committer wanted it forgotten, as old clients could say; nil to go by the broker's retention.
    package var expireTimestamp: Timestamp?
    /// Of the topic when the offset was committed; zero if nobody knew it.
    package var topicID: TopicID
}

/// An offset, and whose it is.
package struct GroupOffset: Hashable, Sendable {
    package var group: String
    package var partition: TopicPartition
    package var offset: Offset
    fileprivate var topicID: TopicID

    /// Whether it belongs to the topic with that id, not to another one of that name.
    package func isOf(_ topic: TopicID) -> Bool { topicID == topic || topicID == .zero }
}

extension GroupShard {
    /// What the groups have committed, in the order of groups and topics. For the metrics, which repeat a group's name in each
    /// line: groups with names of more than 512 bytes are left out.
    package func committed(limit: Int) -> [GroupOffset] {
        var found: [GroupOffset] = []
        let told = offsets.filter { $0.key.utf8.count <= 512 }
        for (group, known) in told.sorted(byName: \.key) where found.count < limit {
            for topic in known.topicNames {
                for (partition, committed) in known.partitions(of: topic) {
                    found.append(
                        GroupOffset(
                            group: group, partition: TopicPartition(topic: topic, partition: partition),
                            offset: committed.offset, topicID: committed.topicID))
                }
            }
        }
        return found
    }
}

/// The offsets of one group, by topic and partition.
package struct GroupOffsets: Sendable, Equatable {
    private var topics: [String: [PartitionIndex: CommittedOffset]] = [:]
    package private(set) var count = 0

    package var isEmpty: Bool { count == 0 }
    /// In order.
    package var topicNames: [String] { topics.keys.sorted() }

    func hasAny(of names: Set<String>) -> Bool {
        names.count < topics.count ? names.contains { topics[$0] != nil } : topics.keys.contains(where: names.contains)
    }

    package subscript(topic: String, partition: PartitionIndex) -> CommittedOffset? {
        get { topics[topic]?[partition] }
        set {
            let isThere = topics[topic]?[partition] != nil
            count += (newValue == nil ? 0 : 1) - (isThere ? 1 : 0)
            if let newValue {
                topics[topic, default: [:]][partition] = newValue
            } else if isThere {
                topics[topic]?[partition] = nil
                topics[topic]?.trim()
                if topics[topic]?.isEmpty == true { topics[topic] = nil }
                topics.trim()
            }
        }
    }

    /// The offset for a partition of the topic that has this id now; none if it was another topic's of that name.
    package func offset(_ topic: String, _ id: TopicID, _ partition: PartitionIndex) -> CommittedOffset? {
        guard let offset = self[topic, partition] else { return nil }
        return offset.topicID == id || offset.topicID == .zero || id == .zero ? offset : nil
    }

    /// The partitions of a topic that have an offset, in order.
    package func partitions(of topic: String) -> [(partition: PartitionIndex, offset: CommittedOffset)] {
        (topics[topic] ?? [:]).sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
}
