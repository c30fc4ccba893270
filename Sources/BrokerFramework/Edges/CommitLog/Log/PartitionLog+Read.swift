package import BrokerModel
internal import BrokerPluginAPI
internal import Synchronization

/// What a read needs to know, taken under the lock.
private struct ReadPlan {
    var segment: Offset
    var nextSegment: Offset
    var file: (any StorageFile)?
    var size: Int
    /// The batch to begin with, if its place is known.
    var first: (position: Int, end: Int)?
    /// Otherwise where to look for it.
    var startHint = 0
    /// Where to look first.
    var guess: Int?
    /// Where the bytes that may be read end, if that is known.
    var end: Int?
    /// Otherwise a position at or before that.
    var endHint = 0
    var damage: [DamagedRange] = []
    var lease: SegmentLease?
    var generation: UInt64
    var needsIndexes = false
}

extension Segment {
    /// - Parameter recent: of the active segment: about a read among its last batches everything is known.
    fileprivate mutating func plan(
        _ offset: Offset, _ bound: Offset, recent: RecentBatches?, generation: UInt64
    ) throws(LogError) -> ReadPlan {
        if lease == nil { lease = SegmentLease() }
        var plan = ReadPlan(
            segment: baseOffset, nextSegment: nextOffset, file: file, size: size, first: recent?.locate(offset),
            end: bound < nextOffset ? recent?.locate(bound)?.position : size, lease: lease, generation: generation)
        if plan.first != nil, plan.end != nil { return plan }
        if let damage = damage(holding: offset) { throw .corrupt(offset: offset, reason: damage.reason) }
        plan.damage = damage
        guard let offsetIndex else {
            plan.needsIndexes = true
            return plan
        }
        plan.startHint = offsetIndex.position(for: relative(offset))
        plan.guess = offsetIndex.likelyPosition(for: relative(offset), beyond: 8192)
        if plan.end == nil { plan.endHint = offsetIndex.position(for: relative(bound)) }
        return plan
    }
}

extension PartitionLog {
    /// The batches from the one that holds `offset`, up to the batch that holds `upperBound`, of one segment.
    ///
    /// Near the end of the log no I/O is needed. The slice may end within a batch, as Kafka's do, where `maxBytes`
    /// cuts it.
    ///
    /// - Parameters:
    ///   - upperBound: high watermark, last stable offset or log end, as the reader may see.
    ///   - minimumOneBatch: whether the first batch is given even if it is larger than `maxBytes`.
    /// - Returns: an empty slice if there is nothing between the offset and the bound.
    package func read(
        from offset: Offset, maxBytes: Int, upperBound: Offset, minimumOneBatch: Bool = true
    ) throws(LogError) -> LogSlice {
        var wanted = offset
        while true {
            guard let plan = try plan(wanted, upperBound: upperBound, isFirst: wanted == offset),
                maxBytes > 0 || minimumOneBatch
            else {
                return LogSlice(segmentBaseOffset: wanted, position: 0, byteCount: 0, file: nil)
            }
            let slice: LogSlice?
            do {
                if plan.needsIndexes {
                    try loadIndexes(of: plan.segment)
                    continue
                }
                slice = try follow(plan, wanted, maxBytes: maxBytes, upperBound: upperBound, minimumOneBatch)
            } catch {
                // What was read may have been cut away meanwhile, or be about to get its name.
                if hasChanged(since: plan.generation) { continue }
                throw error
            }
            guard state.withLock({ $0.hasKept(plan.segment, since: plan.generation) }) else { continue }
            if var slice {
                slice.generation = plan.generation
                slice.hasMoreBehind = plan.nextSegment < upperBound
                return slice
            }
            wanted = plan.nextSegment
        }
    }

    /// Of the batch that holds `offset`, or of the next; nil if none can be read. May block.
    package func header(from offset: Offset) -> RecordBatchHeader? {
        try? undisturbed(from: offset) { try read(from: offset, maxBytes: 1, upperBound: .max).header() }
    }

    /// Whether a slice that cannot be read may only have met with the cleaner or retention: the log is to be read anew then.
    package func isOutdated(_ slice: LogSlice) -> Bool { hasChanged(since: slice.generation) }

    func hasChanged(since generation: UInt64) -> Bool {
        state.withLock { $0.generation != generation || $0.isExchanging }
    }

    private func plan(_ offset: Offset, upperBound: Offset, isFirst: Bool) throws(LogError) -> ReadPlan? {
        try state.withLock { state throws(LogError) in
            try state.checkUsable()
            let end = state.logEndOffset
            guard offset >= state.logStartOffset, offset <= end else {
                if !isFirst && offset > end { return nil }
                throw .offsetOutOfRange(offset, logStart: state.logStartOffset, logEnd: end)
            }
            let bound = min(upperBound, end)
            guard offset < bound else { return nil }
            let index = state.segmentIndex(for: offset)
            guard index < state.sealed.count else {
                return try state.active.plan(offset, bound, recent: state.recent, generation: state.generation)
            }
            if state.sealed[index].file == nil { state.sealed[index].file = files.log(of: state.sealed[index]) }
            return try state.sealed[index].plan(offset, bound, recent: nil, generation: state.generation)
        }
    }

    /// Nil if the segment has nothing at or beyond the offset.
    private func follow(
        _ plan: ReadPlan, _ offset: Offset, maxBytes: Int, upperBound: Offset, _ minimumOneBatch: Bool
    ) throws(LogError) -> LogSlice? {
        guard let file = plan.file else { return nil }
        let located: (position: Int, end: Int)? =
            if let first = plan.first ?? guessed(offset, in: file, plan) { first } else {
                try locate(offset, in: file, from: plan.startHint, limit: plan.size, damage: plan.damage)
            }
        guard let first = located else { return nil }
        var end = plan.end ?? plan.endHint
        if plan.end == nil && first.position + max(maxBytes, first.end - first.position) > plan.endHint {
            end =
                try locate(upperBound, in: file, from: plan.endHint, limit: plan.size, damage: plan.damage)?.position
                ?? plan.size
        }
        for damage in plan.damage where damage.positions.lowerBound >= first.position {
            end = min(end, damage.positions.lowerBound)
        }
        let firstLength = first.end - first.position
        var count = min(maxBytes, end - first.position)
        if count < firstLength { count = minimumOneBatch && first.end <= end ? firstLength : 0 }
        return LogSlice(
            segmentBaseOffset: plan.segment, position: first.position, byteCount: max(count, 0), file: file,
            lease: plan.lease)
    }

    /// The place of the batch that holds `offset`, if it is where the plan supposes.
    private func guessed(_ offset: Offset, in file: any StorageFile, _ plan: ReadPlan) -> (position: Int, end: Int)? {
        guard let position = plan.guess, plan.damage.isEmpty else { return nil }
        var scanner = BatchScanner(file, from: position, limit: plan.size, pieceSize: RecordBatchHeader.byteCount)
        guard case .batch(let header, _)? = try? scanner.next(), header.baseOffset <= offset,
            offset <= header.lastOffset
        else { return nil }
        return (position, scanner.position)
    }

    /// The place of the first batch that reaches to `offset` or beyond; nil if there is none up to `limit`.
    func locate(
        _ offset: Offset, in file: any StorageFile, from hint: Int, limit: Int, damage: [DamagedRange]
    ) throws(LogError) -> (position: Int, end: Int)? {
        var scanner = BatchScanner(file, from: hint, limit: limit)
        do {
            while true {
                guard let (header, position) = try nextBatch(&scanner, past: damage, for: offset) else { return nil }
                if position == hint, hint > 0, header.baseOffset > offset { break }
                if header.lastOffset >= offset { return (position, position + header.totalByteCount) }
            }
        } catch { guard hint > 0, scanner.position == hint else { throw error } }
        // An index has no checksum: a wrong entry would hide the records in between, or pass for damage.
        return try locate(offset, in: file, from: 0, limit: limit, damage: damage)
    }

    /// The next batch that is not part of known damage; nil at the scanner's limit.
    ///
    /// - Parameter offset: what an error is told of.
    func nextBatch(
        _ scanner: inout BatchScanner, past damage: [DamagedRange], for offset: Offset
    ) throws(LogError) -> (header: RecordBatchHeader, position: Int)? {
        for known in damage where known.positions.contains(scanner.position) {
            scanner.position = known.positions.upperBound
        }
        let step: BatchScanner.Step
        do throws(StorageError) { step = try scanner.next() } catch { throw readFailure(error, at: offset) }
        switch step {
        case .end: return nil
        case .batch(let header, let position): return (header, position)
        case .broken(.unsupportedMagic(let magic), _) where magic == 0 || magic == 1: throw .unsupportedFormat(magic)
        case .broken(let reason, let position): throw .corrupt(offset: offset, reason: "at byte \(position): \(reason)")
        }
    }

    /// A file that is gone because its segment was deleted or rewritten meanwhile is no failure of the storage.
    func readFailure(_ error: StorageError, at offset: Offset) -> LogError {
        state.withLock { state in
            guard error.code == .notFound else { return state.fail(error) }
            if offset < state.logStartOffset || state.failure != nil {
                return state.failure
                    ?? .offsetOutOfRange(offset, logStart: state.logStartOffset, logEnd: state.logEndOffset)
            }
            let current = state.segment(at: state.segmentIndex(for: offset))
            let size = (try? storage.file(files.path(current.baseOffset, .log)).size()) ?? 0
            return state.isExchanging || size >= current.size ? .offline(error) : state.fail(error)
        }
    }

    /// Reads the indexes of a sealed segment, or rebuilds them if they are missing or wrong. May block.
    func loadIndexes(of baseOffset: Offset) throws(LogError) {
        let (found, configuration, snapshots, generation) = state.withLock { state in
            (
                state.sealedIndex(of: baseOffset).map { state.sealed[$0] }, state.configuration,
                state.snapshots, state.generation
            )
        }
        // Deleted meanwhile, or active again: the caller looks anew.
        guard let found, found.offsetIndex == nil || found.timeIndex == nil || found.aborted == nil else { return }
        let loaded: Segment
        do {
            loaded = try files.loadIndexes(
                of: found, behind: state.withLock { $0.sealed.filter { $0.baseOffset < baseOffset } },
                configuration: configuration, snapshots: snapshots)
        } catch { throw readFailure(error, at: baseOffset) }
        state.withLock { state in
            guard state.hasKept(baseOffset, since: generation), let index = state.sealedIndex(of: baseOffset) else {
                return
            }
            state.sealed[index].size = loaded.size
            state.sealed[index].takeIndexes(of: loaded)
        }
    }

    /// Gives up the memory of sealed segments' indexes that are on disk; they are read again when needed.
    package func dropIndexes() {
        state.withLock { state in
            for index in state.sealed.indices { state.sealed[index].dropIndexes() }
            state.lookupCount = 0
        }
    }
}

extension Segment {
    mutating func dropIndexes() {
        guard indexesAreWritten else { return }
        (offsetIndex, timeIndex) = (nil, nil)
        // A few take little memory, and readers of committed records ask for those of every later segment.
        if aborted?.count ?? 0 > 64 { aborted = nil }
    }
}
