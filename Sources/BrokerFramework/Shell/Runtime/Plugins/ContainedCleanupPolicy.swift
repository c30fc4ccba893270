internal import BrokerCommitLog
internal import BrokerPluginAPI
internal import BrokerPrimitives

/// A topic's cleanup policy; where it fails, everything is kept.
package struct ContainedCleanupPolicy: Sendable {
    let policy: any CleanupPolicy
    let use: PluginUse
    /// What it found when it asked for its options.
    let options: [String: String?]

    var name: String { use.monitor.name }

    /// Under which it is noted how far it has judged. Its options may change while the broker is down; Kafka's file knows none.
    var checkpointName: String {
        guard name != LogDirectory.Checkpoint.kafkasPolicy, !options.isEmpty else { return name }
        let text = options.map { "\($0.key)=\($0.value ?? "")\n" }.sorted().joined()
        return "\(name)-\(Array(text.utf8).withUnsafeBytes { CRC32C.checksum($0) })"
    }

    package var looksAtRecords: Bool { policy is any RecordCleanupPolicy }

    /// What it wants done; nothing if that makes no sense.
    func plan(for log: CleanupLog) -> CleanupPlan {
        use.call(flaw: { Self.flaw(of: $0, for: log) }) { () throws(Never) in policy.plan(for: log) }.value ?? .nothing
    }

    /// Who wants to delete what is not there to be deleted has misunderstood the log: nothing of it is deleted then.
    private static func flaw(of plan: CleanupPlan, for log: CleanupLog) -> String? {
        let sealed = log.segments.last?.nextOffset ?? log.logStartOffset
        let end = max(plan.sealsActive ? log.active?.nextOffset ?? sealed : sealed, log.logStartOffset)
        guard let below = plan.deleteBelow, below > end else { return nil }
        return "wants everything below offset \(below) deleted, and what may be deleted ends at \(end)"
    }

    /// What decides in one pass; nil if it does not look at records, or fails.
    func makeFilter(for log: CleanupLog) -> (any RecordFilter)? {
        guard let policy = policy as? any RecordCleanupPolicy else { return nil }
        return use.call({ () throws(Never) in policy.makeFilter(for: log) }).value
    }
}
