import BrokerCommitLog
import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWorld
import Logging
import Synchronization

/// The replicas that other brokers lead.
extension ReplicaManager {
    /// From now on copies what other brokers lead and this one has replicas of. May block.
    package func beginFollowing() {
        isFollowing.store(true, ordering: .releasing)
        for topic in metadata.image.topics.all where topic.partitions.contains(where: isFollowed) {
            keepCopies(of: topic)
        }
    }

    /// Not ready before its copies have caught up once: whoever restarts one node after the other waits for that.
    var health: HealthCheck {
        let image = metadata.image
        // Strangers may ask, and there may be very many partitions.
        return lastHealth.withLock { last in
            if let last, last.offset == image.offset { return last.check }
            let check = health(in: image)
            last = (image.offset, check)
            return check
        }
    }

    private func health(in image: MetadataImage) -> HealthCheck {
        let count = image.topics.all.reduce(0) { count, topic in
            count
                + topic.partitions.count {
                    isFollowed($0) && !$0.isr.contains(nodeID) && !$0.addingReplicas.contains(nodeID)
                }
        }
        guard count > 0 else {
            // How far it is behind a leader that is away shows when that is back.
            let isKnown = image.topics.all.allSatisfy {
                $0.partitions.allSatisfy { $0.leader != -1 || !$0.replicas.contains(nodeID) }
            }
            if isKnown { hasCaughtUp.store(true, ordering: .relaxed) }
            return HealthCheck("replicas", .ok, "In sync.")
        }
        return HealthCheck(
            "replicas", hasCaughtUp.load(ordering: .relaxed) ? .degraded : .failed,
            "\(count) are behind their leaders; 'broker cluster describe' tells which.")
    }

    /// Whether others wait for a log here that has failed, has no room or hangs, though they can do without it.
    var holdsUpOthers: Bool {
        let (now, image) = (world.wallTime(), metadata.image)
        // A flush of thousands of segments takes long on a disk that answers, and one of a full segment seconds: any client can bring those about.
        let disks = containment.monitors.filter { $0.kind == .storage }
        let isDiskSilent = disks.contains { $0.isWaiting(for: 10_000_000_000, at: world.monotonicNanoseconds()) }
        // A log in a storage of the topic's choice is held while it is written to, which may take forever.
        let failed = all.filter {
            $0.logs.threads == nil
                && (isDiskSilent && $0.flusher.hangs($0, for: Self.longestFlush)
                    || $0.log.hasFailed(within: Self.memoryOfFailures, at: now))
        }
        // It is no fault of the disk that a deleted topic's log of that name is still there.
        let unopenable = state.withLock { $0.unopenable }.filter { $0.value != .closed }.keys.filter {
            image.topics[$0.topic].flatMap(storages.threads) == nil
        }
        let offline = Set(failed.filter { $0.log.failure != nil }.map(\.key) + unopenable)
        let time = world.monotonicMilliseconds
        state.withLock { $0.offers = $0.offers.filter { time - $0.value.time < 120_000 } }
        // All are looked at, so that one fencing counts as the offer of each.
        return (failed.map(\.key) + unopenable).count { key in
            guard let partition = image.topics.partition(key.partition, of: key.topic), partition.isr.contains(nodeID)
            else { return false }
            guard partition.isr.count == 1 else { return true }
            guard partition.eligibleLeaderReplicas.contains(where: image.isThere) else { return false }
            guard offline.contains(key) else { return true }
            // That one's log may have failed, too: they would have themselves fenced in turn.
            return state.withLock { state in
                if let last = state.offers[key] { return last.epoch == partition.leaderEpoch }
                state.offers[key] = (partition.leaderEpoch, time)
                return true
            }
        } > 0
    }

    /// In milliseconds: longer than from one look to the next.
    private static let memoryOfFailures: Int64 = 5000
    /// In milliseconds: half of what producers wait as a rule.
    private static let longestFlush: Int64 = 15_000

    private func isFollowed(_ partition: PartitionImage) -> Bool {
        partition.leader != -1 && partition.leader != nodeID && partition.replicas.contains(nodeID)
    }

    /// Makes this broker's replicas of a topic follow those who lead now.
    func followLeaders(of topic: TopicImage) {
        guard isFollowing.load(ordering: .acquiring) else { return }
        for (key, partition) in zip(topic.partitionKeys, topic.partitions) where !isFollowed(partition) {
            endFollowingSoon(key)
        }
        if topic.partitions.contains(where: isFollowed) { keepCopiesSoon(of: topic.id) }
    }

    /// On a worker, since logs are opened; on one for each topic, since it may wait for a cut.
    private func keepCopiesSoon(of topic: TopicID) {
        let isWide = metadata.image.topics[topic]?.partitions.count ?? 0 > 1000
        news.run("copies \(topic)", mostWaiting: 1, on: isWide ? workers.runLong : workers.run) { [self] in
            if let newest = metadata.image.topics[topic] { keepCopies(of: newest) }
        }
    }

    /// Whom this broker is to follow now; nil for nobody.
    private func source(of key: Key) -> NodeID? {
        guard let image = metadata.image.topics.partition(key.partition, of: key.topic) else { return nil }
        return isFollowed(image) ? image.leader : nil
    }

    /// Where the logs of a topic end that an election waits to hear of, as far as they can be opened. May block.
    func awaitedLogs(of topic: TopicImage) -> [RecoveredLog] {
        zip(topic.partitionKeys, topic.partitions).compactMap { key, image in
            guard image.awaitsLogEnd(of: nodeID) else { return nil }
            // The next heartbeat asks again.
            if isHeldByFollower(key) { return nil }
            endFollowing(key)
            guard let log = try? makePartition(key, topic, image).log else { return nil }
            return RecoveredLog(topic.id, key.partition, ends: log.toldEnds(isNeeded: true))
        }
    }

    /// Tries again to keep the replicas whose logs could not be opened. May block.
    func retryFollowing() {
        let keys = state.withLock { exchange(&$0.unopenable, with: [:]) }.keys
        for topic in Set(keys.map(\.topic)).compactMap({ metadata.image.topics[$0] }) { keepCopies(of: topic) }
    }

    private func keepCopies(of topic: TopicImage) {
        for (key, partition) in zip(topic.partitionKeys, topic.partitions) where isFollowed(partition) {
            do throws(PartitionError) { try follow(key, topic, partition) } catch {
                guard isFollowing.load(ordering: .acquiring), metadata.image.topics[topic.id] != nil else { return }
                logger.error(
                    "a replica cannot be kept",
                    metadata: [
                        "partition": "\(topic.name)-\(key.partition)",
                        "error": "\(error.message ?? error.code.description)",
                    ])
            }
        }
    }

    private func follow(_ key: Key, _ topic: TopicImage, _ image: PartitionImage) throws(PartitionError) {
        let partition: Partition
        if let known = state.withLock({ $0.followed[key] }) {
            partition = known
        } else {
            let made = try makePartition(key, topic, image)
            partition = state.withLock { state in
                if let known = state.followed[key] { return known }
                state.followed[key] = made
                return made
            }
            configure(partition, topic)
        }
        partition.follow(image)
        // What was published meanwhile found nothing to change: whoever leads has been told after this.
        guard let leader = source(of: key), !partition.log.isClosed else {
            endFollowing(key)
            return storages.deleteMoved { [metadata] in metadata.image.topics[key.topic] ?? topic }
        }
        fetchers.follow(partition, from: leader)
        // That may have taken the place of what a faster thread had told the fetchers.
        if partition.isGone || source(of: key) != leader { keepCopiesSoon(of: key.topic) }
    }

    /// A replica that another broker leads, for consumers that read where it is nearer (KIP-392); nil unless it is in sync.
    func copy(of topic: TopicID, _ partition: PartitionIndex) -> PartitionPlace? {
        let key = Key(topic: topic, partition: partition)
        return copy(key) { $0.isInSync && fetchers.isInTouch(about: key) }
    }

    /// A replica of this broker, whoever leads the partition.
    func replica(of topic: String, _ partition: PartitionIndex) throws(PartitionError) -> PartitionPlace {
        if let id = metadata.image.topics[topic]?.id,
            let copy = copy(Key(topic: id, partition: partition), if: { _ in true })
        {
            return copy
        }
        return try place(of: topic, partition)
    }

    private func copy(_ key: Key, if isWanted: (Partition) -> Bool) -> PartitionPlace? {
        guard let copy = state.withLock({ $0.followed[key] }), isWanted(copy) else { return nil }
        guard copy.logs.threads != nil else { return .here(copy) }
        return .elsewhere(copy.topic, lane: copy.lane) { () throws(PartitionError) in copy }
    }

    /// Nobody waits for followers whose brokers are gone, though they may have had everything until then.
    func forgetLostFollowers(_ image: MetadataImage) {
        let live = Set(image.liveBrokers.map(\.id))
        for partition in led { partition.keepFollowers(live) }
    }

    /// Asks for no more records. Who relies on it that none is written any more calls ``endFollowing(_:)``.
    func endFollowingSoon(_ key: Key) {
        guard let partition = state.withLock({ $0.followed[key] }) else { return }
        fetchers.forget(key)
        partition.whenFree { self.endFollowing(key) }
    }

    /// Whether ``endFollowing(_:)`` would wait, for a cut or a large batch.
    func isHeldByFollower(_ key: Key) -> Bool { state.withLock { $0.followed[key] }?.log.isHeldForLong == true }

    /// Returns when nothing of another leader's is written to the log any more.
    func endFollowing(_ key: Key) {
        guard let partition = state.withLock({ $0.followed[key] }) else { return }
        fetchers.forget(key)
        // It stays known until then, so that whoever comes meanwhile waits, too.
        partition.leave()
        state.withLock { state in
            guard state.followed[key] === partition else { return }
            state.followed[key] = nil
            state.departed[metadata.image.topics[key.topic]?.name, default: Traffic()] += partition.traffic
        }
        // Who was to follow anew meanwhile has found the one that is gone now.
        if source(of: key) != nil { keepCopiesSoon(of: key.topic) }
    }
}
