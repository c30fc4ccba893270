import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import NIOCore

/// What one fetch brought for one partition, read batch by batch as it is asked for.
struct FetchedRecords: Sendable {
    /// How batches are read.
    struct Reader: Sendable {
        var codecs: [CompressionType: any CompressionCodec]
        var verifiesChecksums: Bool
        var decompressedLimit: Int
    }

    let partition: TopicPartition
    /// The offset of the next record to give out; grows past what is skipped, too.
    private(set) var position: Offset
    /// Of the last batch that was opened.
    private(set) var lastEpoch: LeaderEpoch = -1
    private var batches: RecordBatchSequence
    private var records: RecordSequence?
    private var header: RecordBatchHeader?
    private var aborted: AbortedTransactions

    /// - Parameter aborted: none if aborted transactions are shown.
    init(partition: TopicPartition, position: Offset, bytes: ByteBuffer, aborted: AbortedTransactions) {
        self.partition = partition
        self.position = position
        self.aborted = aborted
        batches = RecordBatchSequence(bytes)
    }

    /// The next record, or nil once there is none.
    mutating func next(_ reader: Reader) throws(ClientError) -> ConsumerRecord? {
        do throws {
            while true {
                if let header {
                    while let record = try records?.next() {
                        // A batch comes whole, though it was asked for from its middle.
                        guard record.offset >= position else { continue }
                        position = record.offset &+ 1
                        return ConsumerRecord(
                            topic: partition.topic, partition: partition.partition, offset: record.offset,
                            timestamp: record.timestamp, timestampType: header.attributes.timestampType,
                            key: record.key, value: record.value, headers: record.headers, leaderEpoch: lastEpoch)
                    }
                    finish(header)
                }
                guard try open(reader) else { return nil }
            }
        } catch {
            if let error = error as? ClientError { throw error }
            throw ClientError(
                .corruptRecords, "\(partition) at offset \(position): \(error)", server: .corruptMessage,
                underlying: error)
        }
    }

    /// After a batch comes its last offset + 1, even if its last records were cleaned away.
    private mutating func finish(_ header: RecordBatchHeader) {
        position = max(position, header.nextOffset)
        self.header = nil
        records = nil
    }

    /// Opens the next batch; false at the end. A batch that is cut off by the fetch's limit is left for the next one.
    private mutating func open(_ reader: Reader) throws -> Bool {
        guard let batch = try batches.nextWhole() else { return false }
        header = batch.header
        guard batch.header.lastOffset >= position else { return true }
        if reader.verifiesChecksums { try batch.validateChecksum() }
        lastEpoch = batch.header.partitionLeaderEpoch
        if try !aborted.hides(batch) { records = batch.records(from: try payload(of: batch, reader)) }
        return true
    }

    private func payload(of batch: RecordBatch, _ reader: Reader) throws -> ByteBuffer {
        let type = batch.header.attributes.compression
        guard type != .none else { return batch.payload }
        guard let codec = reader.codecs[type] else {
            throw ClientError(
                .missingCodec,
                "\(partition) at offset \(position) is compressed by \(type.name), and the client has no codec for it"
                    + (type.isCustom
                        ? ": give the consumer the one that the topic's compression.custom names" : "")
            )
        }
        var output = ByteBufferAllocator().buffer(
            capacity: min(batch.payload.readableBytes * 4, reader.decompressedLimit))
        do throws(CodecError) {
            try codec.decompress(batch.payload, limit: reader.decompressedLimit, into: &output)
        } catch { throw RecordBatchError.undecompressible("\(error)") }
        return output
    }
}
