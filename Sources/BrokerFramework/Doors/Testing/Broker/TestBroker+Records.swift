internal import BrokerMetadata
public import BrokerClient
internal import BrokerCommitLog
public import BrokerModel
internal import BrokerPluginAPI
internal import BrokerRuntime
internal import BrokerWorld
internal import NIOCore
internal import Partitioners

/// A partition's log, written and read without a client.
extension TestBroker {
    /// Appends records to the logs, without a client: each record's timestamp is the broker's time unless it has one,
    /// and a record without a partition goes where Kafka's clients would send it by its key, to partition 0 without.
    ///
    /// Returns when the leader has them: with one node they are there for consumers, unless the topic routes them.
    /// Takes no part in faults and the log of requests.
    ///
    /// - Returns: the offsets, in the order of the records; −1 where the topic routes them.
    @discardableResult
    public func produce(_ records: [ProducerRecord]) throws -> [Offset] {
        var places: [(partition: TopicPartition, index: Int)] = []
        var builders: [TopicPartition: RecordBatchBuilder] = [:]
        for record in records {
            let partition = TopicPartition(topic: record.topic, partition: try choosePartition(record))
            let timestamp = record.timestamp ?? world.wallTime()
            places.append((partition, Int(builders[partition]?.recordCount ?? 0)))
            builders[partition, default: RecordBatchBuilder()].append(
                timestamp: timestamp, key: record.key, value: record.value, headers: record.headers)
        }
        let sender = LocalSender(
            RequestContext(
                principal: "User:ANONYMOUS", host: "in-process", listener: "", clientID: "test-broker"))
        var bases: [TopicPartition: Offset] = [:]
        for (partition, builder) in builders.sorted(by: { $0.key < $1.key }) {
            let batch = ProducedBatch(builder.build(), version: 12, acks: .leader, sender: sender)
            let broker = try leader(of: partition.topic, partition.partition)
            do throws(PartitionError) {
                var room = Int.max
                bases[partition] = try broker.partitions.leading(partition.topic, partition.partition)
                    .append(batch, room: &room).baseOffset
            } catch {
                throw TestBrokerError("\(partition) did not take the records: \(error.message ?? "\(error.code)")")
            }
        }
        return places.map { partition, index in bases[partition].flatMap { $0 < 0 ? nil : $0 + Offset(index) } ?? -1 }
    }

    /// Appends values, in their order, to one partition.
    ///
    /// - Parameter partition: where to; nil for where the key belongs.
    /// - Returns: the offset of the last one.
    @discardableResult
    public func produce(
        _ values: String..., to topic: String, key: String? = nil, partition: PartitionIndex? = nil
    ) throws -> Offset {
        let offsets = try produce(
            values.map { value in
                var record = ProducerRecord(topic: topic, key: key, value: value)
                record.partition = partition
                return record
            })
        return offsets.last ?? -1
    }

    /// This node, if none leads. One that is cut off does not hear that another leads.
    private func leader(of topic: String, _ partition: PartitionIndex) throws -> Broker {
        let id = try bestInformed().metadata.image.topics.partition(TopicPartition(topic: topic, partition: partition))?
            .leader
        return try (nodes.first { NodeID($0.nodeID) == id } ?? self).running()
    }

    private func choosePartition(_ record: ProducerRecord) throws(TestBrokerError) -> PartitionIndex {
        let there = try partitions(of: record.topic)
        let hashed = record.key.map { KeyHash.murmur2.partition(of: $0, among: PartitionIndex(there.count)) }
        let chosen = record.partition ?? hashed ?? 0
        guard there.contains(chosen) else {
            throw TestBrokerError("'\(record.topic)' has \(there.count) partitions, but no partition \(chosen).")
        }
        return chosen
    }

    /// The records in a topic's log, by partition and offset: all that consumers could read, and those of
    /// transactions that are open or aborted. Markers of transactions are left out.
    ///
    /// - Parameter partition: nil for all partitions.
    public func records(in topic: String, partition: PartitionIndex? = nil) throws -> [StoredRecord] {
        var records: [StoredRecord] = []
        for number in try partitions(of: topic) where partition == nil || partition == number {
            do {
                let log = try leader(of: topic, number).partitions.leading(topic, number).log
                var offset = log.logStartOffset
                while true {
                    let slice = try log.read(from: offset, maxBytes: 1 << 20, upperBound: log.logEndOffset)
                    guard !slice.isEmpty else { break }
                    for batch in try slice.batches() {
                        records += try self.records(in: batch, partition: number, from: offset)
                        offset = batch.header.nextOffset
                    }
                }
            } catch { throw TestBrokerError("\(topic)-\(number) cannot be read: \(error)") }
        }
        return records
    }

    private func records(
        in batch: RecordBatch, partition: PartitionIndex, from offset: Offset
    ) throws -> [StoredRecord] {
        guard !batch.header.attributes.contains(.control) else { return [] }
        var payload = batch.payload
        if let codec = codecs.first(where: { $0.type == batch.header.attributes.compression }) {
            payload = ByteBuffer()
            try codec.decompress(batch.payload, limit: 1 << 30, into: &payload)
        }
        var records = batch.records(from: payload)
        // The log may begin in the middle of a batch.
        return try records.collect().filter { $0.offset >= offset }.map {
            StoredRecord(
                partition: partition, offset: $0.offset, timestamp: $0.timestamp, key: $0.key, value: $0.value,
                headers: $0.headers, compression: batch.header.attributes.compression,
                producerID: batch.header.producerID, isTransactional: batch.header.attributes.contains(.transactional))
        }
    }
}
