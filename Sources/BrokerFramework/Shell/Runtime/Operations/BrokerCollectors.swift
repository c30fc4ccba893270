import BrokerCommitLog
import BrokerController
import BrokerCoordinators
import BrokerMetadata
import BrokerMetrics
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerReplication
import BrokerWorld
import Synchronization

/// Takes the metrics and the health out of the parts of a running broker, when somebody asks.
struct BrokerCollectors: Sendable {
    let basis: BrokerBasis
    let data: BrokerData
    let quorum: BrokerQuorum
    let clients: ClientNetwork
    let life: BrokerLifecycle
    let joining: QuorumJoining

    /// Does not block.
    func standing(in phase: StartProgress.Phase) -> HealthReport.Standing {
        let isFenced = data.metadata.image.brokers[basis.config.nodeID].map { $0.isFenced || life.hasLapsed }
        return HealthReport.Standing(
            phase: phase,
            // A controller alone has nothing to register.
            registration: !basis.config.isBroker ? .serving : isFenced.map { $0 ? .fenced : .serving } ?? .absent,
            controller: quorum.controller.standing, leader: quorum.controller.leader,
            others: [
                joining.health, data.groups.health("groups"), data.transactions.health("transactions"),
                basis.directory.containment.health, data.partitions.health, data.partitions.routingHealth,
            ])
    }

    func collect(into page: inout MetricsPage) {
        collectTraffic(into: &page)
        for api in clients.requests { api.collect(into: &page) }
        collectCluster(into: &page)
        collectLogs(into: &page)
        collectGroups(into: &page)
        collectPlugins(into: &page)
        page.add(.brokerInfo, of: [basis.cluster.clusterID, "\(basis.cluster.nodeID)"], 1)
        page.add(.coordinatorMemory, of: ["groups"], data.groupMemory.ratio)
        page.add(.coordinatorMemory, of: ["transactions"], data.transactionMemory.ratio)
        page.add(.fetchSessions, clients.sessions.count)
        page.add(.parkedFetches, of: ["Fetch"], clients.parked.count)
        page.add(.connectionCount, clients.server.connectionCount)
        page.add(.connectionsMade, clients.server.acceptedCount)
    }

    // MARK: Plug-ins

    private func collectPlugins(into page: inout MetricsPage) {
        basis.directory.containment.metrics.collect(into: &page)
        for monitor in basis.directory.containment.monitors {
            let counts = monitor.counts
            let labels = [monitor.kind.rawValue, monitor.name]
            page.add(.pluginCalls, of: labels, counts.calls)
            page.add(.pluginErrors, of: labels, counts.errors)
            page.add(.pluginFallbacks, of: labels, counts.fallbacks)
            page.add(.pluginSeconds, of: labels, Double(counts.nanoseconds) / 1e9)
        }
    }

    // MARK: Traffic

    private func collectTraffic(into page: inout MetricsPage) {
        let (all, traffic) = (data.partitions.led, data.partitions.traffic)
        page.add(.unroutedRecords, all.reduce(0) { $0 + $1.unroutedCount })
        let total = traffic.values.reduce(into: Traffic(), +=)
        let topics = traffic.compactMap { name, traffic in name.map { (key: $0, value: traffic) } }
        Self.add(total, [], to: &page)
        page.add(.isrShrinks, total.isrShrinks)
        page.add(.isrExpansions, total.isrExpansions)
        let lags = all.flatMap { $0.state.withLock { $0.replica.lags } }.reduce(into: [NodeID: Int64]()) {
            $0[$1.id, default: 0] += $1.recordCount
        }
        for (follower, lag) in lags.sorted(by: { $0.key < $1.key }) { page.add(.followerLag, of: ["\(follower)"], lag) }
        let limit = basis.config.int("metrics.max.topics")
        let told = topics.sorted { $0.key < $1.key }.prefix(limit)
        for (topic, traffic) in told { Self.add(traffic, [topic], to: &page) }
        page.add(.omittedSeries, of: ["topics"], topics.count - told.count)
    }

    private static func add(_ traffic: Traffic, _ labels: [String], to page: inout MetricsPage) {
        page.add(.messagesIn, of: labels, traffic.messagesIn)
        page.add(.bytesIn, of: labels, traffic.bytesIn)
        page.add(.bytesOut, of: labels, traffic.bytesOut)
        page.add(.totalProduceRequests, of: labels, traffic.produceRequests)
        page.add(.failedProduceRequests, of: labels, traffic.failedProduceRequests)
        page.add(.totalFetchRequests, of: labels, traffic.fetchRequests)
        page.add(.failedFetchRequests, of: labels, traffic.failedFetchRequests)
        page.add(.misplacedRecords, of: labels, traffic.misplacedRecords)
    }

    // MARK: The cluster

    private func collectCluster(into page: inout MetricsPage) {
        let image = data.metadata.image
        collectPartitions(image, into: &page)
        page.add(.uncleanElections, quorum.controller.uncleanElectionCount)
        let isActive = quorum.controller.standing == .active
        page.add(.activeControllers, isActive ? 1 : 0)
        page.add(.globalTopicCount, image.topics.count)
        page.add(.globalPartitionCount, image.topics.partitionCount)
        let live = image.liveBrokers.count
        page.add(.activeBrokers, live)
        page.add(.fencedBrokers, image.brokers.count - live)
        page.add(.lastAppliedOffset, image.offset)
        let leader = quorum.controller.leader
        page.add(.raftLeader, Int64(leader))
        page.add(.raftEpoch, quorum.log.latestEpoch ?? image.epoch)
        let state =
            isActive ? "leader" : leader < 0 ? "unattached" : basis.config.isController ? "follower" : "observer"
        page.add(.raftState, of: [state], 1)
        page.add(.raftHighWatermark, image.offset + 1)
        page.add(.raftLogEndOffset, quorum.log.logEndOffset)
    }

    private func collectPartitions(_ image: MetadataImage, into page: inout MetricsPage) {
        var (replicas, offline, imbalanced) = (0, 0, 0)
        var (led, reassigning, underReplicated, underMinISR, atMinISR) = (0, 0, 0, 0, 0)
        let node = basis.config.nodeID
        let standard = TopicConfig(topic: "", image: image, config: basis.config).minInSyncReplicas
        for topic in image.topics.all {
            let owner = image.topics.owner(ofIntake: topic.name) ?? topic
            let own = image.config(of: .topic(owner.name))["min.insync.replicas"]
            let minimum = own.flatMap { Int($0) } ?? standard
            for partition in topic.partitions {
                if partition.replicas.contains(node) { replicas += 1 }
                // The only replica stays the leader while its broker is away.
                if !image.isThere(partition.leader) { offline += 1 }
                if partition.leader != partition.replicas.first { imbalanced += 1 }
                guard partition.leader == node else { continue }
                led += 1
                if partition.isBeingReassigned { reassigning += 1 }
                if partition.isr.count < partition.replicas.count - partition.addingReplicas.count {
                    underReplicated += 1
                }
                if partition.isr.count < partition.requiredInSyncCount(minimum) { underMinISR += 1 }
                if partition.isr.count == minimum, partition.replicas.count > minimum { atMinISR += 1 }
            }
        }
        page.add(.partitionCount, replicas)
        page.add(.leaderCount, led)
        page.add(.underReplicatedPartitions, underReplicated)
        page.add(.underMinISRPartitions, underMinISR)
        page.add(.partitionsUnderMinISR, underMinISR)
        page.add(.partitionsAtMinISR, atMinISR)
        page.add(.reassigningPartitions, reassigning)
        page.add(.offlinePartitions, offline)
        page.add(.preferredReplicaImbalance, imbalanced)
    }

    // MARK: Groups

    private func collectGroups(into page: inout MetricsPage) {
        page.add(.coordinatorsLoading, data.groups.loadingCount)
        page.add(.coordinatorsFailed, data.groups.failedCount)
        collectTransactions(into: &page)
        var census = GroupCensus()
        // Half a census would look as if groups had gone.
        guard (try? data.groups.askAll({ shard, _ in shard.count(in: &census) })) != nil else { return }
        page.add(.groupCount, census.groups.values.reduce(0, +) + census.consumerGroups.values.reduce(0, +))
        for (metric, state) in [
            (Metric.groupsPreparing, ClassicGroup.State.preparingRebalance),
            (.groupsCompleting, .completingRebalance), (.groupsStable, .stable), (.groupsEmpty, .empty),
        ] { page.add(metric, census.groups[state] ?? 0) }
        for state in ConsumerGroup.State.allCases {
            page.add(.consumerGroups, of: [state.rawValue], census.consumerGroups[state] ?? 0)
        }
        page.add(.groupOffsets, census.offsetCount)
        page.add(.groupRebalances, census.rebalanceCount)
        let limit = basis.config.int("metrics.max.partitions")
        for lag in data.groupLags.current(limit: limit) {
            let labels = [lag.group, lag.partition.topic, "\(lag.partition.partition)"]
            page.add(.groupLag, of: labels, lag.recordCount)
            page.add(.groupLagTime, of: labels, Double(lag.milliseconds) / 1000)
        }
        page.add(.omittedSeries, of: ["group offsets"], max(0, census.offsetCount - limit))
    }

    private func collectTransactions(into page: inout MetricsPage) {
        page.add(.transactionsLoading, data.transactions.loadingCount)
        page.add(.transactionsFailed, data.transactions.failedCount)
        let shards = try? data.transactions.askAll { shard, _ in
            shard.transactions.values.reduce(into: [:]) { $0[$1.state, default: 0] += 1 }
        }
        guard let shards else { return }
        for state in Transaction.State.allCases {
            page.add(.transactions, of: [state.name], shards.reduce(0) { $0 + ($1[state] ?? 0) })
        }
    }

    // MARK: Logs

    private func collectLogs(into page: inout MetricsPage) {
        // Whoever asks must not wait for a storage that does not answer.
        let known = data.partitions.all
        let silent = data.storages.silent
        let all = known.filter { partition in !silent.contains { $0 === partition.logs } }
        let limit = basis.config.int("metrics.max.partitions")
        let told = limit == 0 ? [] : all.sorted { $0.topic < $1.topic }.prefix(limit)
        for partition in told {
            let labels = [partition.topic.topic, "\(partition.topic.partition)"]
            page.add(.logSize, of: labels, partition.log.byteCount)
            page.add(.logStartOffset, of: labels, partition.log.logStartOffset)
            page.add(.logEndOffset, of: labels, partition.log.logEndOffset)
        }
        page.add(.omittedSeries, of: ["partitions"], known.count - told.count)
        let offlineCount = all.count { if case .offline? = $0.log.failure { true } else { false } }
        page.add(.offlineLogs, offlineCount + data.storages.lostPartitionCount)
        page.add(.logFlushTime, data.flusher.durations.snapshot)
        let space = try? data.storages.main.space()
        page.add(.offlineDirectories, space == nil ? 1 : 0)
        if let space {
            page.add(.directoryBytes, space.usable)
            page.add(.directoryTotalBytes, space.total)
        }
    }
}

extension Operations {
    /// The metrics that are there before any other part of the broker: its state, its recovery, its certificates, its process.
    func collectOwn(into page: inout MetricsPage) {
        let now = progress.snapshot
        page.add(.brokerState, now.phase.kafkaState)
        page.add(.remainingLogs, now.partitionCount - now.recoveredCount)
        page.add(.recoveredBytes, now.recoveredByteCount)
        page.add(.buildInfo, of: [BrokerRelease.version, BrokerRelease.kafkaVersion], 1)
        for (listener, encryption) in encryptions.sorted(by: { $0.key < $1.key }) {
            guard let expiry = encryption.endpoint.expiry else { continue }
            page.add(.certificateLifetime, of: [listener], (expiry - world.wallTime()) / 1000)
        }
        let usage = ProcessUsage.current
        page.add(.residentMemory, usage.residentByteCount)
        page.add(.virtualMemory, usage.virtualByteCount)
        page.add(.cpuSeconds, usage.cpuSeconds)
        page.add(.openDescriptors, usage.openDescriptorCount)
        page.add(.maximumDescriptors, usage.maximumDescriptorCount)
        page.add(.threadCount, usage.threadCount)
        page.add(.diskReadBytes, usage.diskReadByteCount)
        page.add(.diskWriteBytes, usage.diskWriteByteCount)
        page.add(.startTime, Double(world.wallTime().milliseconds) / 1000 - usage.ageSeconds)
    }
}

extension StartProgress.Phase {
    /// The number that Kafka gives the state.
    fileprivate var kafkaState: Int {
        switch self {
        case .opening, .joining: 1
        case .recovering: 2
        case .started: 3
        case .stopping: 6
        }
    }
}
