internal import BrokerModel
public import BrokerPluginAPI

/// Deletes whole segments that are too old, or that are more than a partition may hold.
///
/// A segment is too old when its newest record is, so nothing younger than `retention.ms` is ever deleted; and deleting
/// one never leaves fewer than `retention.bytes`. Both as Kafka does.
public struct DeletePolicy: CleanupPolicy, Plugin {
    public static let name = "delete"
    public static let summary = "Deletes segments that are older than retention.ms, or beyond retention.bytes."

    public struct Configuration: PluginConfiguration {
        /// −1 for no limit.
        public var retentionMilliseconds: Int64 = 604_800_000
        /// −1 for no limit.
        public var retentionBytes: Int64 = -1

        public init() {}

        public static let schema = PluginSchema<Configuration> {
            ConfigKey(shared: "retention.ms", \.retentionMilliseconds)
            ConfigKey(shared: "retention.bytes", \.retentionBytes)
        }
    }

    private let configuration: Configuration

    public init(_ configuration: Configuration) { self.configuration = configuration }

    public var isIdle: Bool { configuration.retentionMilliseconds < 0 && configuration.retentionBytes < 0 }

    private func isExpired(_ segment: CleanupSegment, now: Timestamp) -> Bool {
        let retention = configuration.retentionMilliseconds
        return retention >= 0 && segment.largestTimestamp >= 0 && now - segment.largestTimestamp > retention
    }

    public func plan(for log: CleanupLog) -> CleanupPlan {
        var plan = CleanupPlan(
            sealsActive: log.active.map { isExpired($0, now: log.now) || configuration.retentionBytes == 0 } ?? false)
        var excess = configuration.retentionBytes < 0 ? 0 : max(0, log.byteCount - configuration.retentionBytes)
        // A segment that another policy has emptied has no age and no size: it goes with the one behind it.
        for segment in log.segments where segment.byteCount > 0 {
            if isExpired(segment, now: log.now) {
                plan.reason = "all records of its segment are older than retention.ms"
            } else if excess >= segment.byteCount {
                plan.reason = "the partition holds more than retention.bytes"
            } else {
                break
            }
            excess -= segment.byteCount
            plan.deleteBelow = segment.nextOffset
        }
        return plan
    }
}
