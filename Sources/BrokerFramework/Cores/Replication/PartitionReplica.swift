package import BrokerMetadata
package import BrokerModel

/// One replica of a partition, as the broker that has it sees it: how far its records are committed, which replicas are in
/// sync, and whom it follows.
///
/// A pure value with Kafka's rules of replication (KIP-101, KIP-497, KIP-966). It is told what happened, and answers what is to
/// be done; how far records are acknowledged and committed can be read from it at any time. Times are monotonic milliseconds.
package struct PartitionReplica: Sendable {
    /// The controller is to make these the replicas in sync, if nothing has changed since `partitionEpoch`. What it says is told
    /// by `assigned` or `alterationRefused`.
    package struct Proposal: Hashable, Sendable {
        package var isr: [NodeID]
        package var partitionEpoch: Int32
    }

    package enum Role: Hashable, Sendable {
        case leader
        case follower
        /// Nobody leads the partition, or this broker has no replica of it.
        case offline
    }

    /// This broker.
    package let id: NodeID
    package private(set) var role = Role.offline
    /// As the controller has it.
    package private(set) var partition: PartitionImage
    /// Everything below is on all replicas in sync: consumers may read it, and no election takes it away.
    package private(set) var highWatermark: Offset
    /// Everything below is as safe in this replica's own log as the topic wants it.
    package private(set) var acknowledgedEnd: Offset

    /// The offset after the last record, as far as this value was told.
    package private(set) var logEnd: Offset
    private var flushedEnd: Offset
    /// Below this records do not count before they are flushed.
    private var flushNeededBelow: Offset
    /// `min.insync.replicas`.
    private var minInSyncReplicas: Int
    /// `replica.lag.time.max.ms`.
    private let maximumLag: Int64

    // What only a leader has.
    private var followers: [FollowerProgress] = []
    /// Where this leader's own records begin.
    private var epochStart: Offset = 0
    /// What the controller was asked for.
    private var proposedISR: [NodeID]?

    /// A replica whose records from `unflushed` on wait for a flush, and of which nobody has said yet what it is to be.
    package init(
        id: NodeID, partition: PartitionImage, logEnd: Offset, unflushed: Offset = .max, highWatermark: Offset,
        minInSyncReplicas: Int = 1, maximumLag: Int64
    ) {
        self.id = id
        self.partition = partition
        self.logEnd = logEnd
        self.highWatermark = min(highWatermark, logEnd)
        self.minInSyncReplicas = minInSyncReplicas
        self.maximumLag = maximumLag
        flushedEnd = min(unflushed, logEnd)
        (acknowledgedEnd, flushNeededBelow) = (flushedEnd, logEnd)
    }

    /// Whether a record may be taken that all replicas in sync are to have: there are as many as `min.insync.replicas` asks
    /// for, or as there can be.
    package var hasEnoughInSync: Bool {
        // Kafka's controller counts replicas that are being added, too, and takes those that it lists to have everything.
        partition.isr.count >= minInSyncReplicas
            || partition.isr.count >= partition.requiredInSyncCount(minInSyncReplicas)
                && (partition.addingReplicas.isEmpty || partition.eligibleLeaderReplicas.isEmpty)
    }

    /// Whether a leader knows of all that was committed before it: its followers have told how far they are.
    package var knowsCommitted: Bool { highWatermark >= epochStart || role != .leader }

    /// Whether everything below `end` is as safe as its producer wants it: with this leader alone, or with all in sync.
    package func isAcknowledged(below end: Offset, byAll: Bool) -> Bool {
        (byAll ? highWatermark : acknowledgedEnd) >= end
    }

    /// Whether the followers in sync have everything below `end`, be they enough to commit it or not.
    package func isCopied(below end: Offset) -> Bool {
        hasEnoughInSync
            ? highWatermark >= end
            : followers.allSatisfy { !partition.isr.contains($0.id) || max($0.end, highWatermark) >= end }
    }

    /// Whether there are records that wait for a flush.
    package var awaitsFlush: Bool { acknowledgedEnd < logEnd }

    // MARK: The log

    /// Records were appended below `end`, by this leader or from another.
    ///
    /// - Parameter mustFlush: whether they count only once they are flushed.
    package mutating func appended(to end: Offset, mustFlush: Bool = false) {
        // Threads that append together may tell of it in another order.
        logEnd = max(logEnd, end)
        if mustFlush { flushNeededBelow = max(flushNeededBelow, end) }
        acknowledge()
    }

    /// Everything below `end` is on the disk.
    package mutating func flushed(to end: Offset) {
        flushedEnd = max(flushedEnd, end)
        acknowledge()
    }

    private mutating func acknowledge() {
        acknowledgedEnd = flushNeededBelow <= flushedEnd ? logEnd : max(acknowledgedEnd, min(flushedEnd, logEnd))
        advance()
    }

    // MARK: The cluster

    package mutating func configured(minInSyncReplicas: Int) {
        self.minInSyncReplicas = minInSyncReplicas
        advance()
    }

    /// The controller says who leads, and who is in sync. What is older than what is known is passed over.
    package mutating func assigned(_ partition: PartitionImage, at now: Int64) {
        guard role == .offline || partition.partitionEpoch >= self.partition.partitionEpoch else { return }
        let isNewEpoch = partition.leaderEpoch != self.partition.leaderEpoch
        if partition.partitionEpoch != self.partition.partitionEpoch { proposedISR = nil }
        self.partition = partition
        guard partition.leader != -1, partition.replicas.contains(id) else {
            role = .offline
            return
        }
        guard partition.leader == id else {
            role = .follower
            followers = []
            return
        }
        if isNewEpoch || role != .leader {
            epochStart = logEnd
            followers = []
            proposedISR = nil
        }
        role = .leader
        let known = followers
        followers = partition.replicas.filter { $0 != id }.map { replica in
            known.first { $0.id == replica }
                ?? FollowerProgress(id: replica, caughtUpAt: partition.isr.contains(replica) ? now : .min / 2)
        }
        advance()
    }

    /// The controller has refused what it was asked for in that epoch. Not to be told where it may have done it: whoever it
    /// believes to be in sync must be waited for.
    package mutating func alterationRefused(in partitionEpoch: Int32) {
        guard partitionEpoch == partition.partitionEpoch else { return }
        proposedISR = nil
        advance()
    }

    // MARK: Leading

    /// A follower has everything below `offset`, for it fetches from there.
    ///
    /// - Parameter isEligible: whether its broker is alive and not about to stop, as far as this one knows.
    package mutating func fetched(
        by follower: NodeID, from offset: Offset, logStart: Offset = 0, isEligible: Bool = true, at now: Int64
    ) -> Proposal? {
        guard role == .leader, let index = followers.firstIndex(where: { $0.id == follower }) else { return nil }
        followers[index].start = logStart
        followers[index].fetched(from: offset, logEnd: logEnd, at: now, isEligible: isEligible, maximumLag: maximumLag)
        advance()
        guard isEligible, followers[index].isThere, proposedISR == nil, !partition.isr.contains(follower),
            offset >= max(highWatermark, epochStart)
        else { return nil }
        // With too few in sync the high watermark stands still, while hours of records may be taken with acks=1.
        guard hasEnoughInSync || followers[index].isBack else {
            return nil
        }
        return propose(partition.isr + [follower])
    }

    /// Whether all that a follower lacks was appended within the time that it may lag.
    package func isCaughtUp(_ follower: NodeID, at now: Int64) -> Bool {
        followers.contains { $0.id == follower && $0.isCaughtUp(with: logEnd, at: now, maximumLag: maximumLag) }
    }

    /// Whether it leads, others are in sync, and none of them has kept up with this one since then.
    package func isDeserted(since time: Int64) -> Bool {
        role == .leader && partition.isr.count > 1 && followers.allSatisfy { $0.caughtUpAt < time }
    }

    /// Whether no follower that is alive, or counts as in sync, could bring back what is below `offset` by taking over (KIP-107).
    package func followersHaveDeleted(below offset: Offset, isAlive: (NodeID) -> Bool) -> Bool {
        followers.allSatisfy { $0.start >= offset || !isAlive($0.id) && !partition.isr.contains($0.id) }
    }

    /// The replicas in sync whose logs reach from `offset` or before to it or beyond, and where they end, the leader first; empty
    /// unless this one leads.
    package func readable(from offset: Offset) -> [(id: NodeID, logEnd: Offset)] {
        guard role == .leader else { return [] }
        let near = followers.filter { $0.start <= offset && offset <= $0.end && partition.isr.contains($0.id) }
        return [(id, logEnd)] + near.map { ($0.id, $0.end) }
    }

    /// How many records each follower lacks that has fetched from this leader.
    package var lags: [(id: NodeID, recordCount: Int64)] {
        followers.filter { $0.end >= 0 }.map { ($0.id, max(0, logEnd - $0.end)) }
    }

    /// Time has passed: whoever has long not had everything is in sync no more. To be told every half of the maximum lag.
    package mutating func passed(to now: Int64) -> Proposal? {
        guard role == .leader else { return nil }
        let lagging = followers.filter { !$0.isCaughtUp(with: logEnd, at: now, maximumLag: maximumLag) }.map(\.id)
        for index in followers.indices where lagging.contains(followers[index].id) { followers[index].fellBehind() }
        advance()
        guard proposedISR == nil else { return nil }
        let isr = partition.isr.filter { !lagging.contains($0) }
        // Whoever leads after an unclean election tells that it does.
        return isr.count < partition.isr.count || partition.isLeaderRecovering ? propose(isr) : nil
    }

    /// These brokers are alive: nobody waits for followers on the others who need not.
    package mutating func reachable(_ live: Set<NodeID>) {
        for index in followers.indices { followers[index].isThere = live.contains(followers[index].id) }
        advance()
    }

    private mutating func propose(_ isr: [NodeID]) -> Proposal {
        proposedISR = isr
        return Proposal(isr: isr, partitionEpoch: partition.partitionEpoch)
    }

    /// Moves the high watermark to what all have that are in sync, may be by what the controller is asked for, or are about to
    /// be.
    private mutating func advance() {
        guard role == .leader, hasEnoughInSync else { return }
        var end = acknowledgedEnd
        for follower in followers
        where follower.isNear || partition.isr.contains(follower.id) || proposedISR?.contains(follower.id) == true {
            end = min(end, follower.end)
        }
        highWatermark = max(highWatermark, end)
    }

    // MARK: Following

    /// The leader's answer to a fetch tells how far records are committed.
    package mutating func learned(highWatermark leaders: Offset) {
        guard role == .follower else { return }
        highWatermark = max(highWatermark, min(leaders, logEnd))
    }

    /// The leader's log has the last epoch of this one only up to another place (KIP-595).
    ///
    /// - Parameters:
    ///   - leaders: the largest epoch of the leader's that is not above that one, and where it ends there.
    ///   - own: the same for `leaders.epoch`, in this log.
    /// - Returns: where to cut this log: what is beyond was never committed. Nil unless it follows.
    package func divergence(leaders: (epoch: LeaderEpoch, end: Offset), own: (epoch: LeaderEpoch, end: Offset))
        -> Offset?
    {
        guard role == .follower else { return nil }
        // Where the leader's epoch is not known here, the next answer tells of an older one.
        return min(logEnd, own.end, own.epoch == leaders.epoch ? leaders.end : .max)
    }

    /// The log was cut there.
    package mutating func truncated(to end: Offset) {
        logEnd = min(logEnd, end)
        flushedEnd = min(flushedEnd, end)
        flushNeededBelow = min(flushNeededBelow, end)
        acknowledgedEnd = min(acknowledgedEnd, end)
        highWatermark = min(highWatermark, end)
    }
}
