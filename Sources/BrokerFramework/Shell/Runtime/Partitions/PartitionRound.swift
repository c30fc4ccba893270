package import BrokerWorld
internal import Synchronization

/// Puts the parts of a request to their partitions, each where that may be touched, and gathers what they answer.
///
/// As a rule all answer at once, on this thread. Those that are asked on other threads hold up the rest for ten seconds at
/// most, and once: a partition that does not answer is not asked again until it does. Appends that no plug-in can hold up
/// have as long as clients wait, since what is given up on while it is appended is sent again.
package struct PartitionRound<Answers: PartitionAnswers>: Sendable {
    package var answers: Answers
    /// How much work may still be done on this thread, counted in decompressed bytes.
    var room: Int
    private var visits: [Visit<Answers>] = []

    package init(_ answers: Answers, room: Int = .max) {
        self.answers = answers
        self.room = room
    }

    /// Puts work to a partition.
    ///
    /// - Parameter find: says what, and to which; its error is the answer.
    package mutating func ask(
        for position: Answers.Position, _ find: () throws(PartitionError) -> (work: Answers.Work, place: PartitionPlace)
    ) {
        do throws(PartitionError) {
            let (work, place) = try find()
            if let result = place.attempt(work, room: &room) {
                answers.note(result, at: position)
            } else {
                visits.append(Visit(work, to: place, for: position))
            }
        } catch { answers.note(.failure(error), at: position) }
    }

    /// Whether all answers are there.
    package var isComplete: Bool { visits.isEmpty }

    /// Asks none of those that have not answered at once.
    mutating func giveUp() {
        for visit in exchange(&visits, with: []) { answers.note(.failure(.stuck), at: visit.position) }
    }

    /// Calls `then` once, with all answers: at once on this thread if they are there, or later on any.
    package func finish(_ timers: Timers, for payer: (any Payer)? = nil, then: @escaping @Sendable (Answers) -> Void) {
        if isComplete { return then(answers) }
        let gathering = Gathering(answers, left: visits.count)
        let timer = timers.schedule(afterMilliseconds: visits.allSatisfy(\.isOnlySlow) ? 60_000 : 10_000) {
            [visits] in
            for visit in visits where visit.giveUp() {
                if let all = gathering.settle({ $0.note(.failure(.stuck), at: visit.position) }) { then(all) }
            }
        }
        for visit in visits {
            visit.run(for: gathering, payer) { result in
                guard let all = gathering.settle({ $0.note(result, at: visit.position) }) else { return }
                timer.cancel()
                then(all)
            }
        }
    }
}

/// What is put together from the answers of several partitions.
package protocol PartitionAnswers: Sendable {
    associatedtype Work: PartitionWork
    /// Where in the request a partition is named.
    associatedtype Position: Sendable = RequestPosition

    mutating func note(_ result: consuming Result<Work.Answer, PartitionError>, at position: Position)

    /// Fits work that has waited for its turn to what others have answered meanwhile.
    func fit(_ work: inout Work, at position: Position)
}

extension PartitionAnswers {
    package func fit(_ work: inout Work, at position: Position) {}
}

/// The answer of a round that asks one partition.
struct OneAnswer<Work: PartitionWork>: PartitionAnswers {
    var result = Result<Work.Answer, PartitionError>.failure(.stuck)

    mutating func note(_ result: Result<Work.Answer, PartitionError>, at position: Void) { self.result = result }
}

/// Where a partition is in a request that names partitions by topic.
package struct RequestPosition: Sendable {
    package var topic: Int
    package var partition: Int
}

/// Work on its way to a partition that is touched on other threads.
private final class Visit<Answers: PartitionAnswers>: Sendable {
    typealias Done = @Sendable (Result<Answers.Work.Answer, PartitionError>) -> Void

    private struct State {
        /// Nil once it has begun, or was given up.
        var work: Answers.Work?
        /// Nil once it is over: what is given up stays in its queue, and must not keep its request.
        var asker: (gathering: Gathering<Answers>, done: Done)?
    }

    let position: Answers.Position
    private let place: PartitionPlace
    private let use: RecordUse
    private let state: Mutex<State>

    init(_ work: Answers.Work, to place: PartitionPlace, for position: Answers.Position) {
        self.position = position
        self.place = place
        use = work.use
        state = Mutex(State(work: work))
    }

    /// Whether it may take long, but calls no plug-in that may be stuck.
    var isOnlySlow: Bool {
        if use == .appending || use == .lookingInside, case .here(let partition) = place {
            !partition.settings.plugins.seeRecords
        } else {
            false
        }
    }

    /// - Parameter done: called once, on any thread, unless the visit is given up.
    func run(for gathering: Gathering<Answers>, _ payer: (any Payer)?, _ done: @escaping Done) {
        state.withLock { if $0.work != nil { $0.asker = (gathering, done) } }
        place.run(for: use, of: payer?.owner) { [self] partition in
            guard case (var work?, let gathering?) = state.withLock({ ($0.work.take(), $0.asker?.gathering) }) else {
                return
            }
            gathering.peek { $0.fit(&work, at: position) }
            var result = Result<Answers.Work.Answer, PartitionError>.failure(.stuck)
            func carryOut() {
                result = Result { () throws(PartitionError) in
                    var room = Int.max
                    return try work.carryOut(on: try partition.get(), room: &room)
                }
            }
            if let payer { payer.pay(for: carryOut) } else { carryOut() }
            end().asker?.done(result)
        }
    }

    /// Answers whether it was still under way. What has not begun never will.
    func giveUp() -> Bool {
        guard case let was = end(), was.work != nil || was.asker != nil else { return false }
        place.gaveUp(on: use)
        return true
    }

    private func end() -> State { state.withLock { exchange(&$0, with: State()) } }
}
