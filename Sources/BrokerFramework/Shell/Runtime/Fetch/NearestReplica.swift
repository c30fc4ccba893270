import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI

/// Finds the replica that a consumer should read from (KIP-392), for those that say where they are. An object, so that a fetch which has
/// none carries no more than a pointer along.
final class NearestReplica: Sendable {
    private let selector: ContainedReplicaSelector
    private let rack: String
    private let client: RequestContext
    private let peer: Peer
    private let image: MetadataImage
    private let endpoints: Endpoints

    /// - Parameter rack: the consumer's `client.rack`.
    init(
        selector: ContainedReplicaSelector, rack: String, client: RequestContext, peer: Peer, image: MetadataImage,
        endpoints: Endpoints
    ) {
        self.selector = selector
        self.rack = rack
        self.client = client
        self.peer = peer
        self.image = image
        self.endpoints = endpoints
    }

    /// - Parameter replicas: those that have the offset, the leader first.
    /// - Returns: nil for the leader.
    func choose(
        _ topic: TopicPartition, from offset: Offset, among replicas: [(id: NodeID, logEnd: Offset)]
    ) -> NodeID? {
        guard replicas.count > 1 else { return nil }
        let offered = replicas.compactMap { replica -> ReadableReplica? in
            guard let broker = image.brokers[replica.id], broker.isLive,
                endpoints.address(of: broker, for: peer) != nil
            else { return nil }
            return ReadableReplica(id: replica.id, rack: broker.rack, logEndOffset: replica.logEnd)
        }
        // Who is about to leave is no leader to compare with, and will soon be none.
        guard offered.count > 1, offered[0].id == replicas[0].id else { return nil }
        let chosen = selector.replica(
            for: SelectionRequest(
                topic: topic.topic, partition: topic.partition, offset: offset, rack: rack, client: client,
                replicas: offered))
        return chosen == replicas[0].id ? nil : chosen
    }
}
