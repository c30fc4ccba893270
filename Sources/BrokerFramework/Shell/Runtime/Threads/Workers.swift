internal import NIOPosix

/// The threads for everything that may block: flushing, deleting, recovering.
package final class Workers: WorkThreads {
    private struct State {
        var begunCount = 0
        var underWayCount = 0
        var waiters: [CheckedContinuation<Void, Never>] = []
    }

    private let pool: UnfairMutex<NIOThreadPool?>
    /// Gets the work while there is no pool.
    private let execute: @Sendable (@escaping @Sendable () -> Void) -> Void
    private let state = UnfairMutex(State())

    package init(count: Int) {
        pool = UnfairMutex(Self.started(count))
        execute = { $0() }
    }

    /// Leaves the work to `execute`, in place of threads of its own.
    package init(execute: @escaping @Sendable (@escaping @Sendable () -> Void) -> Void) {
        pool = UnfairMutex(nil)
        self.execute = execute
    }

    /// So many threads there are at most, whatever the configuration says: the system has only so many, and a broker that
    /// does not get one ends.
    package static let maximumCount = 1_000

    private static func started(_ count: Int) -> NIOThreadPool {
        let pool = NIOThreadPool(numberOfThreads: limited(count))
        pool.start()
        return pool
    }

    private static func limited(_ count: Int) -> Int { min(max(1, count), maximumCount) }

    /// From now on there are `count` threads. What was submitted before is still done, by the threads before.
    package func resize(to count: Int) {
        let old = pool.withLock { pool -> NIOThreadPool? in
            guard let old = pool, old.numberOfThreads != Self.limited(count) else { return nil }
            pool = Self.started(count)
            return old
        }
        old?.shutdownGracefully { _ in }
    }

    /// Runs `work` soon, on one of the threads.
    package func run(_ work: @escaping @Sendable () -> Void) {
        state.withLock { state in
            state.begunCount += 1
            state.underWayCount += 1
        }
        let finishing: @Sendable () -> Void = { [self] in
            work()
            finished()
        }
        let isTaken = pool.withLock { $0?.submit { _ in finishing() } != nil }
        if !isTaken { execute(finishing) }
    }

    private func finished() {
        let waiters = state.withLock { state -> [CheckedContinuation<Void, Never>] in
            state.underWayCount -= 1
            guard state.underWayCount == 0 else { return [] }
            return exchange(&state.waiters, with: [])
        }
        for waiter in waiters { waiter.resume() }
    }

    /// How much work was ever submitted.
    package var begunCount: Int { state.withLock { $0.begunCount } }

    /// Returns once nothing is under way.
    package func idle() async {
        await withCheckedContinuation { continuation in
            let isIdle = state.withLock { state in
                if state.underWayCount > 0 { state.waiters.append(continuation) }
                return state.underWayCount == 0
            }
            if isIdle { continuation.resume() }
        }
    }

    /// Waits for what is under way, and for what that hands in, and ends the threads. Later work is done by who brings it.
    package func stop() async {
        guard pool.withLock({ $0 != nil }) else { return }
        await idle()
        try? await pool.withLock { $0.take() }?.shutdownGracefully()
    }
}
