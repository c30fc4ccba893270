package import BrokerCoordinators
package import BrokerModel
internal import DequeModule

/// The writes of a shard that lie in its log and are not committed yet, in the order in which they lie there.
///
/// They count in that order, too, in whichever order the news come: otherwise the shard would remember something else than
/// whoever loads its log.
package struct UncommittedWrites: Sendable {
    private var writes: Deque<(end: Offset, token: WriteToken, owner: String)> = []

    package init() {}

    package var isEmpty: Bool { writes.isEmpty }

    /// Notes a write that ends before `end`.
    package mutating func append(_ token: WriteToken, of owner: String, end: Offset) {
        writes.append((end, token, owner))
    }

    /// Whether everything below `end` is committed is known: answers the writes that are decided by that.
    package mutating func decided(below end: Offset) -> [(token: WriteToken, owner: String)] {
        let decided = writes.prefix { $0.end <= end }.map { ($0.token, $0.owner) }
        writes.removeFirst(decided.count)
        return decided
    }
}
