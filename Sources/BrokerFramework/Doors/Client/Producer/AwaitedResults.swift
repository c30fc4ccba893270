import Synchronization

/// Results that come in any order, for one who waits for all of them.
final class AwaitedResults<Value: Sendable>: Sendable {
    private struct State {
        var values: [Value?] = []
        var missingCount = 0
        var waiter: CheckedContinuation<Void, Never>?
    }

    private let state = Mutex(State())

    /// Makes room for one more; answers where to put it.
    func expect() -> Int {
        state.withLock { state in
            state.values.append(nil)
            state.missingCount += 1
            return state.values.count - 1
        }
    }

    /// Puts in what was expected, once.
    func put(_ value: Value, at index: Int) {
        let waiter = state.withLock { state -> CheckedContinuation<Void, Never>? in
            state.values[index] = value
            state.missingCount -= 1
            return state.missingCount == 0 ? state.waiter.take() : nil
        }
        waiter?.resume()
    }

    /// All, in the order they were expected in, once they are there. To be asked for once, and last.
    func all() async -> [Value] {
        await withCheckedContinuation { continuation in
            let isComplete = state.withLock { state in
                if state.missingCount > 0 { state.waiter = continuation }
                return state.missingCount == 0
            }
            if isComplete { continuation.resume() }
        }
        return state.withLock { $0.values.compactMap { $0 } }
    }
}
