package import BrokerConsensus
internal import BrokerModel
internal import BrokerPrimitives
package import BrokerWire

extension BrokerWire.BeginQuorumEpochRequest: QuorumRequest {
    init(_ message: BrokerConsensus.BeginQuorumEpochRequest) {
        let partition = PartitionData(
            partitionIndex: MetadataLog.partition.partition, voterDirectoryID: message.voterDirectoryID,
            leaderID: message.leaderID, leaderEpoch: message.leaderEpoch)
        self.init(
            clusterID: message.clusterID, voterID: message.voterID ?? -1,
            topics: [.init(topicName: MetadataLog.partition.topic, partitions: [partition])],
            leaderEndpoints: message.leaderEndpoints.map {
                .init(name: $0.name, host: $0.host, port: UInt16(clamping: $0.port))
            })
    }

    package func message(version: Int16) -> RaftRequest? {
        guard let topic = topics.only, topic.topicName == MetadataLog.partition.topic,
            let told = topic.partitions.only, told.partitionIndex == MetadataLog.partition.partition
        else { return nil }
        return .beginQuorumEpoch(
            BrokerConsensus.BeginQuorumEpochRequest(
                clusterID: clusterID, voterID: voterID < 0 ? nil : voterID, voterDirectoryID: told.voterDirectoryID,
                leaderID: told.leaderID, leaderEpoch: told.leaderEpoch,
                leaderEndpoints: leaderEndpoints.map { Endpoint(name: $0.name, host: $0.host, port: Int($0.port)) }))
    }

    package static func response(_ reply: QuorumReply, version: Int16) -> BrokerWire.BeginQuorumEpochResponse {
        guard case .beginQuorumEpoch(let header) = reply.reply else { return .init(topLevelError: .unknownServerError) }
        let partition = BrokerWire.BeginQuorumEpochResponse.PartitionData(
            partitionIndex: MetadataLog.partition.partition, errorCode: header.error,
            leaderID: header.leaderID ?? -1, leaderEpoch: header.leaderEpoch)
        return BrokerWire.BeginQuorumEpochResponse(
            topics: [.init(topicName: MetadataLog.partition.topic, partitions: [partition])],
            nodeEndpoints: header.leaderAddresses(if: version >= 1).map { .init(nodeID: $0, host: $1, port: $2) })
    }

    package static func reply(_ response: BrokerWire.BeginQuorumEpochResponse) -> QuorumReply? {
        let partition = response.topics.only?.partitions.only ?? .init(leaderID: -1, leaderEpoch: -1)
        let header = BrokerConsensus.ResponseHeader(
            response.errorCode, partition.errorCode, leaderID: partition.leaderID, epoch: partition.leaderEpoch,
            response.nodeEndpoints.map { (nodeID: $0.nodeID, host: $0.host, port: Int($0.port)) })
        return QuorumReply(.beginQuorumEpoch(header))
    }
}
