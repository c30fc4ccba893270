import BrokerMetadata
import BrokerModel
import BrokerPrimitives
package import BrokerWire

extension Controller {
    /// Decides what the leaders of partitions say of who is in sync with them (KIP-497).
    package func alterPartition(_ request: AlterPartitionRequest) -> Decision<AlterPartitionResponse> {
        guard image.brokers[request.brokerID]?.epoch == request.brokerEpoch else {
            return Decision(reply: AlterPartitionResponse(errorCode: .staleBrokerEpoch))
        }
        var decision = Decision(reply: AlterPartitionResponse())
        let planner = PartitionPlanner(self)
        for topic in request.topics {
            var answers: [AlterPartitionResponse.PartitionData] = []
            for wanted in topic.partitions {
                var answer = AlterPartitionResponse.PartitionData(partitionIndex: wanted.partitionIndex)
                do throws(KafkaError) {
                    let (found, current) = try self.partition(of: topic.topicID, wanted, sender: request.brokerID)
                    let change = planner.change(wanted.partitionIndex, of: found) {
                        $0.isr = wanted.isr
                        $0.leaderRecoveryState = wanted.leaderRecoveryState
                    }
                    var partition = current
                    if let change {
                        partition.apply(change)
                        decision.records.append(.partitionChange(change))
                    }
                    // With the last new replica in sync a reassignment is complete, and the leader may have to go.
                    guard partition.leader == request.brokerID else { throw KafkaError(.newLeaderElected) }
                    answer.leaderID = partition.leader
                    answer.leaderEpoch = partition.leaderEpoch
                    answer.isr = partition.isr
                    answer.leaderRecoveryState = partition.leaderRecoveryState
                    answer.partitionEpoch = partition.partitionEpoch
                } catch { answer.errorCode = error.code }
                // The leader waits no longer for that replica, so a copy of this request that comes late must find another epoch.
                if answer.errorCode == .ineligibleReplica {
                    decision.records.append(
                        .partitionChange(.init(partitionID: wanted.partitionIndex, topicID: topic.topicID)))
                }
                answers.append(answer)
            }
            decision.reply.topics.append(.init(topicID: topic.topicID, partitions: answers))
        }
        return decision
    }

    /// The partition as it is, if its leader may change it so.
    private func partition(
        of topic: TopicID, _ wanted: AlterPartitionRequest.PartitionData, sender: NodeID
    ) throws(KafkaError) -> (topic: TopicImage, partition: PartitionImage) {
        guard let known = image.topics[topic] else { throw KafkaError(.unknownTopicId) }
        guard let partition = image.topics.partition(wanted.partitionIndex, of: topic) else {
            throw KafkaError(.unknownTopicOrPartition)
        }
        guard wanted.leaderEpoch <= partition.leaderEpoch, wanted.partitionEpoch <= partition.partitionEpoch else {
            throw KafkaError(.notController)
        }
        guard wanted.leaderEpoch == partition.leaderEpoch else { throw KafkaError(.fencedLeaderEpoch) }
        guard sender == partition.leader else { throw KafkaError(.invalidRequest) }
        guard wanted.partitionEpoch == partition.partitionEpoch else { throw KafkaError(.invalidUpdateVersion) }
        let isr = wanted.isr
        guard isr.contains(sender), isr.allSatisfy(partition.replicas.contains), Set(isr).count == isr.count,
            // A leader that recovers is alone in sync.
            wanted.leaderRecoveryState == 0 || isr.count == 1 && partition.isLeaderRecovering
        else { throw KafkaError(.invalidRequest) }
        // Who comes in sync has not started anew (KIP-903), and is neither fenced nor about to stop.
        for broker in wanted.newIsrWithEpochs where !partition.isr.contains(broker.brokerID) {
            guard broker.brokerEpoch == -1 || image.brokers[broker.brokerID]?.epoch == broker.brokerEpoch else {
                throw KafkaError(.ineligibleReplica)
            }
        }
        guard isr.allSatisfy({ partition.isr.contains($0) || image.brokers[$0]?.isLive == true }) else {
            throw KafkaError(.ineligibleReplica)
        }
        return (known, partition)
    }
}

extension AlterPartitionRequest.PartitionData {
    /// The same in both versions.
    fileprivate var isr: [NodeID] { newIsrWithEpochs.isEmpty ? newIsr : newIsrWithEpochs.map(\.brokerID) }
}

extension AlterPartitionRequest: ControllerCommand {
    package func decide(_ input: inout DecisionInput) -> Decision<Response> { input.controller.alterPartition(self) }
}
