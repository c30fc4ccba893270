public import BrokerModel
public import NIOCore

/// A record that was read.
public struct ConsumerRecord: Sendable, Hashable {
    public var topic: String
    public var partition: PartitionIndex
    public var offset: Offset
    public var timestamp: Timestamp
    public var timestampType: TimestampType
    public var key: ByteBuffer?
    /// Nil for a tombstone.
    public var value: ByteBuffer?
    public var headers: [Record.Header]
    /// Of the leader that took it; −1 if unknown. Committed with the offset behind it, it shows whether the log was cut since (KIP-320).
    public var leaderEpoch: LeaderEpoch

    /// Where the record was read.
    public var topicPartition: TopicPartition { TopicPartition(topic: topic, partition: partition) }
}

extension Sequence<ConsumerRecord> {
    /// Where the records of each partition begin.
    package var firstOffsets: [TopicPartition: Offset] {
        Dictionary(map { ($0.topicPartition, $0.offset) }) { first, _ in first }
    }
}

/// Where to read on in a partition.
public enum SeekPosition: Sendable, Hashable {
    case offset(Offset)
    case beginning
    case end
    /// The first record whose timestamp is at least this; the end if there is none. Milliseconds since 1970.
    case timestamp(Timestamp)
}
