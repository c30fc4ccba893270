package import BrokerNetwork
internal import Synchronization

/// The fetches that wait for bytes, one for a connection, so that they end with it, or with the broker.
package final class FetchPurgatory: Sendable {
    private struct State {
        var waiters: [UInt64: DelayedFetch] = [:]
        var isStopping = false
    }

    private let state = UnfairMutex(State())

    private let lastID = Atomic<UInt64>(0)

    package init() {}

    /// What no other fetch of this broker has. By their addresses they would be woken in another order in each run.
    func nextID() -> DelayedFetch.ID { lastID.wrappingAdd(1, ordering: .relaxed).newValue }

    /// Whether fetches are to be answered with what there is.
    package var isStopping: Bool { state.withLock { $0.isStopping } }

    /// How many fetches wait.
    package var count: Int { state.withLock { $0.waiters.count } }

    package func add(_ waiter: DelayedFetch, of peer: Peer) {
        let isStopping = state.withLock { state in
            state.waiters[peer.id] = waiter
            return state.isStopping
        }
        if isStopping { waiter.wakeNow() }
    }

    package func remove(of peer: Peer) { state.withLock { $0.waiters[peer.id] = nil } }

    package func disconnected(_ peer: Peer) { state.withLock { $0.waiters[peer.id] }?.abandon() }

    /// Answers every waiting fetch with what there is, and from now on every fetch at once.
    package func stop() {
        let waiters = state.withLock { state in
            state.isStopping = true
            return Array(state.waiters.values)
        }
        for waiter in waiters { waiter.wakeNow() }
    }
}
