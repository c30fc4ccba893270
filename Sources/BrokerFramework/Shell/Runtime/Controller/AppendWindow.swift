import BrokerModel

/// Keeps owners from changing the metadata faster than the slowest node copies it. A commit waits only for most voters, and a broker
/// that stays behind serves nobody's new topics.
///
/// When the window is full, those who have filled it have to ask again until all nodes have it; then the next begins.
struct AppendWindow {
    private static let capacity = 256 << 10
    /// How long a node is waited for, in milliseconds.
    static let patience: Int64 = 2000

    private var byteCounts: [String: Int] = [:]
    private var byteCount = 0
    /// Once it is full: where it ends in the log, and when the next begins at the latest, in monotonic milliseconds.
    private var end: (offset: Offset, deadline: Int64)?

    mutating func add(_ count: Int, of owner: String, endingAt offset: Offset, now: Int64) {
        byteCounts[owner, default: 0] += count
        byteCount += count
        if end == nil, byteCount >= Self.capacity { end = (offset, now + Self.patience) }
    }

    /// - Parameter copied: the offset below which all nodes have the log.
    mutating func admits(_ owner: String, copied: @autoclosure () -> Offset, now: Int64) -> Bool {
        if let end, now >= end.deadline || copied() >= end.offset { self = AppendWindow() }
        return end == nil || byteCounts[owner, default: 0] < Self.capacity / 16
    }
}
