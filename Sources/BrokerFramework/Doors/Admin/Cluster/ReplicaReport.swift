internal import BrokerPrimitives
internal import BrokerClient
internal import BrokerModel

/// Which partitions of a cluster lack a leader or replicas in sync, and why.
struct ReplicaReport {
    private typealias Lacking = (topic: String, partition: PartitionMetadata)

    private let partitionCount: Int
    private let lacking: [Lacking]
    private static let shownCount = 20

    init(_ topics: [TopicMetadata]) {
        partitionCount = topics.reduce(0) { $0 + $1.partitions.count }
        lacking = topics.flatMap { topic in
            topic.partitions.filter { $0.leader == nil || $0.inSyncReplicas.count < $0.replicas.count }.map {
                (topic.name, $0)
            }
        }
    }

    /// Whether nothing is lacking.
    var isWhole: Bool { lacking.isEmpty }

    func write(to out: inout Output) {
        guard !isWhole else { return out.line("Partitions  \(partitionCount), all replicas in sync") }
        out.line("Partitions  \(partitionCount), \(lacking.count) of them lack replicas or a leader")
        var table = TextTable(["TOPIC", "PARTITION", "LEADER", "IN SYNC", "NOT THERE", "CATCHING UP"])
        for (topic, partition) in lacking.prefix(Self.shownCount) {
            let late = partition.replicas.filter {
                !partition.inSyncReplicas.contains($0) && !partition.offlineReplicas.contains($0)
            }
            table.append([
                topic, "\(partition.index)", partition.leader.map { "\($0)" } ?? "none", list(partition.inSyncReplicas),
                list(partition.offlineReplicas), list(late),
            ])
        }
        table.write(to: &out, indent: 2)
        if lacking.count > Self.shownCount { out.line("  … and \(lacking.count - Self.shownCount) more") }
    }

    private func list(_ nodes: [NodeID]) -> String? {
        nodes.isEmpty ? nil : nodes.sorted().map { "\($0)" }.joined(separator: ",")
    }

    var json: JSONValue {
        let nodes = { (nodes: [NodeID]) in JSONValue.array(nodes.map(JSONValue.integer)) }
        return [
            "count": .integer(partitionCount),
            "lacking": .array(
                lacking.map { topic, partition in
                    [
                        "topic": .string(topic), "partition": .integer(partition.index),
                        "leader": partition.leader.map(JSONValue.integer) ?? .null,
                        "replicas": nodes(partition.replicas), "inSync": nodes(partition.inSyncReplicas),
                        "offline": nodes(partition.offlineReplicas),
                    ]
                }),
        ]
    }
}
