internal import BrokerMetadata
public import BrokerModel
internal import BrokerPluginAPI
public import BrokerPrimitives
internal import BrokerWorld
public import NIOCore
internal import NIOPosix
internal import Synchronization

extension Broker {
    /// Appends a record to a topic, from the broker's own process.
    ///
    /// The record is checked, stamped and stored as if a client had sent it with `acks=all`, and is on the disk when this
    /// returns if the topic wants that (`flush.messages=1`). Neither the authorizer nor quotas are asked: who embeds a
    /// broker owns it. The topic must be there: ``createTopic(_:partitions:configs:)`` makes one. Records that are handed in one
    /// after the other, each when the one before has returned, stand in that order.
    ///
    /// Safe from any task; the partitioner is called on the task's thread, the rest is done on the broker's.
    ///
    /// - Parameters:
    ///   - partition: nil to let the topic's partitioner choose, which it does in any case with `partitioner.mode=route`.
    ///   - key: nil for a record without a key, which is not the same as an empty key.
    ///   - value: nil for a tombstone.
    ///   - timestamp: milliseconds since 1970; nil for now.
    /// - Throws: Kafka's error, as a client would be answered.
    @discardableResult
    public func produce(
        to topic: String, partition: PartitionIndex? = nil, key: ByteBuffer? = nil, value: ByteBuffer?,
        headers: [Record.Header] = [], timestamp: Timestamp? = nil
    ) async throws(KafkaError) -> ProducedRecord {
        let record = Record(
            timestamp: timestamp ?? parts.operations.world.wallTime(), key: key, value: value, headers: headers)
        var builder = RecordBatchBuilder()
        builder.append(record)
        let batch = ProducedBatch(
            builder.build(), version: Self.version, acks: .all, sender: Self.owner, isPlaced: true)
        let appended: AppendedBatch
        do throws(PartitionError) {
            let chosen = try parts.data.partitions.partition(for: record, of: topic, unless: partition)
            appended = try await perform(batch, on: topic, chosen)
        } catch { throw KafkaError(error) }
        if !appended.isAcknowledged {
            let failure: PartitionError? = await told { appended.whenAcknowledged(by: .all, within: 30_000, then: $0) }
            if let failure { throw KafkaError(failure) }
        }
        return ProducedRecord(partition: appended.partition.topic.partition, offset: appended.baseOffset)
    }

    /// The same with text for key and value.
    @discardableResult
    public func produce(
        to topic: String, partition: PartitionIndex? = nil, key: String? = nil, value: String,
        headers: [Record.Header] = [], timestamp: Timestamp? = nil
    ) async throws(KafkaError) -> ProducedRecord {
        try await produce(
            to: topic, partition: partition, key: key.map { ByteBuffer(string: $0) }, value: ByteBuffer(string: value),
            headers: headers, timestamp: timestamp)
    }
}

/// Where a record was written.
public struct ProducedRecord: Hashable, Sendable {
    public var partition: PartitionIndex
    public var offset: Offset

    public init(partition: PartitionIndex, offset: Offset) {
        self.partition = partition
        self.offset = offset
    }
}

extension KafkaError {
    /// What a client would be answered.
    init(_ error: PartitionError) {
        self.init(error.code, ([error.message] + error.records.map(\.message)).compactMap { $0 }.joined(separator: " "))
    }
}

extension Broker {
    /// Newer versions of the request allow nothing that this one does not.
    private static let version: Int16 = 13
    /// Who sends, as plug-ins see it.
    private static let owner = LocalSender(
        RequestContext(principal: "User:BROKER", host: "in-process", listener: "in-process", clientID: nil))

    /// Does what is to be done with a partition where it may be touched, as for a client.
    func perform<Work: PartitionWork>(
        _ work: Work, on topic: String, _ number: PartitionIndex
    ) async throws(PartitionError) -> Work.Answer {
        let eventLoop = parts.threads.network.next()
        let result: Result<Work.Answer, PartitionError> = await told { tell in
            let ask: @Sendable () -> Void = { [partitions = parts.data.partitions] in
                var round = PartitionRound(OneAnswer<Work>())
                round.ask(for: ()) { () throws(PartitionError) in (work, try partitions.place(of: topic, number)) }
                round.finish(partitions.timers) { tell($0.result) }
            }
            let isRunning = isStopped.withLock { isStopped in
                // The loops end after what they were given before the stop began.
                if !isStopped { eventLoop.execute(ask) }
                return !isStopped
            }
            if !isRunning { tell(.failure(PartitionError(.brokerNotAvailable, "The broker was stopped."))) }
        }
        return try result.get()
    }
}

extension ReplicaManager {
    /// The partition of a record: the one that is named, unless the choice is the topic's partitioner's.
    fileprivate func partition(
        for record: Record, of name: String, unless named: PartitionIndex?
    ) throws(PartitionError) -> PartitionIndex {
        guard let topic = metadata.image.topics[name] else {
            throw PartitionError(.unknownTopicOrPartition, "There is no topic '\(name)': create it first.")
        }
        let settings = settings(of: topic)
        if let named, settings.config.partitionerMode != .route { return named }
        guard let partitioner = settings.plugins.partitioner else {
            throw PartitionError(
                .invalidConfig, "The topic's partitioner cannot be used; the broker's log says why. Name a partition.")
        }
        return try partitioner.partition(
            for: PartitionerContext(
                record, in: name, partitionCount: PartitionIndex(clamping: topic.partitions.count),
                availablePartitions: metadata.image.availablePartitions(of: topic)))
    }
}
