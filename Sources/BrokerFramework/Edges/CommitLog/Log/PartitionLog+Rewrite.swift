package import BrokerModel
internal import BrokerPluginAPI
package import NIOCore
internal import Synchronization

/// Tells readers of a segment's file that another file has taken its name.
final class SegmentLease: Sendable {
    private let value = Atomic<Bool>(false)

    var isReplaced: Bool { value.load(ordering: .acquiring) }
    func end() { value.store(true, ordering: .releasing) }
}

extension PartitionLog {
    /// Replaces sealed segments that follow one another by one that holds what `keep` leaves of their batches; what
    /// cleaning does. Appends and reads go on meanwhile; `clean` keeps out who deletes. May block, for long.
    ///
    /// Nothing is replaced unless everything was read whole: damage is an error, never a reason to drop records.
    /// After a crash the log has the old segments or the new one.
    ///
    /// - Parameters:
    ///   - bases: of sealed segments, without a gap.
    ///   - isWanted: asked when all is written, before anything is replaced.
    ///   - keep: given each batch in order, its checksum checked; the batch to keep in its place, with base offset
    ///     and last offset within the old one's, or nil to drop it.
    /// - Returns: the old files, for `unlink(_:)`; none if nothing was replaced: the log changed, or it was not wanted.
    package func rewriteSegments(
        _ bases: [Offset], now: Timestamp, if isWanted: () -> Bool = { true },
        keep: (RecordBatch) throws(LogError) -> ByteBuffer?
    ) throws(LogError) -> DeletedFiles {
        let nothing = DeletedFiles()
        let (generation, isStale) = state.withLock { ($0.generation, $0.isCleaningStale == true) }
        guard let last = bases.last, !isStale else { return nothing }
        var old: [Segment] = []
        for base in bases {
            guard let segment = try loadedSegment(base) else { return nothing }
            old.append(segment)
        }
        if let end = old.last?.nextOffset, end > recoveryPoint { try flush(upTo: end, now: now) }
        let (isSealed, configuration) = state.withLock { ($0.active.baseOffset > last, $0.configuration) }
        guard isSealed, zip(old, old.dropFirst()).allSatisfy({ $0.nextOffset == $1.baseOffset }) else { return nothing }
        var rewriting = SegmentRewriting(files: files, configuration: configuration, old: old)
        do throws(SegmentFailure) {
            try rewriting.run { batch throws(LogError) in
                try checkUsable()
                return try keep(batch)
            }
        } catch {
            return try flusher.withLock { _ throws(LogError) -> DeletedFiles in
                try checkUsable()
                // A segment that was cut away meanwhile is no failure of the storage.
                guard state.withLock({ $0.generation }) != generation else { throw drop(rewriting, error) }
                try? storage.remove(rewriting.cleanedPath)
                return nothing
            }
        }
        do { try holdPlace() } catch { throw flusher.withLock { _ in drop(rewriting, .log(error)) } }
        // Not under the writer's lock: a network thread would wait for a flush under way, and for each fsync of the exchange.
        return try flusher.withLock { _ throws(LogError) in
            // Whoever lets go of the log waits for the lock: its directory is still its own.
            try checkUsable()
            // After a crash a decision is carried out, whatever became of the old segments.
            guard state.withLock({ $0.generation }) == generation, isWanted() else {
                try? storage.remove(rewriting.cleanedPath)
                return nothing
            }
            do throws(LogError) {
                try removeOldSnapshots(below: rewriting.segment.nextOffset)
            } catch { throw drop(rewriting, .log(error)) }
            do throws(StorageError) { try rewriting.decide() } catch { throw drop(rewriting, .storage(error)) }
            try install(rewriting.segment, for: old)
            return try exchange(rewriting.segment, for: old)
        }
    }

    /// Under the flusher's lock.
    private func drop(_ rewriting: SegmentRewriting, _ error: SegmentFailure) -> LogError {
        // Left behind the file would take up room, and at the next start speak against a later rewriting. But under the name of a
        // log that is closed another one may be.
        if failure == nil { try? storage.remove(rewriting.cleanedPath) }
        return switch error {
        case .log(let error): error
        case .storage(let error): fail(error)
        }
    }

    /// Readers take the new segment from here on, under its temporary name.
    private func install(_ segment: Segment, for old: [Segment]) throws(LogError) {
        try state.withLock { state throws(LogError) in
            try state.checkUsable()
            let first = state.segmentIndex(for: segment.baseOffset)
            for segment in state.sealed[first..<first + old.count] { segment.lease?.end() }
            state.sealed.replaceSubrange(first..<first + old.count, with: [segment])
            state.reshape()
            state.isExchanging = true
        }
    }

    /// The files get their names; a crash in between is completed when the log is opened.
    private func exchange(_ segment: Segment, for old: [Segment]) throws(LogError) -> DeletedFiles {
        defer { state.withLock { $0.isExchanging = false } }
        let deleted: DeletedFiles
        let (base, path) = (segment.baseOffset, files.path(segment.baseOffset, .log))
        do throws(StorageError) {
            deleted = try rename(old)
            try storage.rename(path + ".swap", to: path)
        } catch {
            // The files are half old, half new: nothing may touch them before opening the log anew has completed them.
            throw fail(StorageError(.failed, error.message))
        }
        state.withLock { state in
            if let index = state.sealedIndex(of: base) { state.sealed[index].file = storage.file(path) }
            state.isExchanging = false
            state.reshape()
        }
        do throws(StorageError) {
            let areWritten = try files.writeIndexesIfThereIsRoom(of: segment)
            try storage.secureDirectory(directory)
            state.withLock { state in
                if let index = state.sealedIndex(of: base) { state.sealed[index].indexesAreWritten = areWritten }
            }
        } catch {
            guard error.passes else { throw fail(error) }
            // The exchange is made, and the next flush does the rest: the old files have to go all the same.
            state.withLock { $0.directoryIsDirty = true }
        }
        return deleted
    }
}
