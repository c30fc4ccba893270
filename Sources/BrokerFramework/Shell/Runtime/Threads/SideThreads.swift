internal import BrokerWorld
internal import DequeModule
internal import NIOPosix

/// Threads for what may take its time, plug-ins above all; each is made when it is needed.
///
/// A thread that a plug-in holds up is replaced, so that it holds up nobody else. What goes first has one more than all the rest.
package final class SideThreads: WorkThreads {
    private struct State {
        /// All there are, each a thread, and those of them that do nothing.
        var threads: [NIOThreadPool] = []
        var idle: [NIOThreadPool] = []
        var queue: Deque<@Sendable () -> Void> = []
        /// What clients want. Each owner in here has one place in the queue, or one runner that came from there.
        var owned: [String: Deque<@Sendable () -> Void>] = [:]
        /// What other nodes ask for, and how many runners are busy with such.
        var firstQueue: Deque<@Sendable () -> Void> = []
        var firstCount = 0
        /// What takes long, and how many runners are busy with such.
        var longQueue: Deque<@Sendable () -> Void> = []
        var longCount = 0
        /// How many are busy with that, or for an owner that has one already. Neither keeps anybody from a turn.
        var extraCount = 0
        var runnerCount = 0
        /// So many work at a time.
        var runnerLimit: Int
        /// How many runners are held up and do not count.
        var stuckCount = 0
        var begunCount = 0
        var waiters: [CheckedContinuation<Void, Never>] = []
        var isStopped = false
    }

    /// So many may be held up beside those who work.
    private static let stuckLimit = 28
    /// Of those who work, so many do what takes long.
    private static let longLimit = 2
    private let state: UnfairMutex<State>

    package init(count: Int = 4) { state = UnfairMutex(State(runnerLimit: count)) }

    /// From the next work on, so many work at a time.
    func resize(to count: Int) { state.withLock { $0.runnerLimit = count } }

    /// Runs `work` soon, on one of the threads; at once if they have ended.
    package func run(_ work: @escaping @Sendable () -> Void) { add(work, to: \.queue) }

    package func run(for owner: String, _ work: @escaping @Sendable () -> Void) {
        let hasPlace = state.withLock { state -> Bool? in
            guard !state.isStopped else { return nil }
            let hasPlace = state.owned[owner] != nil
            state.owned[owner, default: []].append(work)
            if hasPlace {
                state.begunCount += 1
                addRunnerIfThereIsRoom(&state)
            }
            return hasPlace
        }
        if hasPlace == nil { run(work) } else if hasPlace == false { takeTurn(of: owner) }
    }

    /// The next turn is waited for when this one is over: whose work is costly gets more threads only while nobody else wants them.
    private func takeTurn(of owner: String) {
        let queued = now()
        run { [self] in
            let begun = now()
            let end = begun + TurnsByName.allowance(waited: begun - queued, among: state.withLock { $0.owned.count })
            while let work = state.withLock({ $0.owned[owner]?.popFirst() }) {
                work()
                if now() >= end { break }
            }
            let hasMore = state.withLock { state in
                if state.owned[owner]?.isEmpty == true { state.owned[owner] = nil }
                return state.owned[owner] != nil
            }
            if hasMore { takeTurn(of: owner) }
        }
    }

    @Sendable package func now() -> Int64 { World.system.monotonicNanoseconds() }

    package func runFirst(_ work: @escaping @Sendable () -> Void) { add(work, to: \.firstQueue) }

    package func runLong(_ work: @escaping @Sendable () -> Void) { add(work, to: \.longQueue) }

    private func add(
        _ work: @escaping @Sendable () -> Void, to queue: WritableKeyPath<State, Deque<@Sendable () -> Void>>
    ) {
        let isStopped = state.withLock { state in
            // A runner that is left goes on: a lane that did its next work at once would overflow the stack.
            if state.isStopped, state.runnerCount <= state.stuckCount { return true }
            state.begunCount += 1
            state[keyPath: queue].append(work)
            addRunnerIfThereIsRoom(&state)
            return false
        }
        if isStopped { work() }
    }

    /// So many of the threads are held up now.
    package func setStuckCount(_ count: Int) {
        state.withLock { state in
            state.stuckCount = min(count, Self.stuckLimit)
            let waitingCount = state.firstQueue.count + state.queue.count + state.longQueue.count + state.owned.count
            for _ in 0..<waitingCount { addRunnerIfThereIsRoom(&state) }
        }
    }

    /// Runs `work` soon on every thread there is.
    package func runOnEach(_ work: @escaping @Sendable () -> Void) {
        for thread in state.withLock({ $0.threads }) { thread.submit { _ in work() } }
    }

    private func addRunnerIfThereIsRoom(_ state: inout State) {
        let spare = (state.firstQueue.isEmpty ? 0 : 1) + state.extraCount
        guard !state.isStopped, state.runnerCount < state.runnerLimit + state.stuckCount + spare else { return }
        state.runnerCount += 1
        let thread = state.idle.popLast() ?? Self.start(&state)
        thread.submit { _ in self.work(on: thread) }
    }

    private static func start(_ state: inout State) -> NIOThreadPool {
        let thread = NIOThreadPool(numberOfThreads: 1)
        thread.start()
        state.threads.append(thread)
        return thread
    }

    private func work(on thread: NIOThreadPool) {
        var kind = Kind.usual
        while let work = next(for: thread, &kind) { work() }
    }

    private enum Kind { case usual, first, long, further }

    /// - Parameter kind: of what the runner has done, and then of what it gets.
    private func next(for thread: NIOThreadPool, _ kind: inout Kind) -> (@Sendable () -> Void)? {
        var waiters: [CheckedContinuation<Void, Never>] = []
        defer { for waiter in waiters { waiter.resume() } }
        return state.withLock { state in
            if kind == .first { state.firstCount -= 1 } else if kind == .long { state.longCount -= 1 }
            if kind == .long || kind == .further { state.extraCount -= 1 }
            // The last runner is for other nodes, unless one is at their work already.
            let room = state.runnerLimit + state.stuckCount - (state.runnerCount - state.firstCount)
            let isSpare = room + state.extraCount < 0
            if !isSpare, state.longCount < Self.longLimit + state.stuckCount, let work = state.longQueue.popFirst() {
                (state.longCount, state.extraCount, kind) = (state.longCount + 1, state.extraCount + 1, .long)
                if !state.queue.isEmpty || !state.firstQueue.isEmpty { addRunnerIfThereIsRoom(&state) }
                return work
            }
            // Clients can make other nodes ask for much, so those do not get all threads either.
            if isSpare || state.firstCount < state.runnerLimit - 1 || state.queue.isEmpty,
                let work = state.firstQueue.popFirst()
            {
                (state.firstCount, kind) = (state.firstCount + 1, .first)
                return work
            }
            kind = .usual
            if !isSpare, let work = state.queue.popFirst() { return work }
            if room > 0, let index = state.owned.firstIndex(where: { !$1.isEmpty }) {
                (state.extraCount, kind) = (state.extraCount + 1, .further)
                return state.owned.values[index].popFirst()
            }
            state.runnerCount -= 1
            state.idle.append(thread)
            if state.runnerCount == 0 { swap(&waiters, &state.waiters) }
            return nil
        }
    }

    /// How much work was ever begun.
    package var begunCount: Int { state.withLock { $0.begunCount } }

    /// Returns once nothing is under way.
    package func idle() async {
        await withCheckedContinuation { continuation in
            state.withLock { if $0.runnerCount > 0 { $0.waiters.append(continuation) } else { continuation.resume() } }
        }
    }

    /// Ends the threads; those that are at work end by themselves.
    package func stop() async {
        let threads = state.withLock { state in
            state.isStopped = true
            return state.threads
        }
        for thread in threads { thread.shutdownGracefully { _ in } }
    }
}
