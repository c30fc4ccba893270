public import BrokerModel
internal import BrokerWire

/// A place in a partition's log, by what stands there.
public enum OffsetSpec: Sendable, Hashable {
    /// The first offset that is still there.
    case earliest
    /// The offset the next record will get; with `readCommitted` the last stable offset.
    case latest
    /// The first record whose timestamp is at least this, in milliseconds since 1970.
    case timestamp(Timestamp)
    /// The record with the largest timestamp (KIP-734).
    case maxTimestamp

    var code: Int64 {
        switch self {
        case .earliest: -2
        case .latest: -1
        case .timestamp(let time): max(0, time.milliseconds)
        case .maxTimestamp: -3
        }
    }
}

/// Which records a reader gets to see.
public enum IsolationLevel: Int8, Sendable, Hashable {
    case readUncommitted = 0
    /// Only records of committed transactions and those outside of any.
    case readCommitted = 1
}

/// The offset found for a spec.
public struct ListedOffset: Sendable, Hashable {
    /// Nil if no record is that young.
    public var offset: Offset?
    /// The record's timestamp; −1 for `earliest` and `latest`.
    public var timestamp: Timestamp
    public var leaderEpoch: LeaderEpoch
}

extension AdminClient {
    /// Finds offsets; asks each partition's leader.
    public func listOffsets(
        _ specs: [TopicPartition: OffsetSpec], isolation: IsolationLevel = .readUncommitted
    ) async throws(ClientError) -> [TopicPartition: ListedOffset] {
        try await cluster.askLeaders(of: specs.keys) { leader, partitions async throws(ClientError) in
            try await cluster.offsets(of: partitions, at: specs, isolation, from: leader)
        }
    }

    /// Deletes every record before an offset; −1 means all there are. Answers each partition's new first offset.
    public func deleteRecords(
        before offsets: [TopicPartition: Offset]
    ) async throws(ClientError) -> [TopicPartition: Offset] {
        try await cluster.askLeaders(of: offsets.keys) { leader, partitions async throws(ClientError) in
            let request = DeleteRecordsRequest(
                topics: partitions.byTopic.map { topic, numbers in
                    let offset = { offsets[TopicPartition(topic: topic, partition: $0)] ?? 0 }
                    return .init(name: topic, partitions: numbers.map { .init(partitionIndex: $0, offset: offset($0)) })
                }, timeoutMs: timeoutMilliseconds)
            var answers = PartitionAnswers<Offset>()
            for topic in try await leader.send(request).topics {
                for answer in topic.partitions {
                    let partition = TopicPartition(topic: topic.name, partition: answer.partitionIndex)
                    answers[partition] = answer.errorCode.result(answer.lowWatermark, "delete records of \(partition)")
                }
            }
            return answers
        }
    }
}

extension Cluster {
    nonisolated(nonsending) func offsets(
        of partitions: [TopicPartition], at specs: [TopicPartition: OffsetSpec], _ isolation: IsolationLevel,
        from leader: BrokerConnection
    ) async throws(ClientError) -> PartitionAnswers<ListedOffset> {
        let request = ListOffsetsRequest(
            replicaID: -1, isolationLevel: isolation.rawValue,
            topics: partitions.byTopic.map { topic, numbers in
                .init(
                    name: topic,
                    partitions: numbers.map {
                        let spec = specs[TopicPartition(topic: topic, partition: $0)] ?? .latest
                        return .init(partitionIndex: $0, currentLeaderEpoch: -1, timestamp: spec.code)
                    })
            }, timeoutMs: configuration.toldTimeoutMilliseconds)
        var oldest: Int16 = isolation == .readCommitted ? 2 : 1
        if specs.values.contains(.maxTimestamp) { oldest = 7 }
        var answers = PartitionAnswers<ListedOffset>()
        for topic in try await leader.send(request, within: oldest...11).topics {
            for answer in topic.partitions {
                let partition = TopicPartition(topic: topic.name, partition: answer.partitionIndex)
                let listed = ListedOffset(
                    offset: answer.offset >= 0 ? answer.offset : nil, timestamp: Timestamp(answer.timestamp),
                    leaderEpoch: answer.leaderEpoch)
                answers[partition] = answer.errorCode.result(listed, "offsets of \(partition)")
            }
        }
        return answers
    }
}
