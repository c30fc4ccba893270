internal import BrokerModel
public import BrokerPluginAPI

/// Keeps the newest record of each key.
public struct CompactPolicy: RecordCleanupPolicy, Plugin {
    public static let name = "compact"
    public static let summary = "Keeps the newest record of each key."

    public struct Configuration: PluginConfiguration {
        /// Of the log, that no pass has seen, before there is another.
        public var dirtyRatio = 0.5
        public var minimumLagMilliseconds: Int64 = 0
        public var maximumLagMilliseconds = Int64.max
        /// How long tombstones stay after the first pass that has left them.
        public var deleteRetentionMilliseconds: Int64 = 86_400_000

        public init() {}

        public static let schema = PluginSchema<Configuration> {
            ConfigKey(shared: "min.cleanable.dirty.ratio", \.dirtyRatio)
            ConfigKey(shared: "min.compaction.lag.ms", \.minimumLagMilliseconds)
            ConfigKey(shared: "max.compaction.lag.ms", \.maximumLagMilliseconds)
            ConfigKey(shared: "delete.retention.ms", \.deleteRetentionMilliseconds)
        }
    }

    private let configuration: Configuration

    public init(_ configuration: Configuration) { self.configuration = configuration }

    public var requiresKeys: Bool { true }

    /// From a segment's newest record on. Its oldest may have come the other half of the lag earlier.
    private var longestWait: Int64 { configuration.maximumLagMilliseconds / 2 }

    public func plan(for log: CleanupLog) -> CleanupPlan {
        // A segment that nobody writes to any more is never sealed by itself.
        let isOverdue = log.active.map {
            $0.largestTimestamp >= 0 && log.now - $0.largestTimestamp > longestWait
        }
        return CleanupPlan(rewrite: due(in: log), sealsActive: isOverdue ?? false)
    }

    private func due(in log: CleanupLog) -> Range<Offset>? {
        // Without a lag it does not matter what producers' clocks say.
        let lag = configuration.minimumLagMilliseconds
        let old = log.segments.prefix { lag <= 0 || log.now - $0.largestTimestamp >= lag }
        let unseen = old.drop { $0.nextOffset <= log.firstUncleanedOffset }
        guard let last = unseen.last, let first = unseen.first, let start = old.first else { return nil }
        let unseenBytes = unseen.reduce(0) { $0 + $1.byteCount }
        let bytes = old.reduce(0) { $0 + $1.byteCount }
        let isDirty = Double(unseenBytes) > configuration.dirtyRatio * Double(bytes)
        guard isDirty || log.now - first.largestTimestamp > longestWait else { return nil }
        return start.baseOffset..<last.nextOffset
    }

    public func makeFilter(for log: CleanupLog) -> any RecordFilter {
        NewestByKey(
            keyCountLimit: max(1, log.memoryByteCount / NewestByKey.keyByteCount),
            firstUnseen: log.firstUncleanedOffset, now: log.now,
            deleteHorizon: log.now + configuration.deleteRetentionMilliseconds)
    }
}

/// Remembers the newest offset of each key, and keeps what stands there.
struct NewestByKey: RecordFilter {
    /// What it takes in memory to remember a key.
    static let keyByteCount = 50

    let keyCountLimit: Int
    let firstUnseen: Offset
    let now: Timestamp
    let deleteHorizon: Timestamp?
    var newest: [KeyDigest: Offset] = [:]
    /// Whether tombstones of the batch that is looked at may go.
    var isPastHorizon = false

    mutating func begin(deleteHorizon: Timestamp?) { isPastHorizon = deleteHorizon.map { $0 <= now } ?? false }

    mutating func observe(_ record: Record) -> Bool {
        // What an earlier pass has judged holds each key once; only what came after it can replace it. A tombstone that
        // goes takes along what may be left before it all the same: nobody would be there to say that it was deleted.
        guard let key = record.key, record.offset >= firstUnseen || isOver(record) else { return true }
        let digest = KeyDigest(key)
        // Deleted keys leave room for new ones, or no pass would come any further; those without room go with a later one.
        let wasSeen = record.offset < firstUnseen
        guard newest.count < (wasSeen ? keyCountLimit / 2 : keyCountLimit) || newest[digest] != nil else {
            return wasSeen
        }
        newest[digest] = record.offset
        return true
    }

    mutating func keeps(_ record: Record) -> Bool {
        guard let key = record.key else { return false }
        guard let newest = newest[KeyDigest(key)] else { return true }
        return newest <= record.offset && !isOver(record)
    }

    func reason(for record: Record) -> String? {
        guard let key = record.key else { return "it has no key" }
        let newest = newest[KeyDigest(key)]
        if let newest, newest > record.offset { return "offset \(newest) has the same key" }
        guard record.value == nil else { return "it is the newest of its key" }
        return newest != nil && isPastHorizon
            ? "its key was deleted, and delete.retention.ms is over"
            : "it tells that its key was deleted, and goes with a later pass"
    }

    /// Whether a record is a tombstone that may go: whoever reads along has had the time since the first pass, which left
    /// it, to see it.
    private func isOver(_ record: Record) -> Bool { isPastHorizon && record.value == nil }
}
