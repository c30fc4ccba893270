/// Whether a node that is asked again and again still answers. A pure value; times are monotonic milliseconds.
///
/// How long is too long depends on what is usual: a machine that pauses now and then is not given up for a pause.
struct AnswerPulse {
    enum Beat {
        case ask
        case wait
        /// It has been silent for too long. Said once for each silence.
        case silent
    }

    static let intervalMilliseconds: Int64 = 500
    static let shortestSilence: Int64 = 1500

    private var askedAt: Int64?
    private var lastBeat: Int64 = 0
    private var isMissed = false
    private var excused: Int64 = 0
    /// The longest time that an answer has taken, less and less as others come faster.
    private var usual: Int64 = 0

    /// Whether a question has been open for long.
    var isOverdue: Bool { isMissed || excused + max(0, lastBeat - (askedAt ?? lastBeat)) >= Self.shortestSilence }

    /// To be called about every `intervalMilliseconds`.
    mutating func beat(at now: Int64, longestSilence: Int64) -> Beat {
        defer { lastBeat = now }
        guard let askedAt else {
            self.askedAt = now
            return .ask
        }
        self.askedAt = askedAt + slept(until: now)
        let silence = now - (self.askedAt ?? now)
        guard !isMissed, silence >= min(longestSilence, max(Self.shortestSilence, longestSilence / 6, 4 * usual)) else {
            return .wait
        }
        isMissed = true
        return .silent
    }

    /// For how long this process did not run itself: what was said meanwhile had to wait to be read.
    private func slept(until now: Int64) -> Int64 { max(0, now - lastBeat - 2 * Self.intervalMilliseconds) }

    /// The node has spoken elsewhere: it is busy, and its silence begins anew. Not for good: it may be cut off from its clients alone.
    ///
    /// - Returns: whether it is excused.
    mutating func heard(at now: Int64, longestSilence: Int64) -> Bool {
        guard let askedAt, excused < longestSilence else { return false }
        // Not the time in which nothing was heard of it at all.
        excused += min(now - askedAt, Self.shortestSilence)
        (self.askedAt, isMissed) = (now, false)
        return true
    }

    mutating func answered(at now: Int64) {
        guard let askedAt else { return }
        usual = max(now - askedAt - slept(until: now), usual * 31 / 32)
        (self.askedAt, isMissed, excused) = (nil, false, 0)
    }
}
