internal import BrokerModel
internal import BrokerPluginAPI
internal import NIOCore

/// Reads a segment's batches one after the other and rebuilds what follows from them: indexes, timestamps, leader
/// epochs, producers, aborted transactions.
struct SegmentScan {
    /// Where a scan stopped before the end.
    struct Break {
        var position: Int
        var reason: RecordBatchError
    }

    /// Where sound batches go on behind a break.
    struct SoundBatch {
        var position: Int
        var header: RecordBatchHeader
        /// Whether no header leads there: then it may be the end of a record, which holds what its producer likes.
        var isGuess: Bool
    }

    let configuration: LogConfiguration
    let verifiesChecksums: Bool
    var segment: Segment
    var epochs = LeaderEpochs()
    /// Where the batch before each of them ends: it may have begun anywhere in a hole that compaction has left.
    var earliestStarts: [LeaderEpochs.Entry: Offset] = [:]
    /// From where on the epochs cannot be right, since one is below that before it. No checksum covers them.
    var firstWrongEpoch: Offset?
    /// Where offsets are left out just before the last batch.
    var lastHole: Offset?
    var hasMetTransaction = false
    var producers = ProducerStateTable()
    /// Batches that begin below are already part of `producers`.
    var producersFrom = Offset.max
    /// Where the next segment begins: what stands at or beyond it is not this one's, but left by a write that failed.
    var offsetLimit = Offset.max

    /// Reads from `segment.size` up to `limit`, advancing the segment; stops at the first thing that is no sound
    /// batch of an offset beyond those before it.
    mutating func run(_ file: any StorageFile, to limit: Int) throws(StorageError) -> Break? {
        var scanner = BatchScanner(
            file, from: segment.size, limit: limit, pieceSize: verifiesChecksums ? 1 << 20 : 1 << 14)
        while true {
            switch try scanner.next() {
            case .end: return nil
            case .broken(let reason, let position): return Break(position: position, reason: reason)
            case .batch(let header, let position):
                let isRaised = try isRaised(header, before: scanner)
                if header.baseOffset < segment.nextOffset || segment.relative(header.lastOffset) > Offset(Int32.max)
                    || header.lastOffset >= offsetLimit || isRaised
                {
                    return Break(position: position, reason: .badLastOffsetDelta(header.lastOffsetDelta))
                }
                let needsRecord =
                    header.hasProducerID ? header.attributes.contains(.control) : ProducerSnapshot.isInBatch(header)
                var bytes = ByteBuffer()
                if verifiesChecksums || needsRecord { bytes = try scanner.bytes(of: header, at: position) }
                if verifiesChecksums, let reason = Self.checksumProblem(bytes) {
                    return Break(position: position, reason: reason)
                }
                accept(header, bytes)
            }
        }
    }

    /// Whether a batch claims a later offset than the next one leaves it. No checksum covers that, and to believe it would cost all
    /// that follow.
    private func isRaised(_ header: RecordBatchHeader, before rest: BatchScanner) throws(StorageError) -> Bool {
        guard header.baseOffset > segment.nextOffset else { return false }
        var rest = rest
        guard case .batch(let next, _) = try rest.next() else { return false }
        return next.baseOffset <= header.lastOffset
            && next.baseOffset > segment.nextOffset + Offset(header.lastOffsetDelta)
    }

    /// Reads all of a segment, stepping over what is damaged: the batches behind that are served, and so have to count.
    mutating func runPastDamage(_ file: any StorageFile, of known: Segment) throws(StorageError) {
        offsetLimit = known.nextOffset
        while let broken = try run(file, to: known.size)?.position {
            if let damage = known.damage.first(where: { $0.positions.contains(broken) }) {
                (segment.size, segment.nextOffset) = (damage.positions.upperBound, damage.offsets.upperBound)
                continue
            }
            guard segment.nextOffset < offsetLimit,
                let sound = try Self.soundBatch(
                    behind: broken, in: file, limit: known.size, offsets: segment.nextOffset..<offsetLimit)
            else { return }
            (segment.size, segment.nextOffset) = (sound.position, sound.header.baseOffset)
        }
    }

    private mutating func accept(_ header: RecordBatchHeader, _ bytes: ByteBuffer) {
        if let last = epochs.entries.last, header.partitionLeaderEpoch < last.epoch {
            firstWrongEpoch = firstWrongEpoch ?? last.startOffset
        }
        if epochs.assign(header.partitionLeaderEpoch, startOffset: header.baseOffset), let new = epochs.entries.last {
            earliestStarts[new] = segment.nextOffset
        }
        lastHole = header.baseOffset > segment.nextOffset ? segment.nextOffset : nil
        segment.appended(header, configuration: configuration)
        if header.attributes.contains(.transactional) { hasMetTransaction = true }
        guard header.baseOffset >= producersFrom else { return }
        if ProducerSnapshot.isInBatch(header) { producers.recall(from: bytes) }
        guard header.hasProducerID else { return }
        var append = ProducerAppend()
        // Unchecked, so neither throws.
        if header.attributes.contains(.control) {
            guard let marker = try? EndTransactionMarker(RecordBatch(bytes)) else { return }
            try? append.add(marker, header: header, strictness: .none, in: producers)
        } else {
            try? append.add(header, at: max(header.maxTimestamp, segment.created), strictness: .none, in: producers)
        }
        let aborted = append.commit(to: &producers) { _ in }
        if !aborted.isEmpty { segment.aborted?.append(contentsOf: aborted) }
    }

    static func checksumProblem(_ bytes: ByteBuffer) -> RecordBatchError? {
        do { try RecordBatch(bytes).validateChecksum() } catch { return error }
        return nil
    }

    /// Where sound batches go on behind a broken one: at the end that its header states, or that of the next broken one.
    /// Whatever else looks like a batch may be part of a record, and those hold what producers like.
    ///
    /// - Parameter guesses: whether one is searched for where no header leads to any.
    static func soundBatch(
        behind broken: Int, in file: any StorageFile, limit: Int, offsets: Range<Offset>, guesses: Bool = true
    ) throws(StorageError) -> SoundBatch? {
        var scanner = BatchScanner(file, from: broken, limit: limit)
        var next = offsets.lowerBound
        while case .batch(let header, let position) = try scanner.next(), header.baseOffset >= next,
            header.lastOffset < offsets.upperBound
        {
            if checksumProblem(try scanner.bytes(of: header, at: position)) == nil {
                // Then it is its offset that is wrong.
                if position == broken { continue }
                return SoundBatch(position: position, header: header, isGuess: false)
            }
            next = header.nextOffset
        }
        return guesses ? try nextSoundBatch(in: file, after: broken, limit: limit, offsets: offsets) : nil
    }

    /// The position after `position` of the next batch that is sound, lies within `offsets`, and from which batches lead
    /// to `limit`; nil if there is none. For where no header says how long the broken one is.
    ///
    /// - Parameter takesAny: whether a header will do, whatever follows it.
    static func nextSoundBatch(
        in file: any StorageFile, after position: Int, limit: Int, offsets: Range<Offset>, takesAny: Bool = false
    ) throws(StorageError) -> SoundBatch? {
        let pieceSize = 1 << 20
        var start = position + 1
        /// Batches before this lead no further than that.
        var deadEnd = 0
        while start + RecordBatchHeader.byteCount <= limit {
            let piece = try file.read(
                at: Int64(start), count: min(pieceSize + RecordBatchHeader.byteCount, limit - start))
            let candidates: [Int] = piece.withUnsafeReadableBytes { raw in
                guard raw.count >= RecordBatchHeader.byteCount else { return [] }
                return (0...raw.count - RecordBatchHeader.byteCount).filter { index in
                    guard raw[index + RecordBatchHeader.Position.magic] == UInt8(RecordBatchHeader.magic) else {
                        return false
                    }
                    let length: Int32 = raw.bigEndian(at: index + RecordBatchHeader.Position.batchLength)
                    let base: Int64 = raw.bigEndian(at: index + RecordBatchHeader.Position.baseOffset)
                    return length >= 49 && offsets.contains(base) && base - offsets.lowerBound <= Int64(Int32.max)
                        && start + index + Int(length) + RecordBatchHeader.overhead <= limit
                }
            }
            for candidate in candidates where start + candidate >= deadEnd {
                var scanner = BatchScanner(file, from: start + candidate, limit: limit)
                guard case .batch(let header, let position) = try scanner.next(), header.lastOffset < offsets.upperBound
                else { continue }
                if takesAny { return SoundBatch(position: position, header: header, isGuess: true) }
                guard checksumProblem(try scanner.bytes(of: header, at: position)) == nil else { continue }
                while case .batch = try scanner.next() {}
                if scanner.position == limit {
                    return SoundBatch(position: position, header: header, isGuess: true)
                }
                deadEnd = scanner.position
            }
            start += max(piece.readableBytes - RecordBatchHeader.byteCount + 1, 1)
        }
        return nil
    }
}
