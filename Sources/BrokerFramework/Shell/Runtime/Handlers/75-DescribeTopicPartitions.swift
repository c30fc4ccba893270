import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Describes topics page by page, so that no answer grows beyond bounds (KIP-966).
struct DescribeTopicPartitionsHandler: APIHandler {
    private typealias Topic = DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic

    let metadata: MetadataCache
    /// The most partitions of one answer, whatever the client asks for.
    let partitionLimit: Int

    func actions(for request: DescribeTopicPartitionsRequest) -> [AuthorizableAction] {
        names(in: request).flatMap { AuthorizedOperations.actions(onTopic: $0) }
    }

    /// No topics means all.
    private func names(in request: DescribeTopicPartitionsRequest) -> [String] {
        let names =
            request.topics.isEmpty
            ? metadata.image.topics.names : Set(request.topics.map(\.name)).sorted(byName: \.self)
        guard let cursor = request.cursor else { return names }
        return names.filter { !$0.precedesByBytes(cursor.topicName) }
    }

    func handle(_ request: DescribeTopicPartitionsRequest, _ call: Call<DescribeTopicPartitionsRequest>) {
        let image = metadata.image
        var response = DescribeTopicPartitionsResponse()
        var room = max(1, min(Int(request.responsePartitionLimit), partitionLimit))
        for name in names(in: request) {
            guard call.rights.allows(.topic(.describe, name)) else {
                if !request.topics.isEmpty {
                    response.topics.append(Topic(errorCode: .topicAuthorizationFailed, name: name))
                }
                continue
            }
            guard let topic = image.topics[name] else {
                response.topics.append(Topic(errorCode: .ofMissingTopic(name), name: name))
                continue
            }
            let first = request.cursor?.topicName == name ? max(0, Int(request.cursor?.partitionIndex ?? 0)) : 0
            guard room > 0 else {
                response.nextCursor = .init(topicName: name, partitionIndex: Int32(first))
                break
            }
            let end = min(topic.partitions.count, first + room)
            response.topics.append(describe(topic, first..<max(first, end), image, call))
            room -= max(0, end - first)
            if end < topic.partitions.count {
                response.nextCursor = .init(topicName: name, partitionIndex: Int32(end))
                break
            }
        }
        call.respond(response)
    }

    private func describe(
        _ topic: TopicImage, _ range: Range<Int>, _ image: MetadataImage,
        _ call: Call<DescribeTopicPartitionsRequest>
    ) -> Topic {
        var answer = Topic(
            name: topic.name, topicID: topic.id, isInternal: TopicName.isInternal(topic.name),
            topicAuthorizedOperations: call.rights.bits(of: AuthorizedOperations.actions(onTopic: topic.name)))
        answer.partitions = range.map { number in
            let partition = topic.partitions[number]
            let leader = image.isThere(partition.leader) ? partition.leader : -1
            return DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponsePartition(
                errorCode: leader == -1 ? .leaderNotAvailable : .none, partitionIndex: Int32(number),
                leaderID: leader, leaderEpoch: partition.leaderEpoch, replicaNodes: partition.replicas,
                isrNodes: partition.isr, eligibleLeaderReplicas: partition.eligibleLeaderReplicas,
                lastKnownElr: partition.lastKnownEligibleLeaderReplicas,
                offlineReplicas: image.offlineReplicas(of: partition))
        }
        return answer
    }
}
