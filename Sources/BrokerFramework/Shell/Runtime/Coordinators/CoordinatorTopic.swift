internal import BrokerConsensus
internal import BrokerCoordinators
package import BrokerMetadata
internal import BrokerModel
package import BrokerPrimitives
internal import BrokerWire
internal import NIOConcurrencyHelpers

/// The topic of a coordinator, which is made when somebody first asks for the coordinator.
package struct CoordinatorTopic: Sendable {
    package let name: String
    private let partitionCount: Int32
    /// Nil where the configuration does not say.
    private let replicationFactor: Int?
    /// Who wants so many replicas of other topics means to have so many brokers.
    private let defaultReplicationFactor: Int
    private let configs: [String: String]
    private let controller: ControllerDriver
    private let metadata: MetadataCache
    /// Who waits for the topic; the first of them has asked for it.
    private let waiting = NIOLockedValueBox<[@Sendable (KafkaError?) -> Void]>([])

    /// `__consumer_offsets`.
    package static func groups(
        _ config: BrokerConfig, controller: ControllerDriver, metadata: MetadataCache
    ) -> CoordinatorTopic {
        CoordinatorTopic(
            name: TopicName.consumerOffsets,
            partitionCount: Int32(clamping: config.int("offsets.topic.num.partitions")),
            replicationFactor: config.values["offsets.topic.replication.factor"].flatMap { Int($0) },
            defaultReplicationFactor: config.int("default.replication.factor"),
            configs: [
                "cleanup.policy": "compact",
                "compression.type": "producer",
                "segment.bytes": "\(segmentBytes(config.int("offsets.topic.segment.bytes")))",
            ], controller: controller, metadata: metadata)
    }

    /// `__transaction_state`.
    package static func transactions(
        _ config: BrokerConfig, controller: ControllerDriver, metadata: MetadataCache
    ) -> CoordinatorTopic {
        CoordinatorTopic(
            name: TopicName.transactionState,
            partitionCount: Int32(clamping: config.int("transaction.state.log.num.partitions")),
            replicationFactor: config.values["transaction.state.log.replication.factor"].flatMap { Int($0) },
            defaultReplicationFactor: config.int("default.replication.factor"),
            configs: [
                "cleanup.policy": "compact",
                "compression.type": "uncompressed",
                "min.insync.replicas": "\(config.int("transaction.state.log.min.isr"))",
                "segment.bytes": "\(segmentBytes(config.int("transaction.state.log.segment.bytes")))",
                "unclean.leader.election.enable": "false",
            ], controller: controller, metadata: metadata)
    }

    /// The broker's own configuration may ask for smaller segments than a topic may have.
    private static func segmentBytes(_ configured: Int) -> Int { max(configured, 1 << 20) }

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
            let nodeCount = max(metadata.image.brokers.count, quorum.voters.count, defaultReplicationFactor)
            let topic = CreateTopicsRequest.CreatableTopic(
                name: name, numPartitions: partitionCount,
                replicationFactor: Int16(clamping: replicationFactor ?? max(1, min(3, nodeCount))),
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
