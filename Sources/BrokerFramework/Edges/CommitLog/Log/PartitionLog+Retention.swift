package import BrokerModel
internal import BrokerPluginAPI
internal import HeapModule
internal import Synchronization

/// What a retention policy sees of a segment.
package struct SegmentDescription: Hashable, Sendable {
    package var baseOffset: Offset
    /// The offset after the segment.
    package var nextOffset: Offset
    /// In bytes.
    package var size: Int64
    /// −1 if no record has a timestamp.
    package var largestTimestamp: Timestamp
    /// By the broker's clock, not before the segment was begun: after a start, when its file was last written.
    package var created: Timestamp
    package var isActive: Bool
}

/// Files that were taken out of a log and wait to be unlinked.
package struct DeletedFiles: Hashable, Sendable {
    package var paths: [String] = []
    /// Of the records in them, and in those that had to go at once.
    package var byteCount: Int64 = 0

    package var isEmpty: Bool { paths.isEmpty && byteCount == 0 }
}

extension PartitionLog {
    /// All segments, oldest first. May block where a largest timestamp is not in memory.
    package func segments() throws(LogError) -> [SegmentDescription] {
        for segment in try knownSegments() { _ = try largestTimestamp(of: segment) }
        return state.withLock { state in
            state.segments.map { segment in
                SegmentDescription(
                    baseOffset: segment.baseOffset, nextOffset: segment.nextOffset, size: Int64(segment.size),
                    largestTimestamp: segment.largestTimestamp ?? -1, created: segment.created,
                    isActive: segment.baseOffset == state.active.baseOffset)
            }
        }
    }

    /// Takes the sealed segments that end at or below `offset` out of the log, raises its start to the first offset that is
    /// left, and renames their files to `.deleted`. Where there are producers with ids, it takes only what lies before the
    /// last committed snapshot of them, which the next flush writes. May block.
    ///
    /// - Parameter makesRoom: whether they go without a snapshot that finds no room. Not where their records live on elsewhere: a
    ///   producer that is forgotten has its repeats stored again. Nor, on a disk with a reserve, where routers have written.
    /// - Returns: the files, for `unlink(_:)` after the delay for readers that still use them.
    package func deleteSegments(below offset: Offset, makesRoom: Bool = true) throws(LogError) -> DeletedFiles {
        var (all, makesRoom) = (DeletedFiles(), makesRoom)
        let known = state.withLock { $0.sealed.first?.nextOffset ?? .max <= offset ? $0.producers : nil }
        // A router that is forgotten would bring the deleted records again.
        if known?.hasRouters == true, let reserve = storage as? DiskReserve {
            makesRoom = false
            if let time = state.withLock({ $0.snapshotsLackRoom ? $0.lastFlush : nil }) {
                reserve.lend(to: directory) { _ = try? flush(upTo: 0, now: time) }
            }
        }
        do {
            while case let some = try deleteFewSegments(below: offset, makesRoom: makesRoom), !some.isEmpty {
                all.paths += some.paths
                all.byteCount += some.byteCount
            }
        } catch { if all.isEmpty { throw error } }
        return all
    }

    /// Who appends waits meanwhile, on a network thread: there may be thousands of segments.
    private func deleteFewSegments(below offset: Offset, makesRoom: Bool) throws(LogError) -> DeletedFiles {
        if state.withLock({ $0.sealed.first?.nextOffset ?? .max <= offset }) { try holdPlace() }
        return try writer.withLock { _ throws(LogError) in
            let doomed = try state.withLock { state throws(LogError) -> [Segment] in
                try state.checkUsable()
                if state.isCleaningStale == true || state.active.file == nil { return [] }
                // How far producers are is known from their batches, or from a snapshot behind them: batches go when that is
                // written and no cut takes it away, or has found no room, which they then make.
                let isKnown = state.producers.isEmpty || makesRoom && state.snapshotsLackRoom
                let known = isKnown ? .max : state.snapshots.last { $0 <= max(offset, highWatermark) } ?? -1
                return Array(state.sealed.prefix(8).prefix { $0.nextOffset <= min(offset, known) })
            }
            guard !doomed.isEmpty else { return DeletedFiles() }
            state.withLock { state in
                state.sealed.removeFirst(doomed.count)
                state.generation += 1
                let first = state.firstBase
                state.moveStart(to: max(state.logStartOffset, first))
                state.recoveryPoint = max(state.recoveryPoint, first)
                let kept = state.logStartOffset
                state.pendingSnapshots.removeAll { $0.offset < kept }
            }
            do throws(StorageError) { return try rename(doomed) } catch { throw fail(error) }
        }
    }

    /// Unlinks what `deleteSegments(below:)` renamed. May block.
    package func unlink(_ files: DeletedFiles) throws(LogError) {
        do { for path in files.paths { try storage.remove(path) } } catch { throw fail(error) }
    }

    /// Sees to it that the log's end survives whatever becomes of the sealed segments: an empty file stands for it until
    /// there are records behind them. Who appends does not wait for the disk meanwhile.
    func holdPlace() throws(LogError) {
        let made = try writer.withLock { _ throws(LogError) -> (file: any StorageFile, base: Offset)? in
            try checkUsable()
            let file = state.withLock { $0.active.file == nil && !$0.sealed.isEmpty ? $0.activeFile : nil }
            do throws(StorageError) { try file?.truncate(to: 0) } catch { throw fail(error) }
            return file.map { ($0, activeBaseOffset) }
        }
        guard let made else { return }
        do { try storage.secureDirectory(directory) } catch { throw fail(error) }
        writer.withLock { _ in state.withLock { if $0.active.baseOffset == made.base { $0.hasActiveFile(made.file) } } }
    }

    /// Takes segments' files out of the log. Where there is no room for another name, they go at once.
    func rename(_ segments: [Segment]) throws(StorageError) -> DeletedFiles {
        var deleted = DeletedFiles()
        for segment in segments {
            deleted.byteCount += Int64(segment.size)
            for kind in LogFileName.Kind.allCases where kind != .snapshot {
                let path = files.path(segment.baseOffset, kind)
                let renamed = path + ".deleted"
                do throws(StorageError) {
                    try storage.rename(path, to: renamed)
                    deleted.paths.append(renamed)
                } catch {
                    if error.code == .notFound { continue }
                    try storage.remove(path)
                }
            }
        }
        return deleted
    }

    /// Where logs remember more than `limit` producers in all, those that have most forget the idlest. Their journals
    /// share a quarter of that. May block.
    ///
    /// - Returns: how many each may keep; nil if none had more.
    package static func limitProducers(of logs: [PartitionLog], to limit: Int) -> Int? {
        let entryLimit = min(max(8, limit / 8 / max(1, logs.count)), 2048)
        for log in logs {
            log.state.withLock { state in
                state.journal.limit = entryLimit
                state.journal.forget(below: log.highWatermark)
            }
        }
        guard logs.map(\.producerCount).reduce(0, +) > limit else { return nil }
        let counts = logs.map { $0.state.withLock { $0.producers }.idleCount }
        guard counts.reduce(0, +) > limit, var share = counts.max() else { return nil }
        while share > 4, counts.reduce(0, { $0 + min($1, share) }) > limit / 4 * 3 { share -= max(1, share / 8) }
        for (log, count) in zip(logs, counts) where count > share {
            log.state.withLock { $0.forgetProducers { $0.keepVerifications(share) } }
            var idle = log.state.withLock { $0.producers }.idle
            // Between the pieces others get the lock.
            while idle.count > share {
                let piece = (0..<min(500, idle.count - share)).map { _ in idle.removeMin() }
                log.state.withLock { state in
                    state.forgetProducers { for one in piece { $0.forget(one.producerID, idleFrom: one.offset + 1) } }
                }
            }
        }
        return counts.contains { $0 > share } ? share : nil
    }

    /// Takes no more calls. A flush of thousands of segments sees it, and ends.
    package func refuseCalls() { state.withLock { $0.failure = .closed } }

    /// The same, and waits for who writes now: the log's directory is about to go.
    package func abandon() {
        refuseCalls()
        let isSecuringRecords = state.withLock { $0.isSecuringRecords }
        // A gigabyte's fsync takes seconds, and this may be the controller's thread.
        writer.withLock { _ in if isSecuringRecords { closeFiles() } else { flusher.withLock { _ in closeFiles() } } }
    }
}
