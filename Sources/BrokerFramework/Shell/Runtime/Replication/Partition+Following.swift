import BrokerPrimitives
import BrokerCommitLog
import BrokerMetadata
import BrokerModel
import BrokerReplication
import BrokerWire
import BrokerWorld
import NIOCore
import Synchronization

/// A replica that another broker leads.
extension Partition {
    /// How far a follower is.
    struct FollowedEnd: Hashable, Sendable {
        var log: LogEnd
        /// The epoch of the leader that is followed.
        var leaderEpoch: LeaderEpoch
        /// Also after a crash.
        var logStartOffset: Offset
        /// Whether the log is to be copied anew from its gap on, so that `log` is not its end.
        var hasGap: Bool { log == .unknown || log.offset == .max }
    }

    /// Follows what the metadata says of the partition, which another broker leads. Threads may bring images in any order.
    ///
    /// A new copy of a compacted log is made within one leader epoch. Another leader may have let go of the tombstones and markers
    /// that end the first one's records, and nobody has kept them for a replica that was taken away in between.
    func follow(_ image: PartitionImage) {
        following.withLock { _ in
            let (id, isNew) = state.withLock { ($0.replica.id, $0.isNewCopy) }
            let isLater = log.beginsFollowing(in: image.leaderEpoch)
            let isCompacted = settings.plugins.rewritesRecords
            let isCopied = image.hasNewCopy(on: id) || isNew && !image.countedOn.contains(id)
            // Before it asks in that epoch: no leader may have counted on a log that gets a gap.
            if isLater, isCopied, isCompacted { log.openGap(at: log.logStartOffset) }
            // No epoch would show that it begins where a history did that has been given up since, and all would delete up to there.
            if isLater, log.latestEpoch == nil, log.logStartOffset == log.logEndOffset, !image.countedOn.contains(id) {
                log.openGap(at: 0)
            }
            tell { $0.assigned(image, at: world.monotonicMilliseconds) }
            let isEmpty = log.gap ?? log.logEndOffset <= log.logStartOffset
            state.withLock { state in
                let isCountedOn = state.replica.partition.countedOn.contains(id)
                state.isNewCopy = (isNew || isEmpty) && !isCountedOn
                let mayBeNew = isCopied || image.addingReplicas.contains(id) && !isCompacted
                state.isResumed = mayBeNew && !isCountedOn && !isEmpty && (isLater || state.isResumed)
            }
        }
    }

    /// Only the followers on these brokers may still be waited for.
    func keepFollowers(_ live: Set<NodeID>) {
        if state.withLock({ $0.replica.partition.replicas.count > 1 }) { tell { $0.reachable(live) } }
    }

    /// Whether all followers that are there have let go of what is below an offset. If not, those that wait for records are told now.
    func followersHaveDeleted(below offset: Offset, isAlive: (NodeID) -> Bool) -> Bool {
        let waiting = state.withLock {
            $0.replica.followersHaveDeleted(below: offset, isAlive: isAlive) ? nil : Array($0.followers.values)
        }
        for follower in waiting ?? [] { follower.hurry() }
        return waiting == nil
    }

    /// Whether the controller counts this replica among those that have everything.
    var isInSync: Bool { state.withLock { $0.replica.partition.isr.contains($0.replica.id) } }

    func isInSync(_ follower: NodeID) -> Bool { state.withLock { $0.replica.partition.isr.contains(follower) } }

    var lacksReplicas: Bool { state.withLock { $0.replica.partition.isr.count < $0.replica.partition.replicas.count } }

    /// The same, or this broker would not have heard of it.
    var mayLackReplicas: Bool {
        lacksReplicas || standstill.mayBeDeposed(at: world.monotonicNanoseconds())
    }

    /// Not counting replicas that are being added.
    var hasOtherCopies: Bool {
        state.withLock { $0.replica.partition.replicas.count - $0.replica.partition.addingReplicas.count > 1 }
    }

    /// Whether consumers wait here for records that this replica has, but does not know to be committed yet.
    var isAwaited: Bool { state.withLock { !$0.waiters.isEmpty && $0.replica.highWatermark < $0.replica.logEnd } }

    /// Whether anything may change here that a fetch depends on, though the leader says nothing more.
    var isUnsettled: Bool { state.withLock { $0.replica.highWatermark < $0.replica.logEnd } }

    /// Has the checkpoints note where the log begins, in whichever role that has moved. Answers whether they have it already.
    func secureStart() -> Bool {
        if log.securedStart.load(ordering: .acquiring) >= log.logStartOffset { return true }
        logs.checkpointLogStartsSoon(on: flusher.threads(of: self))
        return false
    }

    /// What the leader is to be told of this replica; nil if it follows nobody any more, or could take nothing.
    var followedEnd: FollowedEnd? {
        let (epoch, isGone) = state.withLock { ($0.replica.partition.leaderEpoch, $0.isGone) }
        let start = min(log.securedStart.load(ordering: .acquiring), log.logStartOffset)
        guard !isGone, log.failure == nil else { return nil }
        // One with a gap must not count as having anything. It asks out of range, which only a leader that is there tells it.
        // Behind damage may lie what nobody else has: asked beyond all offsets, the leader tells how much of that it has.
        var end = log.end(at: log.logEndOffset)
        if log.gap != nil, !isInSync {
            end = log.recovery.firstGap == nil || log.isNameless ? .unknown : LogEnd(epoch: end.epoch, offset: .max)
        }
        return FollowedEnd(log: end, leaderEpoch: epoch, logStartOffset: start)
    }

    /// Appends what the leader has sent from this log's end on. Answers whether it has to be flushed before the leader may
    /// count on it.
    func take(
        _ records: ByteBuffer, highWatermark: Offset, logStartOffset: Offset, askedAt asked: FollowedEnd
    ) throws(LogError) -> Bool {
        try whileFollowing(from: asked) { () throws(LogError) in
            var mustFlush = false
            guard !doubts(records, askedAt: asked) else { return false }
            // Also if there is no room for the records: to delete is how a full disk gets some.
            defer {
                tell { $0.learned(highWatermark: highWatermark) }
                if logStartOffset > log.logStartOffset, logStartOffset <= log.highWatermark {
                    advanceStart(to: logStartOffset)
                }
            }
            if records.readableBytes > 0 {
                if let start = earlierStart(of: records, leaderStart: logStartOffset, asked) {
                    try log.truncateFullyAndStart(at: start, now: world.wallTime())
                    tell { $0.truncated(to: start) }
                }
                let result = try log.appendReplicated(records, now: world.wallTime())
                // Once this replica is in sync the others drop the tombstones and markers that they have kept for it.
                let catchesUp = asked.log.offset < highWatermark && result.lastOffset + 1 >= highWatermark
                let isLastChance = catchesUp && settings.plugins.rewritesRecords
                mustFlush = state.withLock { state in
                    state.uncommittedByteCount += records.readableBytes
                    return result.mustFlush || isLastChance || asked.log.offset < state.trustedEnd
                }
                tell { $0.appended(to: result.lastOffset + 1, mustFlush: mustFlush) }
            }
            return mustFlush
        } ?? false
    }

    /// Whether these records begin the log, or a segment.
    func makesFiles(for records: ByteBuffer) -> Bool {
        guard let first = try? RecordBatch(records).header else { return false }
        return log.logEndOffset == 0 || log.rolls(before: first, now: world.wallTime())
    }

    /// Where the leader's log begins, no epoch shows whether this one was like it before. What it knows of producers may
    /// be false: a transaction would stay open for good, or a batch pass for a repeat. After an unclean election also of what was committed.
    func isUnproven(leaderStart: Offset, _ asked: FollowedEnd) -> Bool {
        leaderStart == asked.log.offset && asked.log.epoch < asked.leaderEpoch
            && log.logStartOffset < leaderStart
            && (log.highWatermark < leaderStart || settings.config.allowsUncleanElection && !isInSync)
    }

    /// The leader's log may begin within a batch, which comes as a whole: to take it begins this one anew, and waits for the disk.
    func earlierStart(of records: ByteBuffer, leaderStart: Offset, _ asked: FollowedEnd) -> Offset? {
        guard leaderStart == asked.log.offset || log.logStartOffset == asked.log.offset,
            let first = try? RecordBatch(records).header, first.baseOffset < asked.log.offset
        else { return nil }
        return first.baseOffset
    }

    /// Whether records are to be asked for once more. They go out straight from the leader's file, which it may cut and fill anew
    /// meanwhile as another's follower: that one's epoch would vouch for all before it. Who answers twice still leads, and its log
    /// is like that.
    ///
    /// Offsets that are left out show a log that was compacted, whatever its policy is now: see ``follow(_:)``.
    private func doubts(_ records: ByteBuffer, askedAt asked: FollowedEnd) -> Bool {
        var batches = RecordBatchSequence(records)
        var end = asked.log.offset
        while let batch = try? batches.next() {
            let skips = batch.header.baseOffset > exchange(&end, with: batch.header.nextOffset)
            if skips, state.withLock({ exchange(&$0.isResumed, with: false) }) {
                log.openGap(at: log.logStartOffset)
                return true
            }
            guard batch.header.partitionLeaderEpoch > asked.leaderEpoch else { continue }
            return state.withLock { exchange(&$0.doubted, with: asked) != asked }
        }
        return false
    }

    /// The leader hears of it when the checkpoints have it; records go on coming meanwhile.
    private func advanceStart(to offset: Offset) {
        guard (try? log.advanceLogStart(to: offset)) != nil, !isIntake else { return }
        // Until its own next check it would need room for twice as much as its leader.
        flusher.threads(of: self).run(for: topic.topic) { [self] in
            _ = try? log.clean { try deleteSegments(below: log.logStartOffset) }
        }
    }

    /// Sets aside what was committed and is about to be cut: the leader may have been elected while this disk was missing. May block.
    ///
    /// - Returns: how far that went; nil if there is nothing of the kind, or the topic has chosen to lose it.
    func keepCommitted(from start: Offset, askedAt asked: FollowedEnd) -> Offset? {
        let end = highWatermark
        guard start < end, logs.threads == nil, !settings.config.allowsUncleanElection else { return nil }
        // The checkpoint of the high watermark may be behind.
        return log.setAside(start..<max(end, log.logEndOffset)) { followedEnd?.leaderEpoch == asked.leaderEpoch }
    }

    /// Cuts what the leader does not have: its log has the last epoch of this one only up to `end`. May block.
    func cut(epoch: LeaderEpoch, end: Offset, askedAt asked: FollowedEnd) throws(LogError) {
        func place() -> Offset? {
            let own = log.endOffset(for: epoch)
            return state.withLock { $0.replica.divergence(leaders: (epoch, end), own: (own.epoch, own.endOffset)) }
        }
        guard followedEnd?.leaderEpoch == asked.leaderEpoch, let expected = place() else { return }
        let prepared = try log.prepareCut(to: expected, now: world.wallTime())
        // The controller's thread waits for the rest, should the leader change again.
        _ = try whileFollowing(from: asked) { () throws(LogError) in
            guard let cut = place() else { return }
            let committed = log.highWatermark
            tell { $0.truncated(to: cut) }
            let isCountedOn = state.withLock { $0.replica.partition.countedOn.contains($0.replica.id) }
            // The leader may have let go of the tombstones and markers among those, and they end records that would stay.
            let beginsAgain = cut < committed && !isCountedOn && settings.plugins.rewritesRecords
            try truncate(to: beginsAgain ? 0 : cut, as: prepared)
            if beginsAgain { state.withLock { $0.isNewCopy = true } }
            // Where there was nothing to cut, the same question would get the same answer for ever.
            let isStuck = log.logEndOffset == asked.log.offset
            if isStuck || log.logEndOffset == end && log.lacksEpoch { try log.replaceEpochIfEmpty(with: epoch) }
        }
    }

    /// After a crash something may be missing in the middle: it is copied from the leader that has answered, with all behind it. May block.
    func mendGap(askedAt asked: FollowedEnd) throws(LogError) {
        let gap = log.gap ?? 0
        let prepared = try gap > log.logStartOffset ? log.prepareCut(to: gap, now: world.wallTime()) : nil
        _ = try whileFollowing(from: asked) { () throws(LogError) in
            guard let gap = log.gap else { return }
            // Where nothing stays, nor does its start, which may be of a history that was given up.
            try truncate(to: gap > log.logStartOffset ? gap : 0, as: prepared)
            log.settleGap()
        }
    }

    private func truncate(to offset: Offset, as prepared: PreparedCut? = nil) throws(LogError) {
        let (trusted, committed) = (log.recoveryPoint, log.highWatermark)
        // What it knows of producers from below its start may be ended by a marker that no leader has any more.
        if offset == log.logStartOffset, offset < log.logEndOffset, settings.plugins.rewritesRecords {
            try log.truncateFullyAndStart(at: offset, now: world.wallTime())
        }
        // The batch that holds the offset goes as a whole.
        let end = try log.truncate(to: offset, as: prepared, now: world.wallTime())
        tell { $0.truncated(to: end) }
        logs.truncated(log, to: end)
        // What is appended from now on is not durable, though it may lie below the point that the checkpoint has. What fails is
        // tried again each second.
        logs.needCheckpoint()
        guard end < committed || end <= log.recoveryPoint && !logs.isCutNoted(of: topic, at: end) else { return }
        do { try logs.checkpointIfNeeded() } catch { state.withLock { $0.trustedEnd = max($0.trustedEnd, trusted) } }
    }

    /// Begins anew where the leader's log begins, if that lies behind the end of this one, or this one is empty or unproven. May block.
    func restart(at offset: Offset, in epoch: LeaderEpoch, askedAt asked: FollowedEnd) throws(LogError) {
        _ = try whileFollowing(from: asked) { () throws(LogError) in
            let epoch = epoch <= asked.leaderEpoch ? epoch : -1
            guard offset > log.logEndOffset || isUnproven(leaderStart: offset, asked) else {
                // After an unclean election the leader's may end before this one begins.
                if log.logStartOffset == log.logEndOffset { try truncate(to: offset) }
                if log.lacksEpoch { try log.replaceEpochIfEmpty(with: epoch) }
                return
            }
            try log.truncateFullyAndStart(at: offset, in: epoch, now: world.wallTime())
            tell { $0.appended(to: offset) }
            logs.needCheckpoint()
            // No record may come whose flush would keep its directory.
            if settings.config.flushMessages == 1 { try log.flush(now: world.wallTime()) }
        }
    }

    /// Calls `body` unless this replica follows nobody any more, and lets nobody lead it meanwhile.
    ///
    /// - Parameter asked: what a leader was told whose answer is carried out. It says nothing of a log that has another leader by
    ///   now, or another end.
    private func whileFollowing<Answer>(from asked: FollowedEnd, _ body: () throws(LogError) -> Answer)
        throws(LogError) -> Answer?
    {
        try following.withLock { _ throws(LogError) in
            guard let now = followedEnd else { return nil }
            if asked.leaderEpoch != now.leaderEpoch || asked.log.offset != now.log.offset { return nil }
            return try body()
        }
    }
}

extension FetchResponse {
    /// Whether a follower has only to append, and no more than a quick Produce: each log may need a new file, at first several.
    var isQuickToCopy: Bool {
        var count = 0
        for topic in responses {
            for answer in topic.partitions {
                let isMuch = answer.records?.buffer?.readableBytes ?? 0 > PartitionLog.largestWrite
                guard answer.errorCode == .none, answer.divergingEpoch == .init(), !isMuch else { return false }
                if let first: Offset = answer.records?.buffer?.peekInteger() { count += first == 0 ? 60 : 1 }
            }
        }
        return count <= 500
    }
}
