import BrokerCommitLog
package import BrokerMetadata
package import BrokerModel
internal import BrokerPluginAPI
internal import BrokerPrimitives
internal import BrokerReplication
internal import BrokerWire
package import BrokerWorld
package import Logging
internal import Synchronization

/// The partitions this broker has replicas of. Those that it leads are made when they are first touched: one that nobody uses
/// costs nothing.
///
/// Making one may block. Where it is in a storage that the topic has chosen, so may using it: requests ask for its
/// ``PartitionPlace``, and go there in a ``PartitionRound``.
///
/// Also a publisher: it follows the cluster's metadata, and removes what was deleted.
package final class ReplicaManager: Sendable {
    struct Key: Hashable {
        var topic: TopicID
        var partition: PartitionIndex
    }

    struct State {
        /// Those that this broker leads.
        var partitions: [Key: Partition] = [:]
        /// The same by name: what is found here is led by this broker, so that hot requests ask nothing else.
        var byName: [TopicPartition: Partition] = [:]
        /// Those that it copies from others.
        var followed: [Key: Partition] = [:]
        var settings: [TopicID: TopicSettings] = [:]
        /// Those whose logs could not be opened when that was last tried.
        var unopenable: Set<Key> = []
        /// What went in and out of partitions that are no longer here, so that the sum never shrinks.
        var departed = Traffic()

        mutating func remove(_ key: Key) -> Partition? {
            guard let partition = partitions.removeValue(forKey: key) else { return nil }
            if byName[partition.topic] === partition { byName[partition.topic] = nil }
            departed += partition.traffic
            return partition
        }
    }

    let metadata: MetadataCache
    let nodeID: NodeID
    let storages: LogManager
    private let config: LiveBrokerConfig
    private let containment: PluginContainment
    private let codecs: CodecRegistry
    private let flusher: Flusher
    let world: World
    /// How long requests wait for partitions.
    let timers: Timers
    let logger: Logger
    let state = Mutex(State())
    let fetchers: ReplicaFetchers
    let channels: BrokerChannels
    let handover = Handover()
    private let throttle: ReplicationThrottle
    /// For what waits for the disk.
    let workers: any WorkThreads
    /// Whether this broker leads what it is said to lead.
    let isLeading = Atomic(false)
    /// Whether this broker copies what others lead.
    let isFollowing = Atomic(false)
    /// Whether all of its copies were seen in sync since the start.
    let hasCaughtUp = Atomic(false)
    let elsewhere: TopicStorages
    /// Held by the router that works on one.
    let largeBatches = Mutex<Void>(())
    /// Whether routers may work.
    let isRouting = Atomic(false)

    /// Where partitioners are asked about what clients send.
    let routers: any WorkThreads

    package init(
        metadata: MetadataCache, nodeID: NodeID, storages: LogManager, config: LiveBrokerConfig,
        codecs: CodecRegistry, flusher: Flusher, fetchers: ReplicaFetchers, channels: BrokerChannels,
        workers: any WorkThreads, routers: any WorkThreads, containment: PluginContainment, world: World,
        timers: Timers, logger: Logger
    ) {
        self.metadata = metadata
        self.nodeID = nodeID
        self.storages = storages
        self.config = config
        self.containment = containment
        self.world = world
        self.timers = timers
        self.logger = logger
        self.codecs = codecs
        self.flusher = flusher
        self.fetchers = fetchers
        self.channels = channels
        throttle = ReplicationThrottle("leader.replication.throttled.rate", config, world: world)
        self.workers = workers
        self.routers = routers
        elsewhere = TopicStorages(storages)
    }

    // MARK: Where partitions may be touched

    /// The partition of that name, if this broker leads it, as requests find it.
    package func place(of topic: String, _ partition: PartitionIndex) throws(PartitionError) -> PartitionPlace {
        guard elsewhere.areInUse else { return .here(try leading(topic, partition)) }
        if let known = known(topic, partition), known.logs.threads == nil { return .here(known) }
        guard let image = metadata.image.topics[topic] else { throw PartitionError(.unknownTopicOrPartition) }
        return try place(of: image, partition, ifGone: .unknownTopicOrPartition)
    }

    /// The partition of that topic id, if this broker leads it, as requests find it.
    package func place(of topic: TopicID, _ partition: PartitionIndex) throws(PartitionError) -> PartitionPlace {
        guard elsewhere.areInUse else { return .here(try leading(topic, partition)) }
        if let known = known(topic, partition), known.logs.threads == nil { return .here(known) }
        guard let image = metadata.image.topics[topic] else { throw PartitionError(.unknownTopicId) }
        return try place(of: image, partition, ifGone: .unknownTopicId)
    }

    /// - Parameter missing: what is answered if the topic is deleted before its partition is found.
    private func place(
        of topic: TopicImage, _ partition: PartitionIndex, ifGone missing: ErrorCode
    ) throws(PartitionError) -> PartitionPlace {
        guard let threads = elsewhere.threads(of: topic) else { return .here(try leading(topic, partition)) }
        try check(topic, partition)
        return .elsewhere(
            TopicPartition(topic: topic.name, partition: partition),
            lane: elsewhere.lane(of: topic.id, partition, threads)
        ) { () throws(PartitionError) in
            do throws(PartitionError) { return try self.leading(topic.id, partition) } catch {
                throw error.code == .unknownTopicId ? PartitionError(missing) : error
            }
        }
    }

    private func known(_ topic: String, _ partition: PartitionIndex) -> Partition? {
        state.withLock { $0.byName[TopicPartition(topic: topic, partition: partition)] }
    }

    private func known(_ topic: TopicID, _ partition: PartitionIndex) -> Partition? {
        state.withLock { $0.partitions[Key(topic: topic, partition: partition)] }
    }

    // MARK: Partitions

    /// From now on leads what the metadata says. Not before the controller knows that this broker is back: it may have lost records
    /// since it was made leader, and would write others at offsets that its copies have.
    package func beginLeading() { isLeading.store(true, ordering: .releasing) }

    /// The partition of that name, if this broker leads it.
    package func leading(_ topic: String, _ partition: PartitionIndex) throws(PartitionError) -> Partition {
        if let known = known(topic, partition) { return known }
        guard let image = metadata.image.topics[topic] else { throw PartitionError(.unknownTopicOrPartition) }
        return try leading(image, partition)
    }

    /// The partition of that topic id, if this broker leads it.
    package func leading(_ topic: TopicID, _ partition: PartitionIndex) throws(PartitionError) -> Partition {
        if let known = known(topic, partition) { return known }
        guard let image = metadata.image.topics[topic] else { throw PartitionError(.unknownTopicId) }
        return try leading(image, partition)
    }

    private func leading(_ topic: TopicImage, _ number: PartitionIndex) throws(PartitionError) -> Partition {
        let image = try check(topic, number)
        if let known = known(topic.id, number) { return known }
        return try make(Key(topic: topic.id, partition: number), topic, image)
    }

    /// Throws unless there is such a partition and this broker leads it.
    @discardableResult
    private func check(_ topic: TopicImage, _ number: PartitionIndex) throws(PartitionError) -> PartitionImage {
        guard number >= 0, Int(number) < topic.partitions.count else { throw PartitionError(.unknownTopicOrPartition) }
        let image = topic.partitions[Int(number)]
        guard image.leader == nodeID, isLeading.load(ordering: .acquiring) else {
            throw PartitionError(
                image.replicas.contains(nodeID) || image.leader != -1 ? .notLeaderOrFollower : .leaderNotAvailable,
                leader: .init(id: image.leader, epoch: image.leaderEpoch))
        }
        return image
    }

    /// Returns when no producer waits for the broker's own disk any more.
    func finishFlushes() async {
        for partition in all where partition.logs.threads == nil {
            guard let end = partition.unflushedEnd else { continue }
            await withCheckedContinuation { continuation in
                // First: a flush that fails is told to those who wait by then.
                partition.whenAcknowledged(below: end, by: .leader, within: .max) { _ in continuation.resume() }
                flusher.flush(partition, upTo: end)
            }
        }
    }

    private func make(_ key: Key, _ topic: TopicImage, _ image: PartitionImage) throws(PartitionError) -> Partition {
        // The news that this broker leads now may still be on their way.
        endFollowing(key)
        let made = try makePartition(key, topic, image)
        made.log.settleGap()
        let partition = state.withLock { state in
            // Another thread may have been faster; the log manager has given both the same log.
            if let partition = state.partitions[key] { return partition }
            state.partitions[key] = made
            state.byName[made.topic] = made
            return made
        }
        return try confirm(partition, key)
    }

    func makePartition(
        _ key: Key, _ topic: TopicImage, _ image: PartitionImage
    ) throws(PartitionError) -> Partition {
        let settings = settings(of: topic)
        let name = TopicPartition(topic: topic.name, partition: key.partition)
        let logs: DirectoryLogs
        let log: PartitionLog
        do throws(LogError) {
            logs = try storages.logs(in: settings.config.storage)
            log = try logs.log(
                of: name, topicID: topic.id,
                configuration: configuration(settings))
        } catch {
            guard metadata.image.topics[topic.id] != nil else { throw PartitionError(.unknownTopicOrPartition) }
            _ = state.withLock { $0.unopenable.insert(key) }
            throw PartitionError(error)
        }
        _ = state.withLock { $0.unopenable.remove(key) }
        return Partition(
            topic: name, id: topic.id, log: log, logs: logs,
            replica: PartitionReplica(
                id: nodeID, partition: image, logEnd: log.logEndOffset, highWatermark: log.highWatermark,
                minInSyncReplicas: settings.config.minInSyncReplicas,
                maximumLag: config.current.long("replica.lag.time.max.ms")),
            settings: settings,
            lane: logs.threads.map { elsewhere.lane(of: topic.id, key.partition, $0) }
                ?? SideLane(containment.threads, isWanted: settings.plugins.seeRecords),
            throttle: throttle, flusher: flusher, world: world
        ) { [weak self] partition throws(PartitionError) in
            guard let self else { throw PartitionError(.notLeaderOrFollower) }
            return try makeRouter(from: partition)
        }
    }

    /// The metadata may have moved on while the partition was made, and its news have passed by. Images are published
    /// before their news, so what the image says now is what a partition that missed them must know.
    private func confirm(_ partition: Partition, _ key: Key) throws(PartitionError) -> Partition {
        let topic = metadata.image.topics[key.topic]
        guard let topic, case let image = topic.partitions[Int(key.partition)], image.leader == nodeID else {
            _ = state.withLock { $0.remove(key) }
            partition.leave()
            throw PartitionError(topic == nil ? .unknownTopicOrPartition : .notLeaderOrFollower)
        }
        partition.assigned(image)
        partition.noteEpoch()
        configure(partition, topic)
        return partition
    }

    /// Hands a new partition and its log the topic's configuration of now: the log may have been opened long before, by
    /// the recovery, and a change may have been published while the partition was made.
    func configure(_ partition: Partition, _ topic: TopicImage) {
        var settings = settings(of: topic)
        while true {
            partition.reconfigure(settings)
            partition.log.reconfigure(configuration(settings))
            // What was published meanwhile may have come first.
            guard let latest = state.withLock({ $0.settings[topic.id] }), latest !== settings else { return }
            settings = latest
        }
    }

    private func makeSettings(
        _ topic: TopicImage, _ image: MetadataImage, previous: TopicSettings? = nil
    ) -> TopicSettings {
        TopicSettings(
            topic: topic.name, image: image, config: config.file, codecs: codecs, containment: containment,
            previous: previous
        ) {
            [metadata, id = topic.id] in
            PartitionIndex(clamping: metadata.image.topics[id]?.partitions.count ?? 1)
        }
    }

    private func report(_ settings: TopicSettings, of topic: TopicImage) {
        log(settings.plugins.problems, of: topic)
        containment.report(settings.plugins.problems, of: topic.name)
        // A topic that was deleted meanwhile troubles nobody.
        if metadata.image.topics[topic.id] == nil { containment.report([], of: topic.name) }
    }

    private func log(_ problems: [String], of topic: TopicImage) {
        for problem in problems {
            logger.error(
                "a topic's plug-in cannot be used", metadata: ["topic": "\(topic.name)", "problem": "\(problem)"])
        }
    }

    /// Finds out whether topics that nobody has touched yet could have their plug-ins, so that health tells it before
    /// somebody does. Topics that choose and set up plug-ins in the same way are tried, and told of in the log, once: there
    /// may be very many, and Kafka's own configs hardly ever decide whether a plug-in can be made.
    private func rehearse(_ topics: [TopicImage], _ image: MetadataImage) {
        var known: [[String: String]: [String]] = [:]
        for topic in topics {
            let set = image.config(of: ConfigResource(.topic, topic.name)).filter { name, _ in
                ConfigSchema.topic[name] == nil || name == PluginKind.cleanupPolicy.prefix || name == "compression.type"
            }
            if known[set] == nil {
                let problems = makeSettings(topic, image).plugins.problems
                log(problems, of: topic)
                known[set] = problems
            }
            containment.report(known[set] ?? [], of: topic.name)
        }
    }

    /// A topic's configuration and plug-ins, made when they are first asked for.
    func settings(of topic: TopicImage) -> TopicSettings {
        if let settings = state.withLock({ $0.settings[topic.id] }) { return settings }
        while true {
            let image = metadata.image
            let settings = makeSettings(topic, image)
            let known = state.withLock { state in
                if let earlier = state.settings[topic.id] { return earlier }
                state.settings[topic.id] = settings
                return settings
            }
            if known === settings { report(settings, of: topic) }
            // A change that was published meanwhile found no settings to replace.
            if metadata.image.offset == image.offset || known !== settings { return known }
            _ = state.withLock { $0.settings.removeValue(forKey: topic.id) }
        }
    }

    /// What a topic's settings would be if it had `configs`, too. Nothing but the answer goes by them.
    func settings(of topic: String, trying configs: [String: String]) throws(PartitionError) -> TopicSettings {
        var image = metadata.image
        guard let topic = image.topics[topic] else { throw PartitionError(.unknownTopicOrPartition) }
        let current = settings(of: topic)
        if configs.isEmpty { return current }
        let schemas = config.file.schemas
        var delta = MetadataDelta()
        for (name, value) in configs {
            if let problem = schemas.topic.problem(setting: name, to: value) {
                throw PartitionError(.invalidConfig, problem)
            }
            let record = MetadataRecord.config(
                .setting(schemas.topic.currentName(of: name), to: value, of: ConfigResource(.topic, topic.name)))
            do throws(MetadataError) { try image.apply(record, to: &delta) } catch {
                throw PartitionError(.invalidConfig, "\(error)")
            }
        }
        let lookup = config.file.topicLookup(topic.name, image: image)
        if let conflict = TopicConfig.conflict(changed: configs.keys, schemas: schemas, lookup) {
            throw PartitionError(.invalidConfig, conflict)
        }
        let tried = makeSettings(topic, image, previous: current)
        if let problem = tried.plugins.problems.first(where: { !current.plugins.problems.contains($0) }) {
            throw PartitionError(.invalidConfig, problem)
        }
        return tried
    }

    /// The partitions on a storage's disk that this broker leads and nobody touched since the start, whose logs have
    /// something to let go, now or one day.
    package func forgotten(in logs: DirectoryLogs) -> [TopicPartition] {
        let image = metadata.image
        return logs.logStarts.compactMap { name, logStart in
            guard let topic = image.topics[name.topic], Int(name.partition) < topic.partitions.count,
                topic.partitions[Int(name.partition)].leader == nodeID,
                state.withLock({ $0.byName[name] == nil }),
                logStart > 0 || !settings(of: topic).plugins.cleanupPolicies.allSatisfy(\.policy.isIdle)
            else { return nil }
            return name
        }
    }

    /// The partitions that were touched, and those that are copied from others.
    package var all: [Partition] { state.withLock { Array($0.partitions.values) + $0.followed.values } }

    /// The partitions that this broker leads, and that were touched.
    var led: [Partition] { state.withLock { Array($0.partitions.values) } }

    /// The partitions that were touched, and what went in and out of those that are no longer here.
    package var traffic: (partitions: [Partition], departed: Traffic) {
        state.withLock { (Array($0.partitions.values), $0.departed) }
    }

    /// Follows the metadata: leader epochs, configurations, deletions.
    package func metadataChanged(_ delta: MetadataDelta, _ image: MetadataImage) {
        elsewhere.metadataChanged(delta, image)
        for topic in delta.removedTopics { remove(topic) }
        let topics = topics(concernedBy: delta.configsChanged, image)
        for topic in topics.used { reconfigure(topic, image) }
        // What they had is not known any more.
        for topic in topics.unused where delta.configsChanged.contains(ConfigResource(.topic, topic.name)) {
            for logs in storages.open { logs.judgeAnew(topic) }
        }
        rehearse(topics.unused, image)
        // By then they know how many replicas must have a record, which those who elect leaders go by.
        for id in delta.changedTopics { topicChanged(id, image) }
        resumeRouting(after: delta, image)
        if delta.brokersChanged { forgetLostFollowers(image) }
    }

    /// The topics whose configs have changed: those with settings, and those that nobody has touched yet.
    private func topics(
        concernedBy resources: Set<ConfigResource>, _ image: MetadataImage
    ) -> (used: [TopicImage], unused: [TopicImage]) {
        // A broker's configs are the defaults of every topic, and an intake's are its topic's.
        let concerned =
            resources.contains { $0.kind == .broker }
            ? Array(image.topics.all)
            : resources.lazy.compactMap { $0.kind == .topic ? image.topics[$0.name] : nil }
                .flatMap { [$0, image.topics[TopicName.intake(of: $0.id)]].compactMap(\.self) }
        let used = state.withLock { state in Set(state.settings.keys) }
        return (concerned.filter { used.contains($0.id) }, concerned.filter { !used.contains($0.id) })
    }

    private func remove(_ topic: TopicImage) {
        let gone = state.withLock { state -> [Partition] in
            state.settings[topic.id] = nil
            return topic.partitions.indices.compactMap { number in
                state.remove(Key(topic: topic.id, partition: PartitionIndex(number)))
            }
        }
        for partition in gone { partition.leave() }
        for number in topic.partitions.indices { endFollowing(Key(topic: topic.id, partition: PartitionIndex(number))) }
        containment.report([], of: topic.name)
        containment.metrics.forget(topic: topic.name)
        storages.delete(topic)
    }

    private func topicChanged(_ id: TopicID, _ image: MetadataImage) {
        guard let topic = image.topics[id] else { return }
        let known = state.withLock { state in
            topic.partitions.indices.compactMap { state.partitions[Key(topic: id, partition: PartitionIndex($0))] }
        }
        for partition in known {
            let image = topic.partitions[Int(partition.topic.partition)]
            if image.leader == nodeID {
                partition.assigned(image)
            } else {
                _ = state.withLock { $0.remove(Key(topic: id, partition: partition.topic.partition)) }
                partition.leave()
            }
        }
        followLeaders(of: topic)
        storages.deleteMoved(topic)
    }

    private func reconfigure(_ topic: TopicImage, _ image: MetadataImage) {
        let previous = state.withLock { $0.settings[topic.id] }
        let settings = makeSettings(topic, image, previous: previous)
        report(settings, of: topic)
        let unchanged = settings.plugins.cleanupPolicies.filter {
            previous?.plugins.judges(by: $0) == true
        }
        for logs in storages.open { logs.judgeAnew(topic, exceptBy: Set(unchanged.map(\.name))) }
        let partitions = state.withLock { state -> [Partition] in
            guard state.settings[topic.id] != nil else { return [] }
            state.settings[topic.id] = settings
            return topic.partitions.indices.compactMap { number in
                let key = Key(topic: topic.id, partition: PartitionIndex(number))
                return state.partitions[key] ?? state.followed[key]
            }
        }
        let configuration = configuration(settings)
        for partition in partitions {
            partition.reconfigure(settings)
            guard let threads = partition.logs.threads else {
                partition.log.reconfigure(configuration)
                continue
            }
            // A log is held while it is written to. What it is told last must be what holds.
            threads.run { partition.log.reconfigure(self.configuration(partition.settings)) }
        }
    }

    private func configuration(_ settings: TopicSettings) -> LogConfiguration {
        var log = settings.config.logConfiguration(
            producerExpirationMilliseconds: config.current.long("producer.id.expiration.ms"))
        log.verifiesTransactions = true
        // Only sealed segments are cleaned (KIP-354).
        if settings.plugins.rewritesRecords {
            log.segmentMilliseconds = min(log.segmentMilliseconds, settings.config.maxCompactionLagMilliseconds)
        }
        for policy in settings.plugins.cleanupPolicies {
            guard let longest = policy.policy.longestSegment else { continue }
            log.segmentMilliseconds = min(log.segmentMilliseconds, max(1, longest.wholeMilliseconds))
        }
        return log
    }
}
