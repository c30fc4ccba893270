public import BrokerModel
internal import BrokerWire

/// A partition whose replicas are on their way to other brokers (KIP-455).
public struct PartitionReassignment: Sendable, Hashable {
    public var partition: TopicPartition
    /// All brokers that have a replica now, also those that are being added or removed.
    public var replicas: [NodeID]
    public var adding: [NodeID]
    public var removing: [NodeID]
}

extension AdminClient {
    /// Gives partitions other replicas, the preferred leader first. Returns when the cluster has decided that; the records are copied
    /// afterwards.
    ///
    /// - Parameter targets: nil for a partition whose reassignment is to be cancelled.
    /// - Returns: one result for each, in order.
    public func reassignPartitions(
        _ targets: [(partition: TopicPartition, replicas: [NodeID]?)]
    ) async throws(ClientError) -> [Result<Void, ClientError>] {
        let topics = Dictionary(grouping: targets, by: \.partition.topic).sorted { $0.key < $1.key }
        let request = AlterPartitionReassignmentsRequest(
            timeoutMs: timeoutMilliseconds,
            topics: topics.map { topic, partitions in
                .init(
                    name: topic,
                    partitions: partitions.map { .init(partitionIndex: $0.partition.partition, replicas: $0.replicas) })
            })
        let response = try await askController(request) { response throws(ClientError) in
            try response.errorCode.check("reassign partitions", response.errorMessage)
        }
        var answers: [TopicPartition: Result<Void, ClientError>] = [:]
        for topic in response.responses {
            for answer in topic.partitions {
                let partition = TopicPartition(topic: topic.name, partition: answer.partitionIndex)
                answers[partition] = answer.errorCode.result((), "\(partition)", answer.errorMessage)
            }
        }
        return targets.map { answers[$0.partition] ?? .failure(Self.unanswered("\($0.partition)")) }
    }

    /// The reassignments that are under way, by partition.
    public func listReassignments() async throws(ClientError) -> [PartitionReassignment] {
        let request = ListPartitionReassignmentsRequest(timeoutMs: timeoutMilliseconds, topics: nil)
        let response = try await askController(request) { response throws(ClientError) in
            try response.errorCode.check("list reassignments", response.errorMessage)
        }
        return response.topics.flatMap { topic in
            topic.partitions.map {
                PartitionReassignment(
                    partition: TopicPartition(topic: topic.name, partition: $0.partitionIndex),
                    replicas: $0.replicas, adding: $0.addingReplicas, removing: $0.removingReplicas)
            }
        }.sorted { $0.partition < $1.partition }
    }
}
