package import BrokerModel
internal import BrokerPluginAPI
internal import Synchronization

/// What has been read for a cut, before anything is changed.
package struct PreparedCut {
    let offset: Offset
    let generation: UInt64
    /// The segment that will be the active one.
    let tail: Segment
    /// Nil where the journal will do.
    let producers: ProducerStateTable?
}

extension PartitionLog {
    /// Cuts the log so that it ends at `offset`, or before the batch that holds it. May block.
    ///
    /// The recovery point comes down with the log's end. If it has, the caller must write it to
    /// `recovery-point-offset-checkpoint` before it appends again: what is appended is not durable, though it may lie
    /// below the point that the checkpoint has.
    ///
    /// - Parameter prepared: from `prepareCut(to:now:)`; where it no longer holds, the log is read again under its locks.
    /// - Returns: the log's new end; nothing happens if it ends at or before `offset`.
    /// - Throws: the log is as it was then, or offline.
    @discardableResult
    package func truncate(to offset: Offset, as prepared: PreparedCut? = nil, now: Timestamp) throws(LogError) -> Offset
    {
        try holdForLong { () throws(LogError) in
            try checkUsable()
            if offset >= logEndOffset { return logEndOffset }
            let end = try flusher.withLock { _ throws(LogError) in try cut(to: offset, prepared, now) }
            if end == nil { try restart(at: offset, now: now) }
            return end ?? offset
        }
    }

    /// Whether a cut there reads the last segment again for its producers, which takes a processor and up to 60 MB.
    package func replays(cutAt end: Offset) -> Bool { end < max(highWatermark, state.withLock { $0.journal.start }) }

    /// Whether a cut there replays, or takes more than a hundred segments away.
    package func isSlowToCut(at end: Offset) -> Bool {
        replays(cutAt: end) || state.withLock { $0.sealed.count - $0.segmentIndex(for: end) > 100 }
    }

    /// Does without any lock what may take long of a cut: it reads, and waits for the disk so that the cut's fsync has little to write.
    package func prepareCut(to offset: Offset, now: Timestamp) throws(LogError) -> PreparedCut? {
        do { try state.withLock { $0.failure == nil ? $0.active.file : nil }?.secure() } catch {
            // Another cut may have removed it.
            if error.code != .notFound { throw fail(error) }
        }
        // What cannot be read may not be needed after all; if it is, the cut says so.
        return try lookUp { try? readCut(to: offset, now: now) }
    }

    /// Removes everything; the log begins and ends at `offset`. May block. The rule about the recovery point is that
    /// of `truncate(to:as:now:)`.
    ///
    /// - Parameter epoch: in which the partition has come that far, if known. Without it an election takes this log for one with nothing.
    package func truncateFullyAndStart(at offset: Offset, in epoch: LeaderEpoch = -1, now: Timestamp) throws(LogError) {
        try holdForLong { () throws(LogError) in try restart(at: offset, in: epoch, now: now) }
    }

    /// Whether an election would take it for a log that never had anything.
    package var lacksEpoch: Bool { logEndOffset > 0 && latestEpoch == nil }

    /// A log without records has come to its end in that epoch, whichever it had. Waits for the disk if it lacked one.
    package func replaceEpochIfEmpty(with epoch: LeaderEpoch) throws(LogError) {
        let lacked = lacksEpoch
        state.withLock { state in
            guard state.logStartOffset == state.logEndOffset else { return }
            if state.epochs.assign(epoch, startOffset: state.logEndOffset) { state.epochsAreDirty = true }
        }
        guard lacked else { return }
        try flusher.withLock { _ throws(LogError) in
            try checkUsable()
            try writeEpochs(removing: [])
        }
    }

    /// Raises the log's start, as DeleteRecords does. Whole segments below it can then be deleted. Does no I/O.
    ///
    /// - Returns: the log start offset; it never goes down.
    @discardableResult
    package func advanceLogStart(to offset: Offset) throws(LogError) -> Offset {
        try state.withLock { state throws(LogError) in
            try state.checkUsable()
            guard offset <= state.logEndOffset else {
                throw .offsetOutOfRange(offset, logStart: state.logStartOffset, logEnd: state.logEndOffset)
            }
            if offset > state.logStartOffset { state.moveStart(to: offset) }
            return state.logStartOffset
        }
    }

    /// Seals the active segment if it has records; the next one's file is there when this returns. May block.
    ///
    /// - Returns: the base of the active segment, up to which a flush has work.
    @discardableResult
    package func roll(now: Timestamp) throws(LogError) -> Offset {
        if state.withLock({ $0.isRollSlow }) { try flush(now: now) }
        try writer.withLock { _ throws(LogError) in
            try state.withLock { state throws(LogError) in
                try state.checkUsable()
                try state.roll(now: now)
            }
        }
        try holdPlace()
        return activeBaseOffset
    }

    // MARK: Cutting

    private func holdForLong<Answer>(_ body: () throws(LogError) -> Answer) throws(LogError) -> Answer {
        longHoldCount.add(1, ordering: .relaxed)
        defer { longHoldCount.subtract(1, ordering: .relaxed) }
        return try writer.withLock { _ throws(LogError) in try body() }
    }

    /// Nil unless the log has that offset.
    private func readCut(to offset: Offset, now: Timestamp) throws(LogError) -> PreparedCut? {
        let (base, generation, hasIt) = state.withLock { state in
            let hasIt = offset >= max(state.firstBase, state.logStartOffset) && offset < state.logEndOffset
            return (state.segment(at: state.segmentIndex(for: offset)).baseOffset, state.generation, hasIt)
        }
        guard hasIt else { return nil }
        guard let kept = try loadedSegment(base) else { throw .closed }
        let file = files.log(of: kept)
        let hint = kept.offsetIndex?.position(for: kept.relative(offset)) ?? 0
        // Damage goes as the batches that it was.
        let limit = kept.damage.first { $0.offsets.upperBound > offset }?.positions.lowerBound ?? kept.size
        let position = try locate(offset, in: file, from: hint, limit: limit, damage: kept.damage)?.position ?? limit
        let tail = try rebuildTail(of: kept, file: file, to: position)
        let producers = try replays(cutAt: tail.nextOffset) ? replay(upTo: tail, now: now) : nil
        return PreparedCut(offset: offset, generation: generation, tail: tail, producers: producers)
    }

    /// Answers the new end; nil if the log begins above the offset.
    private func cut(to offset: Offset, _ prepared: PreparedCut?, _ now: Timestamp) throws(LogError) -> Offset? {
        // All that is read comes first: an error that passes must find nothing changed.
        var (journal, generation) = state.withLock { ($0.journal, $0.generation) }
        let holds = prepared.map {
            $0.offset == offset && $0.generation == generation && offset >= logStartOffset
                && ($0.producers != nil || $0.tail.nextOffset >= journal.start)
        }
        guard let cut = try holds == true ? prepared : readCut(to: offset, now: now) else { return nil }
        let (index, segments) = state.withLock { ($0.segmentIndex(for: cut.tail.baseOffset), $0.segments) }
        let (file, end, later) = (files.log(of: cut.tail), cut.tail.nextOffset, segments[(index + 1)...])
        let stale = try storedSnapshots().filter { $0 > end }

        state.withLock { $0.isExchanging = true }
        defer { state.withLock { $0.isExchanging = false } }
        do {
            try removeSegments(later.map(\.baseOffset))
            // Before the cut: a segment that came back would not be told from one whose predecessor lost its end.
            if !later.isEmpty { try storage.secureDirectory(directory) }
            try files.removeIndexes(of: cut.tail.baseOffset)
            if segments[index].size > 0 || !later.isEmpty {
                try file.truncate(to: Int64(cut.tail.size))
                // Otherwise what is cut could come back behind what is appended in its place.
                try file.secure()
            }
        } catch { throw failHalfway(error) }

        state.withLock { state in
            state.reshape()
            state.isCleaningStale? = true
            // A reader may have got it since the segment was copied.
            let lease = state.segment(at: index).lease
            state.sealed.removeSubrange(index...)
            state.activate(cut.tail)
            state.active.lease = lease
            if let replayed = cut.producers { (state.producers, journal) = (replayed, ProducerJournal(start: end)) }
            state.producers.undo(from: end, by: &journal)
            state.journal = journal
            // The batch that held the log's start went as a whole.
            state.logStartOffset = min(state.logStartOffset, end)
            state.recoveryPoint = min(state.recoveryPoint, end)
            state.epochs.truncate(toEnd: end)
            state.epochsAreDirty = true
            state.hasTornTail = false
            state.snapshots.removeAll { $0 > end }
            state.pendingSnapshots.removeAll { $0.offset > end }
            // Those may have been all that told of producers whose batches are deleted.
            let isUntold = state.firstBase > 0 && state.continuedSnapshots.isEmpty && state.pendingSnapshots.isEmpty
            if isUntold, !state.producers.isEmpty { state.snapshotSoon() }
        }
        try writeEpochs(removing: stale)
        return end
    }

    /// The kept segment as an active one that ends at `position`, its indexes cut with it.
    private func rebuildTail(
        of kept: Segment, file: any StorageFile, to position: Int
    ) throws(LogError) -> Segment {
        var segment = kept
        (segment.file, segment.size, segment.indexesAreWritten) = (file, position, false)
        segment.damage.removeAll { $0.positions.lowerBound >= position }
        segment.offsetIndex?.truncate(toPosition: position)
        // From the last entry on, what follows is read again: it gives the end, what the next entry counts from, and timestamps
        // of which the time index does not know.
        let from = segment.offsetIndex?.entries.last.map { Int($0.position) } ?? 0
        var end = kept.baseOffset
        var bytesSince = 0
        var largest: (timestamp: Timestamp, offset: Offset) = (-1, -1)
        var scanner = BatchScanner(file, from: from, limit: position)
        while let (header, at) = try nextBatch(&scanner, past: segment.damage, for: end) {
            end = header.nextOffset
            bytesSince += header.totalByteCount
            if header.maxTimestamp > largest.timestamp { largest = (header.maxTimestamp, header.lastOffset) }
            if at == 0 { segment.rollTimestamp = header.maxTimestamp }
        }
        end = max(end, segment.damage.last?.offsets.upperBound ?? end)
        (segment.bytesSinceIndexEntry, segment.nextOffset) = (bytesSince, end)
        segment.timeIndex?.truncate(to: kept.relative(end))
        if let last = segment.timeIndex?.entries.last, last.timestamp >= largest.timestamp {
            largest = (last.timestamp, kept.baseOffset + Offset(last.relativeOffset))
        }
        (segment.largestTimestamp, segment.offsetOfLargestTimestamp) = largest
        segment.aborted?.removeAll { $0.lastOffset >= end }
        return segment
    }

    /// The producers at the end of `tail`: from the newest snapshot that is usable, and the batches after it.
    private func replay(upTo tail: Segment, now: Timestamp) throws(LogError) -> ProducerStateTable {
        let (snapshots, pending, configuration, known) = state.withLock { state in
            (state.continuedSnapshots, state.pendingSnapshots, state.configuration, state.sealed)
        }
        let sources = known.filter { $0.baseOffset < tail.baseOffset } + (tail.size > 0 ? [tail] : [])
        do {
            var producers = try ProducerReplay(files: files, configuration: configuration, now: now).run(
                fromSnapshotUpTo: tail.nextOffset, snapshots: snapshots, pending: pending, segments: sources
            ).producers
            producers.recallDeleted(below: (sources.first ?? tail).baseOffset, from: state.withLock { $0.producers })
            return producers
        } catch { throw readFailure(error, at: tail.nextOffset) }
    }

    private func restart(at offset: Offset, in epoch: LeaderEpoch = -1, now: Timestamp) throws(LogError) {
        try flusher.withLock { _ throws(LogError) in
            let bases = try knownSegments().map(\.baseOffset)
            try makeDirectory()
            let old = try storedSnapshots()
            let (oldest, path) = (files.path(bases[0], .log), files.path(offset, .log))
            // An empty file holds the place: without it the log would begin at 0 after a restart. It alone needs room, and is
            // made while nothing has changed.
            do throws(StorageError) { try storage.makeEmpty(path + ".tmp") } catch { throw fail(error) }
            state.withLock { $0.isExchanging = true }
            defer { state.withLock { $0.isExchanging = false } }
            do throws(StorageError) {
                // After a crash the last of them would pass for the epoch that the empty log has come to.
                try storage.remove(files.epochs)
                try removeSegments(Array(bases.dropFirst()))
                try files.removeIndexes(of: bases[0])
                // By way of the oldest segment's name: a directory that is left without any would not open.
                try storage.rename(path + ".tmp", to: oldest)
                if oldest != path { try storage.rename(oldest, to: path) }
                try storage.secureDirectory(directory)
            } catch { throw failHalfway(error) }
            let file = storage.file(path)
            state.withLock { state in
                state.reshape()
                state.isCleaningStale? = true
                state.sealed = []
                state.activate(Segment(baseOffset: offset, created: now))
                state.active.file = file
                (state.logStartOffset, state.recoveryPoint) = (offset, offset)
                (state.producers, state.journal) = (ProducerStateTable(), ProducerJournal(start: offset))
                state.epochs = LeaderEpochs()
                state.epochs.assign(epoch, startOffset: offset)
                state.epochsAreDirty = true
                (state.snapshots, state.pendingSnapshots) = ([], [])
                state.hasTornTail = false
            }
            try writeEpochs(removing: old)
        }
    }

    /// Newest first, so that a crash in between leaves a log without holes. Who deletes the log does not wait for thousands.
    private func removeSegments(_ bases: [Offset]) throws(StorageError) {
        for base in bases.reversed() {
            try checkIsOpen()
            try files.removeAll(of: base)
        }
    }

    private func writeEpochs(removing snapshots: [Offset]) throws(LogError) {
        let epochs = state.withLock { $0.epochs }
        do throws(StorageError) {
            for offset in snapshots {
                try checkIsOpen()
                try storage.remove(files.path(offset, .snapshot))
            }
            if try !writeIfThereIsRoom(CheckpointText.encode(epochs), to: files.epochs, durably: .content) {
                // Those of before would be believed. The next flush writes them; until then a start reads them from the batches.
                try storage.remove(files.epochs)
            }
            try storage.secureDirectory(directory)
        } catch { throw failHalfway(error) }
    }

    /// Also those that a flush wrote before it failed, which the state does not know. Where descriptors are short, this is
    /// what finds none.
    private func storedSnapshots() throws(LogError) -> [Offset] {
        let entries: [StorageEntry]
        do throws(StorageError) { entries = try storage.list(directory) } catch { throw fail(error) }
        return entries.compactMap { LogFileName.parse($0.name) }
            .filter { $0.kind == .snapshot && $0.stage == nil }.map(\.baseOffset)
    }

    /// Once files are gone no error passes: what is appended would go to files that a start does not find, or reads wrongly.
    private func failHalfway(_ error: StorageError) -> LogError {
        fail(error.passes ? StorageError(.failed, error.message) : error)
    }
}
