internal import BrokerModel
internal import BrokerPluginAPI
internal import NIOCore

/// Walks the batches of a segment's file, header by header, reading ahead in pieces.
struct BatchScanner {
    /// What stands at a position.
    enum Step {
        case batch(RecordBatchHeader, position: Int)
        /// The limit is reached.
        case end
        /// No batch, or a part of one: what is wrong with it.
        case broken(RecordBatchError, position: Int)
    }

    private let file: any StorageFile
    private let limit: Int
    private let pieceSize: Int
    var position: Int
    private var piece = ByteBuffer()
    private var pieceStart = 0
    /// Where the last batch of `nextSound` has ended.
    private var nextOffset: Offset?

    /// - Parameters:
    ///   - limit: where to stop; bytes beyond do not count.
    ///   - pieceSize: how much to read at a time.
    init(_ file: any StorageFile, from position: Int, limit: Int, pieceSize: Int = 8192) {
        (self.file, self.position, self.limit, self.pieceSize) = (file, position, limit, pieceSize)
    }

    /// The header at the position, which then moves behind the batch; only bytes up to the limit count.
    mutating func next() throws(StorageError) -> Step {
        guard position < limit else { return .end }
        let available = limit - position
        let wanted = min(RecordBatchHeader.byteCount, available)
        if held(position, wanted) == nil { try fill(at: position, count: min(pieceSize, available)) }
        let header: RecordBatchHeader
        do { header = try self.header(within: wanted) } catch { return .broken(error, position: position) }
        guard header.totalByteCount <= available else {
            return .broken(.truncated(needed: header.totalByteCount, available: available), position: position)
        }
        defer { position += header.totalByteCount }
        return .batch(header, position: position)
    }

    /// All bytes of a batch that `next()` gave.
    mutating func bytes(of header: RecordBatchHeader, at position: Int) throws(StorageError) -> ByteBuffer {
        let length = header.totalByteCount
        if let slice = held(position, length) { return slice }
        try fill(at: position, count: max(length, min(pieceSize, limit - position)))
        return held(position, length) ?? ByteBuffer()
    }

    /// The next batch, its checksum and offsets checked; nil at the limit. Damage is never taken for the end.
    mutating func nextSound(in segment: Segment) throws(SegmentFailure) -> RecordBatch? {
        let base = segment.baseOffset
        let step: Step
        do throws(StorageError) { step = try next() } catch { throw .storage(error) }
        switch step {
        case .end: return nil
        case .broken(let reason, let position):
            throw .log(.corrupt(offset: base, reason: "segment \(base), byte \(position): \(reason)"))
        case .batch(let header, let position):
            // It was left by a write that failed.
            if nextOffset == segment.nextOffset, header.baseOffset >= segment.nextOffset { return nil }
            guard header.baseOffset >= nextOffset ?? base, header.nextOffset <= segment.nextOffset else {
                throw .log(
                    .corrupt(offset: base, reason: "segment \(base), byte \(position): offsets are out of order"))
            }
            nextOffset = header.nextOffset
            let whole: ByteBuffer
            do throws(StorageError) { whole = try bytes(of: header, at: position) } catch { throw .storage(error) }
            do throws(RecordBatchError) {
                let batch = try RecordBatch(whole)
                try batch.validateChecksum()
                return batch
            } catch { throw .log(.corrupt(offset: header.baseOffset, reason: "\(error)")) }
        }
    }

    /// Of the batch at the position, out of what was read.
    private func header(within wanted: Int) throws(RecordBatchError) -> RecordBatchHeader {
        guard let bytes = held(position, min(wanted, piece.readableBytes)) else {
            throw .truncated(needed: RecordBatchHeader.byteCount, available: 0)
        }
        return try bytes.withUnsafeReadableBytes { raw throws(RecordBatchError) in
            if raw.count > RecordBatchHeader.Position.magic {
                let magic: Int8 = raw.bigEndian(at: RecordBatchHeader.Position.magic)
                let length: Int32 = raw.bigEndian(at: RecordBatchHeader.Position.batchLength)
                // Formats 0 and 1 have their magic and length at the same places; zeros are no batch of format 0.
                if magic != RecordBatchHeader.magic { throw length > 0 ? .unsupportedMagic(magic) : .badLength(length) }
            }
            guard let header = RecordBatchHeader(raw) else {
                throw .truncated(needed: RecordBatchHeader.byteCount, available: raw.count)
            }
            guard header.batchLength >= Int32(RecordBatchHeader.byteCount - RecordBatchHeader.overhead) else {
                throw .badLength(header.batchLength)
            }
            guard header.lastOffsetDelta >= 0, header.baseOffset >= 0,
                !header.baseOffset.addingReportingOverflow(Offset(header.lastOffsetDelta) + 1).overflow
            else { throw .badLastOffsetDelta(header.lastOffsetDelta) }
            return header
        }
    }

    private func held(_ position: Int, _ count: Int) -> ByteBuffer? {
        guard position >= pieceStart else { return nil }
        return piece.getSlice(at: piece.readerIndex + position - pieceStart, length: count)
    }

    private mutating func fill(at position: Int, count: Int) throws(StorageError) {
        piece = try file.read(at: Int64(position), count: count)
        pieceStart = position
    }
}

/// Why a segment could not be read or written whole. What an error of the storage means is for its log to say.
enum SegmentFailure: Error {
    case log(LogError)
    case storage(StorageError)
}
