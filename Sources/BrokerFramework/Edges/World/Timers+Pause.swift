internal import Synchronization

extension Timers {
    /// Returns after so many milliseconds, at least one, or as soon as the task is cancelled.
    package func pause(milliseconds: Int64) async {
        let pause = Pause()
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                pause.begin(continuation, schedule(afterMilliseconds: max(1, milliseconds)) { pause.end() })
            }
        } onCancel: {
            pause.end()
        }
    }
}

/// One wait that ends once, whichever of its two ends comes first.
private final class Pause: Sendable {
    private struct State {
        var continuation: CheckedContinuation<Void, Never>?
        var timer: Timers.Timer?
        var isOver = false
    }

    private let state = Mutex(State())

    func begin(_ continuation: CheckedContinuation<Void, Never>, _ timer: Timers.Timer) {
        let isOver = state.withLock { state in
            if !state.isOver { (state.continuation, state.timer) = (continuation, timer) }
            return state.isOver
        }
        guard isOver else { return }
        timer.cancel()
        continuation.resume()
    }

    func end() {
        let (continuation, timer) = state.withLock { state in
            state.isOver = true
            return (state.continuation.take(), state.timer.take())
        }
        timer?.cancel()
        continuation?.resume()
    }
}
