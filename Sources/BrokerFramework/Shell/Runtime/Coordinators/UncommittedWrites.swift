package import BrokerCoordinators
package import BrokerModel
internal import BrokerPrimitives
internal import DequeModule

/// The writes of a shard that lie in its log and are not committed yet, in the order in which they lie there.
///
/// They count in that order, too, in whichever order the news come: otherwise the shard would remember something else than
/// whoever loads its log.
package struct UncommittedWrites: Sendable {
    private var writes: Deque<(end: Offset, token: WriteToken, owner: String, byteCount: Int)> = []
    private let totals: Totals

    /// The bytes in all shards of a coordinator, and each owner's: they have one way to the followers.
    package final class Totals: Sendable {
        fileprivate let byteCounts = UnfairMutex<(all: Int, each: [String: Int])>((0, [:]))
    }

    package init(_ totals: Totals) { self.totals = totals }

    package var isEmpty: Bool { writes.isEmpty }

    /// The largest write that an owner may begin: dozens of owners with one write each are far ahead, too.
    package func room(for owner: String) -> Int {
        totals.byteCounts.withLock { $0.all } > 16 << 20 && !owner.isEmpty ? 64 << 10 : .max
    }

    /// Whether an owner is to wait for the followers: a small request can write megabytes, and all others' writes lie behind them.
    package func isFarAhead(_ owner: String) -> Bool {
        !owner.isEmpty
            && totals.byteCounts.withLock { $0.all > 8 << 20 && $0.each[owner, default: 0] * $0.each.count > 8 << 20 }
    }

    /// Notes a write that ends before `end`.
    package mutating func append(_ token: WriteToken, of owner: String, end: Offset, byteCount: Int) {
        writes.append((end, token, owner, byteCount))
        count(byteCount, for: owner)
    }

    /// Whether everything below `end` is committed is known: takes the first write that is decided by that.
    package mutating func popDecided(below end: Offset) -> (token: WriteToken, owner: String)? {
        guard let first = writes.first, first.end <= end else { return nil }
        count(-writes.removeFirst().byteCount, for: first.owner)
        return (first.token, first.owner)
    }

    private func count(_ byteCount: Int, for owner: String) {
        totals.byteCounts.withLock {
            $0.all += byteCount
            $0.each.add(byteCount, to: owner)
        }
    }
}
