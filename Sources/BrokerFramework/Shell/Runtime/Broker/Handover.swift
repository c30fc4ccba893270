import BrokerMetadata
import BrokerModel
import BrokerReplication
import BrokerWorld
import NIOCore
import Synchronization

/// Lets other brokers lead what this one leads before it stops, so that no producer notices more than a moment: what it has
/// taken is with them by then, however little its producers asked for, and it goes on answering until clients know whom to turn to.
package final class Handover: Sendable {
    private let held = Mutex<[@Sendable () -> Void]>([])
    /// Changed under the lock.
    private let isHolding = Atomic(false)

    /// Whether a request may append nothing now; then `later` is called when that is over.
    func holds(_ later: @autoclosure () -> @Sendable () -> Void) -> Bool {
        guard isHolding.load(ordering: .relaxed) else { return false }
        return held.withLock { held in
            guard isHolding.load(ordering: .relaxed) else { return false }
            held.append(later())
            return true
        }
    }

    /// - Parameter leave: tells the cluster that this broker goes; returns when others lead.
    func run(_ partitions: ReplicaManager, on loops: any EventLoopGroup, leave: () async -> Void) async {
        let timers = partitions.timers
        guard partitions.hasSuccessors else { return }
        held.withLock { _ in isHolding.store(true, ordering: .sequentiallyConsistent) }
        // Where nodes are far apart, producers go on before it is over.
        partitions.standstill.doubtForGood()
        let patience = timers.schedule(afterMilliseconds: Self.longestHold) { [self] in letGo() }
        // What was on its way into a log is in it, or in its lane, when each loop has come round.
        for loop in loops.makeIterator() { try? await loop.submit {}.get() }
        // Briefly for all: the controller may take a follower for in sync before this broker does.
        await partitions.wait(
            while: { $0.lane.isRunning || $0.awaitsFollowers(below: .max) }, atMost: Self.longestHold / 2)
        let ends = Dictionary(
            partitions.all.map { ($0.topic, $0.state.withLock { $0.replica.logEnd }) }, uniquingKeysWith: min)
        await partitions.wait(
            while: { $0.hasSuccessor && $0.awaitsFollowers(below: ends[$0.topic] ?? 0) }, atMost: Self.longestCopying)
        await leave()
        // The cluster may know before this broker does.
        await partitions.wait(while: \.hasSuccessor, atMost: Self.longestHold / 2)
        patience.cancel()
        letGo()
        await timers.pause(milliseconds: Self.farewell)
    }

    private func letGo() {
        let requests = held.withLock { held in
            isHolding.store(false, ordering: .relaxed)
            return exchange(&held, with: [])
        }
        for request in requests { request() }
    }

    /// How long producers may be kept waiting, in milliseconds. It takes a few, if everybody is well.
    private static let longestHold: Int64 = 500
    /// How long followers may take to get what was acknowledged without them, in milliseconds.
    private static let longestCopying: Int64 = 3000
    /// So long clients at work have time to ask once more, in milliseconds. Of a connection that ends librdkafka does not
    /// learn who leads now; it looks for that half a second later.
    private static let farewell: Int64 = 100
}

extension ReplicaManager {
    /// Whether another broker is there that could lead something.
    var hasSuccessors: Bool { metadata.image.liveBrokers.contains { $0.id != nodeID } }

    fileprivate func wait(while condition: (Partition) -> Bool, atMost milliseconds: Int64) async {
        let deadline = timers.deadline(afterMilliseconds: milliseconds)
        while timers.now() < deadline, all.contains(where: condition) { await timers.pause(milliseconds: 2) }
    }
}

extension Partition {
    /// Whether others that are in sync do not have all that this leader has taken before `end`.
    fileprivate func awaitsFollowers(below end: Offset) -> Bool {
        state.withLock { $0.replica.role == .leader && !$0.replica.isCopied(below: min(end, $0.replica.logEnd)) }
    }

    /// Whether this broker leads it, and another could.
    fileprivate var hasSuccessor: Bool {
        state.withLock { $0.replica.role == .leader && $0.replica.partition.isr.count > 1 }
    }
}
