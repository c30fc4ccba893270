package import BrokerConsensus
internal import BrokerModel
internal import BrokerPrimitives
package import BrokerWire

extension BrokerWire.EndQuorumEpochRequest: QuorumRequest {
    init(_ message: BrokerConsensus.EndQuorumEpochRequest) {
        let partition = PartitionData(
            partitionIndex: MetadataLog.partition.partition, leaderID: message.leaderID,
            leaderEpoch: message.leaderEpoch, preferredSuccessors: message.preferredCandidates.map(\.id),
            preferredCandidates: message.preferredCandidates.map {
                .init(candidateID: $0.id, candidateDirectoryID: $0.directoryID)
            })
        self.init(
            clusterID: message.clusterID,
            topics: [.init(topicName: MetadataLog.partition.topic, partitions: [partition])],
            leaderEndpoints: message.leaderEndpoints.map {
                .init(name: $0.name, host: $0.host, port: UInt16(clamping: $0.port))
            })
    }

    package func message(version: Int16) -> RaftRequest? {
        guard let topic = topics.only, topic.topicName == MetadataLog.partition.topic,
            let told = topic.partitions.only, told.partitionIndex == MetadataLog.partition.partition
        else { return nil }
        let candidates =
            version < 1
            ? told.preferredSuccessors.map { ReplicaKey(id: $0) }
            : told.preferredCandidates.map { ReplicaKey(id: $0.candidateID, directoryID: $0.candidateDirectoryID) }
        return .endQuorumEpoch(
            BrokerConsensus.EndQuorumEpochRequest(
                clusterID: clusterID, leaderID: told.leaderID, leaderEpoch: told.leaderEpoch,
                preferredCandidates: candidates,
                leaderEndpoints: leaderEndpoints.map { Endpoint(name: $0.name, host: $0.host, port: Int($0.port)) }))
    }

    package static func response(_ reply: QuorumReply, version: Int16) -> BrokerWire.EndQuorumEpochResponse {
        guard case .endQuorumEpoch(let header) = reply.reply else { return .init(topLevelError: .unknownServerError) }
        let partition = BrokerWire.EndQuorumEpochResponse.PartitionData(
            partitionIndex: MetadataLog.partition.partition, errorCode: header.error,
            leaderID: header.leaderID ?? -1, leaderEpoch: header.leaderEpoch)
        return BrokerWire.EndQuorumEpochResponse(
            topics: [.init(topicName: MetadataLog.partition.topic, partitions: [partition])],
            nodeEndpoints: header.leaderAddresses(if: version >= 1).map { .init(nodeID: $0, host: $1, port: $2) })
    }

    package static func reply(_ response: BrokerWire.EndQuorumEpochResponse) -> QuorumReply? {
        let partition = response.topics.only?.partitions.only ?? .init(leaderID: -1, leaderEpoch: -1)
        let header = BrokerConsensus.ResponseHeader(
            response.errorCode, partition.errorCode, leaderID: partition.leaderID, epoch: partition.leaderEpoch,
            response.nodeEndpoints.map { (nodeID: $0.nodeID, host: $0.host, port: Int($0.port)) })
        return QuorumReply(.endQuorumEpoch(header))
    }
}
