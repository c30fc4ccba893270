package import BrokerConsensus
internal import BrokerModel
internal import BrokerPrimitives
package import BrokerWire
internal import NIOCore

extension BrokerWire.FetchSnapshotRequest: QuorumRequest {
    init(_ message: BrokerConsensus.FetchSnapshotRequest) {
        let partition = PartitionSnapshot(
            partition: MetadataLog.partition.partition, currentLeaderEpoch: message.currentLeaderEpoch,
            snapshotID: .init(endOffset: message.snapshotID.offset, epoch: message.snapshotID.epoch),
            position: message.position, replicaDirectoryID: message.replica.directoryID)
        self.init(
            clusterID: message.clusterID, replicaID: message.replica.id, maxBytes: message.maxBytes,
            topics: [.init(name: MetadataLog.partition.topic, partitions: [partition])])
    }

    package func message(version: Int16) -> RaftRequest? {
        guard let topic = topics.only, topic.name == MetadataLog.partition.topic,
            let asked = topic.partitions.only, asked.partition == MetadataLog.partition.partition
        else { return nil }
        return .fetchSnapshot(
            BrokerConsensus.FetchSnapshotRequest(
                clusterID: clusterID, replica: ReplicaKey(id: replicaID, directoryID: asked.replicaDirectoryID),
                currentLeaderEpoch: asked.currentLeaderEpoch,
                snapshotID: OffsetAndEpoch(offset: asked.snapshotID.endOffset, epoch: asked.snapshotID.epoch),
                position: asked.position, maxBytes: maxBytes))
    }

    package static func response(_ reply: QuorumReply, version: Int16) -> BrokerWire.FetchSnapshotResponse {
        guard case .fetchSnapshot(let part) = reply.reply else { return .init(topLevelError: .unknownServerError) }
        let header = part.header
        let partition = BrokerWire.FetchSnapshotResponse.PartitionSnapshot(
            index: MetadataLog.partition.partition, errorCode: header.error,
            snapshotID: .init(endOffset: part.snapshotID.offset, epoch: part.snapshotID.epoch),
            currentLeader: .init(leaderID: header.leaderID ?? -1, leaderEpoch: header.leaderEpoch),
            size: part.sizeInBytes, position: part.position, unalignedRecords: .bytes(reply.bytes))
        return BrokerWire.FetchSnapshotResponse(
            topics: [.init(name: MetadataLog.partition.topic, partitions: [partition])],
            nodeEndpoints: header.leaderAddresses(if: version >= 1).map { .init(nodeID: $0, host: $1, port: $2) })
    }

    package static func reply(_ response: BrokerWire.FetchSnapshotResponse) -> QuorumReply? {
        let partition =
            response.topics.only?.partitions.only ?? .init(currentLeader: .init(leaderID: -1, leaderEpoch: -1))
        let header = BrokerConsensus.ResponseHeader(
            response.errorCode, partition.errorCode, leaderID: partition.currentLeader.leaderID,
            epoch: partition.currentLeader.leaderEpoch,
            response.nodeEndpoints.map { (nodeID: $0.nodeID, host: $0.host, port: Int($0.port)) })
        guard let bytes = partition.unalignedRecords.buffer else { return nil }
        return QuorumReply(
            .fetchSnapshot(
                BrokerConsensus.FetchSnapshotResponse(
                    header: header,
                    snapshotID: OffsetAndEpoch(
                        offset: partition.snapshotID.endOffset, epoch: partition.snapshotID.epoch),
                    sizeInBytes: partition.size, position: partition.position, byteCount: Int64(bytes.readableBytes))),
            bytes)
    }
}
