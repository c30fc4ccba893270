import BrokerModel
import BrokerPrimitives
import NIOCore

/// Records of an intake that are brought to their partitions together.
struct RoutedRecords: Sendable {
    /// As they were sent.
    var batches: [RecordBatch]
    /// All records of the batches.
    var records: [Record]
    /// Where other things lie between them.
    var others: [Offset] = []
    /// Of the records, decompressed.
    var byteCount = 0

    /// About how much memory they take: a header of two bytes becomes forty.
    var memoryByteCount: Int {
        records.reduce(byteCount) {
            $0 + MemoryLayout<Record>.stride + $1.headers.count * MemoryLayout<Record.Header>.stride
        }
    }

    /// Adds a batch, unless it and others would be more than `limit` bytes. Answers whether more may follow.
    ///
    /// - Throws: an error that `lacksRoom` if the batch decompresses to more than `room` bytes.
    @discardableResult
    mutating func add(
        _ batch: RecordBatch, of intake: Partition, _ room: Int, upTo limit: Int = .max
    ) throws(PartitionError) -> Bool {
        guard !batch.header.attributes.contains(.control) else {
            others.append(batch.header.baseOffset)
            return true
        }
        let payload = try intake.settings.admission.decompressed(batch, within: room)
        guard batches.isEmpty || byteCount + payload.readableBytes <= limit else { return false }
        byteCount += payload.readableBytes
        var sequence = batch.records(from: payload)
        do throws(RecordBatchError) { records += try sequence.collect() } catch {
            throw PartitionError(.corruptMessage, error.description)
        }
        batches.append(batch)
        return byteCount < limit
    }

    /// One batch for each partition that gets some of them.
    ///
    /// - Parameter source: the partition that they were sent to.
    func sorted(
        by decision: RoutingDecision, from source: PartitionIndex, _ settings: TopicSettings
    ) -> [RoutedBatch] {
        let sender = RecordBatchBuilder(
            producerID: RouterProducerID.of(source, at: decision.offsets.lowerBound, in: decision.leaderEpoch),
            producerEpoch: decision.epoch, baseSequence: decision.sequence)
        if batches.count == 1, decision.runs.count == 1 {
            // It goes as it came, in the name of the broker.
            var header = batches[0].header
            header.producerID = sender.producerID
            header.producerEpoch = sender.producerEpoch
            header.baseSequence = sender.baseSequence
            let bytes = RecordBatchBuilder.assemble(header: header, payload: batches[0].payload)
            return [RoutedBatch(bytes: bytes, partition: decision.runs[0].partition)]
        }
        var parts: [PartitionIndex: [Record]] = [:]
        for (record, partition) in zip(records, destinations(by: decision)) {
            parts[partition, default: []].append(record)
        }
        let compression = batches[0].header.attributes.compression
        // One after the other: they may be large before they are compressed.
        return parts.sorted { $0.key < $1.key }.map { partition, records in
            var builder = sender
            for record in records {
                builder.append(
                    timestamp: record.timestamp, key: record.key, value: record.value, headers: record.headers)
            }
            return RoutedBatch(bytes: settings.compressed(builder, as: compression), partition: partition)
        }
    }

    /// Where each record goes. A power cut may have taken some from their middle: the others still go where they were to go.
    func destinations(by decision: RoutingDecision) -> [PartitionIndex] {
        let all = Array(decision.partitions)
        guard all.count != records.count, let last = all.last else { return all }
        return records.map { record in
            let number = Int(record.offset - decision.offsets.lowerBound) - others.count { $0 < record.offset }
            return number >= 0 && number < all.count ? all[number] : last
        }
    }
}

/// Records on their way from the partition that they were sent to, to the one that the topic's partitioner has chosen.
struct RoutedBatch: Sendable {
    var bytes: ByteBuffer
    var partition: PartitionIndex
    /// In which its router leads the intake now.
    var intakeEpoch: LeaderEpoch = -1
    var owner: String?
}

extension TopicSettings {
    /// The batch, compressed if its topic's codec can do it.
    func compressed(_ builder: RecordBatchBuilder, as compression: CompressionType) -> ByteBuffer {
        guard compression != .none, let payload = plugins.codecs.compressed(builder.payload, as: compression)
        else { return builder.build() }
        return builder.build(payload: payload, compression: compression)
    }
}
