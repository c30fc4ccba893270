internal import BrokerConsensus
internal import BrokerCoordinators
internal import BrokerMetadata
internal import BrokerModel
package import BrokerPrimitives
internal import BrokerWire
internal import NIOConcurrencyHelpers

/// The topic of a coordinator, which is made when somebody first asks for the coordinator.
package struct CoordinatorTopic: Sendable {
    package let name: String
    private let config: BrokerConfig
    /// Those of the broker's configs that say how it is made.
    private let keys: (partitions: String, replicas: String, segmentBytes: String)
    private let configs: [String: String]
    private let controller: ControllerDriver
    private let metadata: MetadataCache
    /// Who waits for the topic; the first of them has asked for it.
    private let waiting = NIOLockedValueBox<[@Sendable (KafkaError?) -> Void]>([])

    /// `__consumer_offsets`.
    static func groups(_ config: BrokerConfig, controller: ControllerDriver, metadata: MetadataCache) -> Self {
        Self(
            name: TopicName.consumerOffsets, config: config,
            keys: ("offsets.topic.num.partitions", "offsets.topic.replication.factor", "offsets.topic.segment.bytes"),
            configs: ["compression.type": "producer"], controller: controller, metadata: metadata)
    }

    /// `__transaction_state`.
    static func transactions(_ config: BrokerConfig, controller: ControllerDriver, metadata: MetadataCache) -> Self {
        Self(
            name: TopicName.transactionState, config: config,
            keys: (
                "transaction.state.log.num.partitions", "transaction.state.log.replication.factor",
                "transaction.state.log.segment.bytes"
            ),
            configs: [
                "compression.type": "uncompressed", "unclean.leader.election.enable": "false",
                "min.insync.replicas": "\(config.int("transaction.state.log.min.isr"))",
            ], controller: controller, metadata: metadata)
    }

    /// Calls `then` when the topic is there, with what is to be answered if it cannot be made; from any thread.
    package func ensure(then: @escaping @Sendable (KafkaError?) -> Void) {
        if metadata.image.topics[name] != nil { return then(nil) }
        let place = waiting.withLockedValue { waiting -> Int? in
            guard waiting.count < 1_000 else { return nil }
            waiting.append(then)
            return waiting.count
        }
        guard let place else { return then(KafkaError(.coordinatorNotAvailable)) }
        guard place == 1 else { return }
        controller.describeQuorum { [self] quorum in
            // Fewer than Kafka's three are kept where there are fewer brokers, or no group could begin on a single one. Those of a cluster whose
            // other nodes are away, or have not come yet, would stay too few for ever.
            let nodes = max(metadata.image.brokers.count, quorum.voters.count, config.int("default.replication.factor"))
            let replicaCount = config.values[keys.replicas].flatMap { Int($0) } ?? max(1, min(3, nodes))
            // The broker's own configuration may ask for smaller segments than a topic may have.
            let segmentBytes = max(config.int(keys.segmentBytes), 1 << 20)
            let configs = configs.merging(["cleanup.policy": "compact", "segment.bytes": "\(segmentBytes)"]) { $1 }
            let topic = CreateTopicsRequest.CreatableTopic(
                name: name, numPartitions: Int32(clamping: config.int(keys.partitions)),
                replicationFactor: Int16(clamping: replicaCount),
                configs: configs.sorted { $0.key < $1.key }.map { .init(name: $0.key, value: $0.value) })
            controller.submit(CreateTopicsRequest(topics: [topic])) { result in
                let failure = failure(of: result)
                for then in waiting.withLockedValue({ exchange(&$0, with: []) }) { then(failure) }
            }
        }
    }

    private func failure(of result: Result<CreateTopicsResponse, KafkaError>) -> KafkaError? {
        let reason: String?
        switch result {
        case .success(let reply):
            guard let topic = reply.topics.first, topic.errorCode != .none, topic.errorCode != .topicAlreadyExists
            else {
                // Who has not heard of it would take the wrong partition for a group's.
                return metadata.image.topics[name] == nil ? KafkaError(.coordinatorNotAvailable) : nil
            }
            reason = topic.errorMessage
        case .failure(let error): reason = error.message
        }
        return KafkaError(
            .coordinatorNotAvailable, "The topic \(name) could not be created" + (reason.map { ": \($0)" } ?? "."))
    }
}

extension TopicsImage {
    /// The partition of a coordinator's topic in which a group or a transactional id is kept.
    func home(of key: String, in topic: String) -> TopicPartition {
        let count = self[topic]?.partitions.count ?? 0
        return TopicPartition(topic: topic, partition: CoordinatorPartitioning.partition(of: key, count: count))
    }
}
