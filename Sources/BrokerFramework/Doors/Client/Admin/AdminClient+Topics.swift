public import BrokerModel
public import BrokerPrimitives
internal import BrokerWire

/// A topic to be created.
public struct NewTopic: Sendable, Hashable {
    public var name: String
    /// Nil for the broker's default.
    public var partitionCount: Int32?
    /// Nil for the broker's default.
    public var replicationFactor: Int16?
    /// The brokers of each partition; instead of both counts.
    public var assignments: [PartitionIndex: [NodeID]]
    public var configs: [String: String]

    public init(
        _ name: String, partitionCount: Int32? = nil, replicationFactor: Int16? = nil,
        assignments: [PartitionIndex: [NodeID]] = [:], configs: [String: String] = [:]
    ) {
        self.name = name
        self.partitionCount = partitionCount
        self.replicationFactor = replicationFactor
        self.assignments = assignments
        self.configs = configs
    }
}

/// A topic that was created.
public struct CreatedTopic: Sendable, Hashable {
    public var name: String
    /// All zero if the broker does not tell.
    public var id: TopicID
    /// −1 if the broker does not tell.
    public var partitionCount: Int32
    /// −1 if the broker does not tell.
    public var replicationFactor: Int16
    /// What holds for it, defaults included; empty if the broker does not tell.
    public var configs: [String: String]
}

extension AdminClient {
    /// Creates topics; one result for each, in order.
    ///
    /// - Parameter validateOnly: whether only to find out if it could be done.
    public func createTopics(
        _ topics: [NewTopic], validateOnly: Bool = false
    ) async throws(ClientError) -> [Result<CreatedTopic, ClientError>] {
        let request = CreateTopicsRequest(
            topics: topics.map { topic in
                .init(
                    name: topic.name, numPartitions: topic.assignments.isEmpty ? topic.partitionCount ?? -1 : -1,
                    replicationFactor: topic.assignments.isEmpty ? topic.replicationFactor ?? -1 : -1,
                    assignments: topic.assignments.sorted { $0.key < $1.key }.map {
                        .init(partitionIndex: $0.key, brokerIDs: $0.value)
                    },
                    configs: topic.configs.sorted { $0.key < $1.key }.map { .init(name: $0.key, value: $0.value) })
            }, timeoutMs: timeoutMilliseconds, validateOnly: validateOnly)
        let response = try await askController(request, within: 4...7) { response throws(ClientError) in
            try Self.checkController(response.topics.map(\.errorCode))
        }
        return topics.map { topic in
            guard let answer = response.topics.first(where: { $0.name == topic.name }) else {
                return .failure(Self.unanswered(topic.name))
            }
            let created = CreatedTopic(
                name: answer.name, id: answer.topicID, partitionCount: answer.numPartitions,
                replicationFactor: answer.replicationFactor,
                configs: Dictionary((answer.configs ?? []).map { ($0.name, $0.value ?? "") }) { $1 })
            return answer.errorCode.result(created, "topic '\(topic.name)'", answer.errorMessage)
        }
    }

    /// Deletes topics by name; one result for each, in order. A request that has to be repeated spares a topic that was made anew meanwhile.
    public func deleteTopics(_ names: [String]) async throws(ClientError) -> [Result<Void, ClientError>] {
        try await cluster.retrying { () async throws(ClientError) in
            try await cluster.fetchMetadata(names, mayCreate: false)
        }
        let ids = await cluster.metadata.topics.mapValues(\.id).filter { $0.value != .zero }
        // At first by name: who has told the ids may be behind.
        var topics = names.map { DeleteTopicsRequest.DeleteTopicState(name: $0) }
        let response = try await cluster.retrying { () async throws(ClientError) in
            let newest = try await cluster.anyConnection().version(of: DeleteTopicsRequest.self)
            let request =
                newest >= 6
                ? DeleteTopicsRequest(topics: topics, timeoutMs: timeoutMilliseconds)
                : DeleteTopicsRequest(topicNames: names, timeoutMs: timeoutMilliseconds)
            topics = names.map { .init(name: ids[$0] == nil ? $0 : nil, topicID: ids[$0] ?? .zero) }
            let response = try await sendToController(request, within: newest >= 6 ? 6...6 : 1...5)
            try Self.checkController(response.responses.map(\.errorCode))
            return response
        }
        return names.map { name in
            guard let answer = response.responses.first(where: { $0.name == name || $0.topicID == ids[name] }) else {
                return .failure(Self.unanswered(name))
            }
            let code = answer.errorCode == .unknownTopicId ? .unknownTopicOrPartition : answer.errorCode
            return code.result((), "topic '\(name)'", answer.errorMessage)
        }
    }

    /// Raises the number of a topic's partitions to `total`.
    public func createPartitions(
        topic: String, total: Int32, validateOnly: Bool = false
    ) async throws(ClientError) {
        let request = CreatePartitionsRequest(
            topics: [.init(name: topic, count: total, assignments: nil)], timeoutMs: timeoutMilliseconds,
            validateOnly: validateOnly)
        let response = try await askController(request) { response throws(ClientError) in
            try Self.checkController(response.results.map(\.errorCode))
        }
        guard let answer = response.results.first else { throw Self.unanswered(topic) }
        try answer.errorCode.check("topic '\(topic)'", answer.errorMessage)
    }

    /// All topics, by name.
    public func listTopics(includingInternal: Bool = false) async throws(ClientError) -> [TopicMetadata] {
        let metadata = try await cluster.retrying { () async throws(ClientError) in try await cluster.refreshAll() }
        return metadata.topics.values.filter { includingInternal || !$0.isInternal }.sorted { $0.name < $1.name }
    }

    /// The topic as the cluster knows it now. Does not create it, and does not wait for it to appear.
    public func describeTopic(_ name: String) async throws(ClientError) -> TopicMetadata {
        try await cluster.lookUp(name)
    }

    /// Fails the whole request if it met a broker that cannot reach the controller, so that it is tried again.
    private static func checkController(_ errors: [ErrorCode]) throws(ClientError) {
        if errors.contains(.notController) { throw .server(.notController, "the controller moved") }
    }
}
