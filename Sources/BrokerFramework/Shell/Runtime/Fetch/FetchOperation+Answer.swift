import BrokerCommitLog
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerReplication
import BrokerWire
import NIOCore

extension FetchOperation.Answer {
    /// What decides whether an incremental answer mentions the partition.
    var summary: FetchSession.Answer {
        FetchSession.Answer(
            hasRecords: (partition?.records.byteCount ?? 0) > 0, highWatermark: partition?.highWatermark ?? -1,
            logStartOffset: partition?.logStartOffset ?? -1,
            mustTell: error != nil || partition?.diverging != nil || partition?.preferredReplica != nil)
    }

    func refusal(_ version: Int16) -> FetchResponse.PartitionData {
        var data = FetchResponse.PartitionData(
            partitionIndex: key.partition, errorCode: error?.code ?? .unknownServerError, highWatermark: -1,
            records: .bytes(ByteBuffer()))
        if data.errorCode != .unknownTopicOrPartition, data.errorCode != .unknownTopicId {
            data.abortedTransactions = nil
        }
        if version >= 16, let leader = error?.leader {
            data.currentLeader = .init(leaderID: leader.id, leaderEpoch: leader.epoch)
        }
        return data
    }
}

extension FetchedPartition {
    /// What it is in an answer; a consumer's records count as sent.
    func send(as index: PartitionIndex, toConsumer: Bool, regions: inout [StorageRegion])
        -> FetchResponse.PartitionData
    {
        let payload: RecordsPayload
        switch records {
        case .bytes(let bytes): payload = .bytes(bytes)
        case .region(let region):
            payload = .deferred(byteCount: region.count)
            regions.append(region)
        }
        if toConsumer, payload.byteCount > 0 { partition.sent(payload.byteCount) }
        return FetchResponse.PartitionData(
            partitionIndex: index, highWatermark: highWatermark, lastStableOffset: lastStableOffset,
            logStartOffset: logStartOffset,
            divergingEpoch: diverging.map { .init(epoch: $0.epoch, endOffset: $0.endOffset) } ?? .init(),
            abortedTransactions: aborted?.map { .init(producerID: $0.producerID, firstOffset: $0.firstOffset) },
            preferredReadReplica: preferredReplica ?? -1, records: payload)
    }
}
