/// What a leader knows of a replica.
package struct ReplicaProgress: Hashable, Sendable {
    package let key: ReplicaKey
    /// The replica has everything below durably; -1 until it fetched in this epoch.
    package private(set) var logEndOffset: Int64 = -1
    /// Monotonic milliseconds, nil if never.
    package private(set) var lastFetchAt: Int64?
    /// The last time at which the replica had all the leader had then.
    package private(set) var lastCaughtUpAt: Int64?
    private var leaderEndAtLastFetch: Int64 = -1
    /// When the leader must introduce itself (again); moved on by every sign of life.
    var announceAt: Int64

    /// What it tells of offsets below says nothing of its disk.
    private let countsFrom: Int64

    init(key: ReplicaKey, announceAt: Int64, countsFrom: Int64 = 0) {
        self.key = key
        self.announceAt = announceAt
        self.countsFrom = countsFrom
    }

    mutating func fetched(at offset: Int64, leaderEnd: Int64, now: Int64) {
        if offset >= leaderEnd {
            lastCaughtUpAt = now
        } else if let before = lastFetchAt, offset >= leaderEndAtLastFetch {
            lastCaughtUpAt = max(lastCaughtUpAt ?? before, before)
        }
        if offset >= countsFrom { logEndOffset = offset }
        lastFetchAt = now
        leaderEndAtLastFetch = leaderEnd
    }
}
