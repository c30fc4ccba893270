import BrokerCommitLog
import BrokerCoordinators
import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerWire
import NIOCore

/// The partition in which a coordinator keeps what it knows, as records of one kind.
struct CoordinatorLog<Shard: CoordinatorShard>: Sendable {
    let partition: Partition
    /// For a record that fits no batch otherwise: that of a classic group has all its members.
    let compression: CompressionType

    /// Appends records; answers the offset after them, and whether they count already.
    ///
    /// More than one batch may hold goes into several. Each is written whole or not at all.
    ///
    /// - Parameters:
    ///   - transaction: the client in whose transaction they are written, if there is one.
    ///   - isTorn: false; set if it throws with some of the batches in the log.
    ///   - put: appends a batch to the partition. Each is let go before the next is made: all of them may take gigabytes.
    func append(
        _ records: [Shard.Record], in transaction: TransactionalWriter?, now: Timestamp, isTorn: inout Bool,
        put: (ByteBuffer, AppendOrigin) throws(PartitionError) -> (end: Offset, isAcknowledged: Bool)
    ) throws(PartitionError) -> (end: Offset, isAcknowledged: Bool) {
        let limit = partition.settings.config.maxMessageBytes
        let empty =
            transaction.map {
                RecordBatchBuilder(producerID: $0.producerID, producerEpoch: $0.epoch, attributes: .transactional)
            } ?? RecordBatchBuilder()
        let origin =
            transaction.map { AppendOrigin.transaction($0.verification.map(VerificationGuard.init(token:))) }
            ?? .coordinator
        var builder = empty
        for record in records {
            let (key, value, byteCount) = try Self.encoded(record)
            let spare = Shard.growth(after: record)
            if spare > 0, empty.byteCount + byteCount + spare > limit { throw PartitionError(.messageTooLarge) }
            if !builder.isEmpty, builder.byteCount + byteCount > limit {
                // Nothing that a client sends may tear a write.
                for other in isTorn ? [] : records {
                    let (key, value, byteCount) = try Self.encoded(other)
                    guard empty.byteCount + byteCount > limit else { continue }
                    var alone = empty
                    alone.append(timestamp: now, key: key, value: value)
                    guard batch(alone, within: limit).readableBytes <= limit else {
                        throw PartitionError(.messageTooLarge)
                    }
                }
                _ = try put(batch(builder, within: limit), origin)
                isTorn = true
                builder = empty
            }
            builder.append(timestamp: now, key: key, value: value)
        }
        if builder.isEmpty { return (0, true) }
        let appended = try put(batch(builder, within: limit), origin)
        isTorn = false
        return appended
    }

    private func batch(_ builder: RecordBatchBuilder, within limit: Int) -> ByteBuffer {
        // Other groups wait meanwhile, and a replay must be able to decompress it.
        let isCompressed = builder.byteCount > limit && builder.byteCount <= 32 << 20
        return isCompressed ? partition.settings.compressed(builder, as: compression) : builder.build()
    }

    private static func encoded(
        _ record: Shard.Record
    ) throws(PartitionError) -> (key: ByteBuffer, value: ByteBuffer?, byteCount: Int) {
        do throws(WireError) {
            let key = try record.encodedKey()
            let value = try record.encodedValue(version: Shard.valueVersion(of: record))
            return (key, value, key.readableBytes + (value?.readableBytes ?? 0) + recordOverhead)
        } catch { throw PartitionError(.unknownServerError, "\(error)") }
    }

    /// The most that a record takes beside its key and value.
    private static var recordOverhead: Int { 40 }

    /// Lets a shard hear all that is in the log, in order; answers how many records could not be read. May block.
    func replay(to shard: inout Shard) throws -> (count: Int, unreadable: Int) {
        var (count, unreadable) = (0, 0)
        var offset = partition.log.logStartOffset
        let end = partition.log.logEndOffset
        while offset < end {
            var damage: String?
            let batches = try partition.log.soundBatches(from: offset, maxBytes: 4 << 20, upperBound: end) {
                damage = $0
            }
            if let damage {
                // What another replica has is not given up.
                if partition.hasOtherCopies { throw LogError.corrupt(offset: offset, reason: damage) }
                unreadable += 1
            }
            guard let last = batches.last, last.header.nextOffset > offset else { break }
            for batch in batches where batch.header.nextOffset > offset {
                if batch.header.attributes.contains(.control) {
                    if let marker = try EndTransactionMarker(batch) {
                        shard.replayEnd(ofTransactionBy: batch.header.producerID, commits: marker.commits)
                    }
                    continue
                }
                guard let payload = partition.settings.admission.decompressed(batch) else {
                    throw LogError.corrupt(offset: batch.header.baseOffset, reason: "the batch does not decompress")
                }
                var records = batch.records(from: payload)
                while let stored = try records.next() {
                    // What a newer broker wrote, or nobody: the rest still counts.
                    guard let key = stored.key, let record = try? Shard.Record(key: key, value: stored.value) else {
                        unreadable += 1
                        continue
                    }
                    count += 1
                    if batch.header.attributes.contains(.transactional) {
                        shard.replay(record, ofTransactionBy: batch.header.producerID)
                    } else {
                        shard.replay(record)
                    }
                }
            }
            offset = last.header.nextOffset
        }
        return (count, unreadable)
    }
}
