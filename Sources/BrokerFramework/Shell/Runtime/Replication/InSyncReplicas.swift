import Synchronization
import BrokerWorld
import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerReplication
import BrokerWire

/// Tells the controller who is in sync with the partitions that this broker leads.
struct InSyncReplicas: Sendable {
    let controller: ControllerDriver
    let metadata: MetadataCache
    let nodeID: NodeID

    func carryOut(_ effects: [PartitionReplica.Effect], of partition: Partition) {
        for case .alterISR(let isr, let partitionEpoch) in effects {
            let brokers = metadata.image.brokers
            let wanted = AlterPartitionRequest.PartitionData(
                partitionIndex: partition.topic.partition, leaderEpoch: partition.leaderEpoch,
                newIsrWithEpochs: isr.map { .init(brokerID: $0, brokerEpoch: brokers[$0]?.epoch ?? -1) },
                partitionEpoch: partitionEpoch)
            ask(for: wanted, of: partition)
        }
    }

    /// Asks until it is known what became of it: without an answer it may have been done. The followers' epochs stay those in
    /// which they had everything (KIP-903).
    private func ask(for wanted: AlterPartitionRequest.PartitionData, of partition: Partition) {
        let request = AlterPartitionRequest(
            brokerID: nodeID, brokerEpoch: metadata.image.brokers[nodeID]?.epoch ?? -1,
            topics: [.init(topicID: partition.id, partitions: [wanted])])
        controller.submit(request) { result in
            switch try? result.get().topics.first?.partitions.first?.errorCode {
            // What was changed, now or before, comes with the metadata.
            case .some(.none), .invalidUpdateVersion?, .fencedLeaderEpoch?, .newLeaderElected?: break
            case .ineligibleReplica?, .operationNotAttempted?, .invalidRequest?:
                partition.tell { $0.alterationRefused(in: wanted.partitionEpoch) }
            default:
                guard controller.standing != .stopped else { return }
                _ = controller.timers.schedule(afterMilliseconds: Self.retryMilliseconds) {
                    let isOpen = partition.state.withLock {
                        !$0.isGone && $0.replica.partition.partitionEpoch == wanted.partitionEpoch
                    }
                    if isOpen { ask(for: wanted, of: partition) }
                }
            }
        }
    }

    private static let retryMilliseconds: Int64 = 200
}
