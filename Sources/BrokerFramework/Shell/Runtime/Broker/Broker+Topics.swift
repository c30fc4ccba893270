internal import BrokerMetadata
public import BrokerModel
public import BrokerPrimitives
internal import BrokerWire

/// Topics and what is in them, for those who run a broker in their own process. Safe from any task.
extension Broker {
    /// The names of all topics, sorted.
    public var topics: [String] { metadata.image.topics.names }

    /// Creates a topic, by the same rules as for a client; neither the authorizer nor topic policies are asked.
    ///
    /// - Parameters:
    ///   - partitions: nil for `num.partitions`.
    ///   - configs: by Kafka's names, `["retention.ms": "3600000"]` for example.
    /// - Throws: Kafka's error: `.topicAlreadyExists` if there is one.
    public func createTopic(
        _ name: String, partitions: Int32? = nil, configs: [String: String] = [:]
    ) async throws(KafkaError) {
        let request = CreateTopicsRequest(topics: [
            .init(
                name: name, numPartitions: partitions ?? -1, replicationFactor: -1,
                configs: configs.sorted { $0.key < $1.key }.map { .init(name: $0.key, value: $0.value) })
        ])
        guard controller.standing != .stopped else { throw KafkaError(.brokerNotAvailable, "The broker has stopped.") }
        let answer = try await controller.submit(request).topics.first
        guard let answer, answer.errorCode != .none else { return }
        throw KafkaError(answer.errorCode, answer.errorMessage ?? "")
    }

    /// The next records of a partition, as a consumer would get them; none at its end.
    ///
    /// - Parameters:
    ///   - offset: of the first record; go on behind the last one that was answered.
    ///   - maxBytes: how much to read at once, as it is stored; one batch is read in any case.
    /// - Throws: Kafka's error: `.offsetOutOfRange` outside of the log.
    public func records(
        in topic: String, partition: PartitionIndex = 0, from offset: Offset, maxBytes: Int = 1 << 20
    ) async throws(KafkaError) -> [Record] {
        var next = offset
        while true {
            let read = FetchRead(offset: next, maxBytes: maxBytes, isolation: .readCommitted)
            let fetched: FetchedPartition
            do { fetched = try await perform(read, on: topic, partition) } catch { throw KafkaError(error) }
            let begun = next
            guard let records = try fetched.records(from: &next, for: "") else { return [] }
            // Markers of transactions, and what was aborted, are no records.
            if !records.isEmpty { return records }
            guard next > begun else { throw KafkaError(.corruptMessage, "There is no whole batch at offset \(begun).") }
        }
    }
}
