internal import BrokerClient
internal import BrokerModel
internal import BrokerPrimitives

/// Which partitions of a cluster lack a leader or replicas in sync, and why.
struct ReplicaReport {
    private let partitionCount: Int
    private let lacking: [(name: TopicPartition, partition: PartitionMetadata)]
    /// The bytes of each replica that lacks nothing but records, and of its leader.
    private var sizes: [TopicPartition: [NodeID: Int64]] = [:]
    private static let shownCount = 20

    init(_ topics: [TopicMetadata]) {
        partitionCount = topics.reduce(0) { $0 + $1.partitions.count }
        lacking = topics.flatMap(\.namedPartitions).filter { _, partition in
            partition.leader == nil || partition.inSyncReplicas.count < partition.replicas.count
        }
    }

    /// With how far followers are behind, as far as their brokers tell.
    init(_ topics: [TopicMetadata], asking admin: AdminClient) async {
        self.init(topics)
        let brokers = Set(
            lacking.map(\.partition).filter { !$0.catchingUp.isEmpty }.flatMap {
                $0.catchingUp + [$0.leader].compactMap(\.self)
            })
        guard !brokers.isEmpty else { return }
        sizes = (try? await ReassignmentDesk(admin: admin).sizes(on: brokers.sorted())) ?? [:]
    }

    /// The followers that are there and not in sync, and how many bytes they lack.
    private func lags(_ name: TopicPartition, _ partition: PartitionMetadata) -> [(id: NodeID, byteCount: Int64?)] {
        let sizes = sizes[name] ?? [:]
        return partition.catchingUp.map { id in
            (id, partition.leader.flatMap { sizes[$0] }.map { max(0, $0 - (sizes[id] ?? 0)) })
        }
    }

    /// Whether nothing is lacking.
    var isWhole: Bool { lacking.isEmpty }

    func write(to out: inout Output) {
        guard !isWhole else { return out.line("Partitions  \(partitionCount), all replicas in sync") }
        out.line("Partitions  \(partitionCount), \(lacking.count) of them lack replicas or a leader")
        let header = ["TOPIC", "PARTITION", "LEADER", "IN SYNC", "NOT THERE", "CATCHING UP"]
        let worstFirst = lacking.filter { $0.partition.leader == nil } + lacking.filter { $0.partition.leader != nil }
        out.table(worstFirst.prefix(Self.shownCount), header, indent: 2) { name, partition in
            let late = lags(name, partition).map { id, count in
                "\(id)" + (count.map { " (\(HumanUnits.size($0)) behind)" } ?? "")
            }
            return [
                name.topic, "\(partition.index)", partition.leader.map { "\($0)" } ?? "none",
                partition.inSyncReplicas.sorted().cell, partition.offlineReplicas.sorted().cell,
                late.isEmpty ? nil : late.joined(separator: ", "),
            ]
        }
        if lacking.count > Self.shownCount { out.line("  … and \(lacking.count - Self.shownCount) more") }
        if lacking.contains(where: { $0.partition.leader == nil }) {
            out.line(
                "  Those without a leader wait for a broker or a disk that is not there, and may have more than the others."
            )
            out.line(
                "  If it is gone for good, unclean.leader.election.enable=true for the topic lets them go on without that; unset it afterwards."
            )
        }
    }

    var json: JSONValue {
        [
            "count": partitionCount,
            "lacking": lacking.objects { name, partition in
                [
                    "topic": name.topic, "partition": partition.index, "leader": partition.leader,
                    "replicas": partition.replicas, "inSync": partition.inSyncReplicas,
                    "offline": partition.offlineReplicas,
                    "catchingUp": lags(name, partition).objects { ["id": $0.id, "bytesBehind": $0.byteCount] },
                ]
            },
        ]
    }
}

extension PartitionMetadata {
    fileprivate var catchingUp: [NodeID] {
        leader == nil ? [] : replicas.filter { !inSyncReplicas.contains($0) && !offlineReplicas.contains($0) }.sorted()
    }
}
