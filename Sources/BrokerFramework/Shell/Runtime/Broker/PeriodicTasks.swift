import BrokerCommitLog
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWorld
import Logging
import Synchronization

/// What a broker does from time to time: flushes that are due, checkpoints, retention, removals.
final class PeriodicTasks: Sendable {
    private typealias Work = @Sendable (PeriodicTasks) throws -> Void
    private typealias StorageWork = @Sendable (PeriodicTasks, DirectoryLogs) throws -> Void

    private let config: BrokerConfig
    private let data: BrokerData
    private let inSync: InSyncReplicas
    private let reserve: DiskReserve?
    private let threads: BrokerThreads
    private let world: World
    private let logger: Logger
    private let tasks = Mutex<[Timers.Timer]>([])
    private let cleaning = Mutex<(milliseconds: Int64, timer: Timers.Timer)?>(nil)
    private let isStopped = Atomic(false)
    private let seconds = Atomic(0)
    /// One round at a time of each kind, however long it takes.
    private let turns = TurnsByName()

    init(_ basis: BrokerBasis, _ data: BrokerData, _ inSync: InSyncReplicas) {
        (config, threads, world, logger) = (basis.config, basis.threads, basis.world, basis.logger)
        self.data = data
        self.inSync = inSync
        reserve = basis.directory.reserve
    }

    func start() {
        every(config.long("log.flush.offset.checkpoint.interval.ms"), "checkpoint") { try $1.checkpoint() }
        every(config.long("replica.high.watermark.checkpoint.interval.ms"), "high watermarks") { tasks, logs in
            // A lone replica serves all that it finds.
            if tasks.data.metadata.image.brokers.count > 1 { try logs.checkpointHighWatermarks() }
        }
        begin("reserve", in: data.storages.main) { $0.keepReserve() }
        every(5000, "reserve") { $0.keepReserve() }
        let retain: @Sendable () -> Void = { [weak self] in
            self?.beginInEach("retention") { tasks, logs in
                tasks.touchForgotten(in: logs)
                tasks.cleanAside(in: logs, looksAtRecords: false)
            }
        }
        let first = threads.timers.schedule(afterMilliseconds: config.long("log.initial.task.delay.ms"), retain)
        let later = threads.timers.every(milliseconds: config.long("log.retention.check.interval.ms"), retain)
        let looks = threads.timers.every(milliseconds: 1000) { [weak self] in self?.lookAtPartitions() }
        tasks.withLock { $0 += [first, later, looks] }
        if config.flag("log.cleaner.enable") {
            data.config.onChange { [weak self] config in
                self?.scheduleCleaning(every: config.long("log.cleaner.backoff.ms"))
            }
        }
        every(10_000, "following") { $0.data.partitions.retryFollowing() }
        every(10_000, "routing") { $0.clean($0.data.partitions.releaseIntakes()) }
        every(1000, "removal") { tasks, logs in logs.removeDeleted { !tasks.isStopped.load(ordering: .relaxed) } }
        every(1000, "producers") { $1.limitProducers() }
        every(20_000, "memory") { Machine.returnFreedMemory(onEachThread: $0.threads.runOnEach) }
    }

    /// Less often where they are many: or the looks would take the processors from those who copy them.
    private func lookAtPartitions() {
        let period = min(5, 1 + data.partitions.count / 20_000)
        guard seconds.add(1, ordering: .relaxed).newValue.isMultiple(of: period) else { return }
        begin("replicas", by: threads.replicas.runFirst) { tasks in
            for partition in tasks.data.partitions.all {
                if let proposal = partition.passed() { tasks.inSync.propose(proposal, for: partition) }
            }
        }
        beginInEach("intakes") { try $0.data.partitions.limitIntakes(in: $1) }
        beginInEach("flush") { tasks, logs in
            tasks.flushWhatIsDue(in: logs)
            try logs.checkpointIfNeeded()
        }
    }

    private func scheduleCleaning(every milliseconds: Int64) {
        cleaning.withLock { cleaning in
            guard cleaning?.milliseconds != milliseconds, !isStopped.load(ordering: .relaxed) else { return }
            cleaning?.timer.cancel()
            let timer = threads.timers.every(milliseconds: milliseconds) { [weak self] in
                self?.beginInEach("cleaning") { $0.cleanAside(in: $1, looksAtRecords: true) }
            }
            cleaning = (milliseconds, timer)
        }
    }

    private func keepReserve() {
        guard data.storages.choice.isPersistent else { return }
        reserve?.fill(partitionCount: data.metadata.image.topics.partitionCount)
    }

    /// Begins nothing more; a round under way ends soon.
    func stop() {
        isStopped.store(true, ordering: .relaxed)
        let tasks = tasks.withLock { exchange(&$0, with: []) }
        for task in tasks { task.cancel() }
        cleaning.withLock { $0?.timer }?.cancel()
    }

    /// Does `work` from time to time.
    private func every(_ milliseconds: Int64, _ name: String, _ work: @escaping Work) {
        let task = threads.timers.every(milliseconds: milliseconds) { [weak self] in self?.begin(name, work) }
        tasks.withLock { $0.append(task) }
    }

    /// Does `work` from time to time for each storage, where that one is called.
    private func every(_ milliseconds: Int64, _ name: String, _ work: @escaping StorageWork) {
        guard milliseconds > 0 else { return }
        let task = threads.timers.every(milliseconds: milliseconds) { [weak self] in self?.beginInEach(name, work) }
        tasks.withLock { $0.append(task) }
    }

    private func beginInEach(_ name: String, _ work: @escaping StorageWork) {
        for logs in data.storages.open { begin(name, in: logs) { try work($0, logs) } }
    }

    /// Runs `work` soon, unless what has that name still runs.
    ///
    /// - Parameters:
    ///   - logs: what it is about; nil if it is about none of them.
    ///   - run: has it done in place of the workers, or of those logs' own threads.
    private func begin(
        _ name: String, in logs: DirectoryLogs? = nil, by run: TurnsByName.Queue? = nil, _ work: @escaping Work
    ) {
        let name = logs?.storage.map { "\(name) in \($0)" } ?? name
        let usual: any WorkThreads = logs?.threads ?? threads.workers
        turns.run(name, mostWaiting: 0, on: run ?? usual.run) { [self] in
            do { try work(self) } catch {
                logger.error("a periodic task failed", metadata: ["task": "\(name)", "error": "\(error)"])
            }
        }
    }

    private func flushWhatIsDue(in logs: DirectoryLogs) {
        let now = world.wallTime()
        for partition in data.partitions.all where partition.logs === logs {
            if let end = partition.unflushedEnd {
                data.flusher.flush(partition, upTo: end)
            } else if partition.log.isFlushDue(now: now) {
                data.flusher.flushAside(partition, upTo: partition.log.logEndOffset)
            } else if partition.log.hasUnflushedSegments {
                // So that a crash does not make them be read again.
                data.flusher.flushAside(partition, upTo: partition.log.activeBaseOffset)
            }
        }
    }

    /// Does what cleanup policies want done. May block, for long.
    func clean() {
        for logs in data.storages.open { touchForgotten(in: logs) }
        clean(data.partitions.all)
    }

    /// The same aside, the partitions of each policy apart: one that holds up its round holds up no other.
    ///
    /// - Parameter looksAtRecords: whether those policies are asked that take longer, or only the others.
    private func cleanAside(in logs: DirectoryLogs, looksAtRecords: Bool) {
        let wanted = data.partitions.all.filter {
            $0.logs === logs && (!looksAtRecords || $0.settings.plugins.rewritesRecords)
        }
        let rounds = Dictionary(grouping: wanted) { partition in
            partition.settings.plugins.cleanupPolicies.map(\.use.monitor.name).joined(separator: ",")
        }
        // Retention makes room, and does not wait for rewrites.
        let pool = logs.ownThreads?.scans ?? threads.cleaning
        let run = looksAtRecords ? pool.run(_:) : pool.runFirst
        for (policies, partitions) in rounds.sorted(by: { $0.key < $1.key }) {
            begin("\(looksAtRecords ? "cleaning" : "retention") by \(policies)", in: logs, by: run) { tasks in
                tasks.clean(
                    looksAtRecords ? tasks.dirtiestFirst(partitions) : partitions, looksAtRecords: looksAtRecords)
            }
        }
    }

    private func dirtiestFirst(_ partitions: [Partition]) -> [Partition] {
        partitions.map { ($0, data.cleaner.dirtiness(of: $0)) }.sorted { $0.1 > $1.1 }.map(\.0)
    }

    private func clean(_ partitions: [Partition], looksAtRecords: Bool = true) {
        for partition in partitions where !isStopped.load(ordering: .relaxed) {
            do {
                try data.cleaner.clean(partition, looksAtRecords: looksAtRecords)
                partition.log.removeExpiredProducers(now: world.wallTime())
                partition.log.dropIndexes()
            } catch LogError.offline(let error) where error.code == .notFound && partition.log.failure == nil {
                // A cut has taken a segment from under it.
            } catch { cleaningFailed(partition.topic, error) }
        }
    }

    /// Records grow old in partitions that nobody uses, too. One without records goes on costing nothing. May block.
    private func touchForgotten(in logs: DirectoryLogs) {
        for partition in data.partitions.forgotten(in: logs) where !isStopped.load(ordering: .relaxed) {
            do {
                guard try logs.size(of: partition) > 0 else { continue }
                _ = try data.partitions.leading(partition.topic, partition.partition)
            } catch { cleaningFailed(partition, error) }
        }
    }

    private func cleaningFailed(_ partition: TopicPartition, _ error: any Error) {
        // The topic was deleted meanwhile, another broker leads it, or this one is ending.
        let code = (error as? LogError)?.code ?? (error as? PartitionError)?.code
        if code == .notLeaderOrFollower || code == .unknownTopicOrPartition { return }
        logger.error("cleaning failed", metadata: ["partition": "\(partition)", "error": "\(error)"])
    }
}
