internal import BrokerCommitLog
package import BrokerCoordinators
package import BrokerMetadata
package import BrokerModel
package import BrokerPrimitives
internal import BrokerWire
package import BrokerWorld
package import Logging
internal import NIOCore
internal import Synchronization

/// Runs a coordinator: one shard for each partition of its topic that this broker leads.
///
/// How long a shard's step takes is up to its clients. So steps take turns on a lane for each shard, on threads that do nothing else, and
/// no network thread ever waits for one. Also a publisher: it follows who leads the topic's partitions. A partition's log is replayed
/// there, too, before its shard answers anything.
package final class CoordinatorDriver<Shard: CoordinatorShard>: Sendable {
    typealias Slot = CoordinatorSlot<Shard>
    package typealias Answer = @Sendable (Shard.Reply) -> Void
    package typealias Refusal = @Sendable (KafkaError) -> Void
    package typealias Request = @Sendable (inout Shard, CallToken, CoordinatorTime) -> Void

    /// The coordinator's topic.
    package let topic: String
    private let compression: CompressionType
    private let partitions: ReplicaManager
    private let threads: any WorkThreads
    private let workers: any WorkThreads
    private let world: World
    private let timers: Timers
    private let logger: Logger
    private let makeShard: @Sendable () -> Shard
    private let perform: @Sendable (CoordinatorErrand<Shard>) -> Void
    private let state = Mutex(State())
    private let uncommitted = UncommittedWrites.Totals()

    /// Held while it is decided who leads what: this is done by several threads, and must be done in turn.
    private let following = Mutex(())

    private struct State {
        var slots: [PartitionIndex: Slot] = [:]
        /// The topic's, when the slots were made.
        var partitionCount = 0
        /// Partitions that this broker leads and cannot open.
        var unopenable: Set<PartitionIndex> = []
        /// Whether what failed will be tried again: one timer for all of it.
        var isFollowingLater = false
        var isStarted = false
    }

    package init(
        topic: String, compression: CompressionType = .none, partitions: ReplicaManager, threads: any WorkThreads,
        workers: any WorkThreads, world: World, timers: Timers, logger: Logger,
        perform: @escaping @Sendable (CoordinatorErrand<Shard>) -> Void = { _ in },
        makeShard: @escaping @Sendable () -> Shard
    ) {
        self.perform = perform
        self.topic = topic
        self.compression = compression
        self.partitions = partitions
        self.threads = threads
        self.workers = workers
        self.world = world
        self.timers = timers
        self.logger = logger
        self.makeShard = makeShard
    }

    var now: CoordinatorTime {
        CoordinatorTime(monotonic: world.monotonicMilliseconds, wall: world.wallTime())
    }

    // MARK: Asking

    /// Lets the shard of `key` decide something, behind all that the payer's owner has handed in before. Either `answer` gets its reply, or `refusal`
    /// hears why there is no such shard: once, on any thread. Unless it `isKept`, it is refused if the client has left by then.
    package func submit(
        _ key: String, for payer: (any Payer)?, isKept: Bool = false, request: @escaping Request,
        answer: @escaping Answer, refusal: @escaping Refusal
    ) {
        do throws(KafkaError) { submit(try slot(of: key), key, payer, isKept, request, answer, refusal) } catch {
            refusal(error)
        }
    }

    /// The same for the shard of a partition.
    package func submit(
        partition: PartitionIndex, request: @escaping Request, answer: @escaping Answer, refusal: @escaping Refusal
    ) {
        guard let slot = state.withLock({ $0.slots[partition] }) else {
            return refusal(KafkaError(.notLeaderOrFollower))
        }
        submit(slot, "", nil, true, request, answer, refusal)
    }

    /// Runs `work` where it may `ask` the shard of `key`, in the same order.
    package func inTurn(of key: String, for payer: (any Payer)?, _ work: @escaping @Sendable () -> Void) {
        guard let slot = try? slot(of: key) else { return threads.run(work) }
        inTurn(of: slot, key, for: payer, work)
    }

    /// The same for a request that `work` answers, unless its client has left by then.
    func inTurn(of key: String, answering call: Call<some WireRequest>, _ work: @escaping @Sendable () -> Void) {
        inTurn(of: key, for: call, call.unlessAbandoned(work))
    }

    private func inTurn(of slot: Slot, _ key: String, for payer: (any Payer)?, _ work: @escaping @Sendable () -> Void) {
        guard let payer else { return slot.lane.inTurn(work) }
        let step = slot.expect(work, about: key, for: payer, at: world.monotonicMilliseconds)
        slot.turns.hand(step, of: payer.owner, now: world.monotonicNanoseconds) { [self] in
            afterRest(of: slot, owner: payer.owner, $0)
        }
    }

    /// After a step of over a second, all owners who have had such in the last minute leave the shard to the others for half a
    /// second. A commit or a join takes several steps, and would wait for a long one before each.
    private func afterRest(of slot: Slot, owner: String, _ work: @escaping @Sendable () -> Void) {
        inTurn(of: slot, owner: owner) { [self] in
            let (begun, stopwatch) = (timers.now(), threads.now())
            if let end = slot.rests.withLock({ $0[owner] == nil ? nil : $0.values.max() }), begun < end {
                _ = timers.schedule(at: end) { self.afterRest(of: slot, owner: owner, work) }
                return
            }
            work()
            // By both clocks: a virtual one leaps, or would never end the rest.
            guard min(timers.now() - begun, threads.now() - stopwatch) > 1_000_000_000 else { return }
            let end = timers.deadline(afterMilliseconds: 500)
            slot.rests.withLock { $0 = $0.filter { $0.value > end - 60_000_000_000 }.merging([owner: end]) { $1 } }
        }
    }

    /// An owner waits for a thread before it waits for the lane: with steps for every shard it would be before everybody.
    private func inTurn(of slot: Slot, owner: String, _ work: @escaping @Sendable () -> Void) {
        if owner.isEmpty { slot.lane.inTurn(work) } else { threads.run(for: owner) { slot.lane.inTurnHere(work) } }
    }

    /// Where an owner's steps have piled up for the shard of `key`, the connection's next request waits until they are taken: so connections take
    /// turns in the lane, however much each of them has sent. Before the request is handed in.
    func pace(_ call: Call<some WireRequest>, at key: String) {
        guard call.eventLoop.inEventLoop, let slot = try? slot(of: key), slot.turns.count(of: call.owner) >= 7 else {
            return
        }
        call.holdNext()
        inTurn(of: slot, key, for: call) { call.letNext() }
    }

    /// Lets the shard of `key` decide something that is answered at once. Waits for the step that it is at: not on an event loop.
    package func ask<Result>(
        _ key: String, _ body: (inout Shard, CoordinatorTime) -> Result
    ) throws(KafkaError) -> Result {
        try ask(slot(of: key), about: key, body)
    }

    /// Looks something up for each of many keys, and waits for each shard once: key by key it would wait for as many steps.
    ///
    /// - Parameter key: of an item; or why that is not looked for.
    func look<Item, Value>(
        for items: [Item], key: (Item) throws(KafkaError) -> String, _ body: (Shard, Item) -> Value
    ) -> [(item: Item, found: Result<Value, KafkaError>)] {
        var results = [Result<Value, KafkaError>](repeating: .failure(.init(.notCoordinator)), count: items.count)
        var wanted: [PartitionIndex: [(index: Int, key: String)]] = [:]
        for (index, item) in items.enumerated() {
            do throws(KafkaError) {
                let key = try key(item)
                wanted[try slot(of: key).number, default: []].append((index, key))
            } catch { results[index] = .failure(error) }
        }
        for slot in idleFirst(slots.filter { wanted[$0.number] != nil }) {
            let keys = wanted[slot.number] ?? []
            do throws(KafkaError) {
                try ask(slot) { shard, _ in
                    for (index, key) in keys {
                        results[index] = Result { () throws(KafkaError) in
                            try shard.checkSpelling(of: key)
                            return body(shard, items[index])
                        }
                    }
                }
            } catch { for (index, _) in keys { results[index] = .failure(error) } }
        }
        return zip(items, results).map { ($0, $1) }
    }

    /// As `ask`, on any thread, for what takes no time however large the shard is; nil if that has something else to do, or `body` says so.
    ///
    /// - Parameter question: handed to `body`: what that captures is copied three times.
    package func askUnlessBusy<Question, Result>(
        _ key: String, _ question: Question, _ body: (inout Shard, Question, CoordinatorTime) -> Result?
    ) throws(KafkaError) -> Result? {
        let slot = try slot(of: key)
        var followUp = Slot.FollowUp()
        let result = try slot.askUnlessBusy(question, at: now, &followUp, body)
        carryOut(followUp, slot)
        return result
    }

    /// The partition that the shard of `key` writes to.
    func partition(of key: String) throws(KafkaError) -> Partition { try slot(of: key).log.partition }

    /// Asks every shard that is there, as `ask` does. Those whose log cannot be read are left out: they are told by `failedCount`.
    ///
    /// - Throws: `COORDINATOR_LOAD_IN_PROGRESS` if one of them is still being loaded.
    package func askAll<Result>(_ body: (inout Shard, CoordinatorTime) -> Result) throws(KafkaError) -> [Result] {
        let count = partitions.metadata.image.topics[topic]?.partitions.count ?? 0
        guard state.withLock({ $0.isStarted && $0.partitionCount == count }) else {
            throw KafkaError(.coordinatorLoadInProgress)
        }
        var results: [Result] = []
        for slot in idleFirst(slots) {
            do throws(KafkaError) { results.append(try ask(slot, body)) } catch {
                if error.code == .coordinatorLoadInProgress { throw error }
            }
        }
        return results
    }

    /// Calls `then` when the shard of `key` can answer, or will not soon; at once if that is so now, or its partition lacks replicas.
    package func whenReady(_ key: String, then: @escaping @Sendable () -> Void) {
        guard let slot = try? slot(of: key), slot.log.partition.hasEnoughInSync else { return then() }
        slot.wait(timers, then)
    }

    /// How many shards are being loaded. Those that lack replicas may have to wait for other brokers, and do not count.
    package var loadingCount: Int { slots.count { $0.isLoading && $0.log.partition.hasEnoughInSync } }

    /// How many shards are not there because their partition's log cannot be opened or read.
    package var failedCount: Int { slots.count { $0.hasEnded } + state.withLock { $0.unopenable.count } }

    /// Whether this broker serves everything that it coordinates: `name` is what the shards keep.
    func health(_ name: String) -> HealthCheck {
        let (loading, failed) = (loadingCount, failedCount)
        if failed > 0 {
            return HealthCheck(
                name, isOK: false,
                "\(failed) partitions of \(topic) cannot be read, and their \(name) are not served. "
                    + "The log says why; where other replicas are in sync, stop this broker, remove those partitions' directories, and start it."
            )
        }
        let detail = loading == 0 ? "All \(name) are served." : "\(loading) partitions of \(topic) are being read."
        return HealthCheck(name, isOK: loading == 0, detail)
    }

    private var slots: [Slot] { state.withLock { $0.slots }.sorted { $0.key < $1.key }.map(\.value) }

    /// In a fixed order, who asks them all could follow one owner's long steps from shard to shard, and wait for each.
    private func idleFirst(_ slots: [Slot]) -> some Sequence<Slot> {
        sequence(state: slots) { $0.isEmpty ? nil : $0.remove(at: $0.firstIndex(where: \.isIdle) ?? 0) }
    }

    private func slot(of key: String) throws(KafkaError) -> Slot {
        let slot = state.withLock { $0.slots[CoordinatorPartitioning.partition(of: key, count: $0.partitionCount)] }
        guard let slot else {
            throw KafkaError(
                partitions.metadata.image.topics[topic] == nil ? .coordinatorNotAvailable : .notCoordinator)
        }
        return slot
    }

    private func ask<Result>(
        _ slot: Slot, about key: String = "", _ body: (inout Shard, CoordinatorTime) -> Result
    ) throws(KafkaError) -> Result {
        let (result, followUp) = try slot.ask(about: key, at: now, body)
        carryOut(followUp, slot)
        return result
    }

    private func submit(
        _ slot: Slot, _ key: String, _ payer: (any Payer)?, _ isKept: Bool, _ request: @escaping Request,
        _ answer: @escaping Answer, _ refusal: @escaping Refusal
    ) {
        inTurn(of: slot, key, for: payer) { [self] in
            if !isKept, payer?.isAbandoned == true { return refusal(KafkaError(.coordinatorNotAvailable)) }
            do throws(KafkaError) {
                carryOut(try slot.submit(about: key, at: now, answer: answer, request), slot)
            } catch {
                refusal(error)
            }
        }
    }

    /// Has the slot take a step that no request waits for, in the turn of the owner that has caused it, if any.
    private func step(
        _ slot: Slot, for owner: String = "", _ step: @escaping @Sendable (CoordinatorTime) throws -> Slot.FollowUp
    ) {
        inTurn(of: slot, owner: owner) { [self] in
            if let followUp = try? step(now) { carryOut(followUp, slot, for: owner) }
        }
    }

    /// What is done outside of the slot's lock: answers, waiting for records to be committed, the next deadline.
    private func carryOut(_ followUp: Slot.FollowUp, _ slot: Slot, for causer: String = "") {
        if followUp.isTorn { reload(slot) }
        for answer in followUp.answers { answer() }
        for wanted in followUp.errands {
            let errand = CoordinatorErrand<Shard>(wanted, of: slot.log.partition.topic.partition) { [weak self] body in
                // In this order: a shard that has been replaced does not speak in its successor's epoch.
                let epoch = slot.log.partition.leaderEpoch
                guard let self, slot.isActive else { return nil }
                if let body { step(slot) { try slot.ask(at: $0, body).1 } }
                return epoch
            }
            if let errand { perform(errand) }
        }
        for owner in followUp.paused {
            afterRest(of: slot, owner: owner) { [self] in
                let followUp = try? slot.ask(at: now) { shard, now in shard.resume(for: owner, at: now) }.1
                if let followUp { carryOut(followUp, slot, for: owner) }
            }
        }
        if let (end, owner) = followUp.awaited {
            // Without an end: what the shard were told had failed would count for whoever loads the log.
            slot.log.partition.whenAcknowledged(below: end, by: .all, within: .max) { [self] error in
                step(slot, for: owner.isEmpty ? causer : owner) { slot.committed(below: end, error?.code, at: $0) }
            }
        }
        guard let (deadline, number) = followUp.deadline else { return }
        let timer = timers.schedule(at: deadline.multipliedCapped(by: 1_000_000)) { [weak self, weak slot] in
            guard let self, let slot else { return }
            // Not the time of its turn: signs of life that have come by then wait behind it.
            step(slot) { [now] _ in try slot.tick(deadline, at: now) }
        }
        slot.keep(timer, number: number)
    }

    // MARK: Who leads

    /// Begins to load what this broker leads. Before this nothing is touched: the logs are still being recovered.
    package func start() {
        state.withLock { $0.isStarted = true }
        follow()
    }

    /// Answers whoever waits, and takes no more requests.
    package func stop() {
        let slots = state.withLock { state in
            state.isStarted = false
            state.unopenable = []
            return exchange(&state.slots, with: [:])
        }
        for slot in slots.values { carryOut(slot.end(with: .notCoordinator, at: now), slot) }
    }

    package func metadataChanged(_ delta: MetadataDelta, _ image: MetadataImage) {
        guard state.withLock({ $0.isStarted }) else { return }
        let removed = delta.removedTopics.map(\.name)
        let hasChanged = image.topics[topic].map { delta.changedTopics.contains($0.id) } ?? removed.contains(topic)
        if hasChanged { follow() }
        guard !removed.isEmpty else { return }
        for slot in slots {
            let isFirst = slot.removedTopics.withLock { all in
                all += removed
                return all.count == removed.count
            }
            guard isFirst else { continue }
            step(slot, for: Shard.upkeep) { [partitions] in
                let removed = slot.removedTopics.withLock { exchange(&$0, with: []) }
                return try slot.ask(at: $0) { shard, now in
                    // As of this step: commits for a new topic of the name may have overtaken it.
                    let renewed = Set(removed.filter { partitions.metadata.image.topics[$0] != nil })
                    shard.removed(topics: removed, renewed: renewed, at: now)
                }.1
            }
        }
    }

    /// Makes the slots what the newest image says.
    private func follow() {
        let (begun, ended) = following.withLock { _ -> (begun: [Slot], ended: [Slot]) in
            // Read in turn, too, so that nobody goes back to an older one.
            let image = partitions.metadata.image.topics[topic]
            var left = state.withLock { $0.slots }
            var (begun, unopenable): ([Slot], Set<PartitionIndex>) = ([], [])
            for (number, partition) in (image?.partitions ?? []).enumerated()
            where partition.leader == partitions.nodeID {
                let number = PartitionIndex(number)
                if let current = left[number], current.topicID == image?.id, !current.hasEnded {
                    left[number] = nil
                } else if let slot = makeSlot(number) {
                    begun.append(slot)
                } else {
                    unopenable.insert(number)
                }
            }
            return state.withLock { state in
                // Stopped meanwhile: who was there has been told.
                guard state.isStarted else { return ([], []) }
                state.partitionCount = image?.partitions.count ?? 0
                // What is left is another topic's, led by somebody else, or gone.
                for number in left.keys { state.slots[number] = nil }
                for slot in begun { state.slots[slot.number] = slot }
                state.unopenable = unopenable
                return (begun, Array(left.values))
            }
        }
        for slot in ended {
            slot.close(with: .notCoordinator)
            step(slot) { slot.end(with: .notCoordinator, at: $0) }
        }
        let sizes = begun.map { $0.log.partition.log.byteCount }
        for (slot, size) in zip(begun, sizes).sorted(by: { $0.1 < $1.1 }) { load(slot, isLong: size > 256 << 10) }
        if state.withLock({ !$0.unopenable.isEmpty }) { followLater() }
    }

    /// What failed may work again: there was no descriptor, or the disk did not answer.
    private func followLater() {
        let isFirst = state.withLock { !exchange(&$0.isFollowingLater, with: true) }
        guard isFirst else { return }
        _ = timers.schedule(afterMilliseconds: 10_000) { [weak self] in
            guard let self else { return }
            let isStarted = state.withLock { state in
                state.isFollowingLater = false
                return state.isStarted
            }
            if isStarted { workers.run { self.follow() } }
        }
    }

    private func makeSlot(_ number: PartitionIndex) -> Slot? {
        do throws(PartitionError) {
            let partition = try partitions.leading(topic, number)
            return Slot(
                log: CoordinatorLog(partition: partition, compression: compression),
                lane: SideLane(threads), blank: makeShard(), totals: uncommitted)
        } catch {
            logger.error(
                "a coordinator's partition cannot be opened; its keys are not served",
                metadata: ["partition": "\(topic)-\(number)", "error": "\(error.message ?? "\(error.code)")"])
            return nil
        }
    }

    /// Nothing was ever written to a new partition: it can answer at once.
    private func load(_ slot: Slot, isLong: Bool) {
        let partition = slot.log.partition
        let end = partition.log.logEndOffset
        if end == 0 { return replay(slot) }
        // A decision that this replica alone has must not be carried out elsewhere: the next leader may decide otherwise.
        let decided = Shard.Errand.self == Never.self ? 0 : end
        partition.whenAcknowledged(below: decided, by: .all, within: .max) { [self] error in
            (isLong ? threads.runLong : threads.run) { [self] in error == nil ? replay(slot) : giveUp(slot) }
        }
    }

    private func replay(_ slot: Slot) {
        guard slot.isLoading else { return }
        var shard = makeShard()
        let started = world.monotonicMilliseconds
        do {
            let read = try slot.log.replay(to: &shard)
            let now = now
            shard.loaded(at: now)
            if read.unreadable > 0 {
                logger.warning(
                    "records of a coordinator's log are passed over, since they cannot be read",
                    metadata: ["partition": "\(slot.log.partition.topic)", "records": "\(read.unreadable)"])
            }
            if read.count > 0 {
                logger.info(
                    "a coordinator's log is loaded",
                    metadata: [
                        "partition": "\(slot.log.partition.topic)", "records": "\(read.count)",
                        "milliseconds": "\(world.monotonicMilliseconds - started)",
                    ])
            }
            carryOut(slot.activate(shard, at: now), slot)
        } catch {
            logger.critical(
                "a coordinator's log cannot be read; its keys are not served",
                metadata: ["partition": "\(slot.log.partition.topic)", "error": "\(error)"])
            giveUp(slot)
        }
    }

    /// A shard must not go on with something else than whoever loads its log would know.
    private func reload(_ slot: Slot) {
        carryOut(slot.end(with: .coordinatorNotAvailable, at: now), slot)
        if state.withLock({ $0.isStarted }) { workers.run { self.follow() } }
    }

    private func giveUp(_ slot: Slot) {
        carryOut(slot.end(with: .coordinatorNotAvailable, at: now), slot)
        followLater()
    }
}
