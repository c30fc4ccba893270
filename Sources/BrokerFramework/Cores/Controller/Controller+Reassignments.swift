import BrokerMetadata
import BrokerModel
import BrokerPrimitives
package import BrokerWire

extension Controller {
    /// Decides an AlterPartitionReassignments request, partition by partition (KIP-455).
    ///
    /// What needs no copying is done at once: another order, or fewer replicas. Else the old replicas stay until the new ones are
    /// in sync.
    package func alterPartitionReassignments(
        _ request: AlterPartitionReassignmentsRequest
    ) -> Decision<AlterPartitionReassignmentsResponse> {
        var decision = Decision(reply: AlterPartitionReassignmentsResponse(errorMessage: nil))
        let planner = PartitionPlanner(self)
        decision.reply.allowReplicationFactorChange = request.allowReplicationFactorChange
        var changed: Set<TopicPartition> = []
        for topic in request.topics {
            var response = AlterPartitionReassignmentsResponse.ReassignableTopicResponse(name: topic.name)
            for wanted in topic.partitions {
                var result = AlterPartitionReassignmentsResponse.ReassignablePartitionResponse(
                    partitionIndex: wanted.partitionIndex, errorMessage: nil)
                do throws(KafkaError) {
                    let change = try reassign(
                        wanted, of: topic.name, planner, allowsFactorChange: request.allowReplicationFactorChange)
                    if let change {
                        // Each change is one of the partition as it is now; a second one would not fit.
                        let name = TopicPartition(topic: topic.name, partition: wanted.partitionIndex)
                        guard changed.insert(name).inserted else {
                            throw KafkaError(.invalidRequest, "The partition is named more than once.")
                        }
                        decision.records.append(.partitionChange(change))
                    }
                } catch { (result.errorCode, result.errorMessage) = (error.code, error.message) }
                response.partitions.append(result)
            }
            decision.reply.responses.append(response)
        }
        return decision
    }

    private func reassign(
        _ wanted: AlterPartitionReassignmentsRequest.ReassignablePartition, of topic: String,
        _ planner: PartitionPlanner, allowsFactorChange: Bool
    ) throws(KafkaError) -> PartitionChangeRecord? {
        let (found, partition) = try self.partition(wanted.partitionIndex, of: topic)
        // An intake follows its partition. Sent elsewhere, each might be elected on a broker that the other never comes to.
        if let owner = image.topics.owner(ofIntake: topic),
            try self.partition(wanted.partitionIndex, of: owner.name).1.replicasAfterReassignment
                == partition.replicasAfterReassignment
        {
            return nil
        }
        guard let target = wanted.replicas else {
            guard partition.isBeingReassigned else {
                throw KafkaError(.noReassignmentInProgress, "No partition reassignment is in progress.")
            }
            let before = partition.replicasBeforeReassignment
            guard partition.keepsRecords(ifReassignedTo: before) else {
                throw KafkaError(
                    .invalidReplicaAssignment,
                    "None of the replicas \(before) is in sync any more; to go back would lose records.")
            }
            return planner.change(wanted.partitionIndex, of: found) { $0.reassign(to: before) }
        }
        try check(target, replicationFactor: target.count)
        let factor = partition.replicasBeforeReassignment.count
        guard allowsFactorChange || target.count == factor else {
            throw KafkaError(
                .invalidReplicationFactor,
                "The replication factor is \(factor); \(target.count) replicas would change it, which the request rules "
                    + "out.")
        }
        guard partition.keepsRecords(ifReassignedTo: target) else {
            throw KafkaError(
                .invalidReplicaAssignment,
                "Only replicas that are being added, \(partition.addingReplicas), may have every record; keep them.")
        }
        return planner.change(wanted.partitionIndex, of: found) { $0.reassign(to: target) }
    }
}

extension AlterPartitionReassignmentsRequest: ClusterAlteration {
    package func alter(_ input: inout DecisionInput) -> Decision<Response> {
        input.controller.alterPartitionReassignments(self)
    }
}
