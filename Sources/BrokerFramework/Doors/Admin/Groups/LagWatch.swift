import BrokerClient
import BrokerModel

/// Watches a group's commits until they tell whether it will ever be through. Pure, given looks at its offsets and the time.
struct LagWatch: Sendable {
    enum Verdict: Equatable, Sendable {
        case caughtUp
        /// Something is left, and the group has no members.
        case unread
        /// Reads at least as fast as records come. Nil where it will not be through, since as many come as are read.
        case advancing(secondsLeft: Int64?)
        /// Reads, but more comes than it reads.
        case behind(recordsPerSecond: Int64)
        /// Has members and commits nothing.
        case stalled
        /// The end of a partition is not known, or lies before what the group has committed.
        case unknown
    }

    /// A group's offsets at a time, summed up over its partitions.
    private struct Look {
        var time: Int64
        var read: Offset = 0
        var written: Offset = 0
    }

    /// So long a group may be silent: clients commit every five seconds unless they are told otherwise.
    static let patienceMilliseconds: Int64 = 6_000
    /// Commits that lie closer together say little of the pace.
    private static let shortestMilliseconds: Int64 = 1_000

    private var first: Look?
    private var last: Look?
    /// Whether `first` was taken right behind a commit; in between, the group is always a little behind.
    private var beginsAtCommit = false

    /// Takes in how the group stands.
    ///
    /// - Parameter now: in milliseconds, on a clock that does not go back.
    /// - Returns: nil as long as that is not clear.
    mutating func look(_ lags: some Sequence<PartitionLag>, memberCount: Int, at now: Int64) -> Verdict? {
        var look = Look(time: now)
        for lag in lags {
            let next = max(lag.committed?.offset ?? 0, lag.startOffset ?? 0)
            guard let end = lag.endOffset, next <= end else { return .unknown }
            look.read += next
            look.written += end
        }
        let rest = look.written - look.read
        if rest == 0 { return .caughtUp }
        if memberCount == 0 { return .unread }
        guard let first, let last else {
            (self.first, self.last) = (look, look)
            return nil
        }
        if look.read != last.read {
            self.last = look
            if !beginsAtCommit {
                beginsAtCommit = true
                self.first = look
            } else if now - first.time >= Self.shortestMilliseconds {
                return Self.judge(first, look, rest)
            }
            return nil
        }
        guard now - last.time >= Self.patienceMilliseconds else { return nil }
        return beginsAtCommit && last.time > first.time ? Self.judge(first, last, rest) : .stalled
    }

    private static func judge(_ first: Look, _ last: Look, _ rest: Offset) -> Verdict {
        let (read, written) = (last.read - first.read, last.written - first.written)
        let milliseconds = max(1, last.time - first.time)
        if read > written { return .advancing(secondsLeft: rest * milliseconds / (read - written) / 1000) }
        // What is under way when a commit is made differs from one to the next.
        if written - read <= written / 10 { return .advancing(secondsLeft: nil) }
        return .behind(recordsPerSecond: (written - read) * 1000 / milliseconds)
    }
}
