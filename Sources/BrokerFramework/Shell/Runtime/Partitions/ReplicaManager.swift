import BrokerCommitLog
internal import BrokerController
package import BrokerMetadata
package import BrokerModel
internal import BrokerNetwork
internal import BrokerPluginAPI
internal import BrokerPrimitives
internal import BrokerReplication
internal import BrokerWorld
internal import Logging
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
        /// Topics whose configs have changed, and whose settings are still to follow.
        var outdated: Set<TopicID> = []
        /// Those whose logs could not be opened when that was last tried.
        var unopenable: [Key: LogError] = [:]
        /// When the lead of a failed log was last offered to a replica that is not in sync; the time in monotonic milliseconds.
        var offers: [Key: (epoch: LeaderEpoch, time: Int64)] = [:]
        /// The metadata as it was last told.
        var image = MetadataImage()
        /// What went in and out of partitions that are no longer here, so that no sum shrinks: by topic, nil for deleted ones.
        var departed: [String?: Traffic] = [:]

        mutating func remove(_ key: Key) -> Partition? {
            guard let partition = partitions.removeValue(forKey: key) else { return nil }
            if byName[partition.topic] === partition { byName[partition.topic] = nil }
            departed[partition.topic.topic, default: Traffic()] += partition.traffic
            return partition
        }
    }

    let metadata: MetadataCache
    let nodeID: NodeID
    let storages: LogManager
    let config: LiveBrokerConfig
    let containment: PluginContainment
    let codecs: CodecRegistry
    let flusher: Flusher
    /// The batches that were sent back lately, by their places.
    let sentBack = Mutex(RecentHashes(capacity: 250_000))
    let world: World
    /// How long requests wait for partitions.
    let timers: Timers
    let logger: Logger
    let state = UnfairMutex(State())
    let fetchers: ReplicaFetchers
    let channels: BrokerChannels
    let handover = Handover()
    let standstill = Standstill()
    let throttle: ReplicationThrottle
    /// For what waits for the disk.
    let workers: any WorkThreads
    /// Whether this broker leads what it is said to lead.
    let isLeading = Atomic(false)
    /// Whether this broker copies what others lead.
    let isFollowing = Atomic(false)
    /// What follows from changes of the metadata, on workers: one that waits finds all changes since.
    let news = TurnsByName()
    /// Whether all of its copies were seen in sync since the start.
    let hasCaughtUp = Atomic(false)
    /// With the offset of the metadata that it was found in.
    let lastHealth = Mutex<(offset: Offset, check: HealthCheck)?>(nil)
    private let lanes = UnfairMutex<[TopicID: [PartitionIndex: SideLane]]>([:])
    /// Held while settings are replaced: older ones must not come last.
    let updating = Mutex(())
    /// Routers work on one at a time.
    let largeBatches: SharedLane
    /// The bytes that routers hold, and their requests to other brokers.
    let (routed, placing) = (TopicShares(limit: 128 << 20), TopicShares(limit: 512))
    /// What each owner has sent to a topic and is yet to be routed, as `Partition.route` estimates it: as a rule a few seconds of work.
    let unrouted = InFlightBudget(limit: 128 << 20)
    let (routerTurns, placingTurns) = (TurnsByName(), TurnsByName())
    /// How many rounds of letting go of intakes there have been: routers take turns by it.
    let releaseCount = Atomic(0)
    /// As of the last round: strangers may ask.
    let isRoutingStalled = Atomic(false)
    /// Whether routers may work.
    let isRouting = Atomic(false)

    /// Where partitioners are asked about what clients send.
    let routers: any WorkThreads
    /// For batches that take too long for a network thread.
    let batches: any WorkThreads

    init(
        _ basis: BrokerBasis, _ config: LiveBrokerConfig, metadata: MetadataCache, storages: LogManager,
        flusher: Flusher, channels: BrokerChannels
    ) {
        let (file, threads) = (basis.config, basis.threads)
        self.config = config
        self.metadata = metadata
        self.storages = storages
        self.flusher = flusher
        self.channels = channels
        (nodeID, world, timers, logger) = (file.nodeID, basis.world, threads.timers, basis.logger)
        containment = basis.directory.containment
        codecs = CodecRegistry(basis.plugins.codecs, plugins: file.schemas.plugins) { file.text($0) }
        fetchers = ReplicaFetchers(basis, config, metadata: metadata)
        throttle = ReplicationThrottle("leader.replication.throttled.rate", config, world: basis.world)
        workers = threads.replicas
        routers = threads.areShared ? threads.workers : containment.routerThreads
        batches = threads.areShared ? threads.workers : containment.codecThreads
        largeBatches = SharedLane(routers)
    }

    // MARK: Where partitions may be touched

    /// The partition of that name, if this broker leads it, as requests find it.
    package func place(of topic: String, _ partition: PartitionIndex) throws(PartitionError) -> PartitionPlace {
        if let known = known(topic, partition), known.logs.threads == nil { return .here(known) }
        guard let image = metadata.image.topics[topic] else { throw PartitionError(.unknownTopicOrPartition) }
        return try place(of: image, partition, ifGone: .unknownTopicOrPartition)
    }

    /// The partition of that topic id, if this broker leads it, as requests find it.
    package func place(of topic: TopicID, _ partition: PartitionIndex) throws(PartitionError) -> PartitionPlace {
        if let known = known(topic, partition), known.logs.threads == nil { return .here(known) }
        guard let image = metadata.image.topics[topic] else { throw PartitionError(.unknownTopicId) }
        return try place(of: image, partition, ifGone: .unknownTopicId)
    }

    /// - Parameter missing: what is answered if the topic is deleted before its partition is found.
    private func place(
        of topic: TopicImage, _ partition: PartitionIndex, ifGone missing: ErrorCode
    ) throws(PartitionError) -> PartitionPlace {
        try check(topic, partition)
        if storages.threads(of: topic) == nil, isAtHand(topic, partition) {
            return .here(try leading(topic, partition))
        }
        return .elsewhere(TopicPartition(topic: topic.name, partition: partition), lane: lane(of: topic, partition)) {
            () throws(PartitionError) in
            do throws(PartitionError) { return try self.leading(topic.id, partition) } catch {
                throw error.code == .unknownTopicId ? PartitionError(missing) : error
            }
        }
    }

    /// Whether to make a partition waits neither for the disk, nor for its replica as a follower.
    private func isAtHand(_ topic: TopicImage, _ number: PartitionIndex) -> Bool {
        !isHeldByFollower(Key(topic: topic.id, partition: number))
            && storages.main.isAtHand(TopicPartition(topic: topic.name, partition: number))
    }

    /// The partition, if this broker leads it and has it on its own disk. May block.
    func onOwnDisk(_ topic: TopicImage?, _ number: PartitionIndex) -> Partition? {
        topic.flatMap { storages.threads(of: $0) == nil ? try? leading($0, number) : nil }
    }

    /// The one lane of a partition, before it is made and after: no append overtakes those that wait for its log to open.
    private func lane(of topic: TopicImage, _ number: PartitionIndex) -> SideLane {
        let (threads, settings) = (storages.threads(of: topic), settings(of: topic))
        let shared = threads == nil ? settings.codecLanes[Int(number) % settings.codecLanes.count] : nil
        return lanes.withLock { lanes in
            let lane = lanes[topic.id]?[number] ?? SideLane(threads ?? containment.threads, otherwise: shared)
            lanes[topic.id, default: [:]][number] = lane
            // It may be older than the settings.
            if threads != nil || settings.plugins.seeRecords { lane.setWanted(true) }
            return lane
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

    /// Another process has taken this broker's place.
    func endLeading() { for partition in led { endLeading(partition) } }

    private func endLeading(_ partition: Partition) {
        state.withLock { state in
            // The lead may have come back meanwhile, and another have its place.
            if state.partitions[partition.key] === partition { _ = state.remove(partition.key) }
        }
        partition.leave()
    }

    private func leads(_ partition: PartitionImage) -> Bool {
        partition.leader == nodeID && isLeading.load(ordering: .acquiring)
            && !metadata.isSuperseded.load(ordering: .relaxed)
    }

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
        guard leads(image) else {
            throw PartitionError(.notLeaderOrFollower, leader: .init(id: image.leader, epoch: image.leaderEpoch))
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
        made.logs.settleGap(of: made.log)
        let partition = state.withLock { state in
            // Another thread may have been faster; the log manager has given both the same log.
            if let partition = state.partitions[key] { return partition }
            // Before anybody finds it: until then it would tell the checkpoint's high watermark as the end.
            if let image = metadata.image.topics[key.topic]?.partitions[Int(key.partition)], image.leader == nodeID {
                made.tell { $0.assigned(image, at: world.monotonicMilliseconds) }
            }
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
            log = try logs.log(of: name, topicID: topic.id, configuration: configuration(settings))
        } catch {
            guard metadata.image.topics[topic.id] != nil else { throw PartitionError(.unknownTopicOrPartition) }
            state.withLock { [error] in $0.unopenable[key] = error }
            throw PartitionError(error)
        }
        state.withLock { $0.unopenable[key] = nil }
        // What waited for a flush in the former role or process still does, below the high watermark too: followers learn it first.
        let (end, flushed) = (log.logEndOffset, log.recoveryPoint)
        let mayBeLastChance = settings.plugins.rewritesRecords && !image.isr.contains(nodeID)
        let mustFlush = end - flushed >= settings.config.flushMessages || mayBeLastChance
        let replica = PartitionReplica(
            id: nodeID, partition: image, logEnd: end, unflushed: mustFlush ? flushed : end,
            highWatermark: log.highWatermark, minInSyncReplicas: settings.config.minInSyncReplicas,
            maximumLag: config.current.long("replica.lag.time.max.ms"))
        return Partition(
            topic: name, id: topic.id, log: log, logs: logs, replica: replica, settings: settings,
            lane: lane(of: topic, key.partition), partitions: self)
    }

    /// The metadata may have moved on while the partition was made, and its news have passed by. Images are published
    /// before their news, so what the image says now is what a partition that missed them must know.
    private func confirm(_ partition: Partition, _ key: Key) throws(PartitionError) -> Partition {
        let topic = metadata.image.topics[key.topic]
        guard let topic, case let image = topic.partitions[Int(key.partition)], leads(image) else {
            endLeading(partition)
            throw PartitionError(topic == nil ? .unknownTopicOrPartition : .notLeaderOrFollower)
        }
        partition.assigned(image)
        partition.noteEpoch()
        configure(partition, topic)
        return partition
    }

    /// The partitions on a storage's disk that this broker leads and nobody touched since the start, whose logs have
    /// something to let go, now or one day.
    package func forgotten(in logs: DirectoryLogs) -> [TopicPartition] {
        let image = metadata.image
        return logs.logStarts.compactMap { name, logStart in
            guard let topic = image.topics[name.topic], image.topics.partition(name)?.leader == nodeID,
                state.withLock({ $0.byName[name] == nil }),
                logStart > 0 || !settings(of: topic).plugins.cleanupPolicies.allSatisfy(\.policy.isIdle)
            else { return nil }
            return name
        }
    }

    /// The partitions that were touched, and those that are copied from others. Listed outside the lock, which every request needs.
    package var all: [Partition] { state.withLock { [$0.partitions, $0.followed] }.flatMap(\.values) }

    var count: Int { state.withLock { $0.partitions.count + $0.followed.count } }

    /// The partitions that this broker leads, and that were touched.
    var led: [Partition] { Array(state.withLock { $0.partitions }.values) }

    /// What has gone in and out here, by topic; nil for those that were deleted.
    var traffic: [String?: Traffic] {
        let (present, departed) = state.withLock { ([$0.partitions.values, $0.followed.values], $0.departed) }
        return present.joined().reduce(into: departed) { $0[$1.topic.topic, default: Traffic()] += $1.traffic }
    }

    /// Follows the metadata: leader epochs, configurations, deletions.
    package func metadataChanged(_ delta: MetadataDelta, _ image: MetadataImage) {
        channels.metadataChanged(delta, image)
        if !delta.removedTopics.isEmpty { storages.delete(delta.removedTopics) }
        let changed = delta.changedTopics.compactMap { image.topics[$0] }
        configsChanged(of: delta.configsChanged.union(topicsWithNewIntakes(changed, image)), image)
        // Freed outside the lock.
        _ = state.withLock { exchange(&$0.image, with: image) }
        // By then they know how many replicas must have a record, which those who elect leaders go by.
        updateSettings(of: delta.changedTopics.filter(hasSettings))
        for topic in changed { topicChanged(topic) }
        resumeRouting(after: changed, image)
        if delta.brokersChanged { forgetLostFollowers(image) }
    }

    /// Serves a deleted topic no more; before `metadataChanged`.
    func remove(_ topic: TopicImage) {
        lanes.withLock { $0[topic.id] = nil }
        let gone = state.withLock { state -> [Partition] in
            state.settings[topic.id] = nil
            return topic.partitionKeys.compactMap { state.remove($0) }
        }
        for partition in gone { partition.leave() }
        for key in topic.partitionKeys { endFollowingSoon(key) }
        state.withLock { state in
            if let past = state.departed.removeValue(forKey: topic.name) {
                state.departed[nil, default: Traffic()] += past
            }
        }
        containment.report([], of: topic.name)
        containment.metrics.forget(topic: topic.name)
    }

    private func topicChanged(_ topic: TopicImage) {
        let id = topic.id
        let known = state.withLock { state in topic.partitionKeys.compactMap { state.partitions[$0] } }
        for partition in known {
            let image = topic.partitions[Int(partition.topic.partition)]
            if image.leader == nodeID {
                partition.assigned(image)
            } else {
                endLeading(partition)
            }
        }
        // The move ends when its leader says that it has recovered, which a partition that nobody has touched does not.
        for (number, image) in zip(topic.partitionNumbers, topic.partitions)
        where image.leader == nodeID && image.isLeaderRecovering && image.isBeingReassigned {
            workers.run { try? self.place(of: id, number).run(for: .asTheyAre) { _ in } }
        }
        followLeaders(of: topic)
        storages.deleteMoved { [metadata] in metadata.image.topics[id] ?? topic }
    }
}
