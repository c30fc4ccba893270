/// Leaves its work to somebody else's threads, such as the one event loop of a simulation.
package final class BorrowedThreads: WorkThreads {
    private struct State {
        var begunCount = 0
        var underWayCount = 0
        var waiters: [CheckedContinuation<Void, Never>] = []
    }

    private let execute: @Sendable (@escaping @Sendable () -> Void) -> Void
    private let state = UnfairMutex(State())

    package init(execute: @escaping @Sendable (@escaping @Sendable () -> Void) -> Void) { self.execute = execute }

    package func run(_ work: @escaping @Sendable () -> Void) {
        state.withLock { state in
            state.begunCount += 1
            state.underWayCount += 1
        }
        execute { [self] in
            work()
            let waiters = state.withLock { state in
                state.underWayCount -= 1
                return state.underWayCount == 0 ? exchange(&state.waiters, with: []) : []
            }
            for waiter in waiters { waiter.resume() }
        }
    }

    /// How much work was ever submitted.
    package var begunCount: Int { state.withLock { $0.begunCount } }

    /// Returns once nothing is under way.
    package func idle() async {
        await withCheckedContinuation { continuation in
            state.withLock { state in
                if state.underWayCount > 0 { state.waiters.append(continuation) } else { continuation.resume() }
            }
        }
    }

    package func stop() {}
}
