/// Tells requests that the network has held up by a number that only rises for their sender. Forgets all when senders are very many.
final class HighestSeen<Sender: Hashable & Sendable, Number: Comparable & Sendable>: Sendable {
    private let highest = UnfairMutex<[Sender: Number]>([:])

    /// Answers false if a higher one has come before.
    func note(_ number: Number, of sender: Sender) -> Bool {
        highest.withLock { highest in
            if let known = highest[sender], known > number { return false }
            if highest.count > 100_000 { highest = [:] }
            highest[sender] = number
            return true
        }
    }
}
