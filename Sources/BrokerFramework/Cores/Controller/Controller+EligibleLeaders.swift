import BrokerModel
import BrokerMetadata
import BrokerPrimitives
package import BrokerWire

/// What eligible leader replicas (KIP-966) need of `min.insync.replicas`: leaders, which commit records by it, and the controller,
/// which concludes from it who has them, must mean the same.
extension Controller {
    static let minInSyncReplicas = "min.insync.replicas"

    var usesEligibleLeaders: Bool { image.features[BrokerFeatures.eligibleLeaders, default: 0] > 0 }

    /// Takes the value out of each broker's own configuration into the cluster's, if it is not there yet.
    package var settingsForEligibleLeaders: [MetadataRecord] { usesEligibleLeaders ? sharedMinInSyncReplicas : [] }

    var sharedMinInSyncReplicas: [MetadataRecord] {
        var records: [MetadataRecord] = []
        if image.config(of: .allBrokers)[Self.minInSyncReplicas] == nil {
            let value = settings.config.text(Self.minInSyncReplicas) ?? "1"
            records.append(.config(.setting(Self.minInSyncReplicas, to: value, of: .allBrokers)))
        }
        for broker in image.configured(.broker) where !broker.isEmpty {
            let resource = ConfigResource(.broker, broker)
            guard image.config(of: resource)[Self.minInSyncReplicas] != nil else { continue }
            records.append(.config(.setting(Self.minInSyncReplicas, to: nil, of: resource)))
        }
        return records
    }

    /// While the feature was off, nobody saw to it that those from before still have every record.
    var forgettingEligibleLeaders: [MetadataRecord] {
        let planner = PartitionPlanner(self)
        return partitionChanges { topic, number, partition in
            partition.reliesOnAbsent ? planner.change(number, of: topic) : nil
        }
    }

    func checkMinInSyncReplicas(_ value: String?, on resource: ConfigResource) throws(KafkaError) {
        guard usesEligibleLeaders, resource.kind == .broker, !resource.name.isEmpty || value == nil else { return }
        throw KafkaError(
            .invalidConfig,
            "All brokers must have the same min.insync.replicas, set for the whole cluster, while "
                + "\(BrokerFeatures.eligibleLeaders) is on.")
    }

    /// What changes of `min.insync.replicas` bring with them, all together. Where those in sync are enough now, they commit records that
    /// those which could have led do not have. Elsewhere the new epoch keeps a leader from taking in more until it has heard of it.
    func consequences(of changes: [MetadataRecord]) -> [MetadataRecord] {
        var (next, delta, isConcerned) = (self, MetadataDelta(), false)
        for case .config(let change) in changes where usesEligibleLeaders && change.name == Self.minInSyncReplicas {
            try? next.image.apply(.config(change), to: &delta)
            isConcerned = true
        }
        guard isConcerned else { return [] }
        let (before, after) = (PartitionPlanner(self), PartitionPlanner(next))
        return partitionChanges { topic, number, partition in
            guard partition.leader != -1, partition.reliesOnAbsent,
                before.minInSyncReplicas(of: topic) != after.minInSyncReplicas(of: topic)
            else { return nil }
            return after.change(number, of: topic, beginsEpoch: true)
        }
    }
}
