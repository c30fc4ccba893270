package import BrokerModel
internal import BrokerPluginAPI
package import NIOCore
internal import Synchronization

/// An offset that was looked for.
package struct FoundOffset: Hashable, Sendable {
    package var offset: Offset
    package var timestamp: Timestamp
    /// −1 if unknown.
    package var leaderEpoch: LeaderEpoch

    package init(offset: Offset, timestamp: Timestamp = -1, leaderEpoch: LeaderEpoch) {
        (self.offset, self.timestamp, self.leaderEpoch) = (offset, timestamp, leaderEpoch)
    }
}

extension PartitionLog {
    /// The records of a compressed batch, decompressed; nil if that fails.
    package typealias Decompression = (RecordBatch) -> ByteBuffer?

    /// An offset soon behind the records of a slice. It holds if the slice can still be read afterwards.
    package func offset(behind slice: LogSlice) -> Offset {
        state.withLock { state in
            let segment = state.segment(at: state.segmentIndex(for: slice.segmentBaseOffset))
            guard segment.baseOffset == slice.segmentBaseOffset else { return state.logEndOffset }
            return segment.offsetIndex?.relativeOffset(behind: slice.position + slice.byteCount)
                .map { segment.baseOffset + Offset($0) } ?? segment.nextOffset
        }
    }

    /// The aborted transactions that a reader of `range` must leave out. May block if a segment's index is not in
    /// memory.
    package func abortedTransactions(in range: Range<Offset>) throws(LogError) -> [AbortedTransaction] {
        try abortedTransactions(in: range, loading: .max) ?? []
    }

    /// Nil if that takes the indexes of more than so many segments from the disk, as it may of all later ones. The next call goes on.
    package func abortedTransactions(in range: Range<Offset>, loading: Int) throws(LogError) -> [AbortedTransaction]? {
        var found: [AbortedTransaction] = []
        var (offset, loadCount) = (range.lowerBound, 0)
        while true {
            // In one turn at the lock: clients choose how many segments there are, and each turn may wait for another's.
            let unloaded = try state.withLock { state throws(LogError) -> Offset? in
                try state.checkUsable()
                for index in state.segmentIndex(for: offset)...state.sealed.count {
                    guard let all = state.segment(at: index).aborted else { return state.segment(at: index).baseOffset }
                    for transaction in all[all.partitioningIndex(where: { $0.lastOffset >= range.lowerBound })...] {
                        if transaction.firstOffset < range.upperBound { found.append(transaction) }
                        // Whatever is aborted later begins above the range.
                        if transaction.lastStableOffset >= range.upperBound { return nil }
                    }
                }
                return nil
            }
            guard let unloaded else { return found }
            guard loadCount < loading else { return nil }
            (offset, loadCount) = (unloaded, loadCount + 1)
            try loadIndexes(of: unloaded)
        }
    }

    /// The first record of at least `timestamp`, by offset; nil if there is none. May block.
    package func offset(
        atOrAfter timestamp: Timestamp, decompressing: Decompression
    ) throws(LogError) -> FoundOffset? {
        try lookUp { () throws(LogError) in try find(timestamp, decompressing) }
    }

    /// A lookup can take longer than a client needs to have the next segment deleted, and would hold its thread for ever.
    func lookUp<Found>(_ look: () throws(LogError) -> Found?) throws(LogError) -> Found? {
        var count = 0
        return try undisturbed { () throws(LogError) -> Found? in
            count += 1
            guard count <= 4 else { throw .notNow(reason: "\(partition) is being cleaned; ask again") }
            return try look()
        }
    }

    /// Looks again if segments from `offset` on were joined or taken away meanwhile: their records would pass for gone, or for damaged.
    package func undisturbed<Found, Failure>(from offset: Offset = .min, _ look: () throws(Failure) -> Found)
        throws(Failure) -> Found
    {
        while true {
            let generation = state.withLock { $0.generation }
            do {
                let found = try look()
                if state.withLock({ $0.hasKept(offset, since: generation) }) { return found }
            } catch {
                guard hasChanged(since: generation) else { throw error }
            }
        }
    }

    private func find(_ timestamp: Timestamp, _ decompressing: Decompression) throws(LogError) -> FoundOffset? {
        let (start, isFrequent) = state.withLock { state in
            state.lookupCount += 1
            return (state.logStartOffset, state.lookupCount > 3)
        }
        for segment in try knownSegments() where segment.nextOffset > start {
            guard try largestTimestamp(of: segment) >= timestamp,
                var segment = try isFrequent ? loadedSegment(segment.baseOffset) : borrowingIndexes(of: segment)
            else { continue }
            let relative = Offset(segment.timeIndex?.relativeOffset(for: timestamp) ?? 0)
            let from = segment.offsetIndex?.position(for: max(relative, segment.relative(start))) ?? 0
            segment = segment.withoutIndexes
            let found = try scan(segment, from: from, reaching: timestamp) { batch in
                guard batch.header.lastOffset >= start else { return nil }
                return Self.first(in: batch, from: start, decompressing) { $0 >= timestamp }
            }
            if let found { return found }
        }
        return nil
    }

    /// The record with the largest timestamp of all, the first if there are several; nil without records. May block.
    package func offsetOfMaxTimestamp(decompressing: Decompression) throws(LogError) -> FoundOffset? {
        try lookUp { () throws(LogError) in
            let latest = try segments().max { $0.largestTimestamp < $1.largestTimestamp }
            guard let latest, latest.largestTimestamp > -1, var best = try loadedSegment(latest.baseOffset) else {
                return nil
            }
            let largest = best.largestTimestamp
            let from = best.offsetIndex?.position(for: best.relative(best.offsetOfLargestTimestamp)) ?? 0
            best = best.withoutIndexes
            return try scan(best, from: from, reaching: largest ?? .min) { batch in
                batch.header.maxTimestamp == largest
                    ? Self.first(in: batch, from: 0, decompressing) { $0 == largest } : nil
            }
        }
    }

    /// As they are; the largest timestamp of one that was not looked at yet is nil.
    func knownSegments() throws(LogError) -> [Segment] {
        try state.withLock { state throws(LogError) in
            try state.checkUsable()
            return state.sealed + [state.active.withoutIndexes]
        }
    }

    /// −1 if no record has a timestamp, or the segment is gone. May block.
    func largestTimestamp(of segment: Segment) throws(LogError) -> Timestamp {
        if let known = segment.largestTimestamp { return known }
        return try borrowingIndexes(of: segment)?.largestTimestamp ?? -1
    }

    /// The segment with its indexes, which the log keeps only if it had them: a terabyte's take gigabytes.
    private func borrowingIndexes(of segment: Segment) throws(LogError) -> Segment? {
        defer {
            state.withLock { state in
                guard segment.offsetIndex == nil, let index = state.sealedIndex(of: segment.baseOffset) else { return }
                state.sealed[index].dropIndexes()
            }
        }
        return try loadedSegment(segment.baseOffset)
    }

    /// The segment with its indexes; nil if it is gone.
    func loadedSegment(_ baseOffset: Offset) throws(LogError) -> Segment? {
        while true {
            let segment = try state.withLock { state throws(LogError) -> Segment? in
                try state.checkUsable()
                if state.active.baseOffset == baseOffset { return state.active }
                return state.sealedIndex(of: baseOffset).map { state.sealed[$0] }
            }
            guard let segment else { return nil }
            if segment.timeIndex != nil && segment.offsetIndex != nil { return segment }
            try loadIndexes(of: baseOffset)
        }
    }

    private func scan(
        _ segment: Segment, from position: Int, reaching timestamp: Timestamp,
        _ visit: (RecordBatch) -> FoundOffset?
    ) throws(LogError) -> FoundOffset? {
        guard segment.size > 0 else { return nil }
        var scanner = BatchScanner(files.log(of: segment), from: position, limit: segment.size)
        while let (header, position) = try nextBatch(&scanner, past: segment.damage, for: segment.baseOffset) {
            guard header.maxTimestamp >= timestamp else { continue }
            let bytes: ByteBuffer
            do throws(StorageError) { bytes = try scanner.bytes(of: header, at: position) } catch {
                throw readFailure(error, at: segment.baseOffset)
            }
            if let batch = try? RecordBatch(bytes), let found = visit(batch) { return found }
        }
        return nil
    }

    private static func first(
        in batch: RecordBatch, from start: Offset, _ decompressing: Decompression, _ matches: (Timestamp) -> Bool
    ) -> FoundOffset? {
        let header = batch.header
        let isPlain = header.attributes.compression == .none
        guard !header.attributes.contains(.logAppendTime), let payload = isPlain ? batch.payload : decompressing(batch)
        else {
            // All its records have the batch's time, or nobody can tell: who goes on from here, or deletes up to here, misses none.
            return FoundOffset(
                offset: max(header.baseOffset, start), timestamp: header.maxTimestamp,
                leaderEpoch: header.partitionLeaderEpoch)
        }
        var records = batch.records(from: payload)
        records.readsHeaders = false
        while let record = try? records.next() {
            if record.offset >= start && matches(record.timestamp) {
                return FoundOffset(
                    offset: record.offset, timestamp: record.timestamp, leaderEpoch: header.partitionLeaderEpoch)
            }
        }
        return nil
    }
}

extension Segment {
    /// For who keeps it outside the lock: the next append would have to copy them.
    fileprivate var withoutIndexes: Segment {
        var bare = self
        (bare.offsetIndex, bare.timeIndex) = (nil, nil)
        return bare
    }
}
