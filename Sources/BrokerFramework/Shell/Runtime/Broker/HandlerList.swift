import BrokerController
import BrokerMetadata
import BrokerPluginAPI
import BrokerWire
import BrokerWorld

/// Everything that is served: the one list of all handlers.
struct HandlerList {
    let basis: BrokerBasis
    let data: BrokerData
    let quorum: BrokerQuorum
    let endpoints: Endpoints
    let sessions: FetchSessions
    let parked: FetchPurgatory

    private var cluster: ClusterInfo { basis.cluster }
    private var config: BrokerConfig { basis.config }
    private var threads: BrokerThreads { basis.threads }
    private var world: World { basis.world }
    private var metadata: MetadataCache { data.metadata }
    private var partitions: ReplicaManager { data.partitions }
    private var groups: GroupCoordinator { data.groups }
    private var controller: ControllerDriver { quorum.controller }

    func table() -> HandlerTable {
        var table = HandlerTable(now: world.monotonicNanoseconds, limit: basis.hooks.versions)
        let gate = TransactionGate(basis, data)
        table.add(
            ProduceHandler(
                partitions: partitions, metadata: metadata, endpoints: endpoints, gate: gate, threads: threads.side))
        table.add(
            FetchHandler(basis, data, sessions: sessions, parked: parked, endpoints: endpoints, inSync: quorum.inSync))
        table.add(ListOffsetsHandler(partitions: partitions))
        table.add(
            MetadataHandler(
                cluster: cluster, metadata: metadata, watch: data.watch, endpoints: endpoints, controller: controller,
                policyReview: quorum.policyReview,
                createsTopics: config.flag("auto.create.topics.enable"),
                partitionCount: config.values["num.partitions"].flatMap { Int32($0) } ?? -1,
                replicationFactor: config.values["default.replication.factor"].flatMap { Int16($0) } ?? -1,
                timers: threads.timers, threads: threads.side))
        let groupTopic = CoordinatorTopic.groups(config, controller: controller, metadata: metadata)
        addGroups(to: &table)
        addTransactions(to: &table, groupTopic, gate)
        let stateTopic = CoordinatorTopic.transactions(config, controller: controller, metadata: metadata)
        table.add(
            FindCoordinatorHandler(
                groups: .init(topic: groupTopic, whenReady: groups.whenReady) { .group(.describe, $0) },
                transactions: .init(topic: stateTopic, whenReady: data.transactions.whenReady) {
                    .transaction(.describe, $0)
                }, metadata: metadata, endpoints: endpoints))
        table.addChanges(controller, metadata, forClientsOf: partitions)
        table.add(DeleteRecordsHandler(partitions: partitions))
        table.add(OffsetForLeaderEpochHandler(partitions: partitions))
        table.add(DescribeConfigsHandler(metadata: metadata, config: config))
        table.add(ListConfigResourcesHandler(metadata: metadata))
        addAdministration(to: &table)
        addCleanup(to: &table)
        table.add(SearchRecordsHandler(partitions: partitions, lane: SharedLane(threads.side)))
        table.add(PlaceRecordsHandler(partitions: partitions))
        table.add(DescribeClientQuotasHandler(metadata: metadata))
        table.add(DescribeClusterHandler(cluster: cluster, metadata: metadata, endpoints: endpoints))
        table.add(
            DescribeTopicPartitionsHandler(
                metadata: metadata, partitionLimit: config.int("max.request.partition.size.limit")))
        table.addVersions(metadata, controller)
        return table
    }

    private func addGroups(to table: inout HandlerTable) {
        table.add(
            OffsetCommitHandler(
                groups: groups, metadata: metadata, timers: threads.timers,
                timeoutMilliseconds: config.long("offsets.commit.timeout.ms")))
        table.add(OffsetFetchHandler(groups: groups, partitions: partitions))
        table.add(JoinGroupHandler(groups: groups, metadata: metadata, world: world))
        table.add(HeartbeatHandler(groups: groups))
        table.add(LeaveGroupHandler(groups: groups))
        table.add(SyncGroupHandler(groups: groups, metadata: metadata))
        table.add(DescribeGroupsHandler(groups: groups))
        table.add(ListGroupsHandler(groups: groups))
        table.add(DeleteGroupsHandler(groups: groups, threads: threads.side))
        table.add(ConsumerGroupHeartbeatHandler(basis, data))
        table.add(ConsumerGroupDescribeHandler(groups: groups, metadata: metadata))
        table.add(OffsetDeleteHandler(groups: groups, metadata: metadata))
    }

    private func addTransactions(to table: inout HandlerTable, _ groupTopic: CoordinatorTopic, _ gate: TransactionGate)
    {
        let coordinator = data.transactions
        let producerIDs = ProducerIDs(controller: controller, metadata: metadata, broker: config.nodeID)
        table.add(InitProducerIdHandler(producerIDs: producerIDs, coordinator: coordinator))
        table.add(AddPartitionsToTxnHandler(coordinator: coordinator, metadata: metadata))
        table.add(AddOffsetsToTxnHandler(coordinator: coordinator, groups: groupTopic, metadata: metadata))
        table.add(EndTxnHandler(coordinator: coordinator, producerIDs: producerIDs))
        table.add(WriteTxnMarkersHandler(ends: data.transactionEnds))
        table.add(TxnOffsetCommitHandler(groups: groups, gate: gate, metadata: metadata))
        table.add(DescribeTransactionsHandler(coordinator: coordinator))
        table.add(ListTransactionsHandler(coordinator: coordinator))
    }

    /// What clients want changed, and the controller decides.
    static let changes: [any ControllerRequest.Type] = [
        CreateTopicsRequest.self, DeleteTopicsRequest.self, CreatePartitionsRequest.self, AlterConfigsRequest.self,
        IncrementalAlterConfigsRequest.self, ElectLeadersRequest.self, AlterPartitionReassignmentsRequest.self,
        AlterClientQuotasRequest.self, UpdateFeaturesRequest.self, UnregisterBrokerRequest.self,
        AddRaftVoterRequest.self, RemoveRaftVoterRequest.self, CreateAclsRequest.self, DeleteAclsRequest.self,
        AlterUserScramCredentialsRequest.self, CreateDelegationTokenRequest.self, RenewDelegationTokenRequest.self,
        ExpireDelegationTokenRequest.self,
    ]

    private func addCleanup(to table: inout HandlerTable) {
        let (questions, work) = (TurnsByName(), TurnsByName())
        func add<Request: CleanupRequest>(_: Request.Type, _ turns: TurnsByName) {
            table.add(
                CleanupRequestHandler<Request>(
                    partitions: partitions, cleaner: data.cleaner, threads: threads.cleanupRequests, turns: turns))
        }
        add(PlanCleanupRequest.self, questions)
        add(ExplainCleanupRequest.self, questions)
        add(RunCleanupRequest.self, work)
    }

    /// What operators ask for beside topics and configs.
    private func addAdministration(to table: inout HandlerTable) {
        table.add(DescribeAclsHandler(metadata: metadata, keepsAcls: basis.keepsAcls))
        table.add(AlterReplicaLogDirsHandler(cluster: cluster, metadata: metadata, storages: data.storages))
        table.add(
            DescribeLogDirsHandler(
                cluster: cluster, metadata: metadata, storages: data.storages,
                lane: SharedLane(threads.inquiries)))
        table.add(ListPartitionReassignmentsHandler(metadata: metadata, controller: controller))
        table.add(DescribeUserScramCredentialsHandler(metadata: metadata))
        table.add(DescribeDelegationTokenHandler(metadata: metadata, secrets: basis.plugins.tokenSecrets, world: world))
        table.add(DescribeQuorumHandler(controller: controller, isForClients: true))
        table.add(DescribeProducersHandler(partitions: partitions))
    }
}

extension HandlerTable {
    mutating func addChanges(
        _ controller: ControllerDriver, _ metadata: MetadataCache, forClientsOf broker: ReplicaManager?
    ) {
        func add<Request: ControllerRequest>(_: Request.Type, to table: inout HandlerTable) {
            table.add(
                ControllerRequestHandler<Request>(
                    controller: controller, metadata: metadata,
                    comesFromNodes: broker == nil && Request.apiKey == .createTopics, standstill: broker?.standstill))
        }
        for change in HandlerList.changes { add(change, to: &self) }
    }

    /// Last, since it tells of all the others.
    mutating func addVersions(_ metadata: MetadataCache, _ controller: ControllerDriver) {
        add(SaslHandshakeHandler())
        add(SaslAuthenticateHandler())
        var served = served
        served[.apiVersions] = limit(.apiVersions, ApiVersionsHandler.versions)
        add(ApiVersionsHandler(metadata: metadata, controller: controller, served: served))
    }
}
