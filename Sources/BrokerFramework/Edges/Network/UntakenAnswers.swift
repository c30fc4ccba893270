import NIOCore
import Synchronization

/// Answers in memory that a client has not taken yet, and whether it goes on taking them.
///
/// They have a budget over all connections. While it is used up, clients that stand still, or would take longer than a
/// minute, are given up: room is for those who read.
struct UntakenAnswers {
    /// How often a client with large ones is looked at.
    static let watchMilliseconds: Int64 = 1000
    /// So much of a connection is no burden.
    static let small = 64 << 10
    /// A connection is handed no more while there is no room.
    static let large = 1 << 20
    /// Nor as much, once all together have this beyond the budget.
    private var overdraft: Int { max(64 << 20, 2 * budget.limit) }
    /// How often in a row too little may have been taken.
    private static let patience = 2

    let budget: InFlightBudget
    private(set) var held = 0
    private var isWatched = false
    /// How much waited for the client when it was last looked at, and if anything did, what has been added since.
    private var lastWaiting = 0
    private var slowWatches = 0

    init(budget: InFlightBudget) { self.budget = budget }

    /// How large an answer is made that could as well be smaller: so hundreds who read slowly leave each other room.
    static func share(of budget: InFlightBudget) -> Int { max(budget.room / 16, large / 4) }

    /// Whether the client took enough between the last two looks.
    private(set) var isReading = false

    /// Whether there is room for an answer of so many bytes.
    func mayAdd(_ byteCount: Int) -> Bool { budget.room > (held + byteCount <= Self.large ? -overdraft : 0) }

    /// An answer of so many bytes waits for the client now. Answers whether to look at it in a while.
    mutating func add(_ byteCount: Int) -> Bool {
        held += byteCount
        budget.take(byteCount)
        if lastWaiting > 0 { lastWaiting += byteCount }
        defer { isWatched = true }
        return !isWatched
    }

    /// The client has taken it, or has gone.
    mutating func remove(_ byteCount: Int) {
        held -= byteCount
        budget.release(byteCount)
    }

    /// What is to become of a client of which so many bytes wait now.
    mutating func judge(waiting: Int) -> Verdict {
        guard held > 0 else {
            (isWatched, isReading, lastWaiting, slowWatches) = (false, false, 0, 0)
            return .isDone
        }
        isReading = waiting <= lastWaiting - max(Self.small, lastWaiting / 60)
        slowWatches = budget.isExhausted && !isReading ? slowWatches + 1 : 0
        lastWaiting = waiting
        return slowWatches > Self.patience ? .isGivenUp : .isWatched
    }

    enum Verdict { case isDone, isWatched, isGivenUp }
}

/// The connections of a server that have large answers to take, some of which make room for new ones. Safe on any thread.
final class LargeReaders: Sendable {
    private struct Reader {
        let channel: any Channel
        let owner: String
        var byteCount = 0
        /// In nanoseconds; nil while it is seen to read.
        var idleSince: Int64?
    }

    /// Who reads at once has its answer by then.
    private static let grace: Int64 = 250_000_000
    /// Who reads slowly has been seen to by then. Nobody who has more cuts that short.
    private static let longGrace: Int64 = 2_500_000_000
    private let readers = Mutex<[ObjectIdentifier: Reader]>([:])

    /// - Parameter now: nil if it is seen to read.
    func note(_ channel: any Channel, of owner: String, holding byteCount: Int, idleAt now: Int64?) {
        readers.withLock { readers in
            var reader = readers[ObjectIdentifier(channel)] ?? Reader(channel: channel, owner: owner)
            (reader.byteCount, reader.idleSince) = (byteCount, now.map { reader.idleSince ?? $0 })
            readers[ObjectIdentifier(channel)] = reader
        }
    }

    func forget(_ channel: any Channel) { readers.withLock { $0[ObjectIdentifier(channel)] = nil } }

    /// Takes out some that hold so many bytes together: those that have been idle for longest, and then those of whoever has far more
    /// than `owner` would. Nil if all these do not.
    func evict(_ byteCount: Int, for owner: String, at now: Int64) -> [any Channel]? {
        readers.withLock { readers in
            let shares = Dictionary(readers.values.map { ($0.owner, $0.byteCount) }, uniquingKeysWith: +)
            let own = shares[owner, default: 0]
            let candidates = readers.values.filter { reader in
                let share = shares[reader.owner, default: 0]
                return now - (reader.idleSince ?? now) > (share < own ? Self.longGrace : Self.grace)
                    || share > 2 * (own + byteCount)
            }
            var (chosen, freed) = ([any Channel](), 0)
            for reader in candidates.sorted(by: { $0.idleSince ?? now < $1.idleSince ?? now }) where freed < byteCount {
                chosen.append(reader.channel)
                freed += reader.byteCount
            }
            guard freed >= byteCount else { return nil }
            for channel in chosen { readers[ObjectIdentifier(channel)] = nil }
            return chosen
        }
    }
}
