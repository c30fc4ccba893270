import BrokerCommitLog
import BrokerModel
import BrokerNetwork
import BrokerPrimitives
import NIOCore

extension FetchedPartition {
    /// Once so much is decompressed, no further batch is: a few bytes on the disk can be very many in memory.
    private static let decompressedByteCountLimit = 16 << 20

    /// The records that were read, without those of aborted transactions; nil if nothing was.
    ///
    /// - Parameter offset: of the first one that is wanted; moves behind the last batch that was looked into.
    func records(from offset: inout Offset, for owner: String) throws(KafkaError) -> [Record]? {
        let bytes: ByteBuffer?
        switch records {
        case .bytes(let buffer): bytes = buffer
        case .region(let region): bytes = region.bytes()
        }
        guard let bytes else { throw KafkaError(.kafkaStorageError, "The records cannot be read.") }
        guard bytes.readableBytes > 0 else { return nil }
        var place = LargeBatchPlace(for: owner)
        do throws(RecordBatchError) { return try records(in: bytes, from: &offset, &place) } catch {
            do throws(PartitionError) { try place.check() } catch { throw KafkaError(error) }
            throw KafkaError(.corruptMessage, "\(partition.topic) from offset \(offset): \(error)")
        }
    }

    private func records(in bytes: ByteBuffer, from offset: inout Offset, _ place: inout LargeBatchPlace)
        throws(RecordBatchError) -> [Record]
    {
        var aborted = AbortedTransactions((aborted ?? []).map { ($0.producerID, $0.firstOffset) })
        var (batches, records) = (RecordBatchSequence(bytes), [Record]())
        var byteCount = 0
        while byteCount < Self.decompressedByteCountLimit, let batch = try batches.nextWhole() {
            try batch.validateChecksum()
            let begun = exchange(&offset, with: batch.header.nextOffset)
            if try aborted.hides(batch) { continue }
            guard let payload = partition.settings.admission.decompressed(batch, in: &place) else {
                throw .undecompressible("its codec fails")
            }
            byteCount += payload.readableBytes
            var sequence = batch.records(from: payload)
            // The first batch may begin before what is wanted.
            while let record = try sequence.next() {
                guard record.offset >= begun else { continue }
                records.append(record)
                byteCount +=
                    MemoryLayout<Record>.size + record.headers.reduce(0) { $0 + MemoryLayout.size(ofValue: $1) }
            }
        }
        return records
    }
}
