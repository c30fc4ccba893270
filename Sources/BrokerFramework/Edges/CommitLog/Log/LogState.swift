internal import BrokerModel
internal import BrokerPluginAPI
internal import BrokerPrimitives
internal import NIOCore

/// Everything a log knows of itself. Guarded by the log's lock; its methods do no I/O but the append's own write, and
/// what a write that failed has left to be cut.
struct LogState: ~Copyable, Sendable {
    let files: SegmentFiles
    var configuration: LogConfiguration
    var topicID: KafkaUUID?
    var logStartOffset: Offset
    /// Oldest first.
    var sealed: [Segment] = []
    var active: Segment
    var recent: RecentBatches
    var epochs = LeaderEpochs()
    var producers = ProducerStateTable()
    var journal = ProducerJournal(start: 0)
    /// Everything below is durable.
    var recoveryPoint: Offset
    /// When something was last made durable.
    var lastFlush: Timestamp
    /// Changes when segments are cut, exchanged or deleted: what was prepared outside the lock may be stale.
    var generation: UInt64 = 0
    /// The last one in which more happened than that the oldest segments went.
    var lastReshaped: UInt64 = 0
    /// Whether it was cut since the cleaning that is under way began; nil if none is.
    var isCleaningStale: Bool?
    /// The lookups by time since the indexes were last dropped. A reset to a date makes a few, and needs none kept.
    var lookupCount = 0
    var failure: LogError?
    /// The log is being closed, and brought to the disk together with others.
    var isSecuredByOthers = false
    /// A flush waits for records to reach the disk, and changes no file before it has looked at `failure` again.
    var isSecuringRecords = false
    /// How many bytes of the active segment were found there, or flushed since; nil while a backlog from before
    /// `flush.messages=1` waits, as it does in all partitions of the topic at once.
    var securedSize: Int? = 0
    /// A rewritten segment's file is being given its name, or files are being cut away.
    var isExchanging = false

    // What a flush still has to write.
    var epochsAreDirty = false
    var directoryIsDirty = false
    var metadataIsDirty = false
    /// Producer states as of the bases of the newest segments.
    var pendingSnapshots: [PendingSnapshot] = []
    /// The last flush found no room for them.
    var snapshotsLackRoom = false
    /// The snapshots on disk, ascending.
    var snapshots: [Offset] = []
    /// The active file may have bytes beyond the segment's size, from a write that failed.
    var hasTornTail = false
    /// What an append of more than `PartitionLog.largestWrite` has left to be written beside the lock. It is called again when that is done.
    var aside: (records: ByteBuffer, logAppendTime: Timestamp)?
    /// When a write failed last.
    var lastFailedWrite: Timestamp?

    struct PendingSnapshot: Sendable {
        var offset: Offset
        var producers: ProducerStateTable
    }

    var logEndOffset: Offset { active.nextOffset }
    var segments: [Segment] { sealed + [active] }
    var firstBase: Offset { sealed.first?.baseOffset ?? active.baseOffset }
    /// Behind older ones batches may be missing: they would bring back sequences that are over, and transactions that have ended.
    var continuedSnapshots: [Offset] { snapshots.filter { $0 >= firstBase } }
    var hasFiles: Bool { active.file != nil || !sealed.isEmpty }

    mutating func reconfigure(_ new: LogConfiguration) {
        let former = exchange(&configuration, with: new)
        if former.flushMessages != 1, awaitsFlush { securedSize = nil }
    }

    func checkUsable() throws(LogError) {
        if let failure { throw failure }
    }

    /// The log begins at `offset` now, and so do its epochs.
    mutating func moveStart(to offset: Offset) {
        let before = epochs
        logStartOffset = offset
        epochs.truncate(toStart: offset)
        if epochs != before { epochsAreDirty = true }
    }

    /// What a storage error means: waiting for room, or the end of this log.
    ///
    /// Of an fsync that failed for want of room the caller makes a failure first: what it left unwritten is not known.
    mutating func fail(_ error: StorageError) -> LogError {
        if error.passes { return .noSpace(error) }
        if failure == nil { failure = .offline(error) }
        return failure == .closed ? .closed : .offline(error)
    }

    /// The file that the active segment has, or will have once something is in it.
    var activeFile: any StorageFile { active.file ?? files.storage.file(files.path(active.baseOffset, .log)) }

    /// The active segment's file is there.
    mutating func hasActiveFile(_ file: any StorageFile) {
        guard active.file == nil else { return }
        active.file = file
        directoryIsDirty = true
    }

    /// Cuts what a failed write has left behind the segment's end: sealed, or written over in part, it would be taken for
    /// records.
    mutating func cutTornTail() throws(LogError) {
        guard hasTornTail else { return }
        let file = activeFile
        do { try file.truncate(to: Int64(active.size)) } catch { throw fail(error) }
        hasActiveFile(file)
        hasTornTail = false
    }

    /// Whether each append waits for its flush, and some do now.
    var awaitsFlush: Bool { configuration.flushMessages == 1 && recoveryPoint < logEndOffset }

    /// Whether the fsync of a roll would be long. All who look at the log wait for it, event loops too.
    var isRollSlow: Bool { awaitsFlush && securedSize.map { active.size - $0 > 16 << 20 } ?? true }

    /// Seals the active segment and begins another one at the log's end. Nothing stands behind the segment's end.
    mutating func roll(now: Timestamp) throws(LogError) {
        try cutTornTail()
        guard active.size > 0 else { return }
        if isRollSlow { throw .notNow(reason: "the segment is full, and not flushed yet") }
        // Or a power cut could leave later batches without these, and their producer would send all of them again.
        if awaitsFlush { do { try activeFile.secure() } catch { throw fail(error) } }
        // What was reserved for it and not used is free again. If that fails, nothing but room is lost.
        if configuration.preallocate { try? active.file?.truncate(to: Int64(active.size)) }
        sealActive(at: now)
        // Each is a copy in memory: where rolls outrun flushes, some segments go without.
        pendingSnapshots = pendingSnapshots.suffix(1) + [PendingSnapshot(offset: logEndOffset, producers: producers)]
    }

    /// The part of a roll that concerns only the list of segments.
    mutating func sealActive(at now: Timestamp) {
        let end = logEndOffset
        active.seal(nextOffset: end)
        sealed.append(active)
        activate(Segment(baseOffset: end, created: now))
    }

    /// Appends go to the end of this segment from now on.
    mutating func activate(_ segment: Segment) {
        (active, securedSize) = (segment, segment.size)
        recent = RecentBatches(offset: segment.nextOffset, position: segment.size)
    }

    /// Whether the active segment's indexes could tell of that.
    func canTake(_ byteCount: Int, upTo lastOffset: Offset) -> Bool {
        active.size <= Int(Int32.max) - byteCount && active.relative(lastOffset) <= Offset(Int32.max)
    }

    /// Whether an append of so many bytes up to `lastOffset` needs a new segment first.
    func mustRoll(byteCount: Int, lastOffset: Offset, maxTimestamp: Timestamp, now: Timestamp) -> Bool {
        guard active.size > 0 else { return false }
        guard canTake(byteCount, upTo: lastOffset) else { return true }
        if active.size > configuration.segmentBytes - byteCount { return !isRollSlow }
        let age: Int64 =
            if let first = active.rollTimestamp, first >= 0 { maxTimestamp - first } else { now - active.created }
        let isDue =
            active.offsetIndex?.entries.count ?? 0 >= configuration.maximumOffsetIndexEntries
            || active.timeIndex?.entries.count ?? 0 >= configuration.maximumTimeIndexEntries
            || age > configuration.segmentMilliseconds &- jitter
        return isDue && isRollCheap(at: now)
    }

    /// Clients can make a roll due with every batch. It waits while it takes an fsync, while many segments wait for theirs, and while
    /// a large copy of what is known of the producers does, or for a minute would be more than the segment.
    private func isRollCheap(at now: Timestamp) -> Bool {
        guard !awaitsFlush, sealed.count - segmentIndex(for: recoveryPoint) < 16 else { return false }
        let count = producers.entryCount
        // A producer takes 46 bytes in a snapshot.
        return count < 1_000 || pendingSnapshots.isEmpty && (active.size > 46 * count || now - active.created > 60_000)
    }

    /// How much earlier this segment rolls: spread by its place, the same after a restart.
    private var jitter: Int64 {
        guard configuration.segmentJitterMilliseconds > 0 else { return 0 }
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for byte in files.directory.utf8 { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
        hash = (hash ^ UInt64(bitPattern: active.baseOffset)) &* 0x9E37_79B9_7F4A_7C15
        return Int64(hash >> 33)
            % min(configuration.segmentJitterMilliseconds, max(1, configuration.segmentMilliseconds))
    }

    /// The index of the sealed segment that holds `offset`, or `sealed.count` for the active one.
    func segmentIndex(for offset: Offset) -> Int {
        offset >= active.baseOffset ? sealed.count : max(sealed.partitioningIndex { $0.baseOffset > offset } - 1, 0)
    }

    /// The index of the sealed segment that begins at `baseOffset`; nil if there is none.
    func sealedIndex(of baseOffset: Offset) -> Int? {
        let index = sealed.partitioningIndex { $0.baseOffset >= baseOffset }
        return index < sealed.count && sealed[index].baseOffset == baseOffset ? index : nil
    }

    func segment(at index: Int) -> Segment { index < sealed.count ? sealed[index] : active }

    /// The next flush writes the producers as they are now.
    mutating func snapshotSoon() { pendingSnapshots = [PendingSnapshot(offset: logEndOffset, producers: producers)] }

    /// Changes what the log knows of producers, and what it has yet to write down of them.
    mutating func forgetProducers(_ forget: (inout ProducerStateTable) -> Void) {
        forget(&producers)
        // No stop writes that one again, and the next start would read them all.
        if active.size == 0, snapshots.last == logEndOffset, pendingSnapshots.isEmpty { snapshotSoon() }
        for index in pendingSnapshots.indices {
            if pendingSnapshots[index].offset == logEndOffset {
                // As every log has after a crash: they go on sharing one table.
                pendingSnapshots[index].producers = producers
            } else {
                forget(&pendingSnapshots[index].producers)
            }
        }
    }

    mutating func reshape() {
        generation += 1
        lastReshaped = generation
    }

    /// Whether the segments from `offset` on are still what they were. Clients can have older ones deleted faster than anybody reads.
    func hasKept(_ offset: Offset, since then: UInt64) -> Bool {
        generation == then || lastReshaped <= then && offset >= firstBase
    }
}
