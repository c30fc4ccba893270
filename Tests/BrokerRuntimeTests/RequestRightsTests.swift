import BrokerTestKit
import BrokerPluginAPI
import BrokerPrimitives
import BrokerRuntime
import BrokerWire
import NIOCore
import Synchronization
import Testing

/// Allows what it is told to.
private final class Allowing: Authorizer {
    /// Nil for everything.
    let allowed = Mutex<Set<AuthorizableAction>?>(nil)
    let mostAtOnce = Mutex(0)

    func authorize(_ actions: [AuthorizableAction], for context: RequestContext) -> [AuthorizationResult] {
        mostAtOnce.withLock { $0 = max($0, actions.count) }
        let allowed = allowed.withLock { $0 }
        return actions.map { allowed?.contains($0) ?? true ? .allowed : .denied }
    }
}

/// A request, and the rights that each are enough for it.
private struct Need: Sendable, CustomTestStringConvertible {
    let api: APIKey
    let testDescription: String
    let sufficient: [[AuthorizableAction]]
    /// Answers the errors in the response.
    let errors: @Sendable (TestClient) async throws -> [ErrorCode]

    init<Request: WireRequest>(
        _ request: Request, _ version: Int16, _ what: String = "", needs sufficient: [AuthorizableAction]...
    ) {
        api = Request.apiKey
        testDescription = "\(api.name) \(what)"
        self.sufficient = sufficient
        errors = { client in
            let response = try await client.call(request, version: version)
            return try FrameEncoder.response(response, version: version, correlationID: 0).errorCodes
        }
    }
}

/// What each API wants its client to be allowed, as Kafka's documentation of its authorizer has it.
struct RequestRightsTests {
    private static let (cluster, t, g) = (AuthorizableAction.cluster, "t", "g")
    private static let x = AuthorizableAction(.write, on: .transactionalID, named: "x")
    private static let seesX = AuthorizableAction(.describe, on: .transactionalID, named: "x")

    private static let needs: [Need] =
        data + groups + transactions + topics + configs + administration

    private static let data: [Need] = [
        Need(
            ProduceRequest(acks: 1, timeoutMs: 100, topicData: [.init(name: t, partitionData: [.init(index: 0)])]), 9,
            needs: [.topic(.write, t)]),
        Need(
            ProduceRequest(
                transactionalID: "x", acks: -1, timeoutMs: 100,
                topicData: [.init(name: t, partitionData: [.init(index: 0)])]), 9, "in a transaction",
            needs: [.topic(.write, t), x]),
        Need(
            FetchRequest(topics: [.init(topic: t, partitions: [.init(partition: 0, partitionMaxBytes: 1)])]), 11,
            needs: [.topic(.read, t)]),
        Need(
            FetchRequest(
                replicaID: 7, topics: [.init(topic: t, partitions: [.init(partition: 0, partitionMaxBytes: 1)])]),
            11, "of a follower", needs: [cluster(.clusterAction)]),
        Need(
            ListOffsetsRequest(
                replicaID: -1, topics: [.init(name: t, partitions: [.init(partitionIndex: 0, timestamp: -1)])]),
            7, needs: [.topic(.describe, t)]),
        Need(
            OffsetForLeaderEpochRequest(topics: [.init(topic: t, partitions: [.init(partition: 0, leaderEpoch: 0)])]),
            4,
            needs: [.topic(.describe, t)]),
        Need(
            DeleteRecordsRequest(topics: [.init(name: t, partitions: [.init(partitionIndex: 0, offset: 0)])]), 2,
            needs: [.topic(.delete, t)]),
        Need(
            InitProducerIdRequest(transactionalID: nil, producerID: -1, producerEpoch: -1), 4,
            needs: [cluster(.idempotentWrite)]),
        Need(DescribeProducersRequest(topics: [.init(name: t, partitionIndexes: [0])]), 0, needs: [.topic(.read, t)]),
    ]

    private static let groups: [Need] = [
        Need(
            OffsetCommitRequest(
                groupID: g, generationIDOrMemberEpoch: -1,
                topics: [.init(name: t, partitions: [.init(partitionIndex: 0, committedOffset: 0)])]), 8,
            needs: [.group(.read, g), .topic(.read, t)]),
        Need(
            OffsetFetchRequest(groups: [.init(groupID: g, topics: [.init(name: t, partitionIndexes: [0])])]), 8,
            needs: [.group(.describe, g), .topic(.describe, t)]),
        Need(FindCoordinatorRequest(keyType: 0, coordinatorKeys: [g]), 4, needs: [.group(.describe, g)]),
        Need(
            JoinGroupRequest(
                groupID: g, sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 1, protocolType: "consumer",
                protocols: [.init(name: "range")]), 7, needs: [.group(.read, g)]),
        Need(HeartbeatRequest(groupID: g, generationID: 1, memberID: "m"), 4, needs: [.group(.read, g)]),
        Need(LeaveGroupRequest(groupID: g, members: [.init(memberID: "m")]), 4, needs: [.group(.read, g)]),
        Need(
            SyncGroupRequest(
                groupID: g, generationID: 1, memberID: "m", protocolType: "consumer", protocolName: "range"), 5,
            needs: [.group(.read, g)]),
        Need(DescribeGroupsRequest(groups: [g]), 5, needs: [.group(.describe, g)]),
        Need(DeleteGroupsRequest(groupsNames: [g]), 2, needs: [.group(.delete, g)]),
        Need(
            OffsetDeleteRequest(groupID: g, topics: [.init(name: t, partitions: [.init(partitionIndex: 0)])]), 0,
            needs: [.group(.delete, g), .topic(.read, t)]),
        Need(
            ConsumerGroupHeartbeatRequest(
                groupID: "h", memberID: "m", memberEpoch: 0, rebalanceTimeoutMs: 1000, subscribedTopicNames: [t],
                topicPartitions: []), 0, needs: [.group(.read, "h"), .topic(.describe, t)]),
        Need(ConsumerGroupDescribeRequest(groupIDs: [g]), 0, needs: [.group(.describe, g)]),
    ]

    private static let transactions: [Need] = [
        Need(
            InitProducerIdRequest(transactionalID: "x", transactionTimeoutMs: 1000, producerID: -1, producerEpoch: -1),
            4,
            "for transactions", needs: [x]),
        Need(FindCoordinatorRequest(keyType: 1, coordinatorKeys: ["x"]), 4, "of transactions", needs: [seesX]),
        Need(
            AddPartitionsToTxnRequest(
                v3AndBelowTransactionalID: "x", v3AndBelowProducerID: 1,
                v3AndBelowTopics: [.init(name: t, partitions: [0])]),
            3, needs: [x, .topic(.write, t)]),
        Need(
            AddPartitionsToTxnRequest(transactions: [
                .init(transactionalID: "x", producerID: 1, topics: [.init(name: t, partitions: [0])])
            ]),
            4, "between brokers", needs: [cluster(.clusterAction)]),
        Need(
            AddOffsetsToTxnRequest(transactionalID: "x", producerID: 1, groupID: g), 3, needs: [x, .group(.read, g)]),
        Need(EndTxnRequest(transactionalID: "x", producerID: 1, committed: true), 3, needs: [x]),
        Need(
            WriteTxnMarkersRequest(markers: [.init(producerID: 1, topics: [.init(name: t, partitionIndexes: [0])])]), 1,
            needs: [cluster(.clusterAction)], [cluster(.alter)]),
        Need(
            TxnOffsetCommitRequest(
                transactionalID: "x", groupID: g, producerID: 1,
                topics: [.init(name: t, partitions: [.init(partitionIndex: 0)])]), 3,
            needs: [x, .group(.read, g), .topic(.read, t)]),
        Need(DescribeTransactionsRequest(transactionalIDs: ["x"]), 0, needs: [seesX]),
    ]

    private static let topics: [Need] = [
        Need(MetadataRequest(topics: [.init(name: t)]), 9, needs: [.topic(.describe, t)]),
        Need(
            DescribeTopicPartitionsRequest(topics: [.init(name: t)], responsePartitionLimit: 10), 0,
            needs: [.topic(.describe, t)]),
        Need(
            CreateTopicsRequest(
                topics: [.init(name: "new", numPartitions: 1, replicationFactor: 1)], validateOnly: true), 4,
            needs: [cluster(.create)], [.topic(.create, "new")]),
        Need(
            CreatePartitionsRequest(topics: [.init(name: t, count: 2)], validateOnly: true), 3,
            needs: [.topic(.alter, t)]),
        Need(DeleteTopicsRequest(topicNames: ["gone"]), 5, needs: [.topic(.delete, "gone")]),
    ]

    private static let configs: [Need] = [
        Need(
            DescribeConfigsRequest(resources: [.init(resourceType: 2, resourceName: t)]), 4,
            needs: [.topic(.describeConfigs, t)]),
        Need(
            DescribeConfigsRequest(resources: [.init(resourceType: 4, resourceName: "1")]), 4, "of a broker",
            needs: [cluster(.describeConfigs)]),
        Need(
            AlterConfigsRequest(resources: [.init(resourceType: 2, resourceName: t)]), 2,
            needs: [.topic(.alterConfigs, t)]),
        Need(
            IncrementalAlterConfigsRequest(resources: [
                .init(
                    resourceType: 2, resourceName: t,
                    configs: [.init(name: "retention.ms", configOperation: 0, value: "1")])
            ]), 1, needs: [.topic(.alterConfigs, t)]),
        Need(
            IncrementalAlterConfigsRequest(resources: [
                .init(
                    resourceType: 4, resourceName: "",
                    configs: [.init(name: "max.connections", configOperation: 0, value: "99")])
            ]), 1, "of brokers", needs: [cluster(.alterConfigs)]),
        Need(ListConfigResourcesRequest(), 1, needs: [cluster(.describeConfigs)]),
        Need(DescribeClientQuotasRequest(), 1, needs: [cluster(.describeConfigs)]),
        Need(
            AlterClientQuotasRequest(entries: [
                .init(
                    entity: [.init(entityType: "user", entityName: "a")],
                    ops: [.init(key: "producer_byte_rate", value: 9)])
            ]), 1, needs: [cluster(.alterConfigs)]),
    ]

    private static let administration: [Need] = [
        Need(
            DescribeAclsRequest(
                resourceTypeFilter: 1, resourceNameFilter: nil, patternTypeFilter: 1, operation: 1, permissionType: 1),
            2, needs: [cluster(.describe)]),
        Need(CreateAclsRequest(creations: [.init()]), 2, needs: [cluster(.alter)]),
        Need(DeleteAclsRequest(filters: [.init()]), 2, needs: [cluster(.alter)]),
        Need(DescribeUserScramCredentialsRequest(users: nil), 0, needs: [cluster(.describe)]),
        Need(
            AlterUserScramCredentialsRequest(deletions: [.init(name: "a", mechanism: 1)]), 0, needs: [cluster(.alter)]),
        Need(
            AlterReplicaLogDirsRequest(dirs: [.init(path: "/nowhere", topics: [.init(name: t, partitions: [0])])]), 2,
            needs: [cluster(.alter)]),
        Need(DescribeLogDirsRequest(topics: nil), 4, needs: [cluster(.describe)]),
        Need(ElectLeadersRequest(topicPartitions: [.init(topic: t, partitions: [0])]), 2, needs: [cluster(.alter)]),
        Need(
            AlterPartitionReassignmentsRequest(topics: [
                .init(name: t, partitions: [.init(partitionIndex: 0, replicas: nil)])
            ]),
            0, needs: [cluster(.alter)]),
        Need(ListPartitionReassignmentsRequest(topics: nil), 0, needs: [cluster(.describe)]),
        Need(
            DescribeQuorumRequest(topics: [
                .init(topicName: "__cluster_metadata", partitions: [.init(partitionIndex: 0)])
            ]), 2,
            needs: [cluster(.describe)]),
        Need(
            UpdateFeaturesRequest(featureUpdates: [.init(feature: "none", maxVersionLevel: 1)]), 1,
            needs: [cluster(.alter)]),
        Need(UnregisterBrokerRequest(brokerID: 77), 0, needs: [cluster(.alter)]),
        Need(AddRaftVoterRequest(voterID: 77), 0, needs: [cluster(.alter)]),
        Need(RemoveRaftVoterRequest(voterID: 77), 0, needs: [cluster(.alter)]),
        Need(PlanCleanupRequest(topicName: t), 0, needs: [.topic(.describeConfigs, t), .topic(.describe, t)]),
        Need(SearchRecordsRequest(topicName: t), 0, needs: [.topic(.read, t)]),
        Need(PlaceRecordsRequest(), 0, needs: [.cluster(.clusterAction)]),
        Need(ExplainCleanupRequest(topicName: t), 0, needs: [.topic(.describeConfigs, t), .topic(.read, t)]),
        Need(RunCleanupRequest(topicName: t), 0, needs: [.topic(.alter, t), .topic(.describe, t)]),
    ]

    /// What needs no right, or shows of everything what its client may see; tokens want that their client has logged in.
    private static let open: Set<APIKey> = [
        .apiVersions, .saslHandshake, .saslAuthenticate, .describeCluster, .listGroups, .listTransactions,
        .createDelegationToken, .renewDelegationToken, .expireDelegationToken, .describeDelegationToken,
    ]

    private static let refusals: Set<ErrorCode> = [
        .topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed,
        .transactionalIdAuthorizationFailed,
    ]

    @Test func `each API wants the rights that Kafka's does, all of them, and no others`() async throws {
        let authorizer = Allowing()
        let broker = try await TestBroker(authorizer: authorizer).start()
        let client = try await TestClient(broker)
        try await client.create(Self.t)
        // Coordinators are there from now on.
        for need in Self.needs where need.api == .findCoordinator { _ = try await need.errors(client) }
        for need in Self.needs {
            func isRefused(_ allowed: some Sequence<AuthorizableAction>) async throws -> Bool {
                authorizer.allowed.withLock { $0 = Set(allowed) }
                return try await need.errors(client).contains(where: Self.refusals.contains)
            }
            #expect(try await isRefused([]), "\(need.testDescription) is answered without any right")
            for sufficient in need.sufficient {
                #expect(try await !isRefused(sufficient), "\(need.testDescription) wants more than \(sufficient)")
                for missing in sufficient where sufficient.count > 1 {
                    #expect(
                        try await isRefused(sufficient.filter { $0 != missing }),
                        "\(need.testDescription) is answered without \(missing)")
                }
            }
        }
        await broker.stop()
    }

    @Test func `a request that names much is judged in parts, and so does not make the authorizer look slow`()
        async throws
    {
        let authorizer = Allowing()
        authorizer.allowed.withLock { $0 = [.group(.describe, "234")] }
        let broker = try await TestBroker(authorizer: authorizer).start()
        let client = try await TestClient(broker)
        let answer = try await client.call(DescribeGroupsRequest(groups: (0..<250).map { "\($0)" }), version: 5)
        #expect(answer.groups.filter { $0.errorCode != .groupAuthorizationFailed }.map(\.groupID) == ["234"])
        #expect(authorizer.mostAtOnce.withLock { $0 } == 100)
        await broker.stop()
    }

    @Test func `no API is missing in the table`() async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        let served = try await client.call(
            ApiVersionsRequest(clientSoftwareName: "t", clientSoftwareVersion: "1"), version: 3)
        let known = Set(Self.needs.map(\.api)).union(Self.open)
        for api in served.apiKeys {
            #expect(APIKey(rawValue: api.apiKey).map(known.contains) == true, "API \(api.apiKey) is in no table")
        }
        await broker.stop()
    }

    @Test func `who may read all topics may not read what is on its way to one`() async throws {
        let (intake, authorizer) = (TopicName.intake(of: TopicID(high: 1, low: 2)), Allowing())
        let broker = try await TestBroker(authorizer: authorizer).start()
        let client = try await TestClient(broker)
        for (allowed, answer) in [
            (AuthorizableAction.topic(.read, intake), ErrorCode.topicAuthorizationFailed),
            (.cluster(.clusterAction), .unknownTopicOrPartition),
        ] {
            authorizer.allowed.withLock { $0 = [allowed] }
            #expect(try await client.call(SearchRecordsRequest(topicName: intake), version: 0).errorCode == answer)
        }
        await broker.stop()
    }
}
