internal import BrokerCoordinators
internal import BrokerModel
internal import BrokerPrimitives
internal import BrokerWorld
internal import DequeModule
internal import NIOCore
internal import Synchronization

/// One shard with its log, its parked calls, its lock, and the lane on which its steps take turns.
///
/// What a step leaves to be done outside of the lock comes back as a `FollowUp`; whoever asked carries it out.
final class CoordinatorSlot<Shard: CoordinatorShard>: Sendable {
    typealias Answer = @Sendable (Shard.Reply) -> Void

    struct FollowUp: Sendable {
        var answers: [@Sendable () -> Void] = []
        /// What the shard wants done elsewhere.
        var errands: [Shard.Errand] = []
        /// How far the log must be committed, and the slot told with `committed`; and for whom.
        var awaited: (end: Offset, owner: String)?
        /// The owners in whose turns the shard wants to go on.
        var paused: [String] = []
        /// When the shard wants to be told of time, if no timer is set for as early; and which of its timers that is.
        var deadline: (time: Int64, number: UInt64)?
        /// Whether the log has something of a write that the shard does not count.
        var isTorn = false
    }

    private enum Phase: Equatable {
        case loading
        case active
        /// Led by another broker, or unreadable.
        case ended(ErrorCode)
    }

    private struct State {
        var shard: Shard
        var calls: [CallToken: Answer] = [:]
        var uncommitted: UncommittedWrites
        var nextCall: UInt64 = 1
        /// The earliest time for which a timer is set.
        var armed: Int64?
        var timerCount: UInt64 = 0
    }

    /// What may be asked without waiting for a step.
    private struct Life {
        var phase = Phase.loading
        /// Who wants to know when loading has ended; nil once that takes too long to wait for.
        var waiting: [@Sendable () -> Void]? = []
    }

    let log: CoordinatorLog<Shard>
    let lane: SideLane
    /// Clients' steps come into the lane by these, one of each owner at a time.
    let turns = TurnsByName()
    /// How many of them are on their way there, or in it; and when they came, by key, in monotonic milliseconds.
    private let handedCount = Atomic(0)
    private let arrivals = UnfairMutex<[[UInt8]: Deque<Int64>]>([:])
    /// By owner, when the rest after its last long step ends, in the timers' nanoseconds.
    let rests = UnfairMutex<[String: Int64]>([:])
    /// Deleted topics that the shard has yet to hear of. One step takes them all: each may go through all that it has.
    let removedTopics = Mutex<[String]>([])
    /// A shard that knows nothing: what is here before loading and after the end.
    private let blank: Shard
    private let state: Mutex<State>
    private let life = Mutex(Life())
    /// Held for an append, which no slot makes that is closed.
    private let appending = Mutex(())
    private let timer = Mutex<(timer: Timers.Timer, number: UInt64)?>(nil)

    init(log: CoordinatorLog<Shard>, lane: SideLane, blank: Shard, totals: UncommittedWrites.Totals) {
        self.log = log
        self.lane = lane
        self.blank = blank
        state = Mutex(State(shard: blank, uncommitted: UncommittedWrites(totals)))
    }

    /// Cancels all timers but the one that was asked for last: they would pile up until their time.
    func keep(_ new: Timers.Timer, number: UInt64) {
        let old = timer.withLock { $0?.number ?? 0 > number ? new : exchange(&$0, with: (new, number))?.timer }
        old?.cancel()
    }

    var number: PartitionIndex { log.partition.topic.partition }
    var topicID: TopicID { log.partition.id }

    private var phase: Phase { life.withLock { $0.phase } }

    var isLoading: Bool { phase == .loading }

    var isActive: Bool { phase == .active }

    /// Whether it is at no step just now.
    var isIdle: Bool { state.withLockIfAvailable { _ in true } ?? false }

    var hasEnded: Bool { if case .ended = phase { true } else { false } }

    // MARK: Asking

    func ask<Result>(
        about key: String = "", at now: CoordinatorTime, _ body: (inout Shard, CoordinatorTime) -> Result
    ) throws(KafkaError) -> (Result, FollowUp) {
        try state.withLock { state throws(KafkaError) in
            try checkPhase()
            try state.shard.checkSpelling(of: key)
            let owner = state.shard.memory.owner
            defer { state.shard.memory.owner = owner }
            let result = body(&state.shard, now)
            return (result, carryOut(&state, now))
        }
    }

    /// Expects a client's step, and answers how to take it. The memory that it takes counts as its owner's, as does that of its writes.
    func expect(
        _ step: @escaping @Sendable () -> Void, about key: String, for payer: any Payer, at time: Int64
    ) -> TurnsByName.Work {
        handedCount.add(1, ordering: .relaxed)
        // A string would be normalized under a lock that network threads take.
        let key = Array(key.utf8)
        arrivals.withLock { $0[key, default: []].append(time) }
        return { [self] in
            arrivals.withLock { arrivals in
                if let index = arrivals[key]?.firstIndex(of: time) { arrivals[key]?.remove(at: index) }
                if arrivals[key]?.isEmpty == true { arrivals[key] = nil }
                arrivals.trim()
            }
            state.withLock { $0.shard.memory.owner = payer.owner }
            payer.pay(for: step)
            state.withLock { $0.shard.memory.owner = "" }
            handedCount.subtract(1, ordering: .releasing)
        }
    }

    /// Nil if it would have to wait for a step, or overtake one.
    func askUnlessBusy<Question, Result>(
        _ question: Question, at now: CoordinatorTime, _ followUp: inout FollowUp,
        _ body: (inout Shard, Question, CoordinatorTime) -> Result?
    ) throws(KafkaError) -> Result? {
        guard !lane.isInUse, handedCount.load(ordering: .acquiring) == 0 else { return nil }
        var result: Result?
        try state.withLockIfAvailable { state throws(KafkaError) in
            try checkPhase()
            result = body(&state.shard, question, now)
            carryOut(&state, now, &followUp)
        }
        return result
    }

    func submit(
        about key: String, at now: CoordinatorTime, answer: @escaping Answer,
        _ body: (inout Shard, CallToken, CoordinatorTime) -> Void
    ) throws(KafkaError) -> FollowUp {
        try state.withLock { state throws(KafkaError) in
            try checkPhase()
            try state.shard.checkSpelling(of: key)
            if state.uncommitted.isFarAhead(state.shard.memory.owner) { throw KafkaError(.coordinatorLoadInProgress) }
            let call = CallToken(state.nextCall)
            state.nextCall += 1
            state.calls[call] = answer
            body(&state.shard, call, now)
            return carryOut(&state, now)
        }
    }

    /// The timer for `deadline` has fired.
    func tick(_ deadline: Int64, at now: CoordinatorTime) throws(KafkaError) -> FollowUp {
        try state.withLock { state throws(KafkaError) in
            try checkPhase()
            if state.armed == deadline { state.armed = nil }
            defer { state.shard.memory.owner = "" }
            state.shard.passed(to: now) { key, time in
                arrivals.withLock { $0[Array(key.utf8)]?.first ?? .max <= time }
            }
            return carryOut(&state, now)
        }
    }

    /// The log is committed below `end`, or `failure` keeps it from that.
    func committed(below end: Offset, _ failure: ErrorCode?, at now: CoordinatorTime) -> FollowUp {
        // A flush has failed, and the next may not.
        if failure == .kafkaStorageError { return FollowUp(isTorn: true) }
        return state.withLock { state in
            defer { state.shard.memory.owner = "" }
            var followUp = FollowUp()
            // One by one: what has waited for a write is written in that one's name.
            while let write = state.uncommitted.popDecided(below: end) {
                state.shard.memory.owner = write.owner
                state.shard.written(write.token, failure, at: now)
                carryOut(&state, now, &followUp)
            }
            return followUp
        }
    }

    /// Calls `then` when loading ends, but no later than a second after the first has asked: other answers wait behind theirs.
    func wait(_ timers: Timers, _ then: @escaping @Sendable () -> Void) {
        let place = life.withLock { life -> Int? in
            guard case .loading = life.phase else { return nil }
            life.waiting?.append(then)
            return life.waiting?.count
        }
        guard let place else { return then() }
        guard place == 1 else { return }
        _ = timers.schedule(afterMilliseconds: 1000) { [self] in
            for then in life.withLock({ $0.waiting.take() }) ?? [] { then() }
        }
    }

    private func checkPhase() throws(KafkaError) {
        switch phase {
        case .active: break
        case .loading: throw KafkaError(.coordinatorLoadInProgress)
        case .ended(let code): throw KafkaError(code)
        }
    }

    // MARK: The slot's life

    /// Takes over a shard that has replayed the log.
    func activate(_ shard: Shard, at now: CoordinatorTime) -> FollowUp {
        state.withLock { state in
            let waiting = life.withLock {
                $0.phase == .loading ? exchange(&$0, with: Life(phase: .active)).waiting ?? [] : nil
            }
            guard let waiting else { return FollowUp() }
            state.shard = shard
            var followUp = carryOut(&state, now)
            followUp.answers += waiting
            return followUp
        }
    }

    /// Refuses with `code` whatever has not begun, and appends nothing more: another shard may know better by the time that this
    /// broker leads again. Does not wait for a step.
    func close(with code: ErrorCode) {
        appending.withLock { _ in life.withLock { $0.phase = .ended(code) } }
    }

    /// Closes, and gives `code` to whoever waits.
    func end(with code: ErrorCode, at now: CoordinatorTime) -> FollowUp {
        close(with: code)
        return state.withLock { state in
            state.shard.resigned(with: code)
            var followUp = carryOut(&state, now)
            followUp.deadline = nil
            state.calls = [:]
            while state.uncommitted.popDecided(below: .max) != nil {}
            // Timers and flushes may hold the slot for long; what it knew is let go.
            state.shard = blank
            followUp.answers += life.withLock { $0.waiting.take() } ?? []
            return followUp
        }
    }

    // MARK: Effects

    /// Carries out what the shard asks for, until it asks for nothing more.
    private func carryOut(_ state: inout State, _ now: CoordinatorTime) -> FollowUp {
        var followUp = FollowUp()
        carryOut(&state, now, &followUp)
        return followUp
    }

    private func carryOut(_ state: inout State, _ now: CoordinatorTime, _ followUp: inout FollowUp) {
        while case let effects = state.shard.takeEffects(), !effects.isEmpty {
            for effect in effects {
                switch effect {
                case .reply(let call, let reply):
                    if let answer = state.calls.removeValue(forKey: call) {
                        followUp.answers.append { answer(reply) }
                        state.calls.trim()
                    }
                case .write(let records, let transaction, let token):
                    var (isTorn, room) = (false, state.uncommitted.room(for: state.shard.memory.owner))
                    write(token, &state, &followUp, now) { byteCount throws(PartitionError) in
                        try log.append(records, in: transaction, now: now.wall, isTorn: &isTorn) {
                            batch, origin throws(PartitionError) in
                            // Only the first is refused: nothing may tear a write.
                            if batch.readableBytes > room { throw PartitionError(.notEnoughReplicas) }
                            (byteCount, room) = (byteCount + batch.readableBytes, .max)
                            return try whileActive { () throws(PartitionError) in
                                try log.partition.append(batch, from: origin)
                            }
                        }
                    }
                    if isTorn { followUp.isTorn = true }
                case .end(let end, let token):
                    write(token, &state, &followUp, now) { _ throws(PartitionError) in
                        try whileActive { () throws(PartitionError) in try log.partition.append(end) }
                    }
                case .resume(let owner): followUp.paused.append(owner)
                case .perform(let errand): followUp.errands.append(errand)
                }
            }
        }
        if let next = state.shard.nextDeadline, state.armed.map({ next < $0 }) ?? true {
            state.armed = next
            state.timerCount += 1
            followUp.deadline = (next, state.timerCount)
        }
    }

    /// One batch at a time: the controller's thread may wait to close the slot.
    private func whileActive(
        _ append: () throws(PartitionError) -> (end: Offset, isAcknowledged: Bool)
    ) throws(PartitionError) -> (end: Offset, isAcknowledged: Bool) {
        try appending.withLock { _ throws(PartitionError) in
            guard isActive else { throw PartitionError(.notLeaderOrFollower) }
            return try append()
        }
    }

    private func write(
        _ token: WriteToken, _ state: inout State, _ followUp: inout FollowUp, _ now: CoordinatorTime,
        _ append: (_ byteCount: inout Int) throws(PartitionError) -> (end: Offset, isAcknowledged: Bool)
    ) {
        do throws(PartitionError) {
            var byteCount = 0
            let appended = try append(&byteCount)
            if appended.isAcknowledged, state.uncommitted.isEmpty {
                state.shard.written(token, nil, at: now)
            } else {
                state.uncommitted.append(token, of: state.shard.memory.owner, end: appended.end, byteCount: byteCount)
                followUp.awaited = (max(appended.end, followUp.awaited?.end ?? 0), state.shard.memory.owner)
            }
        } catch { state.shard.written(token, error.code, at: now) }
    }
}
