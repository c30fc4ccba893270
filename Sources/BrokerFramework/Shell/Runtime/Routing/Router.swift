import BrokerCommitLog
import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPrimitives
import BrokerWorld
import DequeModule
import Logging
import NIOCore
import Synchronization

/// Brings what clients send to one partition of a topic to the partitions that the topic's partitioner chooses
/// (`partitioner.mode=route`), each record once.
///
/// What is sent lies in the partition's intake, a log of an internal topic that knows repeats by their producers' sequence
/// numbers. The partitioner is asked once for each record; what it says is written into the intake and then carried out, in
/// the intake's order and in batches that are numbered by it, so that a partition knows those that it has. After a crash, and
/// where another broker takes over, what was decided is carried out again, and the rest is decided then.
///
/// Safe on any thread; works on side threads, since a partitioner may take its time.
final class Router: Sendable {
    private struct State {
        /// What lies below in the intake is where it belongs. Nil until the intake was looked through.
        var position: Offset?
        /// What is yet to be carried out, oldest first.
        var decisions: Deque<Written> = []
        var isRunning = false
        /// Whether something was appended since the intake was last read.
        var hasNews = false
        /// Whether something was carried out since `noteRest`.
        var isRestUnknown = false
        /// A small batch that was appended while nothing was to be done, so that it need not be read.
        var newest: RecordBatch?
        /// Who has sent last: the work takes that one's turns.
        var owner = ""
        /// Whether another has sent before, whose records must not wait for the owner's other topics.
        var isShared = false
        /// Whether it waits behind the owner's other routers.
        var isQueued = false
        /// What waits for a turn while that is unknown.
        var unowned: [@Sendable () -> Void] = []
        var isOver = false
        /// Who waits for records to be where they belong.
        var waiting = Acknowledgements()
        /// Whether that takes longer than anybody should wait.
        var isBehind = false
        /// How many bytes wait for a decision, at most; and how many may, once it was found at work.
        var backlog: (byteCount: Int64, room: Int64) = (0, .max)
        /// What the batches behind `position` count against their senders, by where they end.
        var credits: Deque<(end: Offset, credit: InFlightBudget.Credit)> = []
        /// Why it does not go on.
        var problem: PartitionError?
        /// The partitions that lack their part of the oldest decision, if that was tried.
        var missing: Set<PartitionIndex> = []
        /// Whether some did when time passed last.
        var isHeldUp = false
        var release: ReleaseRound.Release?
    }

    /// Small batches are brought on their way together, up to so many bytes when they are decompressed.
    static let byteCountAtOnce = 16 << 10
    /// What decompresses to more is brought on its way by one router after the other, so that little of it is in memory.
    private static let quickByteCount = 4 << 20
    /// A batch on its way counts for so many bytes at least. So they are a few thousand: more would keep the brokers from all else.
    private static let leastWeight = 64 << 10
    private static let pauseMilliseconds: Int64 = 200
    /// For so many milliseconds an intake in a cluster keeps what has arrived: a replica that was away for less misses no producer.
    private static let memory: Int64 = 300_000
    /// For so many milliseconds producers wait for their records to be where they belong.
    private static let patience: Int64 = 1000

    /// Of the partition that clients send to.
    let source: TopicPartition
    let intake: Partition
    let topic: TopicID
    weak let partitions: ReplicaManager?
    private let lane: SideLane
    /// The codec of the batch that came last.
    let lastCodec = Atomic<Int>(0)
    private let state = Mutex(State())

    init(from source: Partition, by intake: Partition, partitions: ReplicaManager, lane: SideLane) {
        self.source = source.topic
        self.intake = intake
        topic = source.id
        self.partitions = partitions
        self.lane = lane
    }

    // MARK: Asking

    /// Something was appended to the intake, or may be left there.
    ///
    /// - Parameter batch: the newest, as it lies in the log.
    func advance(
        with batch: RecordBatch? = nil, of owner: String? = nil, _ owed: (Offset, InFlightBudget.Credit?) = (0, nil)
    ) {
        guard partitions?.isRouting.load(ordering: .acquiring) == true else { return }
        let (begins, unowned) = state.withLock { state in
            state.hasNews = true
            if let owner, owner != state.owner {
                (state.isShared, state.owner) = (!state.owner.isEmpty, owner)
                if exchange(&state.isQueued, with: false) { state.isRunning = false }
            }
            if case (let end, let credit?) = owed, !state.isOver { state.credits.append((end, credit)) }
            state.backlog.byteCount += Int64(batch?.buffer.readableBytes ?? 0)
            if !state.isRunning, let bytes = batch?.buffer, bytes.readableBytes <= 4 << 10 {
                // A slice would keep its whole request.
                state.newest = try? RecordBatch(ByteBuffer(bytes: bytes.readableBytesView))
            }
            return (!exchange(&state.isRunning, with: true), owner == nil ? [] : exchange(&state.unowned, with: []))
        }
        unowned.forEach(inTurn)
        if begins { runSoon() }
    }

    /// Calls `then` once everything below `end` of the intake is as safe there as `acks` says, as
    /// `Partition.whenAcknowledged` does; and as a rule is in its partitions, too, so that who reads after the answer finds
    /// it. Where that takes long, the answer does not wait for it: nothing can be lost any more.
    func whenAcknowledged(
        below end: Offset, by acks: Acks, within milliseconds: Int64,
        then: @escaping @Sendable (PartitionError?) -> Void
    ) {
        intake.whenAcknowledged(below: end, by: acks, within: milliseconds) { [self] error in
            let waits = state.withLock { state in
                guard error == nil, end > state.position ?? 0, !state.isBehind, !state.isOver else { return false }
                state.waiting.add(
                    below: end, byAll: true, deadline: intake.world.monotonicMilliseconds + Self.patience, then: then)
                return true
            }
            if !waits { then(error) }
        }
    }

    /// How many records are not yet where they belong, or nearly so: decisions count, too.
    var waitingCount: Int64 {
        let (position, isRunning) = state.withLock { ($0.position, $0.isRunning) }
        return position != nil && !isRunning
            ? 0 : max(0, intake.log.logEndOffset - (position ?? intake.log.logStartOffset))
    }

    /// Whether nothing is on its way from here. What was left by an earlier life of the broker is begun with.
    var isIdle: Bool {
        let (isIdle, begins) = state.withLock { state in
            if state.position == nil, intake.log.logEndOffset > intake.log.logStartOffset {
                return (false, !state.isRunning)
            }
            return (!state.isRunning && !state.hasNews && state.decisions.isEmpty, false)
        }
        if begins { advance() }
        return isIdle
    }

    /// Time has passed: some have waited long enough.
    func passed(to now: Int64) {
        let (due, isHeldUp) = state.withLock { state in
            let due = state.waiting.expired(at: now, with: nil)
            if !due.isEmpty { state.isBehind = true }
            return (due, exchange(&state.isHeldUp, with: !state.missing.isEmpty))
        }
        due.give()
        if isHeldUp { inTurn { self.noteServed() } }
        // The intake did not take the note, or there was nobody to tell.
        if state.withLock({ $0.isRestUnknown && !$0.isRunning }), partitions?.hasCompany == true { advance() }
    }

    /// Whether it is to take no more for now: no retention bounds an intake, and a log that is newer than the metadata stays so.
    var isFull: Bool {
        state.withLock { $0.backlog.byteCount > $0.backlog.room || $0.problem?.code == .unknownLeaderEpoch }
    }

    var isStalled: Bool { state.withLock { $0.problem != nil && !$0.isOver } }

    /// Whether it brings nothing anywhere any more.
    var isOver: Bool { state.withLock { $0.isOver } }

    /// The intake was deleted, or this broker leads it no more.
    func end() {
        state.withLock { state in
            // It holds the partitions that hold this.
            (state.isOver, state.release, state.credits) = (true, nil, [])
            return state.waiting.settled()
        }.give()
    }

    // MARK: Working

    /// - Parameter room: how much may be decompressed at once.
    private func run(room: Int = quickByteCount, in turn: TurnsByName.Turn? = nil) {
        guard !isOver else { return }
        let (missing, owner) = state.withLock { ($0.missing, $0.owner) }
        let isInVain = !missing.isEmpty && missing.allSatisfy { partitions?.takesNothing(topic, $0) == true }
        // That much waits for a partition that is away is not its senders' doing.
        if isInVain { state.withLock { $0.credits = [] } }
        if turn == nil, room < .max, queueUp() { return }
        // One owner's topics can hold all that there is.
        let mayGoOn = partitions.map { $0.routed.hasRoom(for: topic) || room < .max && $0.routed.holdsNothing(owner) }
        guard mayGoOn != false, !isInVain else { return runLater() }
        do throws(PartitionError) {
            guard let work = try next(room) else { return }
            // What its leader alone has may be lost with that, and decided in another way then.
            if intake.isAcknowledged(below: work.end) { return try bring(work, in: turn) }
            let byteCount =
                work.records.memoryByteCount + MemoryLayout<RoutingDecision.Run>.stride * work.decision.runs.count
            let (kept, held) = partitions?.routed.mayKeep(byteCount) == true ? (work, byteCount) : (nil, 0)
            let letGo = hold(held)
            intake.whenAcknowledged(below: work.end, by: .all, within: .max) { [self] error in
                inTurn { [self] in
                    letGo()
                    do throws(PartitionError) {
                        if let error { throw error }
                        guard let kept, partitions?.routed.hasRoom(for: topic) == true else { return run() }
                        if !queueUp() { try bring(kept) }
                    } catch { pause(because: error) }
                }
            }
        } catch {
            guard error.lacksRoom else { return pause(because: error) }
            partitions?.largeBatches.inTurn(for: state.withLock { $0.owner }) { self.run(room: .max) }
        }
    }

    /// While an owner has plenty under way, its routers go on one after the other. Answers whether this one has to wait so.
    private func queueUp() -> Bool {
        let owner = state.withLock { state in
            state.isQueued = !state.isShared && partitions?.routed.holdsPlenty(state.owner) == true
            return state.isQueued ? state.owner : nil
        }
        guard let owner else { return false }
        partitions?.routerTurns.wait(for: owner) { [self] turn in
            // A partitioner may hang, or a broker.
            _ = partitions?.timers.schedule(afterMilliseconds: Self.pauseMilliseconds) { [weak turn] in turn?.end() }
            inTurn { if self.state.withLock({ exchange(&$0.isQueued, with: false) }) { self.run(in: turn) } }
        }
        return true
    }

    /// Work that is nobody's waits outside of the lane, where who sends next can take it over: others may have left much of it.
    private func inTurn(_ work: @escaping @Sendable () -> Void) {
        guard let threads = partitions?.routers else { return }
        let owner = state.withLock { state in
            if state.owner.isEmpty { state.unowned.append(work) }
            return state.owner
        }
        guard owner.isEmpty else { return lane.inTurn(for: owner, work) }
        threads.run(for: "") { [self] in
            state.withLock { exchange(&$0.unowned, with: []) }.forEach(lane.inTurnHere)
        }
    }

    /// Answers what lets go of them.
    private func hold(_ byteCount: Int) -> @Sendable () -> Void {
        let (routed, owner) = (partitions?.routed, state.withLock { $0.owner })
        routed?.hold(byteCount, for: topic, of: owner)
        return { [topic] in routed?.hold(-byteCount, for: topic, of: owner) }
    }

    /// What to do next; nil if there is nothing.
    private func next(_ room: Int) throws(PartitionError) -> Work? {
        while true {
            let (position, written) = state.withLock { state in
                state.hasNews = false
                while let end = state.credits.first?.end, end <= state.position ?? 0 { state.credits.removeFirst() }
                return (state.position, state.decisions.first)
            }
            guard let position else {
                try look()
                continue
            }
            if let written {
                // After a crash the intake may begin in the middle of what it had let go of.
                if written.decision.offsets.lowerBound >= intake.log.logStartOffset, !hasArrived(written.decision) {
                    let records = try read(written.decision.offsets, room)
                    // A power cut may have taken them and left the decision.
                    if !records.batches.isEmpty {
                        return Work(decision: try whole(written), records: records, end: written.end)
                    }
                }
                carriedOut()
                continue
            }
            if let records = try read(from: position, room) { return try decide(on: records) }
            let isDone = state.withLock { state in
                state.isRunning = state.hasNews
                if !state.hasNews { (state.backlog, state.problem) = ((0, .max), nil) }
                return !state.hasNews
            }
            if isDone { return nil }
        }
    }

    /// Writes down that everything is where it belongs, for whoever leads the intake next. Without that, what was brought last is brought
    /// again.
    private func noteRest(at position: Offset) {
        guard partitions?.hasCompany == true, state.withLock({ $0.isRestUnknown }) else { return }
        let rest = RoutingDecision(offsets: position..<position, leaderEpoch: intake.leaderEpoch, partitions: [])
        guard let end = try? intake.append(rest.batch(at: intake.world.wallTime()), from: .router).end else { return }
        state.withLock { state in
            state.isRestUnknown = false
            // A client may have been faster.
            if end == position + 1 { state.position = end }
        }
    }

    /// Finds what was decided before this broker began.
    private func look() throws(PartitionError) {
        let (start, byteCount) = (intake.log.logStartOffset, intake.log.byteCount)
        let isAlone = partitions?.hasCompany != true
        var decisions: Deque<Written> = []
        try visit(from: start, to: intake.log.logEndOffset) { batch in
            guard let decision = RoutingDecision(batch), decision.offsets.upperBound > start else { return true }
            // Each is written when those before it are carried out. Their records may be gone again, and a replica that was made since does not
            // know that it had them. One broker alone may have lost them with its power, and knows which; a rest is from before it was alone.
            if !isAlone || decision.offsets.isEmpty { decisions.removeAll() }
            // All of them together can take gigabytes.
            if let last = decisions.last, hasArrived(last.decision) { decisions.removeLast() }
            decisions.append(Written(decision, end: batch.header.nextOffset))
            return true
        }
        state.withLock { ($0.position, $0.decisions, $0.backlog.byteCount) = (start, decisions, byteCount) }
    }

    private func decide(on records: RoutedRecords) throws(PartitionError) -> Work {
        guard let partitions, let topic = partitions.metadata.image.topics[topic] else {
            throw PartitionError(.unknownTopicOrPartition)
        }
        guard let partitioner = partitions.settings(of: topic).plugins.partitioner else {
            throw PartitionError(.invalidConfig, "The topic's partitioner cannot be used; the broker's log says why.")
        }
        let batches = records.batches
        let decision = RoutingDecision(
            offsets: batches[0].header.baseOffset..<batches[batches.count - 1].header.nextOffset,
            leaderEpoch: intake.leaderEpoch,
            partitions: partitioner.partitions(
                for: records.records, of: topic, in: partitions.metadata.image, sentTo: source.partition))
        let written = try intake.append(decision.batch(at: intake.world.wallTime()), from: .router)
        state.withLock { [written = Written(decision, end: written.end)] state in
            state.decisions.append(written)
            for batch in batches { state.backlog.byteCount -= Int64(batch.buffer.readableBytes) }
        }
        return Work(decision: decision, records: records, end: written.end)
    }

    /// Brings records to their partitions, and goes on when they are there.
    private func bring(_ work: Work, in turn: TurnsByName.Turn? = nil) throws(PartitionError) {
        guard let partitions, let topic = partitions.metadata.image.topics[topic] else {
            throw PartitionError(.unknownTopicOrPartition)
        }
        let served = work.decision.served
        let batches = work.records.sorted(by: work.decision, from: source.partition, partitions.settings(of: topic))
            .filter { !served.contains($0.partition) }
        state.withLock { $0.missing = Set(batches.map(\.partition)) }
        // All of them, and that all were begun.
        let gathering = Gathering(PartitionError?.none, left: batches.count + 1)
        let held = batches.reduce(0) { $0 + max($1.bytes.readableBytes, Self.leastWeight) }
        let letGo = hold(held)
        let settle: @Sendable (PartitionError?) -> Void = { [self] error in
            guard let problem = gathering.settle({ $0 = error ?? $0 }) else { return }
            letGo()
            turn?.end()
            if let problem { return pause(because: problem) }
            carriedOut()
            runSoon()
        }
        for var batch in batches {
            (batch.intakeEpoch, batch.owner) = (intake.leaderEpoch, state.withLock { $0.owner })
            partitions.deliver(batch, of: topic.id) { [self, partition = batch.partition] error in
                if error == nil { state.withLock { _ = $0.missing.remove(partition) } }
                settle(error)
            }
        }
        if !partitions.routed.holdsPlenty(state.withLock { $0.owner }) { turn?.end() }
        settle(nil)
    }

    /// Only those that lack their part of the oldest decision are tried again, by the next leader too: by then the others may have
    /// deleted theirs, and moved to a replica that never had it. On the lane, so that no later decision is written meanwhile.
    private func noteServed() {
        let written = state.withLock { state -> Written? in
            guard !state.missing.isEmpty, let rest = state.decisions.first?.decision.lacking(state.missing),
                exchange(&state.decisions[0].decision, with: rest) != rest
            else { return nil }
            // It has to be the last one there.
            return state.decisions.count == 1 ? state.decisions[0] : nil
        }
        guard let written, partitions?.hasCompany == true, let rest = try? whole(written) else { return }
        _ = try? intake.append(rest.batch(at: intake.world.wallTime()), from: .router)
    }

    /// The oldest decision is.
    private func carriedOut() {
        state.withLock { state in
            guard let written = state.decisions.popFirst() else { return Acknowledgements.Due() }
            (state.problem, state.missing, state.isBehind, state.isHeldUp) = (nil, [], false, false)
            (state.position, state.isRestUnknown) = (written.next, !written.decision.offsets.isEmpty)
            return state.waiting.settled(below: written.decision.offsets.upperBound)
        }.give()
    }

    /// Tries again soon.
    private func pause(because problem: PartitionError) {
        let (isNew, isOver, due) = state.withLock { state in
            defer { state.problem = problem }
            state.isBehind = true
            return (state.problem?.code != problem.code, state.isOver, state.waiting.settled())
        }
        due.give()
        guard !isOver else { return }
        inTurn { self.noteServed() }
        if isNew, partitions?.metadata.image.topics[topic] != nil {
            partitions?.logger.warning(
                "records wait to be brought to their partitions",
                metadata: ["sentTo": "\(source)", "reason": "\(problem.message ?? "\(problem.code)")"])
        }
        runLater()
    }

    private func runSoon() { inTurn { self.run() } }

    private func runLater() {
        _ = partitions?.timers.schedule(afterMilliseconds: Self.pauseMilliseconds) { [weak self] in self?.runSoon() }
    }

    // MARK: Reading the intake

    /// The next records that nothing was decided about; nil if there are none, and it has come to rest.
    private func read(from position: Offset, _ room: Int) throws(PartitionError) -> RoutedRecords? {
        var records = RoutedRecords(batches: [], records: [])
        let newest = state.withLock { $0.newest.take() }
        if let newest, newest.header.baseOffset == position {
            try records.add(newest, of: intake, room)
            return records
        }
        var next = position
        try visit(from: position, to: intake.log.logEndOffset) { batch throws(PartitionError) in
            // A decision spans no damage: another replica has records there, or a decision.
            guard records.batches.isEmpty || batch.header.baseOffset == next else { return false }
            next = batch.header.nextOffset
            let attributes = batch.header.attributes
            if attributes.contains(.control) { return true }
            // What comes together to a partition has one codec.
            if let first = records.batches.first, first.header.attributes.compression != attributes.compression {
                return false
            }
            return try records.add(batch, of: intake, room, upTo: Self.byteCountAtOnce)
        }
        guard records.batches.isEmpty else { return records }
        // Decisions that trail the last records would keep their segment for good.
        state.withLock { $0.position = next }
        noteRest(at: next)
        return nil
    }

    // MARK: Letting go

    var position: Offset? { state.withLock { $0.position } }

    /// Lets the intake begin where its records are not yet in their partitions, and on those partitions' disks, where this broker
    /// leads them; others have them on several brokers. What is not there yet is brought there, and goes the next time.
    ///
    /// - Parameter position: from before the round began.
    func release(below position: Offset?, in round: inout ReleaseRound) {
        let room = round.room(for: intake)
        let release = state.withLock { state in
            if state.isRunning { state.backlog.room = room }
            return state.release
        }
        let (hasCompany, lacksRoom) = (partitions?.hasCompany == true, intake.log.byteCount >= room)
        if let release {
            let isDue =
                intake.world.monotonicMilliseconds - release.since >= Self.memory
                && intake.isAcknowledged(below: release.producersEnd)
            guard round.flush(release.ends), isDue || !hasCompany || lacksRoom else { return }
            // An intake that is offline says so to who sends.
            _ = try? intake.log.advanceLogStart(to: release.position)
            state.withLock { $0.release = nil }
        }
        guard let position, position > intake.log.logStartOffset, lacksRoom || round.isTurn(of: source) else { return }
        // Alone, too: the cluster may grow.
        let producersEnd = try? intake.appendProducers()
        // A full disk has to get room all the same.
        guard producersEnd != nil || !hasCompany || lacksRoom else { return }
        let next = ReleaseRound.Release(
            position: position, ends: round.ends(of: topic), producersEnd: producersEnd ?? 0,
            since: intake.world.monotonicMilliseconds)
        state.withLock { if !$0.isOver { $0.release = next } }
        _ = round.flush(next.ends)
    }
}
