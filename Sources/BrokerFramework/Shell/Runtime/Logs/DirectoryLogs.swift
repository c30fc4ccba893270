package import BrokerCommitLog
package import BrokerMetadata
package import BrokerModel
package import BrokerPluginAPI
internal import BrokerPrimitives
package import BrokerWorld
package import Logging
internal import Synchronization

/// The logs in one log directory of this broker: opens them, notes how far they are safe, and lets go of what is old.
///
/// What is known of a log stands in one table and goes with the log: a topic of the same name begins with nothing. Safe on
/// any thread. A log that was left in order and has no other replica is opened when it is first used; intakes, the others, and after a
/// crash all of them, before the broker serves.
package final class DirectoryLogs: Sendable {
    /// A log, and what the checkpoints told of it when the directory was opened.
    struct Entry {
        let topicID: TopicID
        /// Nil until it is opened.
        var log: PartitionLog?
        var facts = LogRecoveryFacts.nothing
        var highWatermark: Offset?
        /// Up to where the passes of each cleanup policy have judged it.
        var cleaned: [String: Offset] = [:]
        /// Set if it is to go, and its directory still stands in the way: as what.
        var leaves: PartitionDirectoryName.Suffix?
        /// Whether the checkpoints were to forget it before that: once for all that wait, and not for each that is made anew.
        var isForgotten = false
        /// Whether the start would have had it copied anew, and could not open it, or note that in it.
        var isOutdated = false

        /// Whether the next start may trust it without reading.
        var isInOrder: Bool {
            log.map { $0.isClosed && $0.gap == nil } ?? (facts.wasClean && !isOutdated) || leaves != nil
        }

        /// Whether it has a line in the checkpoints. Anybody can open partitions by the hundred thousand without writing to them.
        var isNoted: Bool { leaves == nil && log?.logEndOffset != 0 }

        /// The high watermark for the checkpoint.
        var committed: Offset? { isNoted ? log?.highWatermark ?? highWatermark : nil }

        /// For the checkpoint. It does not move on while there is a gap, which the next start must find again.
        var recoveryPoint: Offset {
            guard let log else { return facts.recoveryPoint }
            return min(log.recoveryPoint, log.gap == nil ? .max : facts.recoveryPoint)
        }
    }

    struct State {
        var entries: [TopicPartition: Entry] = [:]
        /// Partitions whose log is being opened, deleted or closed, and how many threads are in it or wait for it.
        var turns: [TopicPartition: (turn: Turn, userCount: Int)] = [:]
        /// Names of which the checkpoints on the disk still tell something, though the log that it is about is gone.
        var outdated: Set<TopicPartition> = []
        /// Whoever still asks for one of these comes too late.
        var deletedTopics = RecentHashes(capacity: 200_000)
        /// The policies that the checkpoints on the disk tell of.
        var checkpointedPolicies: Set<String> = []
        /// Whether the checkpoints tell what a start must not believe: that policies have judged what they are to judge anew, or that a
        /// log begins where it no longer does.
        var needsCheckpoint = false
        /// Whether a follower waits for the logs' starts to be on the disk.
        var areStartsAwaited = false
        /// As the checkpoints that were written last have them.
        var recoveryPoints: [TopicPartition: Offset] = [:]
        /// Where logs are about to be cut, and whether the checkpoints tell that already.
        var comingCuts: [TopicPartition: (end: Offset, isNoted: Bool)] = [:]
        /// Of those that were last noted alone: it shows without a copy of them whether any has moved.
        var highWatermarkSum: Offset = 0
        /// The cluster's, if it is in this directory.
        var metadataLog: PartitionLog?
        /// Until when it could wait for the disk, and when it was over; in monotonic milliseconds.
        var lastDeletion: (deadline: Int64, ended: Int64) = (.min, .min)
        /// No log is opened any more.
        var isClosed = false

        func isDeleted(_ topic: TopicID) -> Bool { deletedTopics.contains(topic.hashValue) }
    }

    /// A lock that is held over I/O.
    final class Turn: Sendable {
        let mutex = Mutex(())
    }

    /// The name of the storage, if it is one that topics have chosen in place of the broker's own.
    package let storage: String?
    /// Where this storage is called, so that it holds up nobody else; nil for the broker's own, which requests and workers
    /// call as it suits them.
    let ownThreads: StorageThreads?
    package var threads: SideThreads? { ownThreads?.requests }
    let directory: LogDirectory
    let opened: LogDirectory.Opened
    let world: World
    let logger: Logger
    let pendingDeletes: PendingDeletes
    /// How many bytes an intake may have and still take records.
    let intakeRoom = Atomic(Int64.max)
    /// Of the logs that were opened or cut since those were last limited for it.
    private let readProducerCount = Atomic(0)
    let state = UnfairMutex(State())
    /// Held while checkpoints are gathered and written: an older one must not come last. It knows when the last that was needed was begun.
    let checkpointing = Mutex(Int64.min)
    /// The same for the one of logs' starts.
    let checkpointingStarts = Mutex(Int64.min)

    package init(
        opened: LogDirectory.Opened, storage: String? = nil, threads: StorageThreads? = nil, world: World,
        logger: Logger
    ) {
        self.storage = storage
        ownThreads = threads
        directory = opened.directory
        self.opened = opened
        pendingDeletes = PendingDeletes(world)
        (self.world, self.logger) = (world, logger)
    }

    /// The log of a partition, opened if it is not. A partition that was never written costs no I/O, unless another of that
    /// name has just gone; opening another may block, and partitions do not wait for one another.
    ///
    /// - Throws: `.closed` also if the topic is deleted, or another one of that name that was there before is not yet.
    package func log(
        of partition: TopicPartition, topicID: TopicID, configuration: LogConfiguration
    ) throws(LogError) -> PartitionLog {
        if let entry = try known(partition, topicID), entry.leaves == nil, let log = entry.log { return log }
        return try inTurn(partition) { () throws(LogError) in
            let known = try known(partition, topicID)
            var entry: Entry
            if let known, known.leaves == nil { entry = known } else { entry = try begin(partition, topicID) }
            // Another thread may have been faster.
            if let log = entry.log { return log }
            let log = try open(partition, configuration, in: &entry)
            state.withLock { $0.entries[partition] = entry }
            countProducers(of: log)
            return log
        }
    }

    func open(
        _ partition: TopicPartition, _ configuration: LogConfiguration, in entry: inout Entry
    ) throws(LogError) -> PartitionLog {
        let log = try PartitionLog.open(
            partition, topicID: entry.topicID, directory: partition.description, storage: directory.storage,
            configuration: configuration, facts: entry.facts, now: world.wallTime())
        guard log.topicID == entry.topicID else { throw .closed }
        log.highWatermark = min(entry.highWatermark ?? 0, log.logEndOffset)
        log.securedStart.store(entry.facts.logStartOffset, ordering: .releasing)
        if entry.isOutdated {
            log.openGap(at: log.logStartOffset)
            log.note(isOutdated: log.gap != nil)
        }
        entry.log = log
        entry.cleaned = entry.cleaned.mapValues { min($0, log.logEndOffset) }
        return log
    }

    /// What stands under the partition's name: the topic's log, or one that is to go; nil if there is nothing.
    private func known(_ partition: TopicPartition, _ topicID: TopicID) throws(LogError) -> Entry? {
        let (entry, isGone) = state.withLock {
            ($0.entries[partition], $0.isClosed || $0.isDeleted(topicID))
        }
        guard !isGone, entry == nil || entry?.topicID == topicID || entry?.leaves != nil else { throw .closed }
        return entry
    }

    /// What a new log begins with. Before it does, the directory of any other of its name is out of the way, and the
    /// checkpoints have forgotten it.
    private func begin(_ partition: TopicPartition, _ topicID: TopicID) throws(LogError) -> Entry {
        do throws(StorageError) {
            try clear(partition)
            func isOutdated() -> Bool { state.withLock { $0.outdated.contains(partition) } }
            if isOutdated() {
                // Those that are being written may do.
                try checkpointing.withLock { _ throws(StorageError) in if isOutdated() { try writeCheckpoints() } }
            }
        } catch { throw .noSpace(error) }
        return Entry(topicID: topicID)
    }

    /// Whether a log is to be had without the disk: it is open, or new and in nobody's place.
    func isAtHand(_ name: TopicPartition) -> Bool {
        state.withLock { $0.entries[name].map { $0.log != nil && $0.leaves == nil } ?? !$0.outdated.contains(name) }
    }

    /// Runs `body` while nobody else opens the partition's log or lets go of it.
    func inTurn<Result, Failure: Error>(
        _ partition: TopicPartition, _ body: () throws(Failure) -> Result
    ) throws(Failure) -> Result {
        let turn = state.withLock { state in
            let turn = state.turns[partition]?.turn ?? Turn()
            state.turns[partition, default: (turn, 0)].userCount += 1
            return turn
        }
        defer {
            state.withLock { state in
                let rest = (state.turns[partition]?.userCount ?? 1) - 1
                if rest > 0 { state.turns[partition]?.userCount = rest } else { state.turns[partition] = nil }
            }
        }
        return try turn.mutex.withLock { _ throws(Failure) in try body() }
    }

    /// What a partition's records take on the disk, in bytes; 0 if none was ever written. May block.
    package func size(of partition: TopicPartition) throws(StorageError) -> Int64 {
        guard let entry = state.withLock({ $0.entries[partition] }), entry.leaves == nil else { return 0 }
        if let log = entry.log { return log.byteCount }
        return try directory.storage.list(partition.description).reduce(0) { size, entry in
            let file = LogFileName.parse(entry.name)
            return file?.kind == .log && file?.stage == nil ? size + entry.size : size
        }
    }

    /// Where the partitions' logs began at the start.
    package var logStarts: [TopicPartition: Offset] {
        state.withLock { $0.entries.filter { $0.value.leaves == nil }.mapValues(\.facts.logStartOffset) }
    }

    /// The room that the log directory's volume has. May block.
    package func space() throws(StorageError) -> StorageSpace { try directory.storage.space() }

    // MARK: Deleting

    /// Lets go of topics' logs: their directories get another name now and are removed later. What cannot be moved in time is
    /// tried again, and nothing takes its place before. Deleted topics share one flush, for which the controller's thread waits.
    ///
    /// - Parameter partitions: those that have moved to other brokers; nil if the topics were deleted.
    package func delete(_ topics: [TopicImage], only partitions: [PartitionIndex]? = nil) {
        if partitions == nil { state.withLock { for topic in topics { $0.deletedTopics.insert(topic.id.hashValue) } } }
        var hadLogs = false
        // On a slow volume the broker would be given up meanwhile. Calls that follow each other at once share the time.
        let now = world.monotonicMilliseconds
        let end = state.withLock { now - 50 < $0.lastDeletion.ended ? $0.lastDeletion.deadline : now + 500 }
        defer { state.withLock { $0.lastDeletion = (end, world.monotonicMilliseconds) } }
        for topic in topics {
            for number in partitions ?? Array(topic.partitionNumbers) {
                let name = TopicPartition(topic: topic.name, partition: number)
                inTurn(name) {
                    guard let entry = state.withLock({ $0.entries[name] }), entry.topicID == topic.id else { return }
                    state.withLock { $0.entries[name]?.leaves = .delete }
                    entry.log?.refuseCalls()
                    if world.monotonicMilliseconds < end { clearSoon(name) } else { clearLater(name) }
                    hadLogs = true
                }
            }
        }
        // Moves end topic by topic, by the hundred: the next checkpoints will do, as for a broker that was away meanwhile.
        guard hadLogs, partitions == nil else { return }
        do { try directory.storage.synchronizeDirectory("") } catch {
            logger.error("a deletion may not be durable", metadata: ["error": "\(error)"])
        }
    }

    /// Lets go of the logs of a topic's partitions that have no replica on this broker any more.
    func deleteMoved(_ topic: TopicImage, from broker: NodeID) {
        let others = topic.partitionNumbers.filter { !topic.partitions[Int($0)].replicas.contains(broker) }
        guard !others.isEmpty else { return }
        let moved = state.withLock { state in
            others.filter { number in
                let entry = state.entries[TopicPartition(topic: topic.name, partition: number)]
                return entry?.topicID == topic.id && entry?.leaves == nil
            }
        }
        if !moved.isEmpty { delete([topic], only: moved) }
    }

    /// Does what `clear` does, now or as soon as it can be done. The caller has the partition's turn.
    func clearSoon(_ partition: TopicPartition) {
        do { try clear(partition) } catch {
            logger.error(
                "a partition's directory cannot be moved away yet",
                metadata: ["partition": "\(partition)", "error": "\(error)"])
            clearLater(partition)
        }
    }

    private func clearLater(_ partition: TopicPartition) {
        state.withLock { state in
            state.entries[partition]?.isForgotten = true
            state.outdated.insert(partition)
        }
        pendingDeletes.add(after: 1000) { [weak self] in
            try self?.inTurn(partition) { () throws(StorageError) in try self?.clear(partition) }
        }
    }

    /// Makes room for another log of the same name, if this one is to go. The caller has the partition's turn.
    func clear(_ partition: TopicPartition) throws(StorageError) {
        guard let entry = state.withLock({ $0.entries[partition] }), let suffix = entry.leaves else { return }
        entry.log?.abandon()
        let name = PartitionDirectoryName(partition, suffix: suffix, unique: world.randomID())
        do {
            // Where the file system ignores case, the name may lead to another topic's.
            let owner = suffix == .delete ? try? directory.topicID(of: PartitionDirectoryName(partition)) : nil
            if owner ?? entry.topicID == entry.topicID { try directory.storage.rename("\(partition)", to: "\(name)") }
            if suffix == .delete {
                let delay = entry.log?.configuration.fileDeleteDelayMilliseconds ?? 60_000
                pendingDeletes.add(after: delay) { [directory] in try directory.remove(name) }
            }
        } catch {
            // A full disk may have no room for a longer name; deleting needs none.
            if error.code != .notFound {
                guard suffix == .delete else { throw error }
                try directory.storage.remove("\(partition)")
            }
        }
        state.withLock { state in
            state.entries[partition] = nil
            if !entry.isForgotten { state.outdated.insert(partition) }
            // Or the next log of that name writes them, on a network thread.
            state.needsCheckpoint = true
        }
    }

    /// Whether less than 5 % are free. May block.
    func lacksRoom() -> Bool { (try? space()).map { $0.usable < $0.total / 20 } ?? false }

    /// Removes what was deleted long enough ago. May block, for long.
    ///
    /// - Parameter goesOn: asked before each file or directory.
    package func removeDeleted(while goesOn: () -> Bool = { true }) {
        pendingDeletes.removeDue(while: goesOn, lacksRoom: lacksRoom) { [logger] error in
            logger.error("something deleted cannot be removed yet", metadata: ["error": "\(error)"])
        }
    }

    // MARK: Cleaning

    /// A flood takes thrice as much: what is forgotten leaves holes, and snapshots that wait have copies.
    var producerLimit: Int { Machine.usableByteCount / (storage == nil ? 12 : 48) / producerStateByteCount }

    /// A log that was just opened or cut may have read again those that were forgotten, and thousands may be opened in a row. May block.
    func countProducers(of log: PartitionLog) {
        guard readProducerCount.add(log.producerCount, ordering: .relaxed).newValue > producerLimit / 4 else { return }
        readProducerCount.store(0, ordering: .relaxed)
        limitProducers()
    }

    /// May block.
    func limitProducers() {
        guard let share = PartitionLog.limitProducers(of: all, to: producerLimit) else { return }
        logger.warning(
            "too many producers for the memory: the idlest are forgotten, and their repeats stored again; lower producer.id.expiration.ms",
            metadata: ["keptInEachPartition": "\(share)"])
    }

    /// The first offset of a log that no pass of a cleanup policy has judged.
    package func firstUncleanedOffset(of log: PartitionLog, by policy: String) -> Offset {
        state.withLock { state in
            state.entries[log.partition].flatMap { $0.log === log ? $0.cleaned[policy] : nil } ?? 0
        }
    }

    /// Sees to it that no start recovers a log below `end`: it would take what cleaning leaves out for records that a crash has lost.
    /// Answers how far that holds now. Where the files are large, the logs that want it share the next ones. May block.
    func checkpoint(_ log: PartitionLog, below end: Offset, atOnce: Bool = false) throws -> Offset {
        func noted() -> Offset { min(end, log.recoveryPoint, state.withLock { $0.recoveryPoints[log.partition] ?? 0 }) }
        if noted() == end { return end }
        try log.flush(upTo: end, now: world.wallTime())
        if atOnce || state.withLock({ $0.recoveryPoints.count < 1000 }) { try checkpoint() } else { needCheckpoint() }
        return noted()
    }

    /// Notes that a cleanup policy has judged everything below `offset`.
    package func cleaned(_ log: PartitionLog, below offset: Offset, by policy: String) {
        state.withLock { state in
            if state.entries[log.partition]?.log === log { state.entries[log.partition]?.cleaned[policy] = offset }
        }
    }

    /// A log was cut: no policy has judged what it gets from there on.
    func truncated(_ log: PartitionLog, to end: Offset) {
        state.withLock { state in
            guard let entry = state.entries[log.partition], entry.log === log else { return }
            state.entries[log.partition]?.cleaned = entry.cleaned.mapValues { min($0, end) }
        }
        countProducers(of: log)
    }

    /// Forgets how far policies have judged a topic's logs, except for these, which have not changed. The checkpoints do not know
    /// yet: see ``checkpointIfNeeded()``.
    package func judgeAnew(_ topic: TopicImage, exceptBy unchanged: Set<String> = []) {
        state.withLock { state in
            for number in topic.partitionNumbers {
                let partition = TopicPartition(topic: topic.name, partition: number)
                guard let entry = state.entries[partition], entry.topicID == topic.id,
                    entry.cleaned.contains(where: { !unchanged.contains($0.key) })
                else { continue }
                state.entries[partition]?.cleaned = entry.cleaned.filter { unchanged.contains($0.key) }
                state.needsCheckpoint = true
            }
        }
    }

    /// Unlinks files that were taken out of a log, after the delay for readers that still use them.
    package func unlinkLater(_ files: DeletedFiles, of log: PartitionLog) {
        // By its name: a log that is deleted meanwhile must not stay in memory.
        pendingDeletes.add(after: log.configuration.fileDeleteDelayMilliseconds) { [weak self, name = log.partition] in
            try self?.state.withLock { $0.entries[name]?.log }?.unlink(files)
        }
    }
}
