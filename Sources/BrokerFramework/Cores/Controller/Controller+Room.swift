package import BrokerMetadata
import BrokerModel
package import BrokerPrimitives
package import BrokerWire

extension Controller {
    /// The most partitions of a cluster: a broker's crash may change all of them, which must fit into one change of the metadata.
    package static let maximumPartitionCount = 400_000
    static let tooWide = KafkaError(
        .policyViolation, "A cluster can have \(maximumPartitionCount) partitions: delete topics to make room.")

    /// Throws if a change makes the metadata grow beyond its bounds: every node holds it in memory, and a snapshot beside.
    package func checkRoom(for records: [MetadataRecord], leadingTo next: MetadataImage) throws(KafkaError) {
        // Whoever has used the room up must not keep everybody from groups and transactions.
        let makesCoordinator = [TopicName.consumerOffsets, TopicName.transactionState].contains { (name: String) in
            image.topics[name] == nil && next.topics[name] != nil
        }
        let most = Self.maximumPartitionCount + (makesCoordinator ? 1000 : 0)
        guard next.topics.partitionCount <= max(most, image.topics.partitionCount) else { throw Self.tooWide }
        var room = 128 << 20
        for case .config(let config) in records where config.resourceType == ConfigResource.Kind.group.rawValue {
            room = 64 << 20
        }
        guard next.configByteCount <= max(room, image.configByteCount) else {
            throw KafkaError(
                .policyViolation,
                "All configs together can take 128 MiB, and groups get no more beyond 64: delete some to make room.")
        }
    }
}
