import BrokerMetadata
import BrokerModel
import BrokerReplication
import BrokerWorld
import NIOCore
import Synchronization

/// Lets other brokers lead what this one leads before it stops, so that no producer notices more than a moment: what it has
/// taken is with them by then, however little its producers asked for, and it goes on answering until clients know whom to turn to.
///
/// The lead may also be taken from a process that stands still. When that goes on, it takes no records until it can have heard of
/// it: with `acks=1` all that has gathered in its sockets would be acknowledged, and cut off a moment later.
package final class Handover: Sendable {
    private struct State {
        var held: [@Sendable () -> Void] = []
        var beat: Timers.Timer?
        /// When a process that stood still has had time to hear who leads, in monotonic nanoseconds.
        var doubtsUntil = Int64.min
    }

    private let state = Mutex(State())
    /// Requests that come from then on wait, in monotonic nanoseconds. Changed under the lock.
    private let holdsFrom = Atomic(Int64.max)

    /// Whether a request that came at `time` may append nothing now; then `later` is called when that is over.
    func holds(_ time: Int64, _ later: @autoclosure () -> @Sendable () -> Void) -> Bool {
        guard time >= holdsFrom.load(ordering: .relaxed) else { return false }
        return state.withLock { state in
            guard time >= holdsFrom.load(ordering: .relaxed) else { return false }
            state.held.append(later())
            return true
        }
    }

    /// Notices from now on when the process has stood still, or one of its loops, until ``run(_:on:leave:)``.
    func watch(_ partitions: ReplicaManager, on loops: any EventLoopGroup) {
        let (timers, loops) = (partitions.timers, Array(loops.makeIterator()))
        let beat = timers.every(milliseconds: AnswerPulse.intervalMilliseconds) { [self, weak partitions] in
            guard partitions?.hasSuccessors == true else { return letGo { $0.beat == nil ? nil : .max } }
            let round = Gathering((), left: loops.count)
            for loop in loops {
                loop.execute { if round.settle({ _ in }) != nil { self.renew(timers) } }
            }
        }
        state.withLock { $0.beat = beat }
    }

    private func renew(_ timers: Timers) {
        letGo { state in
            guard state.beat != nil else { return nil }
            let (now, due) = (timers.now(), holdsFrom.load(ordering: .relaxed))
            if now >= due, state.doubtsUntil < due {
                state.doubtsUntil = timers.deadline(afterMilliseconds: Self.doubt)
            }
            return now < state.doubtsUntil ? nil : timers.deadline(afterMilliseconds: AnswerPulse.shortestSilence)
        }
    }

    /// - Parameter leave: tells the cluster that this broker goes; returns when others lead.
    func run(_ partitions: ReplicaManager, on loops: any EventLoopGroup, leave: () async -> Void) async {
        let timers = partitions.timers
        state.withLock { $0.beat.take() }?.cancel()
        guard partitions.hasSuccessors else { return letGo() }
        state.withLock { _ in holdsFrom.store(.min, ordering: .sequentiallyConsistent) }
        let patience = timers.schedule(afterMilliseconds: Self.longestHold) { [self] in letGo() }
        // What was on its way into a log is in it, or in its lane, when each loop has come round.
        for loop in loops.makeIterator() { try? await loop.submit {}.get() }
        await partitions.wait(while: \.awaitsFollowers, atMost: Self.longestHold / 2)
        await leave()
        // The cluster may know before this broker does.
        await partitions.wait(while: \.hasSuccessor, atMost: Self.longestHold / 2)
        patience.cancel()
        letGo()
        await timers.pause(milliseconds: Self.farewell)
    }

    /// - Parameter next: from when requests are held again; nil to go on holding them.
    private func letGo(until next: (inout State) -> Int64? = { _ in .max }) {
        let held = state.withLock { state -> [@Sendable () -> Void] in
            guard let time = next(&state) else { return [] }
            holdsFrom.store(time, ordering: .relaxed)
            return exchange(&state.held, with: [])
        }
        for request in held { request() }
    }

    /// How long it takes to catch up with the metadata after standing still, in milliseconds.
    private static let doubt: Int64 = 900
    /// How long producers may be kept waiting, in milliseconds. It takes a few, if everybody is well.
    private static let longestHold: Int64 = 500
    /// So long clients at work have time to ask once more, in milliseconds. Of a connection that ends librdkafka does not
    /// learn who leads now; it looks for that half a second later.
    private static let farewell: Int64 = 100
}

extension ReplicaManager {
    /// Whether another broker is there that could lead something.
    fileprivate var hasSuccessors: Bool { metadata.image.liveBrokers.contains { $0.id != nodeID } }

    fileprivate func wait(while condition: (Partition) -> Bool, atMost milliseconds: Int64) async {
        let deadline = timers.deadline(afterMilliseconds: milliseconds)
        while timers.now() < deadline, all.contains(where: condition) { await timers.pause(milliseconds: 2) }
    }
}

extension Partition {
    /// Whether others that are in sync do not have all that this leader has taken.
    fileprivate var awaitsFollowers: Bool {
        lane.isRunning || state.withLock { $0.replica.role == .leader && $0.replica.highWatermark < $0.replica.logEnd }
    }

    /// Whether this broker leads it, and another could.
    fileprivate var hasSuccessor: Bool {
        state.withLock { $0.replica.role == .leader && $0.replica.partition.isr.count > 1 }
    }
}
