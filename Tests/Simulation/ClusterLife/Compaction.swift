import BrokerPluginAPI
import BrokerWire

/// The compacted topic of a cluster's life. As its second policy this keeps young segments apart, as only megabytes would otherwise:
/// holes then lie at their ends, too.
struct Compaction: CleanupPolicy, Plugin {
    static let name = "apart"
    static let summary = "Keeps young segments apart."

    init(_ configuration: NoConfiguration) {}
    var longestSegment: Duration? { .seconds(1) }
    func plan(for log: CleanupLog) -> CleanupPlan { .nothing }

    static let topic = "c"

    static func creation(on replicas: CreateTopicsRequest.CreatableReplicaAssignment)
        -> CreateTopicsRequest.CreatableTopic
    {
        .init(
            name: topic, numPartitions: -1, replicationFactor: -1, assignments: [replicas],
            configs: [
                .init(name: "cleanup.policy", value: "apart,compact"), .init(name: "segment.ms", value: "120"),
                .init(name: "min.cleanable.dirty.ratio", value: "0.1"),
                .init(name: "delete.retention.ms", value: "5000"),
            ])
    }

    /// A key is written ten times and never again, so that nothing covers a loss. Every third ends with a tombstone.
    static func record(_ number: Int64) -> (key: Int64?, value: Int64?) {
        (number / 10, number % 3 == 0 ? nil : number)
    }

    /// What a reader of all these records knows in the end.
    static func table(_ records: [(key: Int64?, value: Int64?)]) -> [Int64: Int64] {
        records.reduce(into: [:]) { $0[$1.key ?? -1] = $1.value }
    }
}
