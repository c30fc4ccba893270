internal import BrokerCommitLog
import BrokerConsensus
internal import BrokerController
import BrokerMetadata
import BrokerWorld

/// Decides when the metadata is written as a snapshot, and when what lies before one is dropped.
package struct MetadataSnapshotter {
    /// The keys are `metadata.log.max.record.bytes.between.snapshots`, `metadata.log.max.snapshot.interval.ms` and
    /// `metadata.max.retention.bytes`.
    package struct Policy: Sendable {
        package var byteCountBetween: Int64
        /// 0 for never.
        package var intervalMilliseconds: Int64
        /// How large log and snapshots may be together; −1 for no limit.
        package var retentionByteCount: Int64
    }

    /// A snapshot that is begun.
    struct Draft: Sendable {
        let id: OffsetAndEpoch
        /// Writes it, on any thread, and answers its size in bytes: that takes seconds where the metadata are many.
        let write: @Sendable () throws -> Int64
    }

    private let policy: Policy
    private let log: MetadataLog
    private var byteCountSince: Int64
    private var lastByteCount: Int64 = 0
    private var isDue = false
    private var isUnderWay = false
    private var lastTime: Int64

    init(policy: Policy, log: MetadataLog, now: Int64) throws {
        self.policy = policy
        self.log = log
        lastTime = now
        // About what former processes have appended behind the last one.
        let (start, end) = (log.log.logStartOffset, log.log.logEndOffset)
        let covered = max(start, try log.snapshots.list().map(\.offset).max() ?? 0)
        byteCountSince = log.log.byteCount / max(1, end - start) * max(0, end - covered)
    }

    mutating func appended(_ byteCount: Int64) { byteCountSince += byteCount }

    mutating func makeDue() { isDue = true }

    /// Begins a snapshot of `image`, if one is due and the last is finished.
    mutating func beginIfDue(_ image: MetadataImage, _ history: VoterHistory, kraftVersion: Int16, world: World)
        -> Draft?
    {
        let now = world.monotonicMilliseconds
        let isOld = policy.intervalMilliseconds > 0 && now - lastTime >= policy.intervalMilliseconds
        // Or changes would make new ones faster than followers can copy them.
        let isOutgrown = byteCountSince >= max(policy.byteCountBetween, lastByteCount)
        guard !isUnderWay, isDue || isOutgrown || isOld && byteCountSince > 0 else { return nil }
        (byteCountSince, lastTime, isDue, isUnderWay) = (0, now, false, true)
        let (wall, voters) = (world.wallTime(), history.voters(below: image.offset + 1))
        let id = OffsetAndEpoch(offset: image.offset + 1, epoch: image.epoch)
        return Draft(id: id) { [snapshots = log.snapshots] in
            let bytes = try MetadataSnapshots.encode(
                epoch: image.epoch, records: image.records,
                control: kraftVersion > 0 ? try voters.controlRecords(kraftVersion: kraftVersion) : [],
                metadataVersion: image.features["metadata.version"] ?? Controller.latestMetadataVersion,
                lastContainedTimestamp: wall, now: wall)
            return try snapshots.prepare(bytes, in: id.fileName + ".part")
        }
    }

    /// Names the snapshot that was written; answers nil if a newer one has come from the leader meanwhile. Where that fails,
    /// another is due.
    mutating func finish(_ id: OffsetAndEpoch, _ size: Result<Int64, any Error>) throws -> Snapshot? {
        isUnderWay = false
        defer { try? log.snapshots.discard(id.fileName + ".part") }
        guard id.offset >= log.log.logStartOffset else { return nil }
        do {
            lastByteCount = try size.get()
            try log.snapshots.complete(id.fileName + ".part", as: id)
            return Snapshot(id: id, sizeInBytes: lastByteCount)
        } catch {
            makeDue()
            throw error
        }
    }

    /// Drops the snapshots and records before a snapshot, if all together are too large.
    ///
    /// - Parameter announce: told first: nothing before may be promised to anybody, however far it gets.
    func dropPrefixIfDue(before kept: OffsetAndEpoch, announce: () throws -> Void) throws {
        let snapshots = try log.snapshots.sizes()
        guard policy.retentionByteCount >= 0,
            log.log.byteCount + snapshots.reduce(0, { $0 + $1.sizeInBytes }) > policy.retentionByteCount
        else { return }
        try announce()
        for older in snapshots where older.id.offset < kept.offset { try log.snapshots.remove(older.id) }
        _ = try log.log.advanceLogStart(to: kept.offset)
        let files = try log.log.deleteSegments(below: kept.offset)
        if !files.isEmpty { try log.log.unlink(files) }
        try log.log.removeOldSnapshots()
    }
}
