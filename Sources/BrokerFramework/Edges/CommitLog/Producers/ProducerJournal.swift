internal import BrokerModel

/// What a log's newest batches have changed of their producers, so that a cut can undo that in place of reading a segment again.
struct ProducerJournal: Sendable {
    typealias Entry = (lastOffset: Offset, id: ProducerID, before: ProducerState?)

    /// It knows the changes from here on.
    private(set) var start: Offset
    var entries: [Entry] = []
    /// How many an append leaves. Nothing else takes what is not committed: a cut that waits for its turn counts on it.
    var limit = 8

    /// Lets go of what is committed, and of the oldest beyond `count`; half of all at least, so that little is moved.
    mutating func forget(below highWatermark: Offset, keeping count: Int = .max) {
        let dropped = max(entries.partitioningIndex { $0.lastOffset >= highWatermark }, entries.count - count)
        guard dropped > 0, 2 * dropped >= entries.count else { return }
        start = entries[dropped - 1].lastOffset + 1
        if entries.capacity > 2 { entries = Array(entries[dropped...]) } else { entries.removeFirst(dropped) }
    }
}
