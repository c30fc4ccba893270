internal import BrokerModel

/// How far a follower has come, as its leader sees it.
struct FollowerProgress: Sendable {
    let id: NodeID
    /// It has everything below; −1 until it has fetched.
    private(set) var end: Offset = -1
    /// It has deleted everything below.
    var start: Offset = 0
    /// When it last had all that there was.
    private(set) var caughtUpAt: Int64
    private var gotOnAt = Int64.min / 2
    private var lastFetch: (at: Int64, logEnd: Offset)?
    /// Whether it has caught up as far as it can since it was last away.
    private(set) var isBack = false
    /// Until then: where the leader's log ended when this round of catching up began, and how much it lacked.
    private var round: (end: Offset, lack: Int64)?
    /// Whether it has everything but the newest records and may soon be in sync: records then wait for it, too. Otherwise it
    /// would never catch up with a leader that goes on alone.
    private(set) var isNear = false
    /// Whether its broker is alive, as far as the cluster knows. A fetch may have been on its way when that went.
    var isThere = true { didSet { if !isThere { (isNear, isBack, round) = (false, false, nil) } } }

    /// - Parameter caughtUpAt: now for one that may have everything: it is given time to show it.
    init(id: NodeID, caughtUpAt: Int64) {
        self.id = id
        self.caughtUpAt = caughtUpAt
    }

    mutating func fetched(from offset: Offset, logEnd: Offset, at now: Int64, isEligible: Bool, maximumLag: Int64) {
        if let lastFetch, now - lastFetch.at > maximumLag { (isBack, round) = (false, nil) }
        if isThere, !isBack, offset >= round?.end ?? .min {
            // One that gains nothing in a round is at the heels of producers, or outrun by them.
            isBack = offset >= logEnd || logEnd - offset >= round?.lack ?? .max
            round = (logEnd, logEnd - offset)
        }
        if offset >= logEnd {
            caughtUpAt = max(caughtUpAt, now)
        } else if let lastFetch, offset >= lastFetch.logEnd {
            // With records coming all the time it is always a little behind, but has what there was when it last asked.
            caughtUpAt = max(caughtUpAt, lastFetch.at)
        }
        // One that asks for the same again was passed over by a full answer. If it does so for seconds it may be unable to take
        // it, and would hold up all for as long as it may lag.
        if offset > end || offset >= logEnd { gotOnAt = now }
        let getsOn = now - gotOnAt < 2000
        end = offset
        lastFetch = (now, logEnd)
        isNear = getsOn && isEligible && isThere && isCaughtUp(with: logEnd, at: now, maximumLag: maximumLag)
    }

    /// It has not caught up in time.
    mutating func fellBehind() { isNear = false }

    func isCaughtUp(with logEnd: Offset, at now: Int64, maximumLag: Int64) -> Bool {
        end == logEnd || now - caughtUpAt <= maximumLag
    }
}
