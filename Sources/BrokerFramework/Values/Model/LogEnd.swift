/// Where a replica's log ends. Two logs that have come by the same end have the same records up to it. Source: Raft §5.3.
package struct LogEnd: Hashable, Comparable, Sendable {
    /// Of a log of which nothing was told, as by Apache Kafka's brokers.
    package static let unknown = LogEnd(epoch: -1, offset: -1)
    /// Of an empty log that no leader has written to.
    package static let none = LogEnd(epoch: -1, offset: 0)

    /// The last record's leader epoch.
    package var epoch: LeaderEpoch
    /// The next record's offset.
    package var offset: Offset

    package init(epoch: LeaderEpoch, offset: Offset) { (self.epoch, self.offset) = (epoch, offset) }

    package static func < (left: LogEnd, right: LogEnd) -> Bool {
        (left.epoch, left.offset) < (right.epoch, right.offset)
    }
}

/// A log that may lack records which clients have seen.
package struct RecoveredLog: Hashable, Sendable {
    package var topic: TopicID
    package var partition: PartitionIndex
    /// Where it ends; then where it ended before each leader of whom it has nothing committed, latest first. Never empty.
    package var ends: [LogEnd]
    /// Whether it is known to lack some: it ends before its checkpoints, or its disk is new or restored.
    package var isDamaged: Bool

    package init(_ topic: TopicID, _ partition: PartitionIndex, ends: [LogEnd], isDamaged: Bool = false) {
        (self.topic, self.partition, self.ends, self.isDamaged) = (topic, partition, ends, isDamaged)
    }
}
