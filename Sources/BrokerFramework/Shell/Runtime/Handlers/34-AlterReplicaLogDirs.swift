import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Moves replicas between log directories. Each topic has one directory, so every replica is where it can be asked to go.
struct AlterReplicaLogDirsHandler: APIHandler {
    let cluster: ClusterInfo
    let metadata: MetadataCache
    let storages: LogManager

    func actions(for request: AlterReplicaLogDirsRequest) -> [AuthorizableAction] { [.cluster(.alter)] }

    func handle(_ request: AlterReplicaLogDirsRequest, _ call: Call<AlterReplicaLogDirsRequest>) {
        let isAllowed = call.rights.allows(.cluster(.alter))
        var response = AlterReplicaLogDirsResponse()
        for wanted in request.dirs {
            for topic in wanted.topics {
                let partitions = topic.partitions.map { number in
                    AlterReplicaLogDirsResponse.AlterReplicaLogDirPartitionResult(
                        partitionIndex: number,
                        errorCode: isAllowed
                            ? move(topic.name, number, to: wanted.path) : .clusterAuthorizationFailed)
                }
                response.results.append(.init(topicName: topic.name, partitions: partitions))
            }
        }
        call.respond(response)
    }

    private func move(_ topic: String, _ number: PartitionIndex, to path: String) -> ErrorCode {
        let topics = metadata.image.topics
        let known = storages.path(of: topics[topic].flatMap(storages.chosen))
        guard path == known || path == known + "/" else { return .logDirNotFound }
        guard let partition = topics.partition(TopicPartition(topic: topic, partition: number))
        else { return .unknownTopicOrPartition }
        return partition.replicas.contains(cluster.nodeID) ? .none : .replicaNotAvailable
    }
}
