package import BrokerMetadata
package import BrokerModel
package import BrokerPluginAPI
package import BrokerWire

/// Decides every change of the cluster's metadata.
///
/// A decision changes nothing: it says which records would, and what to answer once they are committed. Decisions are
/// taken on `image`, which may run ahead of what is committed; the driver applies each decision's records to it
/// before the next decision is taken, and goes back to the committed image if they could not be appended.
package struct Controller: Sendable {
    /// What is decided on.
    package var image: MetadataImage
    /// The brokers that were fenced before the end of their sessions: a false alarm is worth no unclean election.
    package var suspects: Set<NodeID> = []
    /// The nodes that follow the metadata. A broker does so while it recovers its logs, long before it registers.
    package var running: Set<NodeID> = []
    package let settings: Settings

    package init(image: MetadataImage, settings: Settings) {
        self.image = image
        self.settings = settings
    }

    /// What the controller's own configuration says.
    package struct Settings: Sendable {
        /// Gives a topic config its default, where the broker's configuration sets one.
        package let config: BrokerConfig
        /// Why a topic cannot be created in a storage, in words that say what to do; nil if it can.
        package var storageProblem: @Sendable (String) -> String? = { _ in nil }
        /// An IP address as clients' addresses are written; nil for a text that is none.
        package var address: @Sendable (String) -> String? = { $0 }
        /// Whether the authorizer goes by the cluster's ACLs.
        package var keepsAcls = false
        /// Makes credentials of salted passwords; nil where the broker does not have the mechanism.
        package var scram: @Sendable (ScramHash) -> (any ScramMechanism)? = { _ in nil }
        /// What delegation tokens are proved by; nil where there are none.
        package var tokenSecrets: (any DelegationTokenSecrets)?
        package var wallTime: @Sendable () -> Timestamp = { 0 }
        /// The cluster's id, which brokers must name; nil if it does not matter.
        package var clusterID: String?
        /// The level of the feature kraft.version, which is not in the metadata but in the quorum's records.
        package var kraftVersion: Int16 = 0
        /// How much memory the node has, in bytes; all others are taken to have as much.
        package var memoryByteCount = Int.max
        /// Chooses the brokers of new partitions; nil stripes them over the racks.
        package var placer: (any ReplicaPlacer)?

        package init(config: BrokerConfig, placer: (any ReplicaPlacer)? = nil) {
            self.config = config
            self.placer = placer
        }

        var defaultReplicationFactor: Int { config.int("default.replication.factor") }
    }

    /// The most partitions one request may create, as in Kafka: what one atomic batch of records may hold.
    package static let maximumPartitionsPerRequest = 10_000

}

/// Records that, once committed, make `reply` true.
package struct Decision<Reply: Sendable>: Sendable {
    package var records: [MetadataRecord]
    package var reply: Reply
    /// What operators should know of how it was decided, for the log.
    package var remarks: [String] = []

    package init(records: [MetadataRecord] = [], reply: Reply) {
        self.records = records
        self.reply = reply
    }
}
