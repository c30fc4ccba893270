import DequeModule

/// Puts the answers of a connection into the order of its requests.
///
/// Requests are numbered from 0; an answer is held back until all before it have been given out.
struct ReplyQueue<Outcome> {
    /// A request and, once it is there, its answer.
    private struct Entry {
        var byteCount: Int
        var outcome: Outcome?
        /// The memory of an answer that waits for others.
        var heldByteCount = 0
    }

    private var entries = Deque<Entry>()
    /// The number of the oldest request whose answer was not given out.
    private var headNumber: UInt64 = 0

    /// Of the requests that are being worked on.
    private(set) var openByteCount = 0

    /// The memory of answers that wait for others.
    private(set) var heldByteCount = 0

    /// What such answers of all connections count against: the one that they wait for may take days.
    let budget: InFlightBudget

    init(budget: InFlightBudget) { self.budget = budget }

    /// How many requests have no answer given out.
    var count: Int { entries.count }

    /// Takes in a request of that many bytes; answers its number.
    mutating func open(byteCount: Int) -> UInt64 {
        openByteCount &+= byteCount
        entries.append(Entry(byteCount: byteCount, outcome: nil))
        return headNumber + UInt64(entries.count) - 1
    }

    /// Whether a request is the oldest.
    func isNext(_ number: UInt64) -> Bool { number == headNumber && !entries.isEmpty }

    /// Ends the oldest request, if it is this one, and answers how many bytes it had: its answer can be given out at once.
    mutating func endNext(_ number: UInt64) -> Int? {
        guard isNext(number) else { return nil }
        headNumber += 1
        let byteCount = entries.removeFirst().byteCount
        openByteCount &-= byteCount
        return byteCount
    }

    /// Notes the answer to a request that is not the oldest, and answers how many bytes that had; nil if it was answered before.
    ///
    /// - Parameter size: how much memory the answer takes.
    mutating func complete(_ number: UInt64, with outcome: Outcome, size: Int) -> Int? {
        guard number >= headNumber, number - headNumber < UInt64(count) else { return nil }
        let index = Int(number - headNumber)
        guard entries[index].outcome == nil else { return nil }
        heldByteCount += size
        budget.take(size)
        openByteCount -= entries[index].byteCount
        return exchange(&entries[index], with: Entry(byteCount: 0, outcome: outcome, heldByteCount: size)).byteCount
    }

    /// Lets go of the answers that wait for others, since nobody is left to be given them.
    mutating func discardAnswers() {
        for index in entries.indices { entries[index].outcome = nil }
        budget.release(exchange(&heldByteCount, with: 0))
    }

    /// Counts so many bytes for a request from now on, unless it counts none any more; answers how many more that is.
    mutating func recount(_ number: UInt64, as byteCount: Int) -> Int {
        guard number >= headNumber, number - headNumber < UInt64(count) else { return 0 }
        let index = Int(number - headNumber)
        let more = entries[index].byteCount == 0 ? 0 : byteCount - entries[index].byteCount
        entries[index].byteCount += more
        openByteCount += more
        return more
    }

    /// The next answer whose turn it is, if it is there.
    mutating func next() -> Outcome? {
        guard let head = entries.first, let outcome = head.outcome else { return nil }
        heldByteCount -= head.heldByteCount
        budget.release(head.heldByteCount)
        headNumber += 1
        entries.removeFirst()
        return outcome
    }
}
