import BrokerMetadata
import BrokerPrimitives
package import BrokerWire

/// What eligible leader replicas (KIP-966) need of `min.insync.replicas`: leaders, which commit records by it, and the controller,
/// which concludes from it who has them, must mean the same.
extension Controller {
    static let minInSyncReplicas = "min.insync.replicas"
    static let allBrokers = ConfigResource(.broker, "")

    var usesEligibleLeaders: Bool { image.features[BrokerFeatures.eligibleLeaders, default: 0] > 0 }

    /// Takes the value out of each broker's own configuration into the cluster's, if it is not there yet.
    package var settingsForEligibleLeaders: [MetadataRecord] { usesEligibleLeaders ? sharedMinInSyncReplicas : [] }

    var sharedMinInSyncReplicas: [MetadataRecord] {
        var records: [MetadataRecord] = []
        if image.config(of: Self.allBrokers)[Self.minInSyncReplicas] == nil {
            let value = settings.config.text(Self.minInSyncReplicas) ?? "1"
            records.append(.config(.setting(Self.minInSyncReplicas, to: value, of: Self.allBrokers)))
        }
        for broker in image.configured(.broker) where !broker.isEmpty {
            let resource = ConfigResource(.broker, broker)
            guard image.config(of: resource)[Self.minInSyncReplicas] != nil else { continue }
            records.append(.config(.setting(Self.minInSyncReplicas, to: nil, of: resource)))
        }
        return records
    }

    /// What a change of `min.insync.replicas` brings with it. Where those in sync are enough now, they commit records that those
    /// which could have led do not have. Elsewhere a new epoch keeps the leader from taking in more until it has heard of the change.
    func consequences(ofMinInSyncReplicas value: String?, on resource: ConfigResource) throws(KafkaError)
        -> [MetadataRecord]
    {
        guard usesEligibleLeaders else { return [] }
        if resource.kind == .broker, !resource.name.isEmpty || value == nil {
            throw KafkaError(
                .invalidConfig,
                "All brokers must have the same min.insync.replicas, set for the whole cluster, while "
                    + "\(BrokerFeatures.eligibleLeaders) is on.")
        }
        let planner = PartitionPlanner(self)
        let topic = image.topics[resource.name]
        let own = [topic, topic.flatMap { image.topics.intake(of: $0.id) }].compactMap(\.self)
        return partitionChanges(of: resource.kind == .broker ? nil : own) { topic, number, partition in
            guard partition.leader != -1, !partition.eligibleLeaderReplicas.isEmpty else { return nil }
            if resource.kind == .broker, planner.ownConfig(Self.minInSyncReplicas, of: topic) != nil { return nil }
            let least = (value ?? image.config(of: Self.allBrokers)[Self.minInSyncReplicas]).flatMap { Int($0) } ?? 1
            let suffices = partition.isr.count >= partition.requiredInSyncCount(least)
            return planner.change(number, of: topic, beginsEpoch: !suffices) {
                if suffices { $0.eligibleLeaderReplicas = [] }
            }
        }
    }
}
