package import BrokerCommitLog
internal import BrokerModel
package import BrokerPluginAPI
internal import BrokerWorld
internal import Logging
internal import Synchronization

/// What a log directory leaves for the next start, as it runs and when it stops.
extension DirectoryLogs {
    package var all: [PartitionLog] { state.withLock { $0.entries.values.compactMap(\.log) } }

    /// Has the checkpoints tell of the cluster's metadata log, too.
    package func watch(metadataLog: PartitionLog) { state.withLock { $0.metadataLog = metadataLog } }

    /// Notes how far each log is flushed and where it starts. May block.
    package func checkpoint() throws(StorageError) {
        try checkpointing.withLock { _ throws(StorageError) in try writeCheckpoints() }
    }

    /// Notes where logs start, alone: only those that have lost records have a line. May block.
    ///
    /// - Parameter time: in monotonic nanoseconds; a file that was begun later will do, so that those who wait share one.
    func checkpointLogStarts(after time: Int64 = .max) throws(StorageError) {
        try checkpointingStarts.withLock { lastBegun throws(StorageError) in
            guard lastBegun <= time else { return }
            let begun = world.monotonicNanoseconds()
            let entries = state.withLock { $0.entries }
            // Logs that were not opened keep what was noted of them before.
            let starts = entries.compactMapValues { entry in
                let start = entry.log?.logStartOffset ?? entry.facts.logStartOffset
                return start > 0 && entry.leaves == nil ? start : nil
            }
            try directory.write(.logStart, starts)
            lastBegun = begun
            for (name, entry) in entries { entry.log?.securedStart.store(starts[name] ?? 0, ordering: .releasing) }
            state.withLock { $0.areStartsAwaited = false }
        }
    }

    /// Writes the checkpoints if they would mislead a start, once for all who ask meanwhile. May block.
    package func checkpointIfNeeded() throws(StorageError) {
        let asked = world.monotonicNanoseconds()
        try checkpointing.withLock { lastBegun throws(StorageError) in
            // What others have come to need since is theirs to wait for.
            guard lastBegun <= asked, state.withLock({ $0.needsCheckpoint }) else { return }
            let begun = world.monotonicNanoseconds()
            try writeCheckpoints()
            lastBegun = begun
        }
    }

    /// Has the checkpoints tell beforehand where a log is cut, so that thousands of cuts need one between them.
    ///
    /// - Parameter end: nil once it is cut, or will not be after all.
    func expectCut(of partition: TopicPartition, at end: Offset?) {
        state.withLock { state in
            let former = exchange(&state.comingCuts[partition], with: end.map { ($0, false) })
            if former != nil { state.needsCheckpoint = true }
        }
    }

    func expectsCut(of partition: TopicPartition) -> Bool { state.withLock { $0.comingCuts[partition] != nil } }

    /// Whether no start takes anything of a log from `end` on for flushed, whatever is being written now.
    func isCutNoted(of partition: TopicPartition, at end: Offset) -> Bool {
        state.withLock { $0.comingCuts[partition] }.map { $0.isNoted && $0.end <= end } ?? false
    }

    /// Notes the high watermarks alone, if any has moved. May block.
    func checkpointHighWatermarks() throws(StorageError) {
        try checkpointing.withLock { _ throws(StorageError) in
            let (entries, noted, flushed) = state.withLock { ($0.entries, $0.highWatermarkSum, $0.recoveryPoints) }
            let sum = entries.values.reduce(0) { $0 &+ ($1.committed ?? 0) }
            guard sum != noted else { return }
            let ends = entries.compactMapValues(\.committed)
            // A start takes the high watermark of a log without a recovery point for that.
            if ends.keys.allSatisfy({ flushed[$0] != nil }) {
                try directory.write(.highWatermark, ends)
            } else {
                try writeCheckpoints()
            }
            state.withLock { $0.highWatermarkSum = sum }
        }
    }

    func needCheckpoint() { state.withLock { $0.needsCheckpoint = true } }

    /// Who comes too late for a file that is being written asks again; what fails is tried again within 5 s.
    func checkpointLogStartsSoon(on threads: any WorkThreads) {
        guard !state.withLock({ exchange(&$0.areStartsAwaited, with: true) }) else { return }
        threads.runFirst { [self] in if (try? checkpointLogStarts()) == nil { needCheckpoint() } }
    }

    func writeCheckpoints() throws(StorageError) {
        let (entries, outdated, metadataLog, policies, cuts, wasNeeded) = state.withLock {
            (
                $0.entries, $0.outdated, $0.metadataLog, $0.checkpointedPolicies, $0.comingCuts,
                exchange(&$0.needsCheckpoint, with: false)
            )
        }
        // What was needed stays so when this fails, whoever asked.
        var isWritten = false
        defer { if wasNeeded, !isWritten { needCheckpoint() } }
        var recovery: [TopicPartition: Offset] = [:]
        var ends = recovery
        var cleaned = Dictionary(uniqueKeysWithValues: policies.map { ($0, recovery) })
        // What is not committed may be cut by the next leader, and is not missed by the next start then.
        recovery[MetadataLog.partition] =
            metadataLog.map { min($0.recoveryPoint, $0.highWatermark) } ?? opened.recoveryPoints[MetadataLog.partition]
        for (partition, entry) in entries where entry.isNoted {
            recovery[partition] = min(entry.recoveryPoint, cuts[partition]?.end ?? .max)
            ends[partition] = entry.committed
            for (policy, offset) in entry.cleaned where offset > 0 {
                cleaned[policy, default: [:]][partition] = offset
            }
        }
        // A start takes a file without a line for one that was lost.
        if recovery.isEmpty, let any = entries.filter({ $0.value.leaves == nil }).keys.min() { recovery[any] = 0 }
        try directory.write(.recoveryPoint, recovery)
        try checkpointLogStarts()
        try directory.write(.highWatermark, ends)
        for (policy, offsets) in cleaned { try directory.write(.cleaner(policy), offsets) }
        isWritten = true
        state.withLock { state in
            state.outdated.subtract(outdated)
            state.recoveryPoints = recovery
            for (name, cut) in cuts where state.comingCuts[name]?.end == cut.end {
                state.comingCuts[name]?.isNoted = true
            }
            state.checkpointedPolicies = Set(cleaned.filter { !$0.value.isEmpty }.keys)
        }
    }

    /// So many logs are brought to the disk together, where the storage can do that.
    private static let manyLogs = 100

    /// Flushes and closes every log; leaves the directory in order if all succeeded, and if each was in order before or has
    /// been recovered.
    ///
    /// - Parameter brokerEpoch: nil if the broker has never served. The directory stays as it was found then: the controller may
    ///   not have heard of the crash before, and the next start has to tell it.
    package func close(brokerEpoch: Int64?, threads: any WorkThreads) async {
        let (logs, busy) = state.withLock { state in
            state.isClosed = true
            let deleted = state.entries.filter { $0.value.leaves == .delete }.keys.sorted()
            return (state.entries.values.compactMap(\.log), state.turns.keys + deleted)
        }
        // What is being opened right now is waited for. What is deleted the next start would keep as a stray.
        await threads.forEach(busy) { [self] partition in inTurn(partition) { _ = try? clear(partition) } }
        let isTogether = brokerEpoch != nil && logs.count >= Self.manyLogs && directory.storage.canSynchronizeAll
        await threads.forEach(busy.isEmpty ? logs : all) { [self] log in close(log, durably: !isTogether) }
        await threads.perform { [self] in leave(brokerEpoch, isSecured: !isTogether) }
    }

    private func close(_ log: PartitionLog, durably: Bool) {
        do { try log.close(now: world.wallTime(), durably: durably) } catch {
            logger.error(
                "a log could not be closed in order", metadata: ["partition": "\(log.partition)", "error": "\(error)"])
        }
    }

    /// - Parameter isSecured: whether what was written is on the disk.
    private func leave(_ brokerEpoch: Int64?, isSecured: Bool) {
        do {
            guard let brokerEpoch else {
                return opened.wasClean
                    ? try directory.closeCleanly(brokerEpoch: opened.stoppedEpoch ?? -1) : directory.abandon()
            }
            if !isSecured {
                try directory.storage.synchronizeAll()
                for log in all where log.isClosed { log.wasSecured() }
            }
            try checkpoint()
            guard state.withLock({ $0.entries.values.allSatisfy(\.isInOrder) }) else { return directory.abandon() }
            try directory.closeCleanly(brokerEpoch: brokerEpoch)
        } catch {
            logger.error("the log directory could not be closed in order", metadata: ["error": "\(error)"])
            directory.abandon()
        }
    }
}
