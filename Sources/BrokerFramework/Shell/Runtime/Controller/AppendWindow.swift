import BrokerModel

/// Keeps owners from changing the metadata faster than the slowest node copies it. A commit waits only for most voters, and a broker
/// that stays behind serves nobody's new topics.
///
/// When the window is full, those who have filled it wait until all nodes have it; then the next begins.
struct AppendWindow {
    private static let capacity = 256 << 10
    /// How long a node is waited for, in milliseconds.
    static let patience: Int64 = 2000

    private var byteCounts: [String: Int] = [:]
    private var byteCount = 0
    private var waiting: [() -> Void] = []
    /// Once it is full: where it ends in the log, and when the next begins at the latest, in monotonic milliseconds.
    private(set) var end: (offset: Offset, deadline: Int64)?

    mutating func add(_ count: Int, of owner: String, endingAt offset: Offset, now: Int64) {
        byteCounts[owner, default: 0] += count
        byteCount += count
        if end == nil, byteCount >= Self.capacity { end = (offset, now + Self.patience) }
    }

    /// Keeps `work` for the next window if its owner has had much of this one.
    mutating func holds(_ work: @escaping () -> Void, of owner: String) -> Bool {
        guard end != nil, byteCounts[owner, default: 0] >= Self.capacity / 16 else { return false }
        waiting.append(work)
        return true
    }

    /// Answers what may go on, given the offset below which all nodes have the log.
    mutating func advance(to copied: @autoclosure () -> Offset, now: Int64) -> [() -> Void] {
        guard let end, now >= end.deadline || copied() >= end.offset else { return [] }
        return exchange(&self, with: AppendWindow()).waiting
    }
}
