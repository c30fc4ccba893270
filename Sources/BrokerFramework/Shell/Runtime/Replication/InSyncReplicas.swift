import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerReplication
import BrokerWire
import BrokerWorld
import Synchronization

/// Tells the controller who is in sync with the partitions that this broker leads.
///
/// One request at a time, with all that has come up meanwhile: a broker that is back catches up in thousands of partitions at once,
/// and heartbeats wait behind what is asked. Safe on any thread.
final class InSyncReplicas: Sendable {
    private struct Change {
        var wanted: AlterPartitionRequest.PartitionData
        var partition: Partition
    }

    private typealias Key = ReplicaManager.Key

    private let controller: ControllerDriver
    private let metadata: MetadataCache
    private let nodeID: NodeID
    private let state = UnfairMutex<(waiting: [Key: Change], isAsking: Bool)>(([:], false))

    init(controller: ControllerDriver, metadata: MetadataCache, nodeID: NodeID) {
        (self.controller, self.metadata, self.nodeID) = (controller, metadata, nodeID)
    }

    func propose(_ proposal: PartitionReplica.Proposal, for partition: Partition) {
        let brokers = metadata.image.brokers
        let wanted = AlterPartitionRequest.PartitionData(
            partitionIndex: partition.topic.partition, leaderEpoch: partition.leaderEpoch,
            newIsrWithEpochs: proposal.isr.map { .init(brokerID: $0, brokerEpoch: brokers[$0]?.epoch ?? -1) },
            partitionEpoch: proposal.partitionEpoch)
        let begins = state.withLock { state in
            state.waiting[partition.key] = Change(wanted: wanted, partition: partition)
            return !exchange(&state.isAsking, with: true)
        }
        if begins { ask() }
    }

    private func ask() {
        let changes = state.withLock { state in
            let some = Array(state.waiting.prefix(Self.maximumCount))
            for (key, _) in some { state.waiting[key] = nil }
            state.isAsking = !some.isEmpty
            return some
        }
        guard !changes.isEmpty else { return }
        let request = AlterPartitionRequest(
            brokerID: nodeID, brokerEpoch: metadata.brokerEpoch.load(ordering: .acquiring),
            topics: Dictionary(grouping: changes, by: \.key.topic).map {
                .init(topicID: $0, partitions: $1.map(\.value.wanted))
            })
        controller.submit(request) { [self] result in
            var codes: [Key: ErrorCode] = [:]
            for topic in (try? result.get())?.topics ?? [] {
                for answer in topic.partitions {
                    codes[Key(topic: topic.topicID, partition: answer.partitionIndex)] = answer.errorCode
                }
            }
            let open = changes.filter { !settle($0.value, by: codes[$0.key]) }
            guard controller.standing != .stopped else { return }
            if open.isEmpty { return ask() }
            // As they were: the followers' epochs are those in which they had everything (KIP-903).
            state.withLock { $0.waiting.merge(open.map { ($0.key, $0.value) }) { newer, _ in newer } }
            _ = controller.timers.schedule(afterMilliseconds: Self.retryMilliseconds) { [self] in ask() }
        }
    }

    /// Whether it is known what became of a change. Without an answer it may have been made.
    private func settle(_ change: Change, by code: ErrorCode?) -> Bool {
        let epoch = change.wanted.partitionEpoch
        switch code {
        // What was changed, now or before, comes with the metadata.
        case .some(.none), .invalidUpdateVersion?, .fencedLeaderEpoch?, .newLeaderElected?: return true
        case .ineligibleReplica?, .operationNotAttempted?, .invalidRequest?:
            change.partition.tell { $0.alterationRefused(in: epoch) }
            return true
        default: return change.partition.state.withLock { $0.isGone || $0.replica.partition.partitionEpoch != epoch }
        }
    }

    /// Their records must fit into one batch of the metadata log.
    private static let maximumCount = 2000
    private static let retryMilliseconds: Int64 = 200
}
