import BrokerCommitLog
package import BrokerMetrics
package import BrokerModel
package import BrokerWorld
internal import Synchronization

/// Flushes partitions' logs to the disk, one flush for all appends that wait for it, and lets the partitions know.
package final class Flusher: Sendable {
    private let workers: any WorkThreads
    /// By partition: how far its next flush must go, 0 for no other, and since when one is under way, in milliseconds; nil while it waits for its turn.
    private let pending = UnfairMutex<[ObjectIdentifier: (end: Offset, since: Int64?)]>([:])
    /// When one of them last got its turn at the workers, or the first came.
    private let movedAt = Atomic<Int64>(0)
    private let turns = TurnsByName()
    /// For flushes that nobody waits for or that take long.
    private let lanes: [SideLane]

    private let world: World
    /// How long flushes took.
    package let durations = LatencyHistogram()

    package init(workers: any WorkThreads, world: World) {
        (self.workers, self.world) = (workers, world)
        lanes = (0..<4).map { _ in SideLane(workers) }
    }

    /// Brings everything below `end` to the disk soon.
    package func flush(_ partition: Partition, upTo end: Offset, for owner: String? = nil) {
        let key = ObjectIdentifier(partition)
        let begins = pending.withLock { pending in
            if pending.isEmpty { movedAt.store(world.monotonicMilliseconds, ordering: .relaxed) }
            return pending.updateValue((max(pending[key]?.end ?? 0, end), pending[key]?.since), forKey: key) == nil
        }
        if begins { runInTurn(partition, for: owner) }
    }

    /// Topics take turns, and their producers' owners: followers wait for their flushes, and must not wait for thousands of others.
    /// A follower knows no owners; what all groups and transactions wait for goes first.
    private func runInTurn(_ partition: Partition, for owner: String?) {
        let threads = threads(of: partition)
        turns.hand({ [self] in begin(partition, for: owner) }, of: partition.topic.topic) { work in
            if TopicName.kafkasInternalTopics.contains(partition.topic.topic) { return threads.runFirst(work) }
            if let owner { threads.run(for: owner, work) } else { threads.run(work) }
        }
    }

    /// Each segment takes several fsyncs, and clients can make many: such flushes leave most workers to others.
    private func begin(_ partition: Partition, for owner: String?) {
        if partition.logs.threads != nil || partition.log.unflushedSegmentCount <= 2 { return run(partition, owner) }
        inLane { [self] in run(partition, owner) }
    }

    private func inLane(_ work: @escaping TurnsByName.Work) { lanes.min { $0.load < $1.load }?.inTurn(work) }

    /// The same where nobody waits, and the caller asks again: thousands may be due together, and leave most workers to others.
    func flushAside(_ partition: Partition, upTo end: Offset) {
        guard partition.logs.threads == nil else { return flush(partition, upTo: end) }
        turns.run("\(partition.topic) aside", mostWaiting: 0, on: inLane) { self.secure(partition, upTo: end) }
    }

    /// Where a partition's disk is waited for.
    func threads(of partition: Partition) -> any WorkThreads { partition.logs.threads ?? workers }

    /// Whether records wait for a flush that has been under way for so many milliseconds, or in a queue that stands still.
    func hangs(_ partition: Partition, for milliseconds: Int64) -> Bool {
        guard let flush = pending.withLock({ $0[ObjectIdentifier(partition)] }) else { return false }
        let since = flush.since ?? movedAt.load(ordering: .relaxed)
        return world.monotonicMilliseconds - milliseconds > since && partition.unflushedEnd != nil
    }

    private func run(_ partition: Partition, _ owner: String?) {
        let (key, now) = (ObjectIdentifier(partition), world.monotonicMilliseconds)
        if partition.logs.threads == nil { movedAt.store(now, ordering: .relaxed) }
        let end = pending.withLock { exchange(&$0[key], with: (0, now))?.end ?? 0 }
        if end > 0 { secure(partition, upTo: end) }
        let isMore = pending.withLock { pending in
            let end = pending[key]?.end ?? 0
            pending[key] = end > 0 ? (end, nil) : nil
            return end > 0
        }
        // Behind others: a partition that is always written would keep its thread for good.
        if isMore { runInTurn(partition, for: owner) }
    }

    private func secure(_ partition: Partition, upTo end: Offset) {
        let begun = world.monotonicNanoseconds()
        // Less than was asked for, if the log was cut meanwhile.
        let durable = try? partition.log.flush(upTo: end, now: world.wallTime())
        durations.record(nanoseconds: UInt64(clamping: world.monotonicNanoseconds() - begun))
        partition.flushed(to: min(end, durable ?? end), succeeded: durable != nil)
        if durable != nil { try? partition.log.removeOldSnapshots() }
    }
}
