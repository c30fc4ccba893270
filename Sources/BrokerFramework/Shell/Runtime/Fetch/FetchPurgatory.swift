package import BrokerNetwork
internal import Synchronization

/// The fetches that wait for bytes, by connection, so that they end with it, or with the broker.
package final class FetchPurgatory: Sendable {
    private struct State {
        var waiters: [UInt64: [DelayedFetch.ID: DelayedFetch]] = [:]
        var isStopping = false
    }

    private let state = Mutex(State())

    private let lastID = Atomic<UInt64>(0)

    package init() {}

    /// What no other fetch of this broker has. By their addresses they would be woken in another order in each run.
    func nextID() -> DelayedFetch.ID { lastID.wrappingAdd(1, ordering: .relaxed).newValue }

    /// Whether fetches are to be answered with what there is.
    package var isStopping: Bool { state.withLock { $0.isStopping } }

    /// How many fetches wait.
    package var count: Int { state.withLock { $0.waiters.values.reduce(0) { $0 + $1.count } } }

    /// - Returns: how many fetches of the connection wait now.
    @discardableResult
    package func add(_ waiter: DelayedFetch, of peer: Peer) -> Int {
        let (isStopping, count) = state.withLock { state in
            state.waiters[peer.id, default: [:]][waiter.id] = waiter
            return (state.isStopping, state.waiters[peer.id]?.count ?? 0)
        }
        if isStopping { waiter.wakeNow() }
        return count
    }

    package func remove(_ waiter: DelayedFetch, of peer: Peer) {
        state.withLock { state in
            state.waiters[peer.id]?[waiter.id] = nil
            if state.waiters[peer.id]?.isEmpty == true { state.waiters[peer.id] = nil }
        }
    }

    package func disconnected(_ peer: Peer) {
        let waiters = state.withLock { $0.waiters[peer.id] }
        for waiter in (waiters ?? [:]).values { waiter.abandon() }
    }

    /// Answers every waiting fetch with what there is, and from now on every fetch at once.
    package func stop() {
        let waiters = state.withLock { state in
            state.isStopping = true
            return state.waiters.values.flatMap(\.values)
        }
        for waiter in waiters { waiter.wakeNow() }
    }
}
