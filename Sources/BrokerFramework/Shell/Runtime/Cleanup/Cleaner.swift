internal import BrokerCommitLog
internal import BrokerMetadata
internal import BrokerModel
internal import BrokerPluginAPI
internal import BrokerReplication
internal import BrokerWorld
internal import Logging

/// Carries out what cleanup policies plan. Everything here may block, for long.
package struct Cleaner: Sendable {
    let config: LiveBrokerConfig
    let world: World
    let logger: Logger
    private let pace: CleaningPace

    init(_ config: LiveBrokerConfig, world: World, logger: Logger) {
        (self.config, self.world, self.logger) = (config, world, logger)
        pace = CleaningPace(config, world: world)
    }

    /// Does what the policies of a partition's topic want done with its log now, one policy after the other. Answers nil if
    /// somebody else is at it.
    ///
    /// - Parameter looksAtRecords: whether also those are asked that take longer.
    @discardableResult
    func clean(_ partition: Partition, looksAtRecords: Bool = true) throws -> Void? {
        try partition.log.clean {
            // What lies below the log's start, after DeleteRecords for example, goes whatever the policy.
            try partition.deleteSegments(below: partition.log.logStartOffset)
            for policy in partition.settings.plugins.cleanupPolicies where looksAtRecords || !policy.looksAtRecords {
                try apply(policy, to: partition)
            }
        }
    }

    /// How much of a partition's log no pass has judged, from 0 to 1.
    func dirtiness(of partition: Partition) -> Double {
        let policies = partition.settings.plugins.cleanupPolicies.filter(\.looksAtRecords)
        guard let segments = try? partition.log.segments() else { return 0 }
        let judged =
            policies.map { partition.logs.firstUncleanedOffset(of: partition.log, by: $0.checkpointName) }.min() ?? 0
        let dirty = segments.reduce(Int64(0)) { $1.nextOffset > judged ? $0 + $1.size : $0 }
        return Double(dirty) / Double(max(1, partition.log.byteCount))
    }

    private func apply(_ policy: ContainedCleanupPolicy, to partition: Partition) throws {
        guard partition.isCleaned(by: policy) else { return }
        var view = try describe(partition, for: policy)
        var plan = policy.plan(for: view)
        if seals(partition, view, plan, policy) {
            _ = try partition.log.roll(now: view.now)
            view = try describe(partition, for: policy)
            plan = policy.plan(for: view)
        }
        guard let last = view.segments.last, partition.isCleaned(by: policy) else { return }
        if let below = plan.deleteBelow {
            // A follower has its leader's start. What it deleted by a wrong clock or an old config would go everywhere once it leads.
            let replica = partition.replica
            let decides = replica.partition.leader == replica.id || partition.logs.lacksRoom()
            try partition.deleteSegments(below: min(below, decides ? last.nextOffset : view.logStartOffset))
        }
        if let range = plan.rewrite { try rewrite(range, of: partition, view, policy) }
    }

    /// Whether the active segment is to be sealed. One that nobody writes to any more would never be by itself.
    func seals(
        _ partition: Partition, _ view: CleanupLog, _ plan: CleanupPlan, _ policy: ContainedCleanupPolicy
    ) -> Bool {
        guard let active = view.active else { return false }
        let age = partition.log.activeAge(at: view.now)
        // Records without timestamps begin to age when their segment is sealed.
        let config = partition.settings.config
        let retention = config.retentionMilliseconds >= 0 ? config.retentionMilliseconds : .max
        if active.largestTimestamp < 0, age > min(config.segmentMilliseconds, retention) { return true }
        return plan.sealsActive || age > policy.policy.longestSegment?.wholeMilliseconds ?? .max
    }

    /// Only what is committed, and for records what is decided, is the policy's to clean.
    ///
    /// - Parameter isSealed: whether to describe the log as it is once the active segment is sealed.
    func describe(
        _ partition: Partition, for policy: ContainedCleanupPolicy, isSealed: Bool = false
    ) throws -> CleanupLog {
        let log = partition.log
        var segments = try log.segments()
        // What has come meanwhile is no part of them.
        let end =
            policy.looksAtRecords
            ? log.lastStableOffset(highWatermark: partition.highWatermark) : partition.highWatermark
        if isSealed, let last = segments.indices.last, segments[last].size > 0 { segments[last].isActive = false }
        func view(_ segment: SegmentDescription) -> CleanupSegment {
            CleanupSegment(
                baseOffset: segment.baseOffset, nextOffset: segment.nextOffset, byteCount: segment.size,
                largestTimestamp: segment.largestTimestamp)
        }
        // Records without timestamps are at least as old as the next segment. The times of its records are their producers'.
        for index in segments.indices where !segments[index].isActive && segments[index].size > 0 {
            guard segments[index].largestTimestamp < 0 else { continue }
            segments[index].largestTimestamp =
                index + 1 < segments.count ? segments[index + 1].created : world.wallTime()
        }
        return CleanupLog(
            topic: partition.topic.topic, partition: partition.topic.partition,
            segments: segments.prefix { !$0.isActive && $0.nextOffset <= end }.map(view),
            active: segments.last.flatMap { $0.isActive && $0.size > 0 ? view($0) : nil },
            byteCount: segments.reduce(0) { $0 + $1.size }, logStartOffset: log.logStartOffset,
            firstUncleanedOffset: max(
                partition.settings.plugins.judges(by: policy)
                    ? partition.logs.firstUncleanedOffset(of: log, by: policy.checkpointName) : 0, log.logStartOffset),
            now: world.wallTime(),
            memoryByteCount: config.current.int(
                "log.cleaner.dedupe.buffer.size", byDefaultAtMost: Machine.usableByteCount / 16))
    }

    /// A policy's pass over the segments of a range, which has seen them; nil if there is none.
    ///
    /// - Parameters:
    ///   - filter: what decides.
    ///   - mayGoOn: asked after each batch; where the answer is no, the pass ends.
    func observe(
        _ range: Range<Offset>, of partition: Partition, _ view: CleanupLog, _ policy: ContainedCleanupPolicy,
        _ filter: any RecordFilter, while mayGoOn: () -> Bool = { true }
    ) throws -> (pass: RewritePass, segments: [CleanupSegment])? {
        let chosen = view.segments.filter { range.lowerBound <= $0.baseOffset && $0.nextOffset <= range.upperBound }
        guard let first = chosen.first, let last = chosen.last else { return nil }
        let settings = partition.settings
        var pass = RewritePass(
            filter, use: policy.use,
            aborted: try partition.log.abortedTransactions(in: first.baseOffset..<last.nextOffset),
            codecs: settings.plugins.codecs, producers: partition.log.activeProducers,
            markers: first.baseOffset == view.segments.first?.baseOffset
                ? .init(now: view.now, horizon: view.now + settings.config.deleteRetentionMilliseconds) : nil,
            logEnd: partition.log.lastStableOffset(highWatermark: partition.highWatermark))
        (pass.keepsTombstones, pass.firstUnseen) = (partition.mayLackReplicas, view.firstUncleanedOffset)
        try partition.log.visitBatches(ofSegments: chosen.map(\.baseOffset)) { batch in
            pace.passed(batch.header.totalByteCount) { partition.log.failure == nil }
            return pass.observe(batch) && mayGoOn()
        }
        return (pass, chosen)
    }

    private func rewrite(
        _ range: Range<Offset>, of partition: Partition, _ view: CleanupLog, _ policy: ContainedCleanupPolicy
    ) throws {
        let (log, config) = (partition.log, partition.log.configuration)
        let wanted = view.segments.last { $0.nextOffset <= range.upperBound }?.nextOffset ?? 0
        let end = try partition.logs.checkpoint(log, below: wanted)
        guard end == wanted || end > view.firstUncleanedOffset, let filter = policy.makeFilter(for: view),
            case (var pass, let chosen)? = try observe(
                range.clamped(to: .min..<end), of: partition, view, policy, filter),
            let last = chosen.last
        else { return }
        if let obstacle = pass.obstacle {
            logger.warning(
                "compaction ends at \(obstacle)",
                metadata: ["partition": "\(partition.topic)", "offset": "\(pass.end)"])
        }
        // It ended early, where the last one did: there is nothing new to go by.
        guard pass.end > view.firstUncleanedOffset || pass.end >= last.nextOffset else { return }
        // Also the markers that it goes by: a power cut could abort the transaction whose records replace older ones.
        if !log.activeProducers.isEmpty { try log.flush(now: view.now) }
        var (before, after) = (Int64(0), Int64(0))
        // What policies promise by age goes by whole segments: young ones stay apart.
        let longest = partition.settings.plugins.cleanupPolicies.compactMap(\.policy.longestSegment?.wholeMilliseconds)
            .min()
        let groups = Self.groups(of: chosen.filter { $0.baseOffset < pass.end }, largest: Int64(config.segmentBytes)) {
            guard let longest else { return true }
            return (view.now - $0.largestTimestamp) / 10 > longest
        }
        for group in groups {
            guard partition.isCleaned(by: policy) else { return }
            // An index knows no position beyond 2³¹−1.
            pass.room = max(0, group.reduce(Int(Int32.max)) { $0 - Int($1.byteCount) })
            // A replica that begins to copy meanwhile may get a record, and come too late for its tombstone.
            let keeps = pass.keepsTombstones || partition.mayLackReplicas
            pass.keepsTombstones = keeps
            let isSafe = { keeps || !partition.mayLackReplicas }
            let files = try log.rewriteSegments(group.map(\.baseOffset), now: view.now, if: isSafe) { batch in
                let left = pass.left(of: batch)
                pace.passed(batch.header.totalByteCount + (left?.readableBytes ?? 0)) { log.failure == nil }
                return left
            }
            guard !files.isEmpty else { return }
            before += files.byteCount
            after += try log.segments().first { $0.baseOffset == group[0].baseOffset }?.size ?? 0
            partition.logs.unlinkLater(files, of: log)
        }
        // Not if it has got other options meanwhile, or has gone: what it has judged says nothing then.
        if partition.isCleaned(by: policy) {
            partition.logs.cleaned(log, below: max(pass.end, view.firstUncleanedOffset), by: policy.checkpointName)
        }
        logger.info(
            "compacted a log",
            metadata: [
                "partition": "\(partition.topic)", "below": "\(pass.end)", "bytesBefore": "\(before)",
                "bytesAfter": "\(after)",
            ])
    }

    /// Neighbours that fit one segment together; 500 at most, since who flushes or deletes the log waits while they are renamed.
    ///
    /// - Parameter mayJoin: whether a segment may be joined with the one before it.
    static func groups(
        of segments: [CleanupSegment], largest: Int64, where mayJoin: (CleanupSegment) -> Bool
    ) -> [[CleanupSegment]] {
        var groups: [[CleanupSegment]] = []
        var byteCount: Int64 = 0
        for segment in segments {
            if let base = groups.last?.first?.baseOffset, groups.last?.count != 500,
                byteCount + segment.byteCount <= largest,
                segment.nextOffset - base <= Int64(Int32.max), mayJoin(segment)
            {
                groups[groups.count - 1].append(segment)
                byteCount += segment.byteCount
            } else {
                groups.append([segment])
                byteCount = segment.byteCount
            }
        }
        return groups
    }
}

extension Partition {
    /// Whether its topic is known to want that still: a round may take hours, and one that has changed its role, or is cut off,
    /// hears of no configs any more. Not before a cut, which would have to read the log again.
    fileprivate func isCleaned(by policy: ContainedCleanupPolicy) -> Bool {
        !isGone && settings.plugins.judges(by: policy) && mayBeCleaned && !logs.expectsCut(of: topic)
    }

    var mayBeCleaned: Bool { !standstill.mayBeDeposed(at: world.monotonicNanoseconds()) || logs.lacksRoom() }

    func deleteSegments(below offset: Offset) throws {
        let files = try log.deleteSegments(below: offset, makesRoom: !isIntake)
        guard !files.isEmpty else { return }
        logs.logger.info(
            "deleted old segments",
            metadata: ["partition": "\(topic)", "below": "\(offset)", "bytes": "\(files.byteCount)"])
        logs.unlinkLater(files, of: log)
        try log.removeOldSnapshots()
    }
}
