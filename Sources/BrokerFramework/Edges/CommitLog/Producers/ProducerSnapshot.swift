package import BrokerModel
internal import BrokerPrimitives
package import NIOCore

/// The file `NNN.snapshot`: the producers of a partition as of offset NNN.
///
/// Kafka writes the last batch of each producer, and of several entries for one takes the last. Here requests are pipelined, so
/// several batches may be appended whose answers do not arrive: the earlier ones stand in front, and are recognised, too, when
/// they are sent again after a restart.
package enum ProducerSnapshot {
    private static let version: Int16 = 1
    private static let entryByteCount = 8 + 2 + 4 + 8 + 4 + 8 + 4 + 8
    private static let headByteCount = 2 + 4

    package static func encode(_ table: ProducerStateTable) -> ByteBuffer { encode(table.list) }

    /// The same as a batch of the log itself, with the last 4,000 that have written, which take less than a megabyte; nil for none.
    package static func batch(of producers: [ProducerState], at time: Timestamp) -> ByteBuffer? {
        guard !producers.isEmpty else { return nil }
        var builder = RecordBatchBuilder(baseSequence: 1, attributes: .control)
        builder.append(
            timestamp: time, key: nil, value: encode(producers.sorted { $0.lastOffset < $1.lastOffset }.suffix(4000)))
        return builder.build()
    }

    /// Whether it is such a batch. Kafka's control batches have no sequence number.
    static func isInBatch(_ header: RecordBatchHeader) -> Bool {
        !header.hasProducerID && header.baseSequence == 1 && header.attributes.contains(.control)
    }

    private static func encode(_ list: [ProducerState]) -> ByteBuffer {
        var bytes = ByteBufferAllocator().buffer(capacity: headByteCount + 4 + list.count * entryByteCount)
        bytes.writeMultipleIntegers(version, UInt32(0), Int32(0))
        for producer in list {
            if producer.maySkipAhead, producer.batches.last != nil { write(producer, nil, at: -1, to: &bytes) }
            for batch in producer.batches.all.dropLast() {
                write(producer, batch, at: min(batch.timestamp, producer.lastTimestamp), to: &bytes)
            }
            write(
                producer, producer.batches.last, at: producer.lastTimestamp,
                transactionStart: producer.transactionStart,
                to: &bytes)
        }
        bytes.setInteger(Int32((bytes.readableBytes - headByteCount - 4) / entryByteCount), at: headByteCount)
        bytes.setInteger(checksum(of: bytes), at: 2)
        return bytes
    }

    private static func write(
        _ producer: ProducerState, _ batch: ProducerState.Batch?, at time: Timestamp, transactionStart: Offset? = nil,
        to bytes: inout ByteBuffer
    ) {
        bytes.writeMultipleIntegers(producer.producerID, producer.epoch, batch?.lastSequence ?? -1)
        // Without a batch Kafka does not read it.
        let delta = batch?.offsetDelta ?? (producer.maySkipAhead ? 1 : 0)
        bytes.writeMultipleIntegers(batch?.lastOffset ?? -1, delta, time.milliseconds)
        bytes.writeMultipleIntegers(producer.coordinatorEpoch, transactionStart ?? -1)
    }

    /// Reads a file's content; nil if it is cut off, damaged or of another version.
    package static func decode(_ content: ByteBuffer) -> ProducerStateTable? {
        var bytes = content
        guard let (version, stored, count) = bytes.readMultipleIntegers(as: (Int16, UInt32, Int32).self),
            version == Self.version, stored == checksum(of: content), count >= 0,
            bytes.readableBytes == Int(count) * entryByteCount
        else { return nil }
        var table = ProducerStateTable()
        while let (id, epoch, sequence) = bytes.readMultipleIntegers(as: (Int64, Int16, Int32).self) {
            guard let (offset, delta, timestamp) = bytes.readMultipleIntegers(as: (Int64, Int32, Int64).self),
                let (coordinatorEpoch, start) = bytes.readMultipleIntegers(as: (Int32, Int64).self)
            else { return nil }
            var producer = table[id] ?? ProducerState(producerID: id)
            producer.enter(epoch)
            producer.lastTimestamp = Timestamp(timestamp)
            producer.coordinatorEpoch = coordinatorEpoch
            if start >= 0 { producer.transactionStart = start }
            if offset < 0 { producer.maySkipAhead = delta == 1 }
            if offset >= 0 {
                producer.batches.append(
                    ProducerState.Batch(
                        lastSequence: sequence, lastOffset: offset, offsetDelta: delta,
                        timestamp: producer.lastTimestamp))
            }
            table.restore(producer)
        }
        return table
    }

    private static func checksum(of bytes: ByteBuffer) -> UInt32 {
        bytes.withUnsafeReadableBytes { CRC32C.checksum(UnsafeRawBufferPointer(rebasing: $0.dropFirst(headByteCount))) }
    }
}

extension ProducerStateTable {
    /// Learns from a snapshot in a batch what its producers had written before this log began.
    mutating func recall(from batch: ByteBuffer) {
        var records = (try? RecordBatch(batch))?.records
        for var told in (try? records?.next())?.value.flatMap(ProducerSnapshot.decode)?.list ?? [] {
            guard var known = self[told.producerID] else {
                restore(told)
                continue
            }
            guard known.epoch == told.epoch, known.transactionStart == nil else { continue }
            // Some may have come between the snapshot and its batch.
            for batch in known.batches.all where batch.lastOffset > told.lastOffset { told.batches.append(batch) }
            known.batches = told.batches
            restore(known)
        }
    }
}
