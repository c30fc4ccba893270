import BrokerModel
import BrokerReplication

/// Those who wait for records of a partition to be as safe as they want them: Kafka's delayed produce.
struct Acknowledgements {
    private struct Waiting {
        var end: Offset
        var byAll: Bool
        /// In monotonic milliseconds.
        var deadline: Int64
        var then: Answer
    }

    typealias Answer = @Sendable (PartitionError?) -> Void

    /// Answers that are due, to be given outside of the partition's lock.
    struct Due {
        fileprivate var answers: [Answer] = []
        fileprivate var error: PartitionError?

        var isEmpty: Bool { answers.isEmpty }

        func give() { for answer in answers { answer(error) } }
    }

    private var waiting: [Waiting] = []

    var isEmpty: Bool { waiting.isEmpty }

    mutating func add(below end: Offset, byAll: Bool, deadline: Int64, then: @escaping Answer) {
        waiting.append(Waiting(end: end, byAll: byAll, deadline: deadline, then: then))
    }

    /// Takes out those who have what they wait for.
    mutating func acknowledged(by replica: PartitionReplica) -> Due {
        take(nil) { replica.isAcknowledged(below: $0.end, byAll: $0.byAll) }
    }

    /// Takes out those who have waited too long. Their records stay, and may still be acknowledged.
    ///
    /// - Parameter end: what this replica has as safe as it must be. Nobody is given up for its own disk.
    mutating func expired(
        at now: Int64, acknowledgedBelow end: Offset = .max, with error: PartitionError?
    ) -> Due {
        take(error) { $0.deadline <= now && $0.end <= end }
    }

    /// Takes out those who wait for records below `end`, which are where they must be, or cannot be had.
    mutating func settled(below end: Offset = .max, with error: PartitionError? = nil) -> Due {
        take(error) { $0.end <= end }
    }

    private mutating func take(_ error: PartitionError?, where isDue: (Waiting) -> Bool) -> Due {
        guard !waiting.isEmpty else { return Due() }
        let due = waiting.filter(isDue)
        if !due.isEmpty { waiting.removeAll(where: isDue) }
        if waiting.capacity > 32, waiting.isEmpty { waiting = [] }
        return Due(answers: due.map(\.then), error: error)
    }
}
