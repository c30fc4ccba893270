package import BrokerModel
internal import BrokerPluginAPI
internal import NIOCore
internal import Synchronization

/// What one flush makes durable, taken under the lock.
private struct FlushWork {
    var end: Offset
    /// Whether it is brought to the disk here, and not by the caller together with other logs.
    var isDurable: Bool
    /// Everything below was durable before.
    var recoveryPoint: Offset
    var segments: [Segment]
    /// Sealed segments without indexes; after the flush those that got theirs.
    var sealedToIndex: [Segment]
    var active: (any StorageFile)?
    var activeSize: Int
    /// The base of the active segment if it has stale indexes.
    var stale: Offset?
    /// Producer states to write; after the flush those that were.
    var snapshots: [LogState.PendingSnapshot]
    var epochs: LeaderEpochs?
    /// Whether a start that trusts what lies below the end finds all that it needs.
    var isComplete = true
    var snapshotsLackRoom = false
    var metadata: Bool
    var directory: Bool
    var generation: UInt64
}

extension PartitionLog {
    /// Makes what was appended below `offset` durable, with all that belongs to sealed segments: indexes, producer
    /// snapshots, leader epochs, directory entries. Appends go on meanwhile. May block.
    ///
    /// After a failed fsync, for whatever reason, the log is offline for good: what reached the disk is unknown, and
    /// asking again would only hide it. What stands beside the records and finds no room is left for the next flush:
    /// without it a start reads more, and misses nothing.
    ///
    /// - Parameter durably: if not, everything is written as for a flush, and nothing is durable yet.
    /// - Returns: up to where the log is durable, at least the smaller of `offset` and the log's end at the time of the
    ///   call.
    @discardableResult
    package func flush(upTo offset: Offset = .max, now: Timestamp, durably: Bool = true) throws(LogError) -> Offset {
        try flusher.withLock { _ throws(LogError) in
            // Only the oldest segments can go meanwhile. That voids nothing, and must not keep a flush from ending.
            let offset = min(offset, logEndOffset)
            while true {
                let planned = try state.withLock { state throws(LogError) in
                    try state.checkUsable()
                    // What was written for the close is durable with all the others, or not at all.
                    if durably, state.isSecuredByOthers { throw .closed }
                    state.isSecuredByOthers = !durably
                    return Self.work(upTo: offset, durably: durably, in: &state)
                }
                guard var work = planned else { return recoveryPoint }
                defer { removeIndexes(ofDeleted: work.sealedToIndex) }
                do throws(StorageError) { try perform(&work) } catch {
                    if let failure = flushFailure(error, work) { throw failure }
                    continue
                }
                let point: Offset? = state.withLock { state in
                    if !work.isComplete { state.epochsAreDirty = true }
                    // The system tells only one fsync of an error, and that may have been a roll's.
                    if case .offline? = state.failure { return nil }
                    Self.accept(work, now: now, in: &state)
                    return max(state.recoveryPoint, work.end)
                }
                if let point { return point }
            }
        }
    }

    /// A segment may be deleted just before its indexes are written. What cannot be removed goes with the next start.
    private func removeIndexes(ofDeleted segments: [Segment]) {
        for base in segments.map(\.baseOffset)
        where state.withLock({ $0.failure == nil && base < $0.firstBase }) {
            try? files.removeIndexes(of: base)
        }
    }

    private static func work(upTo offset: Offset, durably: Bool, in state: inout LogState) -> FlushWork? {
        guard state.hasFiles else { return nil }
        let target = min(offset, state.logEndOffset)
        let includesActive = target > state.active.baseOffset && target > state.recoveryPoint
        let isUnindexed = state.sealed.filter { !$0.indexesAreWritten && $0.offsetIndex != nil }
        let recoveryPoint = state.recoveryPoint
        let segments = state.sealed.filter { $0.nextOffset > recoveryPoint && $0.baseOffset < target }
        let work = FlushWork(
            end: includesActive ? state.logEndOffset : segments.last?.nextOffset ?? recoveryPoint, isDurable: durably,
            recoveryPoint: recoveryPoint, segments: segments, sealedToIndex: isUnindexed,
            active: includesActive ? state.active.file : nil, activeSize: state.active.size,
            stale: includesActive && state.active.hasStaleIndexes ? state.active.baseOffset : nil,
            snapshots: state.pendingSnapshots, epochs: state.epochsAreDirty ? state.epochs : nil,
            metadata: state.metadataIsDirty, directory: state.directoryIsDirty, generation: state.generation)
        if work.end <= recoveryPoint && isUnindexed.isEmpty && work.snapshots.isEmpty && work.epochs == nil
            && !work.metadata && !work.directory && work.stale == nil
        {
            return nil
        }
        // What becomes dirty from here on is for the next flush.
        state.epochsAreDirty = false
        state.metadataIsDirty = false
        state.directoryIsDirty = false
        return work
    }

    private func perform(_ work: inout FlushWork) throws(StorageError) {
        if work.isDurable {
            state.withLock { $0.isSecuringRecords = true }
            defer { state.withLock { $0.isSecuringRecords = false } }
            for file in work.segments.map(files.log) + [work.active].compactMap(\.self) {
                try checkIsOpen()
                try file.secure()
            }
        }
        try checkIsOpen()
        if let stale = work.stale { try files.removeIndexes(of: stale) }
        var (indexed, written): ([Segment], [LogState.PendingSnapshot]) = ([], [])
        for segment in work.sealedToIndex {
            try checkIsOpen()
            // Below the recovery point a start trusts the indexes that it finds.
            let isTrusted = segment.nextOffset <= work.recoveryPoint
            if try files.writeIndexesIfThereIsRoom(of: segment, durably: work.isDurable || isTrusted) {
                indexed.append(segment)
            }
        }
        let durability: ReplacementDurability = work.isDurable ? .all : .nothing
        for snapshot in work.snapshots {
            let bytes = ProducerSnapshot.encode(snapshot.producers)
            // It may replace all that is left of producers whose records are gone.
            let durability = work.activeSize == 0 && snapshot.offset <= work.recoveryPoint ? .all : durability
            do {
                try storage.replaceWhole(files.path(snapshot.offset, .snapshot), with: bytes, durably: durability)
                written.append(snapshot)
            } catch {
                guard error.passes else { throw error }
                if error.code == .noSpace { work.snapshotsLackRoom = true }
            }
        }
        let touchesIndexes = !work.sealedToIndex.isEmpty
        (work.sealedToIndex, work.snapshots) = (indexed, written)
        if let epochs = work.epochs {
            work.isComplete = try writeIfThereIsRoom(
                CheckpointText.encode(epochs), to: files.epochs, durably: durability)
        }
        if work.directory || touchesIndexes { try checkDirectory() }
        guard work.isDurable else { return }
        if work.metadata { try storage.file(files.metadata).secure() }
        if work.directory || touchesIndexes || work.stale != nil {
            try storage.secureDirectory(directory)
            try storage.secureDirectory(storage.parent(of: directory))
        }
    }

    /// One that is removed comes back with the next segment. After a start the log would begin there, and so would its followers'.
    private func checkDirectory() throws(StorageError) {
        guard topicID != nil, hasDirectory.load(ordering: .acquiring) else { return }
        let file = storage.file(files.metadata)
        defer { file.close() }
        if (try? file.size()) == 0 { throw StorageError(.failed, "the directory of \(partition) was removed") }
    }

    func checkIsOpen() throws(StorageError) {
        if failure != nil { throw StorageError(.failed, "\(partition) is closed") }
    }

    func writeIfThereIsRoom(
        _ bytes: ByteBuffer, to path: String, durably: ReplacementDurability
    ) throws(StorageError) -> Bool {
        do { try storage.replaceWhole(path, with: bytes, durably: durably) } catch {
            guard error.passes else { throw error }
            return false
        }
        return true
    }

    private static func accept(_ work: FlushWork, now: Timestamp, in state: inout LogState) {
        if work.isComplete, work.isDurable { state.recoveryPoint = max(state.recoveryPoint, work.end) }
        if work.active != nil, work.end > state.active.baseOffset { state.securedSize = work.activeSize }
        state.lastFlush = now
        state.snapshotsLackRoom = work.snapshotsLackRoom
        if state.active.baseOffset == work.stale { state.active.hasStaleIndexes = false }
        for index in work.sealedToIndex.compactMap({ state.sealedIndex(of: $0.baseOffset) }) {
            state.sealed[index].indexesAreWritten = true
        }
        if !work.snapshots.isEmpty { state.snapshots = Set(state.snapshots + work.snapshots.map(\.offset)).sorted() }
        state.pendingSnapshots.removeAll { pending in work.snapshots.contains { $0.offset == pending.offset } }
    }

    /// Nil if the flush is to be tried again: a file that is gone because its segment was deleted meanwhile is no
    /// failure, and no fsync was answered with one.
    private func flushFailure(_ error: StorageError, _ work: FlushWork) -> LogError? {
        state.withLock { state in
            if work.epochs != nil { state.epochsAreDirty = true }
            if work.metadata { state.metadataIsDirty = true }
            if work.directory { state.directoryIsDirty = true }
            if let failure = state.failure { return failure }
            if error.code == .notFound && state.generation != work.generation { return nil }
            return state.fail(error)
        }
    }

    /// Removes producer snapshots but the newest, the newest that is committed, and those at the bases of segments: without its
    /// own, a segment that is recovered or has lost its indexes needs the whole log read. May block.
    ///
    /// - Parameter rewritten: all below it go. They may tell of transactions whose markers are about to be removed.
    package func removeOldSnapshots(below rewritten: Offset = 0) throws(LogError) {
        let old: Set<Offset> = state.withLock { state in
            state.pendingSnapshots.removeAll { $0.offset < rewritten }
            let all = state.snapshots
            let kept: [Offset?] = [all.last, all.last { $0 <= highWatermark }, state.active.baseOffset]
            let old = Set(all.filter { $0 < rewritten || !kept.contains($0) && state.sealedIndex(of: $0) == nil })
            state.snapshots.removeAll(where: old.contains)
            return old
        }
        for offset in old.sorted() {
            // Under the name of a log that is closed another one may be.
            try checkUsable()
            do { try storage.remove(files.path(offset, .snapshot)) } catch { throw fail(error) }
        }
    }

    /// Writes everything that a clean start expects, and takes no more calls. May block.
    ///
    /// - Parameter durably: if not, the caller brings many logs to the disk together, and then calls ``wasSecured()``.
    package func close(now: Timestamp, durably: Bool = true) throws(LogError) {
        try writer.withLock { _ throws(LogError) in
            if case .closed = failure { return }
            let hasFiles = try state.withLock { state throws(LogError) -> Bool in
                try state.checkUsable()
                let end = state.logEndOffset
                let isKnown = state.snapshots.contains(end) || state.pendingSnapshots.contains { $0.offset == end }
                // A log without snapshots that is in order has no producers.
                let hasProducers =
                    !state.producers.isEmpty || !state.snapshots.isEmpty || !state.pendingSnapshots.isEmpty
                // A snapshot at the end may be out of date if producers expired; it is written again.
                if state.hasFiles && hasProducers && (!isKnown || state.active.size > 0) {
                    state.pendingSnapshots.append(LogState.PendingSnapshot(offset: end, producers: state.producers))
                }
                return state.hasFiles
            }
            if hasFiles { try settleActive(now: now, durably: durably) }
            flusher.withLock { _ in closeFiles() }
        }
    }

    /// The caller holds `writer`, and no flush or exchange of segments changes a file any more.
    func closeFiles() {
        state.withLock { state in
            state.failure = .closed
            state.reshape()
            for segment in state.segments { segment.file?.close() }
        }
    }

    /// A closed log is on the disk as it was written.
    package func wasSecured() { state.withLock { $0.recoveryPoint = $0.logEndOffset } }

    private func settleActive(now: Timestamp, durably: Bool) throws(LogError) {
        let (active, preallocates) = try state.withLock { state throws(LogError) in
            try state.cutTornTail()
            return (state.active, state.configuration.preallocate)
        }
        do { if preallocates { try active.file?.truncate(to: Int64(active.size)) } } catch { throw fail(error) }
        _ = try flush(upTo: .max, now: now, durably: durably)
        guard state.withLock({ $0.pendingSnapshots.isEmpty && !$0.epochsAreDirty }) else {
            // A log that is in order is not read again, so what is missing would be forgotten.
            throw .noSpace(StorageError(.noSpace, "the producers' states or leader epochs of \(partition)"))
        }
        guard active.size > 0 else { return try removeOldSnapshots() }
        var sealed = active
        sealed.seal(nextOffset: active.nextOffset)
        do {
            // Whoever finds no mark of a clean stop makes those of the last segment anew, whatever is there.
            _ = try files.writeIndexesIfThereIsRoom(of: sealed, durably: durably, inPlace: !durably)
            if durably { try storage.secureDirectory(directory) }
        } catch { throw fail(error) }
        try removeOldSnapshots()
    }
}
