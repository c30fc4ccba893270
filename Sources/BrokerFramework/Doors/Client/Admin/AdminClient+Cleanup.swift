public import BrokerModel
internal import BrokerWire

/// What a cleanup policy would take away from a partition now.
public struct CleanupForecast: Sendable, Hashable {
    public var policy: String
    /// How many segments it would delete whole.
    public var segmentCount: Int32
    /// How many records would go, also with those segments, where they are counted by offsets.
    public var recordCount: Int64
    /// How many bytes of the log would be free.
    public var byteCount: Int64
    /// The time of the oldest record that would go; nil if there is none.
    public var oldest: Timestamp?
    /// The time of the newest record that would go; nil if there is none.
    public var newest: Timestamp?
    /// Some of the records that would go.
    public var samples: [Sample]
    /// Where the broker stopped looking, if the log was too much for a few seconds or for one pass.
    public var unjudgedOffset: Offset?

    /// A record that would go.
    public struct Sample: Sendable, Hashable {
        public var offset: Offset
        /// The end of a sentence with "because"; nil if the policy does not tell.
        public var reason: String?
    }
}

/// What a cleanup policy does with a record.
public struct CleanupVerdict: Sendable, Hashable {
    public var policy: String
    /// Nil if the policy could not be asked: the reason says why.
    public var isRemoved: Bool?
    /// When it goes, if that depends on time alone.
    public var time: Timestamp?
    /// The end of a sentence with "because"; nil if the policy does not tell.
    public var reason: String?
}

/// Asks partitions' leaders about their cleaning. Only brokers of this framework answer; others are an `.unsupportedVersion`.
extension AdminClient {
    /// What each cleanup policy of the topic would take away from a partition now. Touches nothing.
    ///
    /// - Parameter configs: topic configs to go by in place of those that are set.
    public func planCleanup(
        of partition: TopicPartition, configs: [String: String] = [:]
    ) async throws(ClientError) -> [CleanupForecast] {
        let request = PlanCleanupRequest(
            topicName: partition.topic, partitionIndex: partition.partition,
            configs: configs.map { .init(name: $0.key, value: $0.value) })
        return try await askLeader(of: partition, request) { ($0.errorCode, $0.errorMessage) }.policies.map { plan in
            CleanupForecast(
                policy: plan.name, segmentCount: plan.segmentCount, recordCount: plan.recordCount,
                byteCount: plan.byteCount, oldest: Timestamp(ifKnown: plan.oldestTimestamp),
                newest: Timestamp(ifKnown: plan.newestTimestamp),
                samples: plan.samples.map { .init(offset: $0.offset, reason: $0.reason) },
                unjudgedOffset: plan.unjudgedOffset < 0 ? nil : plan.unjudgedOffset)
        }
    }

    /// What each cleanup policy of the topic does with a record, when and why. Touches nothing.
    ///
    /// - Parameter configs: topic configs to go by in place of those that are set.
    /// - Returns: the verdicts, and whether the record stands in the segment that is written to: nothing of that is cleaned
    ///   before it is sealed.
    public func explainCleanup(
        of offset: Offset, in partition: TopicPartition, configs: [String: String] = [:]
    ) async throws(ClientError) -> (verdicts: [CleanupVerdict], isInActiveSegment: Bool) {
        let request = ExplainCleanupRequest(
            topicName: partition.topic, partitionIndex: partition.partition, offset: offset,
            configs: configs.map { .init(name: $0.key, value: $0.value) })
        let response = try await askLeader(of: partition, request) { ($0.errorCode, $0.errorMessage) }
        let verdicts = response.policies.map {
            CleanupVerdict(
                policy: $0.name, isRemoved: $0.isKnown ? $0.isRemoved : nil, time: Timestamp(ifKnown: $0.timestamp),
                reason: $0.reason)
        }
        return (verdicts, response.inActiveSegment)
    }

    /// Lets the topic's cleanup policies do now what they want done with a partition, and waits for the end of it.
    ///
    /// - Parameter timeoutMilliseconds: how long to wait; the cleaning goes on after that.
    /// - Returns: the bytes of the partition's log before and after.
    public func runCleanup(
        of partition: TopicPartition, timeoutMilliseconds: Int64
    ) async throws(ClientError) -> (before: Int64, after: Int64) {
        let request = RunCleanupRequest(topicName: partition.topic, partitionIndex: partition.partition)
        let response = try await askLeader(of: partition, request, timeoutMilliseconds: timeoutMilliseconds) {
            ($0.errorCode, $0.errorMessage)
        }
        return (response.bytesBefore, response.bytesAfter)
    }
}
