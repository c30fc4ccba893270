import BrokerCommitLog
import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPrimitives
import BrokerWorld
import Synchronization

/// What clients send here while the topic's partitioner chooses, or chose until lately.
extension Partition {
    /// The log that takes what clients send; nil if that is an intake which is not there.
    var takingLog: PartitionLog? {
        let settings = settings
        return settings.hasIntake && !settings.placesNoMore ? try? router().intake.log : log
    }

    /// Hands over what a client sent to whom it may concern: the topic's partitioner.
    func route(_ admitted: BatchAdmission.Admitted, of sender: any Sender) throws(PartitionError) -> AppendedBatch {
        let router = try router()
        if let answer = try carryOver(admitted.header, in: router.intake.log, after: log) { return answer }
        let room = router.intake.logs.intakeRoom.load(ordering: .relaxed)
        // Others' records wait behind a batch, which may be routed much more slowly than it is taken in.
        let (owner, unrouted) = (sender.connection?.owner, partitions?.unrouted)
        let share = "\(id) \(owner ?? "")"
        let isAhead = unrouted.map { $0.credit(of: share) > $0.limit } ?? true
        if router.isFull || room < .max && router.intake.log.byteCount > room || isAhead {
            throw PartitionError(
                .notEnoughReplicas,
                "Too many records wait to be routed: they come too fast for the disk's free room or the partitioner, or the broker's log says why."
            )
        }
        let batch = admitted.bytes
        let taken = try router.intake.append(batch, from: .client)
        // A new batch has got its offset in place; a repeated one has not.
        let newest = try? RecordBatch(batch)
        let credit = unrouted.map { InFlightBudget.Credit(effort(of: admitted, for: router), of: share, in: $0) }
        router.advance(with: newest?.header.nextOffset == taken.end ? newest : nil, of: owner, (taken.end, credit))
        return AppendedBatch(
            partition: self, baseOffset: -1, end: taken.end, logAppendTime: -1, logStartOffset: log.logStartOffset,
            isAcknowledged: false)
    }

    /// What it takes to route the batch that comes next, counted in decompressed bytes.
    private func effort(of batch: BatchAdmission.Admitted, for router: Router) -> Int {
        let (bytes, count) = (batch.expandedByteCount, Int(batch.header.recordCount))
        let codec = batch.header.attributes.compression
        // Small batches of one codec share a decision. That waits for other brokers twice, and for each partition that gets records.
        let isAlone = router.lastCodec.exchange(Int(codec.rawValue), ordering: .relaxed) != codec.rawValue
        let share = isAlone ? Router.byteCountAtOnce : min(bytes, Router.byteCountAtOnce)
        let width = partitions?.hasCompany == true ? partitions?.metadata.image.topics[id]?.partitions.count : 0
        let deliveries = min((width ?? 0) * share, count * Router.byteCountAtOnce)
        // Rough weights, in turn: the batch, its bytes (gzip is slow), its records, its part of a decision, and of the deliveries.
        return 1024 + bytes * (codec == .gzip ? 8 : 1) + 128 * count + 2 * share + deliveries / 2
    }

    /// Writes into an intake how far its producers are, for replicas that begin behind their batches. Answers where that ends. May block.
    func appendProducers() throws -> Offset {
        guard let batch = ProducerSnapshot.batch(of: log.activeProducers, at: world.wallTime()) else { return 0 }
        // It stays, and must not keep the records before it on the disk.
        try log.roll(now: world.wallTime())
        return try append(batch, from: .router).end
    }

    /// What comes after the topic's partitioner chose no more must not overtake what came before. On the lane, whose
    /// threads neither routers nor plain topics need.
    func waitForRouters() throws(PartitionError) {
        guard state.withLock({ $0.isSettling }) else { return }
        // One for the topic: other topics' plug-ins have the same threads, and a partition may be away for hours.
        let deadline = settings.settlingDeadline.min(
            world.monotonicMilliseconds + Self.longestSettling, ordering: .relaxed
        ).newValue
        while try router().partitions?.areRouted(id) != true {
            guard world.monotonicMilliseconds < deadline else {
                throw PartitionError(
                    .requestTimedOut, "Records sent before partitioner.mode changed are still on their way; try again.")
            }
            world.pause(1_000_000)
        }
        settings.settlingDeadline.store(.max, ordering: .relaxed)
    }

    /// Nothing that the topic's partitioner has placed is on its way any more.
    func settled() {
        guard state.withLock({ exchange(&$0.isSettling, with: false) }) else { return }
        lane.setWanted(settings.plugins.seeRecords || logs.threads != nil)
    }

    /// In milliseconds; less than what makes a lane count as stuck.
    private static let longestSettling: Int64 = 5_000

    /// Lets an idempotent producer go on in one log where it was in another, since the topic's `partitioner.mode` has changed.
    /// Answers if that other log has the batch.
    func carryOver(
        _ header: RecordBatchHeader, in log: PartitionLog, after other: PartitionLog
    ) throws(PartitionError) -> AppendedBatch? {
        guard header.hasProducerID else { return nil }
        if let answer = answer(toRepeated: header, in: other), !log.hasLongServed(header) {
            return answer
        }
        // Clients take the answer to a batch for one to all before it, which holds only within one log.
        if other.hasUncommitted(of: header.producerID) {
            throw PartitionError(
                .notEnoughReplicas, "Records sent before partitioner.mode changed are not committed yet; try again.")
        }
        let isNext = other.expects(header, beside: log)
        // This log would take it for a stranger's.
        if !isNext, header.baseSequence > 0, !log.knowsSequence(of: header.producerID),
            other.knowsSequence(of: header.producerID)
        {
            guard log.logStartOffset > 0 else {
                throw PartitionError(.outOfOrderSequenceNumber, "It does not follow the producer's last batch.")
            }
            // This one may have had those in between.
            try sendBackOnce(header)
        }
        guard isNext || other.hasPassed(header.producerID, epoch: header.producerEpoch, sequence: header.baseSequence),
            !log.expects(header, beside: other), log.answer(toRepeated: header) == nil
        else { return nil }
        guard isNext else { throw PartitionError(.outOfOrderSequenceNumber, "The producer has sent later batches.") }
        log.takeOver(header.producerID, from: other)
        return nil
    }

    /// - Parameter holder: this partition's log, or its intake's.
    func answer(toRepeated header: RecordBatchHeader, in holder: PartitionLog) -> AppendedBatch? {
        guard header.hasProducerID, let known = holder.answer(toRepeated: header) else { return nil }
        return AppendedBatch(
            partition: self, baseOffset: holder === log ? known.baseOffset : -1, end: known.lastOffset + 1,
            logAppendTime: known.logAppendTime, logStartOffset: log.logStartOffset, isAcknowledged: false)
    }

    /// What brings records from here to other partitions.
    ///
    /// - Throws: if the topic has no intake for them.
    func router() throws(PartitionError) -> Router {
        let known = state.withLock { $0.router }
        if let known, !known.isOver { return known }
        guard let partitions else { throw PartitionError(.notLeaderOrFollower) }
        let router = try partitions.makeRouter(from: self)
        return state.withLock { state in
            // Another thread may have been faster.
            if state.router === known { state.router = router }
            return state.router ?? router
        }
    }
}
