internal import BrokerClient
internal import BrokerModel

/// Holds the copying of partitions that move to a rate (KIP-73): the topics' configs name the replicas, those of the brokers the rate.
struct ReassignmentThrottle {
    private enum Side: String, CaseIterable {
        case leader, follower

        var replicas: String { "\(rawValue).replication.throttled.replicas" }
        var rate: String { "\(rawValue).replication.throttled.rate" }
    }

    let admin: AdminClient

    /// - Parameters:
    ///   - rate: bytes a second that each broker may send, and take, of what is copied.
    ///   - targets: where partitions are to be.
    func begin(_ rate: Int64, for targets: [(partition: TopicPartition, replicas: [NodeID]?)]) async throws {
        var brokers: Set<NodeID> = []
        // A move may run already, without a limit or with another.
        var adding: [TopicPartition: [NodeID]] = [:]
        for move in try await admin.listReassignments() { adding[move.partition] = move.adding }
        for (name, targets) in Dictionary(grouping: targets, by: \.partition.topic).sorted(by: { $0.key < $1.key }) {
            let partitions = try await admin.describeTopic(name).partitions
            var copied: [Side: [String]] = [:]
            for (partition, replicas) in targets {
                let now = partitions.first { $0.index == partition.partition }?.replicas ?? []
                let new = (replicas ?? []).filter { !now.contains($0) || adding[partition, default: []].contains($0) }
                brokers.formUnion(now + new)
                guard !new.isEmpty else { continue }
                copied[.leader, default: []] += now.map { "\(partition.partition):\($0)" }
                copied[.follower, default: []] += new.map { "\(partition.partition):\($0)" }
            }
            // Nothing can be added to what names all.
            let set = try await admin.describeConfigs(.topic(name), keys: Side.allCases.map(\.replicas))
            copied = copied.filter { side, _ in !set.contains { $0.name == side.replicas && $0.value == "*" } }
            guard !copied.isEmpty else { continue }
            try await admin.alterConfigs(
                .topic(name),
                Dictionary(uniqueKeysWithValues: copied.map { ($0.replicas, .append($1.joined(separator: ","))) }))
        }
        // One that is away copies nothing, and cannot be asked.
        for broker in try await admin.describeCluster().liveBrokers.map(\.id) where brokers.contains(broker) {
            try await admin.alterConfigs(
                .broker(broker), Dictionary(uniqueKeysWithValues: Side.allCases.map { ($0.rate, .set("\(rate)")) }))
        }
    }

    /// Takes every such limit away, whoever has set it.
    func end() async throws {
        for topic in try await admin.listTopics(includingInternal: true) {
            try await clear(.topic(topic.name), Side.allCases.map(\.replicas))
        }
        for broker in try await admin.describeCluster().liveBrokers {
            try await clear(.broker(broker.id), Side.allCases.map(\.rate))
        }
    }

    private func clear(_ resource: ConfigResource, _ keys: [String]) async throws {
        let set = try await admin.describeConfigs(resource, keys: keys).filter(\.isOverridden)
        guard !set.isEmpty else { return }
        try await admin.alterConfigs(resource, Dictionary(set.map { ($0.name, .delete) }) { $1 })
    }
}
