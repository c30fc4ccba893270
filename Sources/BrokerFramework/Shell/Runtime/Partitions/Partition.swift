package import BrokerCommitLog
import BrokerMetadata
package import BrokerModel
internal import BrokerNetwork
internal import BrokerPluginAPI
internal import BrokerPrimitives
package import BrokerReplication
internal import BrokerWorld
package import NIOCore
internal import Synchronization

/// A partition of which this broker has a replica, as a rule as its leader: its log, its replica's core, and the fetches and
/// producers that wait for it.
///
/// Safe on any thread. Appending and reading run on the callers' event loops; the locks are held for microseconds.
package final class Partition: Sendable {
    package let topic: TopicPartition
    package let id: TopicID
    /// Whether only the broker itself writes to it.
    private let isInternal: Bool
    let isIntake: Bool
    package let log: PartitionLog
    /// Where the log is.
    let logs: DirectoryLogs

    struct State {
        var replica: PartitionReplica
        var settings: TopicSettings
        var waiters: [DelayedFetch.ID: DelayedFetch] = [:]
        /// Followers, which wait for records that are not committed yet.
        var followers: [DelayedFetch.ID: DelayedFetch] = [:]
        /// About how many bytes lie above the high watermark.
        var uncommittedByteCount = 0
        var acknowledgements = Acknowledgements()
        /// Where a follower was last answered with records of a later epoch than its leader's.
        var doubted: FollowedEnd?
        /// Whether it is a copy that began from nothing, and was not in sync since.
        var isNewCopy = false
        /// Whether it is a new copy with records from an earlier leader epoch or process.
        var isResumed = true
        /// Below this a start may trust sealed segments though a follower has cut them: it flushes each answer before the next.
        var trustedEnd: Offset = 0
        var isGone = false
        /// Whether the topic let its partitioner choose until lately, and some records may still be on their way.
        var isSettling: Bool
        /// Brings what clients send here to other partitions, where the topic wants that.
        var router: Router?
        /// Of an intake: the one router that decides on its records, for as long as this broker leads it.
        weak var reader: Router?
        /// Counted here because the lock is taken anyway; what is sent is counted in `bytesOut`.
        var traffic = Traffic()
    }

    /// The log takes this lock within its own, so it is not called with this one held.
    let state: Mutex<State>
    /// For work that may take its time.
    let lane: SideLane
    /// Of what followers that are not in sync may have.
    let throttle: ReplicationThrottle
    let standstill: Standstill
    let flusher: Flusher
    let world: World
    /// Held while another leader's records are written.
    let following = Mutex<Void>(())
    weak let partitions: ReplicaManager?
    private let bytesOut = Atomic<UInt64>(0)

    init(
        topic: TopicPartition, id: TopicID, log: PartitionLog, logs: DirectoryLogs, replica: PartitionReplica,
        settings: TopicSettings, lane: SideLane, partitions: ReplicaManager
    ) {
        self.topic = topic
        self.id = id
        isInternal = TopicName.isInternal(topic.topic)
        isIntake = TopicName.isIntake(topic.topic)
        self.partitions = partitions
        self.log = log
        self.logs = logs
        flusher = partitions.flusher
        world = partitions.world
        self.lane = lane
        throttle = partitions.throttle
        standstill = partitions.standstill
        state = Mutex(State(replica: replica, settings: settings, isSettling: settings.placesNoMore))
        if settings.placesNoMore { lane.setWanted(true) }
    }

    var key: ReplicaManager.Key { .init(topic: id, partition: topic.partition) }
    package var settings: TopicSettings { state.withLock { $0.settings } }
    package var replica: PartitionReplica { state.withLock { $0.replica } }
    package var leaderEpoch: LeaderEpoch { state.withLock { $0.replica.partition.leaderEpoch } }

    /// The log asks for it at the last moment: the lead may move while a batch is judged.
    private var epochWhileLeading: LeaderEpoch? {
        state.withLock { $0.isGone ? nil : $0.replica.partition.leaderEpoch }
    }
    /// Whether it was deleted, or is led by another broker now.
    var isGone: Bool { state.withLock { $0.isGone } }

    /// Whether all replicas in sync have everything below an offset.
    func isAcknowledged(below end: Offset) -> Bool {
        state.withLock { $0.replica.isAcknowledged(below: end, byAll: true) }
    }

    /// Whether anything can be committed now.
    var hasEnoughInSync: Bool { state.withLock { $0.replica.hasEnoughInSync } }

    /// Where consumers may read to.
    package var highWatermark: Offset { log.highWatermark }

    /// The end of the records that wait for a flush; nil if none do.
    var unflushedEnd: Offset? { state.withLock { $0.replica.awaitsFlush ? $0.replica.logEnd : nil } }

    /// What went in and out since the partition was first used.
    package var traffic: Traffic {
        // What is taken in is counted where it ends up.
        if isIntake { return Traffic() }
        var traffic = state.withLock { $0.traffic }
        traffic.bytesOut = bytesOut.load(ordering: .relaxed)
        return traffic
    }

    /// How many records were sent here and are not yet where they belong.
    var unroutedCount: Int64 { state.withLock { $0.router }?.waitingCount ?? 0 }

    /// Notes that so many bytes of records are on their way to a consumer.
    func sent(_ byteCount: Int) { bytesOut.wrappingAdd(UInt64(clamping: byteCount), ordering: .relaxed) }

    // MARK: What happens to the replica

    /// Tells the replica's core something, and then everybody who waited for what has come of it.
    func tell<Answer>(_ news: (inout PartitionReplica) -> Answer) -> Answer {
        let (answer, waiters, byteCount, due) = state.withLock { state in
            let answer = news(&state.replica)
            let (waiters, byteCount) = state.commit(in: log)
            return (answer, waiters, byteCount, state.acknowledgements.acknowledged(by: state.replica))
        }
        for waiter in waiters { waiter.appended(byteCount) }
        due.give()
        return answer
    }

    /// Follows what the metadata says of the partition, which this broker leads.
    func assigned(_ image: PartitionImage) {
        let before = leaderEpoch
        state.withLock { state in
            guard image.partitionEpoch > state.replica.partition.partitionEpoch else { return }
            let isr = state.replica.partition.isr
            if !isr.allSatisfy(image.isr.contains) { state.traffic.isrShrinks &+= 1 }
            if !image.isr.allSatisfy(isr.contains) { state.traffic.isrExpansions &+= 1 }
        }
        tell { $0.assigned(image, at: world.monotonicMilliseconds) }
        guard image.leaderEpoch != before else { return }
        noteEpoch()
        for waiter in state.withLock({ Array($0.waiters.values) }) { waiter.wakeNow() }
    }

    /// Lets the log know where this leader's records begin, also if there never are any: consumers ask for it.
    func noteEpoch() {
        whenFree { [self] in
            if let epoch = epochWhileLeading { log.assignEpoch(epoch) }
            if let end = unflushedEnd { flusher.flush(self, upTo: end) }
        }
    }

    /// Whether a write may hold up others for long.
    var mayBeHeld: Bool { logs.threads != nil || log.isHeldForLong }

    /// Runs `body` now, or on another thread if it might have to wait for that: the controller's must not.
    func whenFree(_ body: @escaping @Sendable () -> Void) {
        if mayBeHeld { lane.run(.asTheyAre, for: topic.topic, body) } else { body() }
    }

    func reconfigure(_ settings: TopicSettings) {
        let isSettling = state.withLock { state in
            if settings.placesNoMore != state.settings.placesNoMore { state.isSettling = settings.placesNoMore }
            state.settings = settings
            return state.isSettling
        }
        tell { $0.configured(minInSyncReplicas: settings.config.minInSyncReplicas) }
        lane.setWanted(settings.plugins.seeRecords || logs.threads != nil || isSettling)
    }

    /// Everything below `end` is on the disk, or could not be brought there.
    func flushed(to end: Offset, succeeded: Bool) {
        if succeeded { return tell { $0.flushed(to: end) } }
        let error = PartitionError(
            .kafkaStorageError, "The records were appended, but could not be brought to the disk.")
        state.withLock { $0.acknowledgements.settled(below: end, with: error) }.give()
    }

    /// Time has passed: some have waited long enough, and followers may have fallen behind.
    func passed() -> PartitionReplica.Proposal? {
        let (isAlone, isAwaited, router) = state.withLock {
            ($0.replica.partition.replicas.count == 1, !$0.acknowledgements.isEmpty, $0.router)
        }
        if isAlone, !isAwaited, router == nil { return nil }
        let now = world.monotonicMilliseconds
        router?.passed(to: now)
        // A storage that a topic has chosen may never come back.
        let isOwnDisk = logs.threads == nil
        state.withLock { state in
            state.acknowledgements.expired(
                at: now, acknowledgedBelow: isOwnDisk ? state.replica.acknowledgedEnd : .max,
                with: state.replica.hasEnoughInSync
                    ? PartitionError(.requestTimedOut, "The replicas in sync did not have the records in time.")
                    : PartitionError(
                        .notEnoughReplicasAfterAppend,
                        "The records were appended, but fewer replicas are in sync now than min.insync.replicas asks for."
                    ))
        }.give()
        return tell { $0.passed(to: now) }
    }

    /// The partition was deleted, or this broker leads it no more: whoever waits is told.
    func leave() {
        let (waiters, due, router) = following.withLock { _ in
            state.withLock { state in
                state.isGone = true
                return (
                    Array(state.waiters.values) + state.followers.values,
                    state.acknowledgements.settled(with: PartitionError(.notLeaderOrFollower)),
                    state.reader
                )
            }
        }
        router?.end()
        for waiter in waiters { waiter.wakeNow() }
        due.give()
    }

    // MARK: Appending

    /// Whether work may be done on the thread of who asks, and not only on the lane.
    func mayBeTouchedAnywhere(for use: RecordUse) -> Bool {
        switch use {
        case .asTheyAre, .replicating: true
        // What plug-ins look at first, or what comes after such, would overtake it.
        case .appending: !lane.isInUse && !log.isHeldForLong
        case .lookingInside: !settings.plugins.codecs.takesCustom
        }
    }

    /// Appends what a client sent for this partition, and lessens `room` by the work, counted in decompressed bytes.
    ///
    /// - Throws: an error that `lacksRoom` if it is more: to decompress, to flush at a roll, to make files, or to wake many who wait.
    package func append(_ batch: ProducedBatch, room: inout Int) throws(PartitionError) -> AppendedBatch {
        let (settings, isGone, hasEnoughInSync, effort) = state.withLock { state in
            state.traffic.produceRequests &+= 1
            return (
                state.settings, state.isGone, state.replica.hasEnoughInSync,
                // In fetches that are told of it. A first batch needs a directory and files, which some disks are slow to make.
                state.replica.logEnd == 0 ? 4096 : state.waiters.count &+ state.followers.count
            )
        }
        guard !isGone else { throw PartitionError(.notLeaderOrFollower) }
        if isInternal {
            throw PartitionError(.invalidTopicException, "Clients may not write to internal topics.")
        }
        if batch.acks == .all, !hasEnoughInSync { throw tooFewInSync(settings) }
        let now = world.wallTime()
        var admitted: BatchAdmission.Admitted
        do throws(PartitionError) {
            // To tell a fetch of the batch takes about as long as to decompress so many bytes.
            if effort > 16 {
                guard room > 0 else { throw .lackOfRoom }
                room -= min(room, 64 * effort)
            }
            admitted = try admit(batch, settings, now: now, room: &room)
            // Megabytes may have come first by now, and who seals such a segment flushes it: neither is for a bounded thread.
            if room < Int32.max,
                log.isHeldForLong || settings.hasIntake && takingLog?.isHeldForLong == true
                    || settings.config.flushMessages == 1 && takingLog?.rolls(before: admitted.header, now: now) == true
            {
                throw .lackOfRoom
            }
        } catch {
            // It comes again, and is counted then.
            if error.lacksRoom { state.withLock { $0.traffic.produceRequests &-= 1 } }
            var refusal = error
            if error.code == .invalidRecord { refusal.logStartOffset = log.logStartOffset }
            throw refusal
        }
        if admitted.surcharge > 0, batch.verification == nil { batch.sender.charge(produced: admitted.surcharge) }
        if let placement = settings.plugins.placement { try verify(admitted.bytes, of: batch.sender, placement) }
        if settings.hasIntake, !batch.isPlaced {
            if settings.config.partitionerMode == .route {
                guard !batch.isTransactional else {
                    throw PartitionError(
                        .invalidTxnState,
                        "The topic has partitioner.mode=route, which cannot keep a transaction's records together.")
                }
                return try route(admitted, of: batch.sender)
            }
            try waitForRouters()
            if admitted.header.hasProducerID,
                let answer = try carryOver(admitted.header, in: log, after: router().intake.log)
            {
                return answer
            }
        }
        let result: AppendResult
        do {
            result = try log.append(
                &admitted.bytes, leaderEpoch: epochWhileLeading, origin: .client(batch.verification), now: now)
        } catch {
            // A marker that does not tell of a new epoch has spoilt the guard of such a producer: the coordinator is asked anew.
            if case .unverifiedTransaction = error, batch.verification == nil || batch.raisesEpoch {
                var trusted = batch
                trusted.verification = try trust(admitted.header, of: batch, settings)
                return try append(trusted, room: &room)
            }
            let failure = PartitionError(error)
            if failure.code == .kafkaStorageError { state.withLock { $0.traffic.failedProduceRequests &+= 1 } }
            throw failure
        }
        return AppendedBatch(
            partition: self, baseOffset: result.baseOffset, end: result.lastOffset + 1,
            logAppendTime: result.logAppendTime, logStartOffset: result.logStartOffset,
            isAcknowledged: appended(result, admitted.header.totalByteCount, of: batch.sender, needed(batch.acks)))
    }

    /// Who must have a batch that has been appended: it may be that very append which stood still.
    func needed(_ acks: Acks) -> Acks {
        acks == .leader && standstill.doubts(at: world.monotonicNanoseconds()) && hasEnoughInSync ? .all : acks
    }

    private func tooFewInSync(_ settings: TopicSettings) -> PartitionError {
        let count = state.withLock { $0.replica.partition.isr.count }
        return PartitionError(
            .notEnoughReplicas,
            "The partition has \(count) replicas in sync; min.insync.replicas is \(settings.config.minInSyncReplicas).")
    }

    private func admit(
        _ batch: ProducedBatch, _ settings: TopicSettings, now: Timestamp, room: inout Int
    ) throws(PartitionError) -> BatchAdmission.Admitted {
        let owner = room > LargeBatchPlace.smallByteCount ? batch.sender.connection?.owner ?? "" : ""
        guard let interceptors = settings.plugins.interceptors else {
            return try settings.admission.admit(
                batch.bytes, version: batch.version, isTransactional: batch.isTransactional, config: settings.config,
                now: now, room: &room, owner: owner)
        }
        let context = RecordInterceptorContext(
            topic: topic.topic, partition: topic.partition, client: batch.sender.context)
        return try settings.admission.admit(
            batch.bytes, version: batch.version, isTransactional: batch.isTransactional, config: settings.config,
            now: now, room: &room, owner: owner
        ) { records throws(PartitionError) in try interceptors.apply(to: records, in: context) }
    }

    /// Counts or refuses records that stand where the topic's partitioner would not put them.
    private func verify(_ bytes: ByteBuffer, of sender: any Sender, _ placement: PlacementVerifier)
        throws(PartitionError)
    {
        var place = LargeBatchPlace(for: sender.connection?.owner ?? "")
        guard let batch = try? RecordBatch(bytes), let payload = settings.admission.decompressed(batch, in: &place)
        else {
            if placement.rejects { throw PartitionError(.requestTimedOut, "The batch cannot be read now. Try again.") }
            return
        }
        let misplaced = placement.misplaced(batch.records(from: payload), in: topic)
        guard misplaced.count > 0 else { return }
        state.withLock { $0.traffic.misplacedRecords &+= UInt64(misplaced.count) }
        guard placement.rejects else { return }
        var refusal = PartitionError(
            .invalidRecord,
            "Partition \(topic.partition) is the wrong one for \(misplaced.count) of the batch's records: the topic has "
                + "partitioner.mode=reject. Of the first, \(misplaced.problems[0].message).",
            records: misplaced.problems)
        refusal.logStartOffset = log.logStartOffset
        throw refusal
    }

    /// Appends a batch that was not sent here by a client: it is a coordinator's, or comes by way of a router. Answers the offset
    /// after it, and whether its records count already.
    package func append(
        _ batch: ByteBuffer, from origin: AppendOrigin
    ) throws(PartitionError) -> (end: Offset, isAcknowledged: Bool) {
        let (settings, isGone, hasEnoughInSync) = state.withLock {
            ($0.settings, $0.isGone, $0.replica.hasEnoughInSync)
        }
        guard !isGone else { throw PartitionError(.notLeaderOrFollower) }
        guard hasEnoughInSync else { throw tooFewInSync(settings) }
        var batch = batch
        let result: AppendResult
        do {
            result = try log.append(&batch, leaderEpoch: epochWhileLeading, origin: origin, now: world.wallTime())
        } catch { throw PartitionError(error) }
        if origin == .router, !result.isDuplicate, let header = try? RecordBatch(batch).header,
            RouterProducerID.source(of: header.producerID) != topic.partition
        {
            state.withLock { $0.traffic.misplacedRecords &+= UInt64(clamping: header.recordCount) }
        }
        return (result.lastOffset + 1, appended(result, batch.readableBytes, of: nil, .all))
    }

    /// Counts what was appended, and tells the replica and who waits for records of it. Answers whether it is acknowledged.
    private func appended(_ result: AppendResult, _ byteCount: Int, of sender: (any Sender)?, _ acks: Acks) -> Bool {
        let end = result.lastOffset + 1
        let (isAcknowledged, waiters, readable, followers) = state.withLock {
            state -> (Bool, [DelayedFetch], Int, [DelayedFetch]) in
            guard !result.isDuplicate else {
                return (state.replica.isAcknowledged(below: end, byAll: acks == .all), [], 0, [])
            }
            state.traffic.messagesIn &+= UInt64(clamping: end - result.baseOffset)
            state.traffic.bytesIn &+= UInt64(clamping: byteCount)
            state.uncommittedByteCount += byteCount
            // Who waits for older records is not helped by new ones.
            state.replica.appended(to: end, mustFlush: result.mustFlush)
            let (waiters, readable) = state.commit(in: log)
            return (
                state.replica.isAcknowledged(below: end, byAll: acks == .all), waiters, readable,
                state.followers.isEmpty ? [] : Array(state.followers.values)
            )
        }
        for follower in followers { follower.appended(byteCount) }
        if result.mustFlush { flusher.flush(self, upTo: end, for: sender?.connection?.owner) }
        for waiter in waiters { waiter.appended(readable) }
        return isAcknowledged
    }

    /// Calls `then` once everything below `end` is as safe as `acks` says, at once if it is, or with the error that keeps it
    /// from that. On any thread.
    ///
    /// - Parameter milliseconds: how long to wait for other replicas, or for a storage of the topic's own choice; up to five
    ///   seconds more. The broker's own disk is waited for as long as it takes.
    package func whenAcknowledged(
        below end: Offset, by acks: Acks, within milliseconds: Int64,
        then: @escaping @Sendable (PartitionError?) -> Void
    ) {
        let deadline = world.monotonicMilliseconds.later(by: max(0, milliseconds))
        let (isAcknowledged, isGone) = state.withLock { state in
            let isAcknowledged = state.replica.isAcknowledged(below: end, byAll: acks == .all)
            if !isAcknowledged, !state.isGone {
                state.acknowledgements.add(below: end, byAll: acks == .all, deadline: deadline, then: then)
            }
            return (isAcknowledged, state.isGone)
        }
        if isAcknowledged { then(nil) } else if isGone { then(PartitionError(.notLeaderOrFollower)) }
    }

    // MARK: Deleting

    /// Raises the log start offset to `offset`, −1 for the high watermark; answers the new one. May block.
    package func deleteRecords(before offset: Offset) throws(PartitionError) -> Offset {
        let settings = settings
        let policies = settings.plugins.cleanupPolicies
        guard policies.isEmpty || !policies.allSatisfy(\.policy.requiresKeys) else {
            throw PartitionError(
                .policyViolation,
                "The topic keeps records by their keys alone; add 'delete' to its cleanup.policy to delete the oldest.")
        }
        let highWatermark = highWatermark
        let target = offset == -1 ? highWatermark : offset
        guard target >= 0, target <= highWatermark, target >= log.logStartOffset || offset >= 0 else {
            throw PartitionError(.offsetOutOfRange)
        }
        do { try log.advanceLogStart(to: target) } catch { throw PartitionError(error) }
        return log.logStartOffset
    }
}

extension Partition.State {
    /// Lets the log know how far records are committed. If that has moved, answers the fetches to be told, and for how many
    /// bytes.
    fileprivate mutating func commit(in log: PartitionLog) -> (waiters: [DelayedFetch], byteCount: Int) {
        // The log of one that is gone may have its next replica.
        guard !isGone, case let before = log.highWatermark, replica.highWatermark != before else { return ([], 0) }
        log.highWatermark = replica.highWatermark
        // Records that are still not committed keep their share, for those who will wait for them.
        let left = Int(replica.logEnd - replica.highWatermark)
        let kept = left > 0 ? uncommittedByteCount / max(left, Int(replica.logEnd - before)) * left : 0
        defer { uncommittedByteCount = kept }
        return (waiters.isEmpty ? [] : Array(waiters.values), max(1, uncommittedByteCount - kept))
    }
}
