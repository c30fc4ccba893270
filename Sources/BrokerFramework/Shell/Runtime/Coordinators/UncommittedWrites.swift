package import BrokerCoordinators
package import BrokerModel
internal import BrokerPrimitives
internal import BrokerWorld
internal import DequeModule

/// The writes of a shard that lie in its log and are not committed yet, in the order in which they lie there.
///
/// They count in that order, too, in whichever order the news come: otherwise the shard would remember something else than
/// whoever loads its log.
package struct UncommittedWrites: Sendable {
    private var writes: Deque<(end: Offset, token: WriteToken, owner: String, byteCount: Int)> = []
    private let totals: Totals
    private var byteCount = 0

    /// The bytes of each owner in all shards of a coordinator: they have one way to the followers.
    package final class Totals: Sendable {
        fileprivate let byteCounts = UnfairMutex<[String: Int]>([:])
    }

    package init(_ totals: Totals) { self.totals = totals }

    package var isEmpty: Bool { writes.isEmpty }

    /// The largest write that an owner may begin: hundreds of owners together are far ahead, too.
    package func room(for owner: String) -> Int { byteCount > 32 << 20 && !owner.isEmpty ? 64 << 10 : .max }

    /// Whether an owner is to wait for the followers: a small request can write megabytes, and all others' writes lie behind them.
    package func isFarAhead(_ owner: String) -> Bool {
        !owner.isEmpty && totals.byteCounts.withLock { $0[owner, default: 0] } > min(8 << 20, room(for: owner))
    }

    /// Notes a write that ends before `end`.
    package mutating func append(_ token: WriteToken, of owner: String, end: Offset, byteCount: Int) {
        writes.append((end, token, owner, byteCount))
        totals.byteCounts.withLock { $0.add(byteCount, to: owner) }
        self.byteCount += byteCount
    }

    /// Whether everything below `end` is committed is known: answers the writes that are decided by that.
    package mutating func decided(below end: Offset) -> [(token: WriteToken, owner: String)] {
        let decided: Array = writes.prefix { $0.end <= end }
        writes.removeFirst(decided.count)
        totals.byteCounts.withLock { for write in decided { $0.add(-write.byteCount, to: write.owner) } }
        byteCount = decided.reduce(byteCount) { $0 - $1.byteCount }
        return decided.map { ($0.token, $0.owner) }
    }
}
