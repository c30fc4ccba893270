import NIOCore
import Synchronization

/// Answers in memory that a client has not taken yet, and whether it goes on taking them.
///
/// They have a budget over all connections. While it is used up, clients that stand still, or would take longer than a
/// minute, are given up: room is for those who read.
struct UntakenAnswers {
    /// How often a client with large ones is looked at.
    static let watchMilliseconds: Int64 = 1000
    /// A smaller one is no burden.
    static let small = 64 << 10
    /// A larger one is not handed over while there is no room.
    static let large = 1 << 20
    /// How often in a row too little may have been taken.
    private static let patience = 2

    private let budget: InFlightBudget
    private(set) var held = 0
    private var isWatched = false
    /// How much waited for the client when it was last looked at.
    private var lastWaiting = 0
    private var slowWatches = 0

    init(budget: InFlightBudget) { self.budget = budget }

    /// Whether the client took enough between the last two looks.
    private(set) var isReading = false

    /// Whether there is room for an answer of so many bytes.
    func mayAdd(_ byteCount: Int) -> Bool { byteCount <= Self.large || !budget.isExhausted }

    /// Whether those who were closed to make room have let go of it, more or less: an encrypted connection takes seconds for that.
    var mayTakeOthersRoom: Bool { !budget.isExhaustedTwice }

    /// An answer of so many bytes waits for the client now. Answers whether to look at it in a while.
    mutating func add(_ byteCount: Int) -> Bool {
        held += byteCount
        budget.take(byteCount)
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

/// The clients of a server that have large answers and were not seen to take them: they make room for new ones. Safe on any thread.
final class IdleReaders: Sendable {
    private struct Reader {
        let channel: any Channel
        /// In nanoseconds.
        let since: Int64
        var byteCount: Int
    }

    /// Who reads at once has its answer by then.
    private static let grace: Int64 = 250_000_000
    private let readers = Mutex<[ObjectIdentifier: Reader]>([:])

    func note(_ channel: any Channel, holding byteCount: Int, at now: Int64) {
        readers.withLock {
            $0[ObjectIdentifier(channel), default: Reader(channel: channel, since: now, byteCount: 0)].byteCount =
                byteCount
        }
    }

    func forget(_ channel: any Channel) { readers.withLock { $0[ObjectIdentifier(channel)] = nil } }

    /// Takes out those who have been idle for longest and hold so many bytes together; nil if all do not.
    func evict(_ byteCount: Int, at now: Int64) -> [any Channel]? {
        readers.withLock { readers in
            var (chosen, freed) = ([any Channel](), 0)
            for reader in readers.values.filter({ now - $0.since > Self.grace }).sorted(by: { $0.since < $1.since })
            where freed < byteCount {
                chosen.append(reader.channel)
                freed += reader.byteCount
            }
            guard freed >= byteCount else { return nil }
            for channel in chosen { readers[ObjectIdentifier(channel)] = nil }
            return chosen
        }
    }
}
