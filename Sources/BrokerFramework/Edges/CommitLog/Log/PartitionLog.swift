package import BrokerModel
package import BrokerPluginAPI
package import BrokerPrimitives
package import NIOCore
package import Synchronization

/// The log of one partition, in Kafka's files.
///
/// Safe on any thread. Reads, lookups and appends may run at the same time; appends, cuts and closing exclude each
/// other. One lock guards what is known and is held for microseconds: of all I/O only the write of an append of
/// up to 4 MiB happens under it. Calls that say "may block" are not for an event loop.
///
/// Lazy: a partition that was never written has no directory, file or descriptor, and opening it does no I/O.
package final class PartitionLog: Sendable {
    /// The most bytes that are written under the lock; more are for threads that may block.
    package static var largestWrite: Int { 4 << 20 }

    package let partition: TopicPartition
    let files: SegmentFiles
    /// What opening the log found and did.
    package let recovery: LogRecoveryReport

    /// Held by whoever appends, cuts or deletes, over I/O too.
    let writer = Mutex<Void>(())
    /// Held by whoever makes it durable, cuts it or exchanges segments, over I/O too. Taken after `writer`.
    let flusher = Mutex<Void>(())
    let state: Mutex<LogState>
    /// Held by whoever cleans the log, for as long as that takes.
    private let cleaning = Mutex<Void>(())
    /// Whether somebody found it held who wanted to clean.
    private let isCleaningDue = Atomic(false)
    let hasDirectory: Atomic<Bool>
    let longHoldCount = Atomic(0)
    private let committed = Atomic<Offset>(0)
    /// Where the log begins at least after a crash, as whoever writes the checkpoints has said.
    package let securedStart = Atomic<Offset>(0)
    private let gapOffset: Atomic<Offset>
    private let followedEpoch = Atomic<LeaderEpoch>(-1)
    /// Where it ended when it was opened.
    private let foundEnd: Offset
    private let isNotedOutdated: Atomic<Bool>

    init(partition: TopicPartition, state: consuming LogState, recovery: LogRecoveryReport, hasDirectory: Bool) {
        self.partition = partition
        files = state.files
        foundEnd = state.logEndOffset
        state.journal = ProducerJournal(start: foundEnd)
        self.recovery = recovery
        self.state = Mutex(state)
        self.hasDirectory = Atomic(hasDirectory)
        gapOffset = Atomic(recovery.firstGap ?? -1)
        isNotedOutdated = Atomic(recovery.wasOutdated)
    }

    /// Where opening the log found that something may be missing before what follows, until that is settled.
    package var gap: Offset? {
        let offset = gapOffset.load(ordering: .relaxed)
        return offset == -1 ? nil : offset
    }

    /// Nothing from `offset` on is to be relied on while another replica has it; below its start, not even where it begins.
    package func openGap(at offset: Offset) {
        if offset < gap ?? logEndOffset { gapOffset.store(offset, ordering: .relaxed) }
    }

    /// Notes that it is copied from the leader of an epoch, and answers whether that is later than all in which it has followed or led.
    package func beginsFollowing(in epoch: LeaderEpoch) -> Bool {
        followedEpoch.max(epoch, ordering: .relaxed).oldValue < epoch && latestEpoch ?? -1 < epoch
    }

    /// The log was cut at its gap, to be copied from another replica; or with nobody else what there is counts. May block.
    package func settleGap() {
        gapOffset.store(-1, ordering: .relaxed)
        note(isOutdated: false)
    }

    /// Tells the next start, which could not see it otherwise; answers whether the disk has allowed that. May block.
    @discardableResult
    package func note(isOutdated: Bool) -> Bool {
        guard isNotedOutdated.exchange(isOutdated, ordering: .relaxed) != isOutdated else { return true }
        let path = directory + "/" + LogFileName.outdated
        if isOutdated { return (try? storage.replaceWhole(path, with: ByteBuffer(string: "\n"))) != nil }
        try? storage.remove(path)
        return (try? storage.synchronizeDirectory(directory)) != nil
    }

    /// Opens a partition's log, repairing what a crash left (see `LogLoader`). May block.
    ///
    /// - Parameters:
    ///   - topicID: written to `partition.metadata` with the first record; nil to write none.
    ///   - directory: relative to the storage's root; normally the partition's name.
    package static func open(
        _ partition: TopicPartition, topicID: KafkaUUID?, directory: String, storage: any StorageBackend,
        configuration: LogConfiguration, facts: LogRecoveryFacts, now: Timestamp
    ) throws(LogError) -> PartitionLog {
        var loader = LogLoader(
            directory: directory, storage: storage, configuration: configuration, facts: facts, now: now)
        try loader.load()
        let (recovery, hasDirectory) = (loader.report, loader.state.topicID != nil)
        if !hasDirectory { loader.state.topicID = topicID }
        return PartitionLog(partition: partition, state: loader.state, recovery: recovery, hasDirectory: hasDirectory)
    }

    // MARK: Facts

    package var logStartOffset: Offset { state.withLock { $0.logStartOffset } }
    /// The offset the next record will have.
    package var logEndOffset: Offset { state.withLock { $0.logEndOffset } }
    /// Everything below is committed, as whoever replicates the log has said: readers, retention and checkpoints go by it.
    package var highWatermark: Offset {
        get { committed.load(ordering: .acquiring) }
        set { committed.store(newValue, ordering: .releasing) }
    }
    /// The first offset that the active segment holds or will hold.
    package var activeBaseOffset: Offset { state.withLock { $0.active.baseOffset } }
    /// Everything below is durable, for `recovery-point-offset-checkpoint`.
    package var recoveryPoint: Offset { state.withLock { $0.recoveryPoint } }
    /// Whether sealed segments, or what belongs to them, wait for a flush.
    package var hasUnflushedSegments: Bool {
        state.withLock { $0.recoveryPoint < $0.active.baseOffset || !$0.pendingSnapshots.isEmpty }
    }
    package var unflushedSegmentCount: Int {
        state.withLock { $0.sealed.count - $0.segmentIndex(for: $0.recoveryPoint) }
    }
    /// The bytes of all segments.
    package var byteCount: Int64 {
        state.withLock { state in state.sealed.reduce(Int64(state.active.size)) { $0 + Int64($1.size) } }
    }
    /// The directory, relative to the storage's root.
    package var directory: String { files.directory }
    package var storage: any StorageBackend { files.storage }
    /// From `partition.metadata`, or as given when the log was opened.
    package var topicID: KafkaUUID? { state.withLock { $0.topicID } }
    package var configuration: LogConfiguration { state.withLock { $0.configuration } }
    /// Whether it is being cut, or megabytes are being written, or about to be: who changes it next may wait for seconds.
    package var isHeldForLong: Bool { longHoldCount.load(ordering: .relaxed) > 0 }
    /// Why the log is offline or closed; nil while it works.
    package var failure: LogError? { state.withLock { $0.failure } }
    /// Whether the log is offline, or a write has failed within so many milliseconds. Of one that failed long ago nobody can tell
    /// whether the next would, too.
    package func hasFailed(within milliseconds: Int64, at now: Timestamp) -> Bool {
        state.withLock { state in
            if case .offline? = state.failure { return true }
            return state.lastFailedWrite.map { (0..<milliseconds).contains(now - $0) } ?? false
        }
    }
    func checkUsable() throws(LogError) { try state.withLock { state throws(LogError) in try state.checkUsable() } }
    func fail(_ error: StorageError) -> LogError { state.withLock { $0.fail(error) } }

    /// How long ago the active segment was begun, in milliseconds.
    package func activeAge(at now: Timestamp) -> Int64 { state.withLock { now - $0.active.created } }
    /// Whether everything was written that a clean start expects.
    package var isClosed: Bool { if case .closed? = failure { true } else { false } }
    /// Whether `flush.messages` or `flush.ms` asks for a flush now.
    package func isFlushDue(now: Timestamp) -> Bool {
        state.withLock { state in
            let unflushed = state.logEndOffset - state.recoveryPoint
            // The clock may have been set back.
            let age = max(now - state.lastFlush, state.lastFlush - now)
            return unflushed > 0
                && (unflushed >= state.configuration.flushMessages || age >= state.configuration.flushMilliseconds)
        }
    }

    /// From now on behaves as `configuration` says.
    package func reconfigure(_ configuration: LogConfiguration) { state.withLock { $0.reconfigure(configuration) } }

    /// The same unless that would wait, as it might for the disk; answers whether it is done.
    package func reconfigureUnlessBusy(_ configuration: LogConfiguration) -> Bool {
        state.withLockIfAvailable { $0.reconfigure(configuration) } != nil
    }

    /// Runs `body` unless somebody else cleans the log now: two passes at a time would judge by what the other takes away,
    /// and write to the same file. Answers nil then.
    ///
    /// Once the log is cut, `body` rewrites and deletes nothing more: it would go by records that are gone.
    @discardableResult
    package func clean<Answer>(_ body: () throws -> Answer) rethrows -> Answer? {
        let answer = try inspect {
            state.withLock { $0.isCleaningStale = false }
            defer { state.withLock { $0.isCleaningStale = nil } }
            return try body()
        }
        if answer == nil { isCleaningDue.store(true, ordering: .relaxed) }
        return answer
    }

    /// Runs `body`, which only looks, unless somebody cleans the log. It is to end soon when ``mustBeCleaned`` says that it holds
    /// somebody up, and whoever called this cleans then in their place.
    package func inspect<Answer>(_ body: () throws -> Answer) rethrows -> Answer? {
        try cleaning.withLockIfAvailable { _ in
            isCleaningDue.store(false, ordering: .relaxed)
            return try body()
        }
    }

    /// Whether a cleaning did not come about because somebody else was at it.
    package var mustBeCleaned: Bool { isCleaningDue.load(ordering: .relaxed) }

    // MARK: Appending

    /// Appends batches as the partition's leader. The only I/O is one write, except for the first record ever, which
    /// makes the directory and `partition.metadata`, and for an fsync where a segment fills up under `flush.messages=1`.
    ///
    /// The batches must have been validated (checksums, records); headers are checked again. Base offset, leader
    /// epoch and, for log-append time, timestamp and checksum are set in place, in the buffer's storage: the bytes must
    /// be nobody else's to read, even where other buffers share the storage.
    ///
    /// - Parameter leaderEpoch: asked while nobody else can look at the log's end; nil if the caller leads no more.
    /// - Throws: nothing was appended then. After `.noSpace` or `.notNow` the same append may be tried again.
    package func append(
        _ records: inout ByteBuffer, leaderEpoch: @autoclosure () -> LeaderEpoch?, origin: AppendOrigin, now: Timestamp
    ) throws(LogError) -> AppendResult {
        var stamped: LeaderEpoch?
        return try write(records.readableBytes, now: now) { state throws(LogError) in
            guard let epoch = leaderEpoch(), exchange(&stamped, with: epoch) ?? epoch == epoch else { throw .closed }
            return try state.append(&records, leaderEpoch: epoch, origin: origin, now: now)
        } while: {
            leaderEpoch() == stamped
        }
    }

    /// Whether appending this batch would seal the active segment first.
    package func rolls(before header: RecordBatchHeader, now: Timestamp) -> Bool {
        state.withLock { state in
            state.mustRoll(
                byteCount: header.totalByteCount, lastOffset: state.logEndOffset &+ Offset(header.lastOffsetDelta),
                maxTimestamp: header.maxTimestamp, now: now)
        }
    }

    /// Appends batches fetched from the leader, which keep their offsets and epochs; a batch cut off at the end is
    /// left out. Checksums are checked.
    ///
    /// - Parameter contiguous: whether the first batch must begin at the log's end and each at the end of the one
    ///   before, as in the metadata log. Otherwise offsets may be skipped: cleaning leaves holes.
    package func appendReplicated(
        _ records: ByteBuffer, contiguous: Bool = false, now: Timestamp
    ) throws(LogError) -> AppendResult {
        try write(records.readableBytes, now: now) { state throws(LogError) in
            try state.appendReplicated(records, contiguous: contiguous, now: now)
        }
    }

    private typealias Append = (inout LogState) throws(LogError) -> AppendResult?

    @inline(__always)
    private func write(_ byteCount: Int, now: Timestamp, _ append: Append, while isWanted: () -> Bool = { true })
        throws(LogError) -> AppendResult
    {
        let isLarge = byteCount > Self.largestWrite
        if isLarge { longHoldCount.add(1, ordering: .relaxed) }
        defer { if isLarge { longHoldCount.subtract(1, ordering: .relaxed) } }
        return try writer.withLock { _ throws(LogError) in
            try makeDirectory(now: now)
            if let result = try attempt(append) { return result }
            return try writeAside(now: now, append, while: isWanted)
        }
    }

    @inline(__always)
    private func attempt(_ append: Append) throws(LogError) -> AppendResult? {
        try state.withLock { state throws(LogError) in
            defer { state.journal.forget(below: highWatermark, keeping: state.journal.limit) }
            return try append(&state)
        }
    }

    /// Writes what an append has put aside while others read the log; in pieces, so that whoever closes it waits for one.
    /// The records count if the append would still take them then.
    private func writeAside(now: Timestamp, _ append: Append, while isWanted: () -> Bool) throws(LogError)
        -> AppendResult
    {
        var (left, file, start) = state.withLock { ($0.aside?.records ?? ByteBuffer(), $0.activeFile, $0.active.size) }
        do throws(LogError) {
            for position in stride(from: start, to: start + left.readableBytes, by: 1 << 20) {
                try checkUsable()
                guard isWanted(), let piece = left.readSlice(length: min(left.readableBytes, 1 << 20)) else {
                    throw .closed
                }
                do throws(StorageError) { try file.write(piece, at: Int64(position)) } catch {
                    throw state.withLock { $0.failWriting(error, at: now) }
                }
            }
            guard let result = try attempt(append) else { throw .closed }
            return result
        } catch {
            // The next append would cut it under the lock.
            if failure == nil { try? file.truncate(to: Int64(start)) }
            state.withLock { ($0.aside, $0.hasTornTail) = (nil, true) }
            // These bytes are stamped: only their client can send them again.
            if case .unverifiedTransaction = error { throw .notNow(reason: "the transaction is to be verified again") }
            throw error
        }
    }

    /// Notes that records of `epoch` will begin at the log's end, as a new leader does before its first append. An older
    /// epoch than the last one is passed over.
    package func assignEpoch(_ epoch: LeaderEpoch) {
        state.withLock { state in
            guard epoch > state.epochs.latest ?? -1 else { return }
            if state.epochs.assign(epoch, startOffset: state.logEndOffset) { state.epochsAreDirty = true }
        }
    }

    /// Makes the directory with its `partition.metadata`, the first time.
    ///
    /// It becomes durable with the first flush, before the recovery point moves: no fsync on the append path.
    package func makeDirectory(now: Timestamp? = nil) throws(LogError) {
        if hasDirectory.load(ordering: .acquiring) { return }
        try checkUsable()
        if let topicID {
            let found = try? storage.readWhole(files.metadata, limit: 1 << 16).flatMap(PartitionMetadata.decode)
            if found == topicID, recovery.rows.contains(.nothingStored),
                (try? storage.list(directory))?.contains(where: { $0.name.hasSuffix(".log") && $0.size > 0 }) == true,
                !hasDirectory.load(ordering: .acquiring)
            {
                throw .notNow(reason: "\(directory) was put there after the start: restart the broker.")
            }
            if let found, found != topicID {
                throw .notNow(reason: "\(directory) is another topic's; does the file system ignore case?")
            }
            do {
                try storage.replaceWhole(files.metadata, with: PartitionMetadata.encode(topicID), durably: .nothing)
            } catch {
                if let now { state.withLock { $0.lastFailedWrite = now } }
                throw fail(error)
            }
            state.withLock { state in
                state.metadataIsDirty = true
                state.directoryIsDirty = true
            }
        }
        hasDirectory.store(true, ordering: .releasing)
    }

    // MARK: Producers

    /// Prepares for a producer's first write of a transaction: hand the guard in with the append once the
    /// transaction coordinator has confirmed the transaction. Nil if a transaction is open already.
    ///
    /// - Parameter raisesEpoch: whether each of the producer's transactions has an epoch of its own (KIP-890).
    package func startVerification(
        _ producerID: ProducerID, epoch: ProducerEpoch, raisesEpoch: Bool = false, sequence: Int32, now: Timestamp
    ) -> VerificationGuard? {
        state.withLock {
            $0.producers.startVerification(
                producerID, epoch: epoch, raisesEpoch: raisesEpoch, sequence: sequence, now: now)
        }
    }

    /// The answer for a batch that a client has sent before, and this log has; nil for any other.
    package func answer(toRepeated header: RecordBatchHeader) -> AppendResult? {
        state.withLock { $0.duplicate(of: header, origin: .client) }
    }

    /// Whether a batch is the next one of its producer, by what this log has of it.
    ///
    /// - Parameter other: where the producer may have gone on. Sequences alone do not tell, since they wrap.
    package func expects(_ header: RecordBatchHeader, beside other: PartitionLog) -> Bool {
        guard let known = state.withLock({ $0.producers[header.producerID] }), known.isFollowed(by: header) else {
            return false
        }
        return !(known.hasLeft && other.hasPassed(known.producerID, epoch: known.epoch, sequence: header.baseSequence))
    }

    /// Whether a batch is the next of a producer that has written here for long, and nowhere else since: what another log knows by
    /// these numbers is from before they wrapped.
    package func hasLongServed(_ header: RecordBatchHeader) -> Bool {
        guard let known = state.withLock({ $0.producers[header.producerID] }), known.isFollowed(by: header),
            known.unbrokenCount > 1 << 20
        else { return false }
        // Only who has led ever since would know that it has left.
        return !known.hasLeft && known.lastOffset >= foundEnd
            && epoch(for: known.lastOffset) ?? -1 > followedEpoch.load(ordering: .relaxed)
    }

    /// Whether a batch is here and committed, but no more among its producer's last ones. Not known of transactions.
    package func hasCommittedEarlier(_ header: RecordBatchHeader) -> Bool {
        guard !header.attributes.contains(.transactional),
            let known = state.withLock({ $0.producers[header.producerID] })
        else { return false }
        return known.hasStoredEarlier(header) && known.batches.all[0].firstOffset <= highWatermark
    }

    /// Whether a producer's last batch may still be cut off by another leader.
    package func hasUncommitted(of producer: ProducerID) -> Bool {
        state.withLock { $0.producers[producer]?.lastOffset ?? -1 } >= highWatermark
    }

    /// Lets a producer go on with any sequence number. Its last batches are still known when they are repeated.
    package func takeOver(_ producer: ProducerID, from other: PartitionLog) {
        state.withLock { $0.producers.letSkipAhead(producer) }
        other.state.withLock { $0.producers.noteLeft(producer) }
    }

    /// Whether a producer's last batch here is the one of that name, or a later one.
    package func hasPassed(_ producer: ProducerID, epoch: ProducerEpoch, sequence: Int32) -> Bool {
        state.withLock { $0.producers[producer]?.hasPassed(epoch: epoch, sequence: sequence) ?? false }
    }

    /// Whether only one sequence number will do for a producer's next batch.
    package func knowsSequence(of producer: ProducerID) -> Bool {
        state.withLock { $0.producers[producer]?.maySkipAhead == false }
    }

    /// Takes whatever a router brings next for new.
    package func forget(_ router: ProducerID) { state.withLock { $0.producers.forget(router) } }

    /// All producers the log remembers, by id.
    package var activeProducers: [ProducerState] { state.withLock { $0.producers }.list }

    package var producerCount: Int { state.withLock { $0.producers.entryCount } }

    package func removeExpiredProducers(now: Timestamp) {
        state.withLock { state in
            state.producers.removeExpired(now: now, lifetime: state.configuration.producerExpirationMilliseconds)
            // Lets go of ended transactions also where nobody reads.
            _ = state.producers.lastStableOffset(highWatermark: highWatermark)
        }
    }

    /// Below this offset every transaction is decided, given the high watermark; at most that.
    package func lastStableOffset(highWatermark: Offset) -> Offset {
        // Of a transaction that is open, the first records may have been deleted.
        state.withLock { max($0.producers.lastStableOffset(highWatermark: highWatermark), $0.logStartOffset) }
    }

    // MARK: Epochs

    /// Where each leader's records begin.
    package var leaderEpochs: LeaderEpochs { state.withLock { $0.epochs } }

    package var latestEpoch: LeaderEpoch? { state.withLock { $0.epochs.latest } }

    /// Where `epoch` ended: the largest known epoch not above it, and the first offset after its records; −1 and −1
    /// if it is unknown. Source: KIP-101, KIP-279.
    package func endOffset(for epoch: LeaderEpoch) -> (epoch: LeaderEpoch, endOffset: Offset) {
        state.withLock { $0.epochs.endOffset(for: epoch, logEndOffset: $0.logEndOffset) }
    }

    package func epoch(for offset: Offset) -> LeaderEpoch? { state.withLock { $0.epochs.epoch(for: offset) } }

    /// What this log was if it ended at `offset`.
    package func end(at offset: Offset) -> LogEnd {
        // One whose records were all deleted has still come as far.
        LogEnd(epoch: offset > 0 ? epoch(for: max(offset - 1, logStartOffset)) ?? -1 : -1, offset: offset)
    }

    /// What an election is told of this log. One that is only doubted, such as a backup, has less than any other but an empty one.
    ///
    /// - Parameter isNeeded: whether no replica is in sync that it could be copied from. It counts with all that it has then.
    package func toldEnds(isNeeded: Bool) -> [LogEnd] {
        let isDoubted = gap != nil && gap != recovery.firstGap && !isNameless
        if isDoubted, isNeeded { return ends(upTo: min(recovery.firstGap ?? .max, logEndOffset)) }
        let trusted = ends(upTo: gap ?? logEndOffset)
        return isDoubted && trusted[0] == .none ? [LogEnd(epoch: -1, offset: logEndOffset)] : trusted
    }

    /// Whether it was opened without its topic's id, and so may be another topic's of that name.
    package var isNameless: Bool { recovery.rows.contains(.badMetadata) || recovery.lacksTopicID && logEndOffset > 0 }

    /// What an election is told of this log if it ends at `offset`: see `RecoveredLog.ends`.
    package func ends(upTo offset: Offset) -> [LogEnd] {
        // Without records it differs from no other, whatever its epoch.
        guard offset > logStartOffset else {
            return [end(at: offset)] + (offset > 0 ? [LogEnd(epoch: -1, offset: offset)] : [])
        }
        let committed = highWatermark
        let starts = leaderEpochs.entries.map(\.startOffset).filter { $0 >= committed && $0 < offset }
        // What lies before the lowest counts as committed.
        return ([offset] + (starts.prefix(1) + starts.dropFirst().suffix(31)).reversed()).map(end(at:))
    }
}
