package import BrokerConsensus
internal import BrokerModel
internal import BrokerPrimitives
package import BrokerWire

extension BrokerWire.VoteRequest: QuorumRequest {
    init(_ message: BrokerConsensus.VoteRequest) {
        let partition = PartitionData(
            partitionIndex: MetadataLog.partition.partition, replicaEpoch: message.epoch,
            replicaID: message.candidate.id, replicaDirectoryID: message.candidate.directoryID,
            voterDirectoryID: message.voterDirectoryID, lastOffsetEpoch: message.logEnd.epoch,
            lastOffset: message.logEnd.offset, preVote: message.isPreVote)
        self.init(
            clusterID: message.clusterID, voterID: message.voterID ?? -1,
            topics: [.init(topicName: MetadataLog.partition.topic, partitions: [partition])])
    }

    package func message(version: Int16) -> RaftRequest? {
        guard let topic = topics.only, topic.topicName == MetadataLog.partition.topic,
            let asked = topic.partitions.only, asked.partitionIndex == MetadataLog.partition.partition
        else { return nil }
        return .vote(
            BrokerConsensus.VoteRequest(
                clusterID: clusterID, voterID: voterID < 0 ? nil : voterID, voterDirectoryID: asked.voterDirectoryID,
                candidate: ReplicaKey(id: asked.replicaID, directoryID: asked.replicaDirectoryID),
                epoch: asked.replicaEpoch,
                logEnd: OffsetAndEpoch(offset: asked.lastOffset, epoch: asked.lastOffsetEpoch),
                isPreVote: asked.preVote))
    }

    package static func response(_ reply: QuorumReply, version: Int16) -> BrokerWire.VoteResponse {
        guard case .vote(let vote) = reply.reply else { return .init(topLevelError: .unknownServerError) }
        let header = vote.header
        let partition = BrokerWire.VoteResponse.PartitionData(
            partitionIndex: MetadataLog.partition.partition, errorCode: header.error,
            leaderID: header.leaderID ?? -1, leaderEpoch: header.leaderEpoch, voteGranted: vote.isGranted)
        return BrokerWire.VoteResponse(
            topics: [.init(topicName: MetadataLog.partition.topic, partitions: [partition])],
            nodeEndpoints: header.leaderAddresses(if: version >= 1).map { .init(nodeID: $0, host: $1, port: $2) })
    }

    package static func reply(_ response: BrokerWire.VoteResponse) -> QuorumReply? {
        let partition = response.topics.only?.partitions.only ?? .init(leaderID: -1, leaderEpoch: -1)
        let header = BrokerConsensus.ResponseHeader(
            response.errorCode, partition.errorCode, leaderID: partition.leaderID, epoch: partition.leaderEpoch,
            response.nodeEndpoints.map { (nodeID: $0.nodeID, host: $0.host, port: Int($0.port)) })
        return QuorumReply(.vote(BrokerConsensus.VoteResponse(header: header, isGranted: partition.voteGranted)))
    }
}
