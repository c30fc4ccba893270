internal import BrokerMetadata
internal import BrokerModel
internal import BrokerPrimitives
internal import BrokerRuntime

extension TestBroker {
    /// Creates a topic, without a client.
    ///
    /// - Throws: `TestBrokerError` with the broker's reason if it cannot be created.
    public func createTopic(_ name: String, partitions: Int32 = 1, configs: [String: String] = [:]) async throws {
        try await createTopics([TestTopic(name, partitions: partitions, configs: configs)])
    }

    /// Creates topics, without a client. The other nodes know them, too, when this returns.
    ///
    /// - Throws: `TestBrokerError` with the broker's reason if one of them cannot be created; the others are.
    public func createTopics(_ topics: [TestTopic]) async throws {
        let broker = try running()
        var refusal: TestBrokerError?
        for topic in topics {
            do throws(KafkaError) {
                try await broker.createTopic(topic.name, partitions: topic.partitions, configs: topic.configs)
            } catch {
                refusal = refusal ?? TestBrokerError("The topic '\(topic.name)' cannot be created: \(error.message)")
            }
        }
        await LocalCluster.agree(nodes.compactMap { try? $0.running() })
        if let refusal { throw refusal }
    }

    /// The names of all topics, sorted.
    public var topics: [String] {
        get throws { try running().metadata.image.topics.all.map(\.name).sorted() }
    }

    /// The numbers of a topic's partitions.
    func partitions(of topic: String) throws(TestBrokerError) -> [PartitionIndex] {
        guard let image = try bestInformed().metadata.image.topics[topic] else {
            throw TestBrokerError(
                "There is no topic '\(topic)'; name it in withTestBroker(topics:), or call createTopic first.")
        }
        return image.partitions.indices.map { PartitionIndex($0) }
    }

    /// Lets go now of what is older or larger than retention allows, and of expired producers, as the broker does by
    /// itself every `log.retention.check.interval.ms`. By Kafka's rules whole segments go, and the one being written
    /// only if all its records are too old.
    public func applyRetention() async throws { await (try running()).applyRetention() }

    /// The running node with the newest metadata.
    func bestInformed() throws(TestBrokerError) -> Broker {
        let all = nodes.compactMap { try? $0.running() }
        if let best = all.max(by: { $0.metadata.image.offset < $1.metadata.image.offset }) { return best }
        return try running()
    }
}
