package import BrokerMetadata

/// The features of the cluster this broker can work with.
package enum BrokerFeatures {
    /// Whether replicas that were in sync may lead when nobody is (KIP-966).
    package static let eligibleLeaders = "eligible.leader.replicas.version"

    /// Whether each transaction has an epoch of its own, and partitions are added to it by the brokers (KIP-890).
    static let transactions = "transaction.version"

    /// Whether groups may let the broker share out their partitions (KIP-848).
    static let groups = "group.version"

    package static let supported: [BrokerImage.Feature] = [
        BrokerImage.Feature(name: eligibleLeaders, minimum: 0, maximum: 1),
        BrokerImage.Feature(name: groups, minimum: 0, maximum: 1),
        BrokerImage.Feature(name: "kraft.version", minimum: 0, maximum: 1),
        BrokerImage.Feature(
            name: "metadata.version", minimum: Controller.oldestMetadataVersion,
            maximum: Controller.latestMetadataVersion),
        BrokerImage.Feature(name: transactions, minimum: 0, maximum: 2),
    ]

    /// Of a node that takes no snapshot within a transaction of the metadata, and aborts one that was left open. It is never finalized.
    package static let splitChanges = BrokerImage.Feature(name: "broker.split.changes", minimum: 0, maximum: 1)
    /// What a node registers with.
    package static let registered = supported + [splitChanges]
}
