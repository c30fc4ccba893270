import BrokerReplication
import NIOCore
import Synchronization

/// A fetch session, which is in use by at most one connection at a time. Safe on any thread.
///
/// A follower's partitions sleep while nothing happens to them, so that a fetch costs what has changed, not how much is followed.
final class SharedFetchSession: Sendable {
    /// Hangs on a partition that sleeps, for as long as somebody holds it.
    private final class Alarm: Sendable {
        let partition: Partition
        let waiter: DelayedFetch

        init(_ waiter: DelayedFetch, on partition: Partition) { (self.waiter, self.partition) = (waiter, partition) }

        deinit { partition.remove(waiter) }
    }

    private struct State {
        var session: FetchSession
        var alarms: [FetchSession.Key: Alarm] = [:]
        /// The fetch that waits.
        weak var waiter: DelayedFetch?
    }

    private let state: Mutex<State>
    /// The connection whose fetch has no answer yet. Another one may go on after that: each that waits holds all of the session.
    private let user: Atomic<UInt64>
    private static let nobody = UInt64.max

    init(_ session: FetchSession, of peer: UInt64) {
        state = Mutex(State(session: session))
        user = Atomic(peer)
    }

    func use(by peer: UInt64) -> Bool {
        let (isFree, last) = user.compareExchange(expected: Self.nobody, desired: peer, ordering: .relaxed)
        return isFree || last == peer
    }

    func answered() { user.store(Self.nobody, ordering: .relaxed) }

    func withSession<Result: Sendable, Failure>(_ body: (inout FetchSession) throws(Failure) -> Result) throws(Failure)
        -> Result
    {
        try state.withLock { state throws(Failure) in try body(&state.session) }
    }

    /// Lets a partition sleep until something happens there that would end the wait of a follower's fetch.
    func letSleep(_ key: FetchSession.Key, _ seen: FetchedPartition, in parked: FetchPurgatory, on loop: any EventLoop)
    {
        state.withLock { state in
            state.session.setAsleep(true, key)
            guard state.alarms[key] == nil else { return }
            let waiter = DelayedFetch(id: parked.nextID(), missing: 1, eventLoop: loop) { [weak self] in self?.wake(key)
            }
            state.alarms[key] = Alarm(waiter, on: seen.partition)
            seen.partition.add(waiter, thatSaw: seen.awaitedEnd, isFollower: true)
        }
    }

    private func wake(_ key: FetchSession.Key) {
        let waiter = state.withLock { state in
            state.alarms[key] = nil
            return state.session.setAsleep(false, key) ? state.waiter : nil
        }
        waiter?.hurry()
    }

    /// Ends the wait of a fetch once more partitions are awake than it waits on.
    func add(_ waiter: DelayedFetch, waitingOn count: Int) {
        let awakeCount = state.withLock { state in
            state.waiter = waiter
            return state.session.awakeCount
        }
        if awakeCount > count { waiter.hurry() }
    }
}
