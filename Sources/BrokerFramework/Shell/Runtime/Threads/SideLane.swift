internal import DequeModule
internal import Synchronization

/// The way to one partition on threads where work may take its time: what is appended goes one after the other.
///
/// Safe on any thread.
package final class SideLane: Sendable {
    private struct State {
        var isWanted: Bool
        var waiting: Deque<@Sendable () -> Void> = []
        var isRunning = false
    }

    private let threads: any WorkThreads
    private let state: Mutex<State>
    /// The state's, where reading it costs nothing.
    private let inUse: Atomic<Bool>
    /// Whether appends, or other work, were given up on, and none has ended since.
    private let stuckAppends = Atomic(false)
    private let stuckOthers = Atomic(false)

    init(_ threads: any WorkThreads, isWanted: Bool) {
        self.threads = threads
        state = Mutex(State(isWanted: isWanted))
        inUse = Atomic(isWanted)
    }

    /// Whether appends must come here, or they would overtake others.
    var isInUse: Bool { inUse.load(ordering: .relaxed) }

    /// Whether plug-ins look at records from now on. What is on its way is still appended here.
    func isWanted(_ isWanted: Bool) {
        state.withLock { state in
            state.isWanted = isWanted
            inUse.store(isWanted || state.isRunning, ordering: .relaxed)
        }
    }

    /// Runs `work` soon; after those before it, if it appends.
    func run(_ use: RecordUse, _ work: @escaping @Sendable () -> Void) {
        guard use == .appending else {
            return threads.run { [self] in
                work()
                stuckOthers.store(false, ordering: .relaxed)
            }
        }
        inTurn(work)
    }

    /// Runs `work` when all before it is done.
    func inTurn(_ work: @escaping @Sendable () -> Void) {
        let starts = state.withLock { state in
            state.waiting.append(work)
            defer { state.isRunning = true }
            inUse.store(true, ordering: .relaxed)
            return !state.isRunning
        }
        if starts { threads.run { self.drain() } }
    }

    private func drain() {
        while let append = next() {
            append()
            stuckAppends.store(false, ordering: .relaxed)
        }
    }

    private func next() -> (@Sendable () -> Void)? {
        state.withLock { state in
            if let append = state.waiting.popFirst() { return append }
            state.isRunning = false
            inUse.store(state.isWanted, ordering: .relaxed)
            return nil
        }
    }

    // MARK: What does not come back

    /// Notes that work was not done in time. Until some of its kind is, more of it would only wait, too.
    func gaveUp(on use: RecordUse) {
        if use == .appending {
            stuckAppends.store(true, ordering: .relaxed)
        } else {
            stuckOthers.store(true, ordering: .relaxed)
        }
    }

    func isStuck(_ use: RecordUse) -> Bool {
        use == .appending ? stuckAppends.load(ordering: .relaxed) : stuckOthers.load(ordering: .relaxed)
    }
}
