package import NIOCore
internal import Synchronization

/// A fetch that waits for bytes to arrive on any of its partitions.
///
/// It hangs on them and counts what is appended; so waiting costs what arrives, not how much is waited for.
package final class DelayedFetch: Identifiable, Sendable {
    private struct State {
        var missing: Int
        var isWoken = false
        var isAbandoned = false
        var isHurried = false
    }

    package let id: UInt64
    private let state: Mutex<State>
    private let eventLoop: any EventLoop
    private let wake: @Sendable () -> Void

    /// - Parameters:
    ///   - missing: how many bytes must be appended before the fetch is looked at again.
    ///   - wake: called once, on `eventLoop`.
    package init(id: UInt64, missing: Int, eventLoop: any EventLoop, wake: @escaping @Sendable () -> Void) {
        self.id = id
        state = Mutex(State(missing: missing))
        self.eventLoop = eventLoop
        self.wake = wake
    }

    /// Bytes were appended to one of the partitions.
    package func appended(_ byteCount: Int) { notice { $0.missing -= byteCount } }

    /// Wakes the fetch at once, unless it was woken before: its time is over, or a partition has changed.
    package func wakeNow() { notice { $0.missing = 0 } }

    /// There is news that is no record: the fetch is to be answered with what there is.
    func hurry() { notice { ($0.missing, $0.isHurried) = (0, true) } }

    var isHurried: Bool { state.withLock { $0.isHurried } }

    /// The connection has gone: wakes the fetch so that it lets go of everything.
    package func abandon() {
        state.withLock { $0.isAbandoned = true }
        wakeNow()
    }

    /// Whether there is nobody left to answer.
    package var isAbandoned: Bool { state.withLock { $0.isAbandoned } }

    private func notice(_ change: (inout State) -> Void) {
        let wakes = state.withLock { state in
            guard !state.isWoken else { return false }
            change(&state)
            state.isWoken = state.missing <= 0
            return state.isWoken
        }
        // Also on the loop itself: the append that wakes the fetch is answered first.
        if wakes { eventLoop.execute(wake) }
    }
}
