package import BrokerMetadata
package import BrokerModel
internal import BrokerWire

/// Applies the batches of the metadata log to an image, in order.
///
/// A metadata transaction (records between a begin and an end record) is applied as a whole at its end, or not at all
/// if it was aborted.
package struct MetadataLoader: Sendable {
    package private(set) var image = MetadataImage()
    /// The records of a transaction whose end has not come.
    private(set) var open: [MetadataRecord]?

    let schemas: ConfigSchemas

    /// - Parameter schemas: by which configs are spelled.
    package init(schemas: ConfigSchemas = .kafka) {
        self.schemas = schemas
    }

    /// Applies one batch. Control batches only move the offset on.
    package mutating func apply(
        _ batch: RecordBatch, to delta: inout MetadataDelta
    ) throws(MetadataLoadError) {
        if !batch.header.attributes.contains(.control) {
            var records = batch.records
            while let record = try next(&records) {
                guard let value = record.value else {
                    throw MetadataLoadError(offset: record.offset, reason: "it has no value")
                }
                do { try apply(MetadataRecord.decodeFramed(value).record, to: &delta) } catch {
                    throw MetadataLoadError(offset: record.offset, reason: "\(error)")
                }
            }
        }
        image.offset = batch.header.lastOffset
        image.epoch = max(image.epoch, batch.header.partitionLeaderEpoch)
    }

    /// Says up to where a snapshot's records, which have offsets of their own, bring the image.
    package mutating func finishSnapshot(endOffset: Offset, epoch: LeaderEpoch) {
        image.offset = endOffset - 1
        image.epoch = epoch
    }

    private func next(_ records: inout RecordSequence) throws(MetadataLoadError) -> Record? {
        do { return try records.next() } catch { throw MetadataLoadError(offset: -1, reason: error.description) }
    }

    private mutating func apply(
        _ record: MetadataRecord, to delta: inout MetadataDelta
    ) throws(MetadataError) {
        let record = schemas.normalized(record)
        switch record {
        case .beginTransaction: open = []
        case .abortTransaction: open = nil
        case .endTransaction:
            for record in open ?? [] { try image.apply(record, to: &delta) }
            open = nil
        default:
            if open != nil { open?.append(record) } else { try image.apply(record, to: &delta) }
        }
    }
}

/// A record of the metadata log that cannot be applied. The broker must not go on without it.
package struct MetadataLoadError: Error, Sendable, CustomStringConvertible {
    package let offset: Offset
    package let reason: String

    package var description: String { "the metadata record at offset \(offset) cannot be applied: \(reason)" }
}
