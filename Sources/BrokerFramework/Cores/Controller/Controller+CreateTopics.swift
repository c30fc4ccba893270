package import BrokerMetadata
import BrokerModel
package import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire

extension Controller {
    /// Decides a CreateTopics request, topic by topic: one that fails does not stop the others.
    package func createTopics(
        _ request: CreateTopicsRequest, for context: ControllerRequestContext, judge: TopicJudge? = nil,
        generator: inout some RandomNumberGenerator
    ) -> Decision<CreateTopicsResponse> {
        var decision = Decision(reply: CreateTopicsResponse())
        var placement = ReplicaPlacement(settings.placer, brokers: image.brokers.values)
        let repeated = request.topics.map(\.name).repeated
        // A topic that asks for nothing is work, too.
        let count = request.topics.reduce(0) { $0 + max(1, partitionCount(of: $1)) }
        let isExcessive = count > Self.maximumPartitionsPerRequest
        let inherited = settings.config.inheritedByteCount(in: image)
        var seen: Set<String> = []
        var namesInMetrics: [String: String] = [:]
        let definitions = settings.config.schemas.topic.definitions
        let defaults = definitions.map { configEntry($0, [:]) }
        let places = Dictionary(zip(definitions.map(\.name), 0...)) { first, _ in first }
        for var topic in request.topics where seen.insert(topic.name).inserted {
            var result = CreateTopicsResponse.CreatableTopicResult(name: topic.name, errorMessage: nil)
            do throws(KafkaError) {
                if repeated.contains(topic.name) {
                    throw KafkaError(.invalidRequest, "Duplicate topic name.")
                }
                if isExcessive { throw Self.excessive }
                if (seen.count - 1) * inherited > 16 << 20 { throw Self.tooLong }
                topic.configs = try normalized(topic.configs, \.name, \.value, of: .topic, refusal: .invalidConfig)
                let created = try create(topic, placement: &placement, generator: &generator)
                let metricForm = TopicName.metricForm(of: topic.name)
                if let other = namesInMetrics[metricForm] { throw Self.collision(of: topic.name, with: other) }
                let configs = Self.configs(of: topic)
                if let judge {
                    let change = creation(of: topic, created, configs: configs, isDryRun: request.validateOnly)
                    if let error = judge(change) { throw error }
                }
                if let error = context.charge(topic.name, created.partitions.count) { throw error }
                namesInMetrics[metricForm] = topic.name
                result.topicID = created.id
                if context.rights.allows(.topic(.describeConfigs, topic.name)) {
                    result.numPartitions = Int32(created.partitions.count)
                    result.replicationFactor = Int16(clamping: created.partitions[0].replicas.count)
                    result.configs = defaults
                    for place in configs.keys.compactMap({ places[$0] }) {
                        result.configs?[place] = configEntry(definitions[place], configs)
                    }
                } else {
                    result.configs = nil
                    result.topicConfigErrorCode = ErrorCode.topicAuthorizationFailed
                }
                if !request.validateOnly {
                    decision.records += created.records
                    for (name, value) in configs.sorted(by: { $0.key < $1.key }) {
                        decision.records.append(.config(.setting(name, to: value, of: .topic(topic.name))))
                    }
                }
            } catch {
                result.errorCode = error.code
                result.errorMessage = error.message
                result.configs = []
            }
            decision.reply.topics.append(result)
        }
        decision.remarks = placement.remarks
        return decision
    }

    private func create(
        _ topic: CreateTopicsRequest.CreatableTopic, placement: inout ReplicaPlacement,
        generator: inout some RandomNumberGenerator
    ) throws(KafkaError) -> TopicImage {
        if let problem = TopicName.problem(with: topic.name) {
            throw KafkaError(.invalidTopicException, "Topic '\(topic.name.prefix(64))' is invalid: \(problem).")
        }
        if topic.name == TopicName.clusterMetadata {
            throw KafkaError(.invalidRequest, "Creation of internal topic \(TopicName.clusterMetadata) is prohibited.")
        }
        if TopicName.isReserved(topic.name) {
            throw KafkaError(.invalidTopicException, "The name '\(topic.name)' is kept for the broker itself.")
        }
        if image.topics[topic.name] != nil {
            throw KafkaError(.topicAlreadyExists, "Topic '\(topic.name)' already exists.")
        }
        if let other = image.topics.collision(with: topic.name) { throw Self.collision(of: topic.name, with: other) }
        try checkConfigs(of: topic)
        let replicas = try assignments(for: topic, placement: &placement, generator: &generator)
        let id = KafkaUUID.random(using: &generator)
        return TopicImage(name: topic.name, id: id, partitions: replicas.map(newPartition))
    }

    private static func collision(of name: String, with other: String) -> KafkaError {
        KafkaError(.invalidTopicException, "Topic '\(name)' collides with existing topic: \(other)")
    }

    private func checkConfigs(of topic: CreateTopicsRequest.CreatableTopic) throws(KafkaError) {
        for config in topic.configs {
            guard let value = config.value else {
                throw KafkaError(.invalidConfig, "Null value not supported for topic configs: \(config.name.excerpt)")
            }
            guard let key = settings.config.schemas.topic[config.name] else {
                throw unknown(config.name, .topic(topic.name))
            }
            if let problem = key.problem(with: value) { throw KafkaError(.invalidConfig, problem) }
        }
        let configs = Self.configs(of: topic)
        if let conflict = conflict(configs, of: .topic(topic.name)) { throw KafkaError(.invalidConfig, conflict) }
        if let problem = configs[PluginKind.storage.prefix].flatMap(settings.storageProblem) {
            throw KafkaError(.invalidConfig, problem)
        }
    }

    private static func configs(of topic: CreateTopicsRequest.CreatableTopic) -> [String: String] {
        topic.configs.reduce(into: [:]) { $0[$1.name] = $1.value }
    }

    private func assignments(
        for topic: CreateTopicsRequest.CreatableTopic, placement: inout ReplicaPlacement,
        generator: inout some RandomNumberGenerator
    ) throws(KafkaError) -> [[NodeID]] {
        guard topic.assignments.isEmpty else { return try manualAssignments(for: topic) }
        guard topic.replicationFactor == -1 || topic.replicationFactor > 0 else {
            throw KafkaError(.invalidReplicationFactor, "Replication factor was set to an invalid non-positive value.")
        }
        guard topic.numPartitions == -1 || topic.numPartitions > 0 else {
            throw KafkaError(.invalidPartitions, "Number of partitions was set to an invalid non-positive value.")
        }
        let factor = topic.replicationFactor == -1 ? settings.defaultReplicationFactor : Int(topic.replicationFactor)
        return try placement.place(
            partitionCount(of: topic), of: topic.name, replicationFactor: factor, generator: &generator)
    }

    private func manualAssignments(
        for topic: CreateTopicsRequest.CreatableTopic
    ) throws(KafkaError) -> [[NodeID]] {
        guard topic.replicationFactor == -1, topic.numPartitions == -1 else {
            let field = topic.replicationFactor == -1 ? "numPartitions" : "replication factor"
            throw KafkaError(
                .invalidRequest, "A manual partition assignment was specified, but \(field) was not set to -1.")
        }
        let sorted = topic.assignments.sorted { $0.partitionIndex < $1.partitionIndex }
        guard sorted.map({ Int($0.partitionIndex) }).elementsEqual(sorted.indices) else {
            throw KafkaError(.invalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence.")
        }
        let factor = sorted[0].brokerIDs.count
        for assignment in sorted { try check(assignment.brokerIDs, replicationFactor: factor) }
        return sorted.map(\.brokerIDs)
    }

    private func configEntry(
        _ definition: ConfigDefinition, _ set: [String: String]
    ) -> CreateTopicsResponse.CreatableTopicConfigs {
        let effective = ConfigValue.of(definition, set: set, by: .topic, image: image, config: settings.config)
        let isSensitive = definition.type == .password
        return .init(
            name: definition.name, value: isSensitive ? nil : effective.value, readOnly: definition.isReadOnly,
            configSource: effective.source.rawValue, isSensitive: isSensitive)
    }

    var topicDefault: ConfigLookup {
        // No topic has this name.
        settings.config.topicLookup("", image: image)
    }

    /// How many partitions a topic asks for; 0 if what it asks for makes no sense.
    func partitionCount(of topic: CreateTopicsRequest.CreatableTopic) -> Int {
        if !topic.assignments.isEmpty { return topic.assignments.count }
        return topic.numPartitions == -1 ? settings.config.int("num.partitions") : max(0, Int(topic.numPartitions))
    }

    /// The answer to every topic of a request that asks for too much: nothing of it is done.
    static let excessive = KafkaError(
        .policyViolation,
        "Excessively large number of partitions per request: at most \(maximumPartitionsPerRequest) can be created at "
            + "once.")

    func newPartition(_ replicas: [NodeID]) -> PartitionImage {
        let directories = replicas.map { image.brokers[$0]?.onlyDirectory ?? .unassignedDirectory }
        let live = replicas.filter { image.isThere($0) }
        var partition = PartitionImage(replicas: replicas, leader: live.first ?? -1, directories: directories)
        if live.count < replicas.count, !live.isEmpty { partition.isr = live }
        return partition
    }

    func check(_ replicas: [NodeID], replicationFactor: Int) throws(KafkaError) {
        func invalid(_ what: String) -> KafkaError {
            KafkaError(.invalidReplicaAssignment, "The manual partition assignment \(what).")
        }
        if replicas.isEmpty { throw invalid("includes an empty replica list") }
        if Set(replicas).count != replicas.count { throw invalid("\(replicas) includes a broker more than once") }
        for replica in replicas where image.brokers[replica] == nil {
            throw invalid("includes broker \(replica), but no such broker is registered")
        }
        if replicas.count != replicationFactor {
            throw invalid(
                "includes a partition with \(replicas.count) replica(s), but this is "
                    + "not consistent with previous partitions, which have \(replicationFactor) replica(s)")
        }
        if !replicas.contains(where: image.isThere) {
            throw KafkaError(
                .invalidReplicaAssignment, "All brokers specified in the manual partition assignment are fenced.")
        }
    }
}

extension CreateTopicsRequest: ControllerRequest {
    package static var strictQuotaVersion: Int16? { 6 }

    package var excess: KafkaError? {
        guard topics.count <= Controller.maximumPartitionsPerRequest else { return Controller.excessive }
        return Controller.excess(ofTopicConfigs: topics.flatMap(\.configs).map(\.value), overhead: 32)
    }

    package func actions(in image: MetadataImage) -> [AuthorizableAction] {
        [.cluster(.create)] + topics.flatMap { [.topic(.create, $0.name), .topic(.describeConfigs, $0.name)] }
    }

    /// Each is answered with all its configs.
    package func touchedByteCount(in image: MetadataImage) -> Int { 256 * topics.count }

    package func decide(_ input: inout DecisionInput) -> Decision<Response> {
        let rights = input.context.rights
        func isAllowed(_ topic: CreatableTopic) -> Bool {
            rights.allows(.cluster(.create)) || rights.allows(.topic(.create, topic.name))
        }
        var allowed = self
        allowed.topics.removeAll { !isAllowed($0) }
        var decision = input.controller.createTopics(
            allowed, for: input.context, judge: input.judge, generator: &input.generator)
        decision.reply.topics += topics.filter { !isAllowed($0) }.map {
            .init(name: $0.name, errorCode: .topicAuthorizationFailed, errorMessage: "Not authorized.")
        }
        return decision
    }

    package func response(to error: KafkaError, version: Int16) -> CreateTopicsResponse {
        CreateTopicsResponse(
            topics: Set(topics.map(\.name)).sorted(byName: \.self).map {
                .init(name: $0, errorCode: error.code, errorMessage: error.message)
            })
    }
}
