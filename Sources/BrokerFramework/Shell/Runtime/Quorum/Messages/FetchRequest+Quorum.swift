package import BrokerConsensus
internal import BrokerModel
internal import BrokerPrimitives
package import BrokerWire
internal import NIOCore

extension BrokerWire.FetchRequest: QuorumRequest {
    /// The first version that names topics by their ids.
    private static let firstWithTopicIDs: Int16 = 13
    /// The first version that tells the replica apart from consumers in a structure of its own.
    private static let firstWithReplicaState: Int16 = 15

    init(_ message: BrokerConsensus.FetchRequest, version: Int16) {
        let partition = FetchPartition(
            partition: MetadataLog.partition.partition, currentLeaderEpoch: message.currentLeaderEpoch,
            fetchOffset: message.fetchOffset, lastFetchedEpoch: message.lastFetchedEpoch,
            partitionMaxBytes: message.maxBytes, replicaDirectoryID: message.replica.directoryID,
            highWatermark: message.highWatermark ?? .max)
        let namesReplica = version >= Self.firstWithReplicaState
        self.init(
            clusterID: message.clusterID, replicaID: namesReplica ? -1 : message.replica.id,
            replicaState: namesReplica ? ReplicaState(replicaID: message.replica.id) : ReplicaState(),
            maxWaitMs: Int32(clamping: message.maxWaitMilliseconds), maxBytes: message.maxBytes,
            topics: [
                .init(topic: MetadataLog.partition.topic, topicID: MetadataLog.topicID, partitions: [partition])
            ])
    }

    package func message(version: Int16) -> RaftRequest? {
        guard let topic = topics.only,
            version < Self.firstWithTopicIDs
                ? topic.topic == MetadataLog.partition.topic : topic.topicID == MetadataLog.topicID,
            let asked = topic.partitions.only, asked.partition == MetadataLog.partition.partition
        else { return nil }
        let replica = version < Self.firstWithReplicaState ? replicaID : replicaState.replicaID
        return .fetch(
            BrokerConsensus.FetchRequest(
                clusterID: clusterID, replica: ReplicaKey(id: replica, directoryID: asked.replicaDirectoryID),
                currentLeaderEpoch: asked.currentLeaderEpoch, fetchOffset: asked.fetchOffset,
                lastFetchedEpoch: asked.lastFetchedEpoch,
                highWatermark: asked.highWatermark == .max ? nil : asked.highWatermark,
                maxWaitMilliseconds: Int64(maxWaitMs),
                maxBytes: asked.partitionMaxBytes > 0 ? min(asked.partitionMaxBytes, maxBytes) : maxBytes))
    }

    package static func response(_ reply: QuorumReply, version: Int16) -> BrokerWire.FetchResponse {
        guard case .fetch(let fetch) = reply.reply else { return .init(topLevelError: .unknownServerError) }
        let header = fetch.header
        var partition = BrokerWire.FetchResponse.PartitionData(
            partitionIndex: MetadataLog.partition.partition, errorCode: header.error,
            highWatermark: fetch.highWatermark, logStartOffset: fetch.logStartOffset, records: .bytes(reply.bytes))
        if version >= 12 {
            partition.currentLeader = .init(leaderID: header.leaderID ?? -1, leaderEpoch: header.leaderEpoch)
            switch fetch.content {
            case .empty, .range, .records: break
            case .diverging(let end): partition.divergingEpoch = .init(epoch: end.epoch, endOffset: end.offset)
            case .snapshot(let id): partition.snapshotID = .init(endOffset: id.offset, epoch: id.epoch)
            }
        }
        return BrokerWire.FetchResponse(
            responses: [
                .init(topic: MetadataLog.partition.topic, topicID: MetadataLog.topicID, partitions: [partition])
            ],
            nodeEndpoints: header.leaderAddresses(if: version >= 16).map {
                .init(nodeID: $0, host: $1, port: Int32($2))
            })
    }

    package static func reply(_ response: BrokerWire.FetchResponse) -> QuorumReply? {
        let partition = response.responses.only?.partitions.only ?? .init(highWatermark: -1)
        let header = BrokerConsensus.ResponseHeader(
            response.errorCode, partition.errorCode, leaderID: partition.currentLeader.leaderID,
            epoch: partition.currentLeader.leaderEpoch,
            response.nodeEndpoints.map { (nodeID: $0.nodeID, host: $0.host, port: Int($0.port)) })
        let bytes = partition.records?.buffer ?? ByteBuffer()
        let content: BrokerConsensus.FetchResponse.Content =
            if partition.divergingEpoch != .init() {
                .diverging(
                    OffsetAndEpoch(offset: partition.divergingEpoch.endOffset, epoch: partition.divergingEpoch.epoch))
            } else if partition.snapshotID != .init() {
                .snapshot(OffsetAndEpoch(offset: partition.snapshotID.endOffset, epoch: partition.snapshotID.epoch))
            } else if bytes.readableBytes > 0 {
                .range(from: 0, upTo: .max, maxBytes: .max)
            } else {
                .empty
            }
        return QuorumReply(
            .fetch(
                .init(
                    header: header, highWatermark: partition.highWatermark, logStartOffset: partition.logStartOffset,
                    content: content)), bytes)
    }
}
