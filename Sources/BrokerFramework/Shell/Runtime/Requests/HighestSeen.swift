/// Tells requests that the network has held up by a number that only rises for their sender. Forgets all when senders are very many.
final class HighestSeen<Sender: BinaryInteger & Sendable, Number: Comparable & Sendable>: Sendable {
    private let highest = UnfairMutex<[Sender: Number]>([:])

    /// Answers false if a higher one has come before. Sender 0 is anybody who does not tell.
    func note(_ number: Number, of sender: Sender) -> Bool {
        highest.withLock { highest in
            if sender != 0, let known = highest[sender], known > number { return false }
            if highest.count > 100_000 { highest = [:] }
            highest[sender] = number
            return true
        }
    }
}
