import BrokerCoordinators
import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerWorld
import Synchronization

/// What requests work on: the cluster's metadata as this broker knows it, its partitions, and what stands on them.
struct BrokerData: Sendable {
    let metadata = MetadataCache()
    let watch: BrokerWatch
    let config: LiveBrokerConfig
    let storages: LogManager
    let flusher: Flusher
    let cleaner: Cleaner
    let partitions: ReplicaManager
    let groups: GroupCoordinator
    let transactions: TransactionCoordinator
    let transactionEnds: TransactionEnds
    let channels: BrokerChannels
    let groupMemory: CoordinatorMemory
    let transactionMemory: CoordinatorMemory
    let groupLags: GroupLags
    let quotas: ClientQuotas
    let replicaSelector: ContainedReplicaSelector?
    private let acls: (any AclAuthorizer)?

    init(_ basis: BrokerBasis) {
        let (config, plugins, threads) = (basis.config, basis.plugins, basis.threads)
        let (containment, world, logger) = (basis.directory.containment, basis.world, basis.logger)
        self.config = LiveBrokerConfig(config)
        let session = config.long("broker.session.timeout.ms")
        // A question must outlast the session for which a broker is excused, and the silence after it.
        let watching = threads.outbound(config, requestTimeout: 3 * session, on: threads.controlPlane)
        watch = BrokerWatch(
            nodeID: config.nodeID, listener: config.interBrokerListener, configuration: watching,
            timers: threads.timers, longestSilence: config.isController ? session : nil)
        storages = LogManager(basis, metadata: metadata)
        flusher = Flusher(workers: threads.workers, world: world)
        cleaner = Cleaner(self.config, world: world, logger: logger)
        let outbound = threads.outbound(config, requestTimeout: config.long("replica.socket.timeout.ms"))
        channels = BrokerChannels(metadata: metadata, listener: config.interBrokerListener, configuration: outbound)
        // Transactions must not wait behind the thousands of requests that routers make.
        let routes = BrokerChannels(metadata: metadata, listener: config.interBrokerListener, configuration: outbound)
        for each in [channels, routes] { self.config.onChange { each.limit(to: ConnectionMaximum($0)) } }
        partitions = ReplicaManager(
            basis, self.config, metadata: metadata, storages: storages, flusher: flusher, channels: routes)
        let groupSettings = GroupSettings(config, metadata)
        groupMemory = CoordinatorMemory(of: "groups and their offsets", config, logger: logger)
        let assignors = GroupAssignors(
            plugins.policies.groupAssignors.map {
                let use = containment.use(.groupAssignor, $0.name, topic: nil)
                return ($0.name, ContainedGroupAssignor(assignor: $0.assignor, use: use))
            })
        groups = GroupCoordinator(
            topic: TopicName.consumerOffsets,
            compression: CompressionType.standard[config.int("offsets.topic.compression.codec")],
            partitions: partitions,
            threads: threads.groups, workers: threads.workers, world: world, timers: threads.timers,
            logger: logger
        ) { [groupMemory] in
            GroupShard(
                settings: groupSettings, assignors: assignors, memory: groupMemory.makeShare(),
                stopwatch: world.monotonicNanoseconds)
        }
        groupLags = GroupLags(groups: groups, partitions: partitions, channels: channels)
        transactionEnds = TransactionEnds(partitions: partitions, groups: groups)
        let sender = TransactionMarkerSender(ends: transactionEnds, channels: channels, threads: threads.side)
        let transactionSettings = TransactionShard.Settings(config)
        transactionMemory = CoordinatorMemory(of: "transactional ids", config, logger: logger)
        transactions = TransactionCoordinator(
            topic: TopicName.transactionState, partitions: partitions,
            threads: threads.transactions, workers: threads.workers, world: world, timers: threads.timers,
            logger: logger,
            perform: { sender.send($0) }
        ) { [transactionMemory] in
            TransactionShard(settings: transactionSettings, memory: transactionMemory.makeShare())
        }
        acls = plugins.authorizer as? any AclAuthorizer
        replicaSelector = plugins.policies.replicaSelector.map {
            ContainedReplicaSelector(selector: $0, use: basis.use(of: .replicaSelector))
        }
        quotas = ClientQuotas(
            config: config, metadata: metadata, world: world,
            policy: plugins.policies.quotaPolicy.map {
                ContainedQuotaPolicy(policy: $0, use: basis.use(of: .quotaPolicy))
            })
    }

    /// Tells all who must hear of the metadata, in this order.
    var subscriber: MetadataPublisher.Subscriber {
        let isFirst = Atomic(true)
        let all: [MetadataPublisher.Subscriber] = [
            { [metadata] delta, image in metadata.publish(image, delta) },
            // A right that was given on a new topic of that name must not reach the old one.
            { [partitions] delta, _ in for topic in delta.removedTopics { partitions.remove(topic) } },
            { [acls] delta, _ in
                guard let acls,
                    isFirst.exchange(false, ordering: .relaxed)
                        || !(delta.addedAcls.isEmpty && delta.removedAcls.isEmpty)
                else { return }
                acls.aclsChanged(adding: Array(delta.addedAcls), removing: Array(delta.removedAcls))
            },
            watch.metadataChanged,
            channels.metadataChanged,
            config.metadataChanged,
            quotas.metadataChanged,
            partitions.metadataChanged,
            groups.metadataChanged,
            transactions.metadataChanged,
        ]
        return { [metadata, partitions] delta, image in
            if metadata.admits(image) { for hear in all { hear(delta, image) } } else { partitions.endLeading() }
        }
    }

    /// Brings the logs in order. Answers the partitions that may have lost records which clients have seen.
    func recover(_ basis: BrokerBasis, progress: StartProgress) async -> [RecoveredLog] {
        let image = metadata.image
        return await storages.start(image, workers: basis.threads.workers, progress: progress) { [partitions] topic in
            partitions.settings(of: topic).plugins.rewritesRecords
        } configuration: { [config] topic in
            TopicConfig(topic: topic.name, image: image, config: basis.config).logConfiguration(on: config.current)
        }
    }
}
