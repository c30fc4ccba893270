import BrokerTestKit
import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerRuntime
import BrokerWire
import DefaultPlugins
import NIOCore
import Testing

/// What operators ask of a broker, over a socket.
@Suite(.timeLimit(.minutes(2)))
struct AdministrationTests {
    private let brokers = TestBroker()

    @Test func `every kind of resource describes its configs, or says why not`() async throws {
        let broker = try await brokers.start(["ssl.keystore.password": "secret"], isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("t")
        let configs = try await client.describe(.broker, "1").configs
        let schemas = ConfigSchemas(try PluginSet { DefaultPlugins() })
        let told = schemas.broker.definitions.map(\.name).filter {
            !$0.hasSuffix(".throttled.rate") && $0 != "replica.alter.log.dirs.io.max.bytes.per.second"
        }
        #expect(configs.map(\.name) == told)
        #expect(configs.first { $0.name == "num.io.threads" }?.value == "8")
        let password = try #require(configs.first { $0.name == "ssl.keystore.password" })
        #expect(password.isSensitive && password.value == nil && password.synonyms.allSatisfy { $0.value == nil })
        #expect(password.configSource == ConfigSource.staticBroker.rawValue)
        let topic = try await client.describe(.topic, "t").configs
        #expect(topic.prefix(33).map(\.name) == ConfigSchema.topic.definitions.map(\.name))
        #expect(topic.map(\.name) == schemas.topic.definitions.map(\.name))
        #expect(topic.first { $0.name == "partitioner.vip.partitions" }?.documentation?.isEmpty == false)
        #expect(try await client.describe(.group, "g").configs.count == 17)
        #expect(
            try await client.describe(.clientMetrics, "m").configs.map(\.name) == ["metrics", "interval.ms", "match"])
        for (kind, name) in [(ConfigResource.Kind.brokerLogger, "1"), (.group, ""), (.unknown, "x"), (.broker, "2")] {
            let refused = try await client.describe(kind, name)
            #expect(refused.errorCode == .invalidRequest && refused.errorMessage?.isEmpty == false)
        }
        await broker.stop()
    }

    @Test func `what is asked for again and again is answered once`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("t")
        let metadata = try await client.call(
            MetadataRequest(topics: Array(repeating: .init(name: "t"), count: 5_000)), version: 12)
        #expect(metadata.topics.map(\.name) == ["t"])
        let id = try #require(metadata.topics.first?.topicID)
        let resource = DescribeConfigsRequest.DescribeConfigsResource(resourceType: 4, resourceName: "1")
        let configs = try await client.call(
            DescribeConfigsRequest(resources: Array(repeating: resource, count: 5_000)), version: 4)
        #expect(configs.results.count == 1)
        let groups = try await client.call(
            DescribeGroupsRequest(groups: Array(repeating: "g", count: 5_000)), version: 5)
        #expect(groups.groups.count == 1)
        let place = ListOffsetsRequest.ListOffsetsTopic(
            name: "t", partitions: [.init(partitionIndex: 0, timestamp: 5)])
        let offsets = try await client.call(ListOffsetsRequest(topics: [place, place]), version: 7)
        #expect(offsets.topics.flatMap(\.partitions).map(\.errorCode) == [.invalidRequest, .invalidRequest])
        // Whoever names an id means that, as Java's admin client does with an empty name.
        for name in ["", "other", nil] {
            let found = try await client.call(MetadataRequest(topics: [.init(topicID: id, name: name)]), version: 12)
            #expect(found.topics.map(\.name) == ["t"] && found.topics.first?.errorCode == ErrorCode.none)
        }
        let unknown = try await client.call(
            MetadataRequest(topics: [.init(topicID: KafkaUUID(high: 1, low: 2), name: "new")]), version: 12)
        #expect(unknown.topics.map(\.errorCode) == [.unknownTopicId])
        #expect(broker.metadata.image.topics["new"] == nil)
        await broker.stop()
    }

    @Test func `a config that is deleted goes, whatever value comes with that`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("t")
        #expect(try await client.alter(.topic, "t", [("cleanup.policy", "compact")]).code == .none)
        let response = try await client.call(
            IncrementalAlterConfigsRequest(resources: [
                .init(
                    resourceType: ConfigResource.Kind.topic.rawValue, resourceName: "t",
                    configs: [.init(name: "cleanup.policy", configOperation: 1, value: "")])
            ]), version: 1)
        #expect(response.responses.first?.errorCode == ErrorCode.none)
        #expect(try await client.describe(.topic, "t", keys: ["cleanup.policy"]).configs.first?.value == "delete")
        await broker.stop()
    }

    @Test(arguments: [
        ("background.threads", "2147483647"), ("background.threads", "0"), ("max.connections", "0"),
        ("cordoned.log.dirs", "*"), ("listener.name.plaintext.ssl.keystore.location", "/x"),
    ]) func `a broker's config that would stop it, or that it cannot follow, is refused`(
        key: String, value: String
    ) async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let client = try await TestClient(broker)
        #expect(try await client.alter(.broker, "1", [(key, value)]).code == .invalidRequest)
        #expect(try await client.alter(.broker, "", [(key, value)]).code == .invalidRequest)
        await broker.stop()
    }

    @Test func `a limit for an address holds however that is spelled`() throws {
        let config = try BrokerConfig(layers: [["max.connections.per.ip.overrides": "localhost:1,[FD00:0::2]:2"]])
        #expect(ConnectionMaximum(config).byHost == ["127.0.0.1": 1, "::1": 1, "fd00::2": 2])
    }

    @Test func `clients leave a quarter of the connections to the listener of brokers`() throws {
        let listeners = "SSL://:9092,PLAINTEXT://:9094,CONTROLLER://:9093"
        #expect(try connectionCount(["listeners": listeners, "inter.broker.listener.name": "PLAINTEXT"]) == 210)
        #expect(try connectionCount(["listeners": "PLAINTEXT://:9094,SSL://:9092,CONTROLLER://:9093"]) == 210)
    }

    @Test func `connections leave half of the files that may be open to the logs`() throws {
        #expect(try connectionCount([:]) == 320)
        let both = ["listeners": "PLAINTEXT://:9092,CONTROLLER://:9093"]
        #expect(try [false, true].map { try connectionCount(both, isOfControllers: $0) } == [280, 40])
        #expect(try connectionCount([:], files: 64) == 32)
        #expect(try connectionCount([:], files: .max) == Int(Int32.max))
        #expect(try connectionCount(["max.connections": "5"]) == 5)
    }

    @Test func `connections leave each network thread the three descriptors that it has`() throws {
        #expect(try connectionCount(["num.network.threads": "65"]) == 320 - 3 * 64)
    }

    private func connectionCount(_ values: [String: String], isOfControllers: Bool = false, files: Int = 1030) throws
        -> Int
    {
        let config = try BrokerConfig(layers: [values.merging(["num.network.threads": "1"]) { own, _ in own }])
        return ConnectionMaximum(config, isOfControllers: isOfControllers, openFileLimit: files).total
    }

    @Test func `a broker's limit on connections changes while it runs, and is there after a restart`() async throws {
        var broker = try await brokers.start()
        let client = try await TestClient(broker)
        #expect(try await client.alter(.broker, "1", [("max.connections", "1")]).code == .none)
        #expect(try await client.describe(.broker, "1", keys: ["max.connections"]).configs.first?.configSource == 2)
        let refused = try await TestClient(broker)
        #expect(await refused.ends())
        #expect(try await client.alter(.broker, "1", [("max.connections", nil)]).code == .none)
        let welcome = try await TestClient(broker)
        #expect(try await welcome.alter(.broker, "", [("max.connections", "2")]).code == .none)
        await broker.stop()
        broker = try await brokers.start()
        let (first, second) = (try await TestClient(broker), try await TestClient(broker))
        let shared = try await first.describe(.broker, "", keys: nil).configs
        #expect(shared.first { $0.name == "max.connections" }?.value == "2")
        #expect(try await second.describe(.broker, "1", keys: ["max.connections"]).configs.first?.configSource == 3)
        let third = try await TestClient(broker)
        #expect(await third.ends())
        await broker.stop()
    }

    @Test func `a change of the broker's defaults reaches a topic in use`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("t")
        let batch = producerBatch(3).build()
        #expect(try await client.produce(batch, to: "t").errorCode == .none)
        #expect(try await client.alter(.broker, "1", [("message.max.bytes", "10")]).code == .none)
        #expect(try await client.produce(batch, to: "t").errorCode == .messageTooLarge)
        #expect(try await client.alter(.topic, "t", [("max.message.bytes", "1000000")]).code == .none)
        #expect(try await client.produce(batch, to: "t").errorCode == .none)
        await broker.stop()
    }

    @Test func `the log directory tells the sizes of logs, open or not`() async throws {
        var broker = try await brokers.start()
        var client = try await TestClient(broker)
        try await client.create("t", partitions: 2)
        try await client.create("u")
        let batch = producerBatch(4).build()
        for _ in 0..<3 { _ = try await client.produce(batch, to: "t") }
        func sizes(_ topics: [DescribeLogDirsRequest.DescribableLogDirTopic]?) async throws -> [String: [Int64]] {
            let response = try await client.call(DescribeLogDirsRequest(topics: topics), version: 5)
            let result = try #require(response.results.first)
            #expect(result.errorCode == .none && result.logDir == "/memory" && !result.isCordoned)
            #expect(result.totalBytes >= result.usableBytes && result.usableBytes > 0)
            return Dictionary(uniqueKeysWithValues: result.topics.map { ($0.name, $0.partitions.map(\.partitionSize)) })
        }
        let expected = ["t": [Int64(batch.readableBytes) * 3, 0], "u": [0]]
        #expect(try await sizes(nil) == expected)
        await broker.stop()
        broker = try await brokers.start()
        client = try await TestClient(broker)
        #expect(try await sizes(nil) == expected)
        #expect(
            try await sizes([.init(topic: "t", partitions: [1, 7]), .init(topic: "x", partitions: [0])]) == ["t": [0]])
        #expect(try await sizes([]) == [:])
        await broker.stop()
    }

    @Test func `producers are told with what they sent last`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("t")
        let request = DescribeProducersRequest(topics: [.init(name: "t", partitionIndexes: [0, 1])])
        var partitions = try #require(try await client.call(request, version: 0).topics.first).partitions
        #expect(
            partitions.map(\.errorCode) == [.none, .unknownTopicOrPartition] && partitions[0].activeProducers.isEmpty)
        var batch = producerBatch(3)
        batch.producerID = 77
        batch.producerEpoch = 2
        batch.baseSequence = 0
        #expect(try await client.produce(batch.build(), to: "t").errorCode == .none)
        partitions = try #require(try await client.call(request, version: 0).topics.first).partitions
        let producer = try #require(partitions.first?.activeProducers.first)
        #expect(producer.producerID == 77 && producer.producerEpoch == 2 && producer.lastSequence == 2)
        #expect(producer.currentTxnStartOffset == -1)
        await broker.stop()
    }

    @Test func `the quorum of one is led by this node, which is up to date`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("t")
        let response = try await client.call(
            DescribeQuorumRequest(topics: [
                .init(topicName: "__cluster_metadata", partitions: [.init(partitionIndex: 0)]),
                .init(topicName: "t", partitions: [.init(partitionIndex: 0)]),
            ]), version: 2)
        let quorum = try #require(response.topics.first?.partitions.first)
        #expect(quorum.errorCode == .none && quorum.leaderID == 1 && quorum.leaderEpoch > 0)
        let voter = try #require(quorum.currentVoters.first)
        #expect(voter.replicaID == 1 && voter.replicaDirectoryID != .zero && voter.logEndOffset == quorum.highWatermark)
        #expect(voter.lastCaughtUpTimestamp > 1_000_000_000_000 && quorum.observers.isEmpty)
        #expect(response.nodes.map(\.nodeID) == [1] && response.nodes[0].listeners.map(\.name) == ["CONTROLLER"])
        #expect(response.topics.last?.partitions.map(\.errorCode) == [.unknownTopicOrPartition])
        await broker.stop()
    }

    @Test func `what one node cannot do is refused with Kafka's codes`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("t")
        let elected = try await client.call(
            ElectLeadersRequest(topicPartitions: [.init(topic: "t", partitions: [0])]), version: 2)
        #expect(elected.replicaElectionResults[0].partitionResult.map(\.errorCode) == [.electionNotNeeded])
        func reassign(_ replicas: [Int32]?) async throws -> ErrorCode {
            try await client.call(
                AlterPartitionReassignmentsRequest(topics: [
                    .init(name: "t", partitions: [.init(partitionIndex: 0, replicas: replicas)])
                ]), version: 1
            ).responses[0].partitions[0].errorCode
        }
        #expect(try await reassign([1]) == .none)
        #expect(try await reassign([2]) == .invalidReplicaAssignment)
        #expect(try await reassign(nil) == .noReassignmentInProgress)
        #expect(try await client.call(ListPartitionReassignmentsRequest(), version: 0).topics.isEmpty)
        #expect(try await client.call(DescribeAclsRequest(), version: 3).errorCode == .securityDisabled)
        let acls = try await client.call(CreateAclsRequest(creations: [.init(), .init()]), version: 3)
        #expect(acls.results.map(\.errorCode) == [.securityDisabled, .securityDisabled])
        let deleted = try await client.call(DeleteAclsRequest(filters: [.init()]), version: 3)
        #expect(deleted.filterResults.map(\.errorCode) == [.securityDisabled])
        let moved = try await client.call(
            AlterReplicaLogDirsRequest(
                dirs: ["/memory", "/elsewhere"].map { path in
                    .init(path: path, topics: [.init(name: "t", partitions: [0, 5])])
                }), version: 2)
        #expect(
            moved.results.flatMap(\.partitions).map(\.errorCode)
                == [.none, .unknownTopicOrPartition, .logDirNotFound, .logDirNotFound])
        #expect(try await client.call(UnregisterBrokerRequest(brokerID: 1), version: 0).errorCode == .invalidRequest)
        #expect(
            try await client.call(UnregisterBrokerRequest(brokerID: 9), version: 0).errorCode == .brokerIdNotRegistered)
        let users = try await client.call(
            DescribeUserScramCredentialsRequest(users: ["a", "b", "b"].map { .init(name: $0) }), version: 0)
        #expect(users.results.map(\.errorCode) == [.resourceNotFound, .duplicateResource])
        #expect(try await client.call(DescribeUserScramCredentialsRequest(users: nil), version: 0).results.isEmpty)
        await broker.stop()
    }

    @Test func `config resources are listed by kind`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("t")
        #expect(try await client.alter(.group, "g", [("streams.num.standby.replicas", "1")]).code == .none)
        #expect(try await client.alter(.clientMetrics, "m", [("interval.ms", "1000")]).code == .none)
        func list(_ types: [Int8], version: Int16 = 1) async throws -> [String] {
            let response = try await client.call(ListConfigResourcesRequest(resourceTypes: types), version: version)
            #expect(response.errorCode == .none)
            return response.configResources.map { "\($0.resourceType) \($0.resourceName)" }
        }
        #expect(try await list([]) == ["2 t", "4 1", "16 m", "32 g"])
        #expect(try await list([32, 2]) == ["2 t", "32 g"])
        #expect(try await list([], version: 0) == ["16 m"])
        let unknown = try await client.call(ListConfigResourcesRequest(resourceTypes: [3]), version: 1)
        #expect(unknown.errorCode == .unsupportedVersion)
        await broker.stop()
    }

    @Test func `a feature's level is finalized for ApiVersions to tell`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let client = try await TestClient(broker)
        func update(_ level: Int16, _ type: Int8, validateOnly: Bool = false) async throws -> ErrorCode {
            try await client.call(
                UpdateFeaturesRequest(
                    featureUpdates: [.init(feature: "metadata.version", maxVersionLevel: level, upgradeType: type)],
                    validateOnly: validateOnly), version: 2
            ).errorCode
        }
        #expect(try await update(30, 1) == .none)
        #expect(try await update(31, 1) == .invalidUpdateVersion)
        #expect(try await update(29, 2) == .invalidUpdateVersion)
        let versions = try await client.call(ApiVersionsRequest(), version: 0)
        #expect(versions.errorCode == .none && versions.apiKeys.contains { $0.apiKey == 57 })
        await broker.stop()
    }
}
