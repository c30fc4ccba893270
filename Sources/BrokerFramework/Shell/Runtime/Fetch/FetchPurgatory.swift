internal import BrokerNetwork
internal import Synchronization

/// The fetches that wait for bytes, one for a connection, so that they end with it, or with the broker.
final class FetchPurgatory: Sendable {
    private struct State {
        var waiters: [UInt64: (fetch: DelayedFetch, width: Int)] = [:]
        var width = 0
        var isStopping = false
    }

    private let state = UnfairMutex(State())
    private let lastID = Atomic<UInt64>(0)

    /// What no other fetch of this broker has. By their addresses they would be woken in another order in each run.
    func nextID() -> DelayedFetch.ID { lastID.wrappingAdd(1, ordering: .relaxed).newValue }

    /// Whether fetches are to be answered with what there is.
    var isStopping: Bool { state.withLock { $0.isStopping } }

    /// How many fetches wait.
    var count: Int { state.withLock { $0.waiters.count } }

    /// So many partitions may be waited for in all, at some hundred bytes each. Beyond that only narrow fetches wait.
    private static let (maximumWidth, narrowWidth) = (2_000_000, 1000)

    /// - Parameter width: for how many partitions it waits; not those that sleep in a follower's session.
    func add(_ waiter: DelayedFetch, of peer: Peer, width: Int) {
        let mayWait = state.withLock { state in
            state.width += width - (state.waiters.updateValue((waiter, width), forKey: peer.id)?.width ?? 0)
            return !state.isStopping && (width <= Self.narrowWidth || state.width <= Self.maximumWidth)
        }
        if !mayWait { waiter.hurry() }
    }

    func remove(of peer: Peer) {
        state.withLock { $0.width -= $0.waiters.removeValue(forKey: peer.id)?.width ?? 0 }
    }

    func disconnected(_ peer: Peer) { state.withLock { $0.waiters[peer.id]?.fetch }?.abandon() }

    /// Answers every waiting fetch with what there is, and from now on every fetch at once.
    func stop() {
        let waiters = state.withLock { state in
            state.isStopping = true
            return state.waiters.values.map(\.fetch)
        }
        for waiter in waiters { waiter.wakeNow() }
    }
}
