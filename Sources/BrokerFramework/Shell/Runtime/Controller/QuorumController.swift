internal import BrokerConsensus
internal import BrokerController
internal import BrokerMetadata
internal import BrokerModel
internal import BrokerPluginAPI
internal import BrokerPrimitives
internal import BrokerWire
internal import BrokerWorld
internal import DequeModule
internal import Logging
internal import NIOCore
internal import Synchronization

/// What `ControllerDriver` runs, confined to the controller's thread: follows the quorum, and decides while this node leads it.
///
/// Decisions that arrive together share one flush.
final class QuorumController {
    let eventLoop: any EventLoop
    let quorum: QuorumDriver
    let metadata: MetadataPublisher
    let settings: Controller.Settings
    private let bootstrapRecords: [MetadataRecord]
    private let policyReview: TopicPolicyReview
    private let workers: any WorkThreads
    let world: World
    let timers: Timers
    let logger: Logger
    let status = ControllerStatus()
    private let remarks: RateLimit
    /// While this node leads.
    var active: ActiveController?
    let channel: ControllerChannel?
    private let watch: BrokerWatch?
    private var isFlushScheduled = false
    /// What clients want decided.
    private var turns: Deque<() -> Void> = []
    private var isTakingTurns = false
    private let largeTurns = TurnsByName()
    private var window = AppendWindow()
    /// Of a large request that is being decided on another thread. The others wait for a while, or it would be decided in vain.
    private var aside: TurnsByName.Turn? { didSet { inTurn {} } }
    /// Grows when the lead is lost, and with each change that a decision could depend on: producer ids are none.
    private var changeCount = 0
    private var timer: Timers.Timer?
    private var warningDue = Int64.max
    private var isStopped = false
    /// Whether this node has had everything that was committed when it came.
    private var hasJoined = false
    /// Whether this process has come to register as a broker: from then on that is known to be there.
    private var hasBroker = false
    private var whenJoined: [(KafkaError?) -> Void] = []
    private var whenStopped: (() -> Void)?

    /// - Parameters:
    ///   - bootstrapRecords: what the metadata of a new cluster begins with.
    ///   - channel: the way to the active controller where that is another node; nil if there is no other.
    ///   - watch: notices when the processes of brokers end; nil to go by their silence alone.
    ///   - workers: where snapshots are written, and large requests decided and answered.
    init(
        eventLoop: any EventLoop, quorum: QuorumDriver, metadata: MetadataPublisher, settings: Controller.Settings,
        bootstrapRecords: [MetadataRecord], policyReview: TopicPolicyReview, channel: ControllerChannel? = nil,
        watch: BrokerWatch? = nil, workers: any WorkThreads, world: World, timers: Timers, logger: Logger
    ) {
        self.eventLoop = eventLoop
        self.quorum = quorum
        self.metadata = metadata
        self.settings = settings
        self.bootstrapRecords = bootstrapRecords
        self.policyReview = policyReview
        self.channel = channel
        self.watch = watch
        self.workers = workers
        self.world = world
        self.timers = timers
        self.logger = logger
        remarks = RateLimit(1, world)
    }

    func now() -> Int64 { world.monotonicMilliseconds }

    /// The way back to it from other threads.
    var bound: NIOLoopBound<QuorumController> { NIOLoopBound(self, eventLoop: eventLoop) }

    /// Comes back with what this node has. A sole voter leads when this returns.
    func start() throws {
        try quorum.step(.started)
        try learnNews()
        while quorum.awaitsFlush {
            try quorum.flush()
            try learnNews()
        }
        armTimer()
    }

    /// Calls `then` once everyone on this node has heard of all that was committed, or with why that will not be.
    func join(then: @escaping (KafkaError?) -> Void) {
        if hasJoined { return then(nil) }
        if isStopped { return then(KafkaError(.notController, "The controller has ended.")) }
        whenJoined.append(then)
    }

    /// Whoever waits in `join` is told that it was given up.
    func endJoining() { tellJoined(KafkaError(.notController, "The start was given up.")) }

    /// Hands the lead over, if this node has it, and calls `then` when the metadata log is left in order.
    func stop(then: @escaping () -> Void) {
        if quorum.awaitsFlush { flush() }
        resign(KafkaError(.notController, "This controller was stopped."))
        whenStopped = then
        if isStopped { return end() }
        tell { try $0.beginStop(timeoutMilliseconds: 2000) }
    }

    private func end() {
        isStopped = true
        timer?.cancel()
        status.set(.stopped)
        quorum.close()
        tellJoined(KafkaError(.notController, "This controller was stopped."))
        whenStopped.take()?()
    }

    private func tellJoined(_ error: KafkaError?) {
        for then in exchange(&whenJoined, with: []) { then(error) }
    }

    // MARK: The quorum

    /// Lets the quorum do something, and draws the conclusions.
    func tell(_ event: (QuorumDriver) throws -> Void) {
        guard !isStopped else { return }
        do {
            try event(quorum)
            try learnNews()
        } catch { return fail(error) }
        let leader = quorum.leader.flatMap { quorum.silent.contains($0.id) ? nil : $0 }
        status.isCutOff.store(leader == nil && quorum.mayHaveMajority, ordering: .relaxed)
        status.isInformed.store(leader != nil && !quorum.replica.isBehind, ordering: .relaxed)
        if status.leader.exchange(leader?.id ?? -1, ordering: .relaxed) != leader?.id, let leader {
            channel?.turn(to: leader, of: quorum.voters, timers)
        }
        if quorum.isDone, !isStopped { return end() }
        if quorum.isForeign, !hasJoined {
            tellJoined(
                KafkaError(
                    .inconsistentClusterId,
                    "The controllers that this node is to ask belong to another cluster than its directory, whose id is "
                        + "\(settings.clusterID ?? ""). Correct their addresses, or begin with an empty directory."))
        }
        warnIfUninformed()
        scheduleFlush()
        armTimer()
    }

    /// Whether a change of this owner may be decided now.
    func admits(_ owner: String) -> Bool {
        window.admits(owner, copied: quorum.copiedOffset(ofThoseHeardWithin: AppendWindow.patience), now: now())
    }

    private func warnIfUninformed() {
        guard hasJoined, whenStopped == nil, !status.isInformed.load(ordering: .relaxed) else {
            return warningDue = now() + 15_000
        }
        guard now() >= warningDue else { return }
        warningDue = now() + 60_000
        logger.warning(
            "this node does not get the cluster's metadata; are most controllers up and in reach? On a slow link raise controller.quorum.fetch.timeout.ms and controller.quorum.request.timeout.ms"
        )
    }

    private func armTimer() {
        timer?.cancel()
        // One node alone is never due.
        guard !isStopped,
            let deadline = [quorum.replica.nextDeadline, active?.nextDeadline].compactMap(\.self).min()
        else { return }
        timer = timers.schedule(at: deadline * 1_000_000) { [bound] in bound.execute { $0.tick() } }
    }

    private func tick() {
        tell { try $0.step(.ticked) }
        guard !isStopped, let deadline = active?.nextDeadline, deadline <= now() else { return }
        let own = hasBroker ? settings.config.nodeID : nil
        let all = quorum.replica.description(now: now())
        let times = (all.voters + all.observers).compactMap { node in node.lastFetchAt.map { (node.key.id, $0) } }
        active?.note(fetchTimes: Dictionary(times, uniquingKeysWith: max), at: now())
        let silent = active?.sessions.silent(at: now()).filter { $0 != own } ?? []
        // Elections wait for the last one in sync, and for those that run in any case.
        let running = silent.filter { active?.controller.running.contains($0) == true }
        for broker in running + silent.filter({ !running.contains($0) }) { fence(broker, isHasty: false) }
        guard let elections = active?.elections(at: now(), logger), !elections.isEmpty else { return }
        decide(elections, "leaders could not be elected")
    }

    /// Has something done that nobody asked for.
    private func decide(_ records: [MetadataRecord], _ failure: String) {
        do { try carryOut(records) } catch { logger.error("\(failure)", metadata: ["error": "\(error)"]) }
        tell { _ in }
    }

    private func fence(_ broker: NodeID, isHasty: Bool) {
        active?.note(broker, isSuspect: isHasty)
        guard let records = active?.controller.fence(broker), !records.isEmpty else { return }
        let reason = isHasty ? "its process has ended, or does not answer" : "it is silent"
        logger.warning("a broker counts as gone", metadata: ["broker": "\(broker)", "reason": "\(reason)"])
        decide(records, "a broker that is gone could not be fenced")
    }

    /// The processes of brokers have ended: nobody waits until they are missed.
    func fence(_ gone: some Sequence<BrokerWatch.Life>) {
        for life in gone where active?.controller.image.brokers[life.broker]?.epoch == life.epoch {
            fence(life.broker, isHasty: true)
        }
    }

    /// Behind the decisions that are queued already, so that one flush serves them all.
    private func scheduleFlush() {
        guard quorum.awaitsFlush, !isFlushScheduled else { return }
        isFlushScheduled = true
        eventLoop.assumeIsolated().execute { [self] in flush() }
    }

    private func flush() {
        isFlushScheduled = false
        tell { try $0.flush() }
    }

    private func learnNews() throws {
        while let news = try quorum.nextNews() {
            switch news {
            case .snapshot(let name): try metadata.load(name)
            case .committed(let end):
                try metadata.advance(to: end)
                // Nothing is answered that this node's own parts have not heard of.
                if active != nil { joinIfCaughtUp() }
                active?.committed(below: end)
                writeSnapshotIfDue()
            case .damaged(let name):
                logger.error(
                    "a snapshot of the metadata is damaged; the leader writes another",
                    metadata: ["snapshot": "\(name.fileName)"])
                if active != nil { writeSnapshotIfDue() }
            case .leading: try lead()
            case .following: resign(KafkaError(.notController, "Another controller was elected; try again."))
            }
        }
        status.kraftVersion.store(quorum.kraftVersion, ordering: .relaxed)
        joinIfCaughtUp()
    }

    private func joinIfCaughtUp() {
        // A new cluster's first records bring the users, without whom nodes could not log in to copy them.
        guard quorum.replica.hasCaughtUp, !hasJoined, metadata.image.features["metadata.version"] != nil else { return }
        hasJoined = true
        metadata.begin()
        tellJoined(nil)
    }

    private func writeSnapshotIfDue() {
        guard !metadata.isInTransaction, let draft = quorum.beginSnapshotIfDue(of: metadata.image) else { return }
        workers.run { [bound] in
            let size = Result(catching: draft.write)
            bound.execute { $0.finishSnapshot(draft.id, size) }
        }
    }

    /// Without a snapshot nothing is lost, the log has it all; the next change tries again.
    private func finishSnapshot(_ id: OffsetAndEpoch, _ size: Result<Int64, any Error>) {
        tell {
            do { try $0.finishSnapshot(id, size) } catch {
                logger.error("a snapshot of the metadata could not be written", metadata: ["error": "\(error)"])
            }
        }
    }

    private func fail(_ error: any Error) {
        logger.critical("the metadata log failed; nothing more is decided", metadata: ["error": "\(error)"])
        isStopped = true
        timer?.cancel()
        status.hasSurvivors.store(!isAlone, ordering: .sequentiallyConsistent)
        status.isCutOff.store(!isAlone, ordering: .relaxed)
        status.isInformed.store(isAlone, ordering: .relaxed)
        status.set(.failed)
        let error = KafkaError(.kafkaStorageError, "The metadata log failed: \(error)")
        resign(error)
        tellJoined(error)
        if whenStopped != nil { end() }
    }

    // MARK: Leading

    private func lead() throws {
        var current = settings
        current.kraftVersion = quorum.kraftVersion
        var active = ActiveController(Controller(image: metadata.image, settings: current), at: now())
        if metadata.isInTransaction {
            let abort = MetadataRecord.abortTransaction(.init(reason: "Its controller has gone."))
            active.appended(to: try quorum.append([abort], metadataVersion: Controller.latestMetadataVersion))
        }
        // No cluster is without a metadata version: this one is new, or ended before its first leader could begin it.
        if metadata.image.features["metadata.version"] == nil {
            let begin = BeginTransactionRecord(name: "Bootstrap records")
            let records = [.beginTransaction(begin)] + bootstrapRecords + [.endTransaction(EndTransactionRecord())]
            active.appended(to: try quorum.append(records, metadataVersion: Controller.latestMetadataVersion))
            try active.decided(bootstrapRecords)
        }
        self.active = active
        try carryOut(active.controller.settingsForEligibleLeaders)
        if quorum.kraftVersion > 0, !quorum.namesVotersInLog {
            self.active?.appended(to: try quorum.change(to: quorum.voters))
        }
        status.set(.active)
        if !isAlone { logger.notice("elected as active controller", metadata: ["epoch": "\(quorum.leaderEpoch ?? 0)"]) }
        eventLoop.assumeIsolated().execute { [self] in fence(watch?.gone ?? []) }
    }

    private func resign(_ reason: KafkaError) {
        active?.fail(reason)
        (active, changeCount) = (nil, changeCount + 1)
        status.set(.inactive)
    }

    /// Does soon what a client wants. However much of that waits, the quorum and the brokers are heard in between.
    func inTurn(_ work: @escaping () -> Void) {
        turns.append(work)
        if !exchange(&isTakingTurns, with: true) { eventLoop.assumeIsolated().execute(takeTurns) }
    }

    private func takeTurns() {
        let begun = now()
        while now() < begun + 20 {
            guard aside == nil, let turn = turns.popFirst() else {
                isTakingTurns = false
                return
            }
            turn()
        }
        // A follower's fetch takes several steps here, which must not each wait for a long decision.
        eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(min((now() - begun) / 4, 100)), takeTurns)
    }

    func process<Command: ControllerCommand>(
        _ command: Command, _ context: ControllerRequestContext, _ verdicts: TopicPolicyReview.Verdicts,
        _ then: @escaping @Sendable (Result<Command.Response, KafkaError>) -> Void, in turn: TurnsByName.Turn? = nil
    ) {
        if context.client != nil, context.isAbandoned() { return then(.failure(KafkaError(.requestTimedOut))) }
        if context.isLocal, Command.apiKey == .brokerRegistration { hasBroker = true }
        guard !isStopped, let active else {
            return then(.failure(KafkaError(.notController, "This is not the correct controller.")))
        }
        // Heartbeats cannot wait, and seldom change anything; nothing depends on producer ids.
        if aside != nil, ![.brokerHeartbeat, .allocateProducerIDs].contains(Command.apiKey) {
            return inTurn { self.process(command, context, verdicts, then) }
        }
        if !context.isVoterThere, let change = command as? any VoterChange, let voter = change.claim,
            context.rights.allows(.cluster(.alter)), let channel, (try? voters(after: change)) != nil,
            voter.id != settings.config.nodeID,
            let endpoint = voter.endpoints.preferring(settings.config.controllerListener).first,
            quorum.voters[voter.id]?.endpoints.contains(where: { $0.address == endpoint.address }) != true
        {
            return find(voter, at: endpoint, channel) { controller, refusal in
                if let refusal { return then(.failure(refusal)) }
                var context = context
                context.isVoterThere = true
                controller.inTurn { controller.process(command, context, verdicts, then) }
            }
        }
        if let broker = command.sender(in: active.controller.image), !context.isLocal {
            self.active?.sessions.heard(from: broker, at: now())
            self.active?.note(broker, isSuspect: false)
        }
        let isJudged = context.client != nil && !policyReview.isEmpty
        let decide: @Sendable () -> (Decision<Command.Response>, [TopicChange]) = {
            [world, controller = active.controller] in
            var unjudged: [TopicChange] = []
            let judge: TopicJudge = { change in
                if let refusal = verdicts.byChange[change] { return refusal }
                unjudged.append(change)
                return KafkaError(.requestTimedOut, "The topic policies have not judged this yet.")
            }
            let decision = controller.decide(
                command, for: context, judge: isJudged ? judge : nil, using: world.generator)
            return (decision, unjudged)
        }
        guard context.isLarge else { return conclude(command, decide(), context, verdicts, then) }
        // Each decision has a turn of its own, and a pause after it in which all small ones get through.
        guard let turn else {
            largeTurns.wait(for: "") { [bound] turn in
                bound.execute { $0.inTurn { bound.value.process(command, context, verdicts, then, in: turn) } }
            }
            return
        }
        // The quorum would depose a leader that is silent for so long. On busy processors it can take a minute.
        aside = turn
        _ = timers.schedule(afterMilliseconds: 3000) { [bound] in
            bound.execute { if $0.aside === turn { $0.aside.take()?.end() } }
        }
        workers.run { [bound, timers, workers, basis = changeCount, begun = timers.now()] in
            let outcome = decide()
            bound.execute { controller in
                let wasWaitedFor = controller.aside === turn
                if wasWaitedFor { controller.aside = nil }
                controller.turns.prepend {
                    guard controller.changeCount == basis else {
                        turn.end()
                        if wasWaitedFor { return controller.process(command, context, verdicts, then) }
                        return then(.failure(.again("The metadata changed while this was decided; ask for less.")))
                    }
                    // To write the answer takes as long again.
                    controller.conclude(command, outcome, context, verdicts) { end in workers.runFirst { then(end) } }
                    controller.active?.whenCommitted { _ in
                        _ = timers.schedule(afterMilliseconds: (timers.now() - begun) / 4_000_000, turn.end)
                    }
                }
                controller.inTurn {}
            }
        }
    }

    /// - Parameter outcome: the decision, and what the topic policies have to judge before it counts.
    private func conclude<Command: ControllerCommand>(
        _ command: Command, _ outcome: (Decision<Command.Response>, [TopicChange]), _ context: ControllerRequestContext,
        _ verdicts: TopicPolicyReview.Verdicts,
        _ then: @escaping @Sendable (Result<Command.Response, KafkaError>) -> Void
    ) {
        let (decision, unjudged) = outcome
        if let client = context.client, let active, !unjudged.isEmpty {
            return policyReview.judge(unjudged, defaults: active.controller.topicDefaults, for: client, after: verdicts)
            { [bound] result in
                switch result {
                case .success(let verdicts):
                    bound.execute { $0.inTurn { bound.value.process(command, context, verdicts, then) } }
                case .failure(let error): then(.failure(error))
                }
            }
        }
        for remark in decision.remarks { remarks.log(.warning, "\(remark)", to: logger) }
        do {
            // What is no change here may be one for its successor: the answer waits for a commit.
            let isInDoubt = decision.records.isEmpty && context.client != nil && quorum.replica.mayBeDeposed(at: now())
            try carryOut(isInDoubt ? [.noOp(NoOpRecord())] : decision.records, for: context)
            if let change = command as? any VoterChange, context.rights.allows(.cluster(.alter)) {
                try carryOut(change)
            }
            if command is UpdateRaftVoterRequest {
                // A voter of Kafka's does not fetch until it hears this, and without it nothing may be committed.
                then(.success(telling(decision.reply)))
                return tell { _ in }
            }
            self.active?.whenCommitted { error in then(error.map { .failure($0) } ?? .success(decision.reply)) }
        } catch let error as KafkaError { then(.failure(error)) } catch {
            remarks.log(
                .error, "a change of the metadata could not be written",
                ["api": "\(Command.apiKey.name)", "error": "\(error)"], to: logger)
            then(.failure(KafkaError(.kafkaStorageError, "The metadata log cannot be written: \(error)")))
        }
        tell { _ in }
    }

    private func carryOut(_ records: [MetadataRecord], for context: ControllerRequestContext = .broker) throws {
        guard var next = active, !records.isEmpty else { return }
        // First, so that nothing is written that does not fit.
        try next.decided(records)
        try active?.controller.checkRoom(for: records, leadingTo: next.controller.image)
        var generator = world.generator
        let intakes = try next.controller.intakes(after: records, using: &generator)
        if !intakes.isEmpty {
            try next.decided(intakes)
            try active?.controller.checkRoom(for: records, leadingTo: next.controller.image)
        }
        let (image, before) = (next.controller.image, quorum.byteCount)
        let count = image.topics.partitionCount
        let isGrown = context.client != nil && count > active?.controller.image.topics.partitionCount ?? 0
        try quorum.checkReserve(
            for: records + intakes, partitionCount: isGrown ? count : 0,
            isOperators: context.rights.allows(.cluster(.alterConfigs)))
        let end = try quorum.append(
            records + intakes, metadataVersion: image.features["metadata.version"] ?? Controller.latestMetadataVersion,
            maySplit: (quorum.voters.ids + image.brokers.keys).allSatisfy {
                image.featureNames(of: $0).contains(BrokerFeatures.splitChanges.name)
            })
        next.appended(to: end)
        if let client = context.client {
            window.add(quorum.byteCount - before, of: client.owner, endingAt: end, now: now())
        }
        active = next
        if records.contains(where: { if case .producerIDs = $0 { false } else { true } }) { changeCount += 1 }
        for case .partitionChange(let change) in records where change.leaderRecoveryState == 1 {
            status.uncleanElectionCount.wrappingAdd(1, ordering: .relaxed)
            logger.warning(
                "a leader was elected that may lack records: nobody else was left",
                metadata: [
                    "topic": "\(image.topics[change.topicID]?.name ?? "")",
                    "partition": "\(change.partitionID)", "leader": "\(change.leader)",
                ])
        }
    }
}
