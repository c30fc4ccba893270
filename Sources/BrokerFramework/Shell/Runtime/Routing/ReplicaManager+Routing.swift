import BrokerCommitLog
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld
import Logging
import Synchronization

/// Topics that place records themselves (`partitioner.mode=route`).
extension ReplicaManager {
    /// What brings records to their partitions that clients send to `partition`.
    func makeRouter(from partition: Partition) throws(PartitionError) -> Router {
        let intake: Partition
        do throws(PartitionError) {
            intake = try leading(TopicName.intake(of: partition.id), partition.topic.partition)
        } catch {
            // Who leads the intake, and since when, says nothing to a client that asks for the partition.
            guard error.code == .unknownTopicOrPartition else { throw PartitionError(error.code, error.message) }
            // The topic was deleted, or has just got the partition.
            throw PartitionError(.leaderNotAvailable, "The topic's intake is not there yet; try again.")
        }
        let lanes = partition.settings.routerLanes
        let lane = lanes[Int(partition.topic.partition) % lanes.count]
        let router = intake.state.withLock { state -> Router? in
            guard !state.isGone else { return nil }
            let router = state.reader ?? Router(from: partition, by: intake, partitions: self, lane: lane)
            state.reader = router
            return router
        }
        guard let router else { throw PartitionError(.notLeaderOrFollower) }
        return router
    }

    /// Whether the cluster has other brokers.
    var hasCompany: Bool { metadata.image.brokers.count > 1 }

    /// Goes on with what was sent before this broker began, and is not in its partition yet. Before this nothing is brought
    /// anywhere: only when the broker is registered do intakes have the epoch that partitions know their records by. May block.
    func beginRouting() {
        isRouting.store(true, ordering: .releasing)
        let image = metadata.image
        for topic in image.topics.all where TopicName.isIntake(topic.name) { resumeRouting(topic, image) }
    }

    /// Takes over where this broker leads a partition and its intake now.
    func resumeRouting(after changed: [TopicImage], _ image: MetadataImage) {
        for topic in changed where TopicName.isIntake(topic.name) || image.topics.intake(of: topic.id) != nil {
            news.run("routing \(topic.id)", mostWaiting: 1, on: workers.run) { [self, id = topic.id] in
                let newest = metadata.image
                if let topic = newest.topics[id] { resumeRouting(topic, newest) }
            }
        }
    }

    /// May block.
    ///
    /// - Parameter changed: a topic that places records itself, or an intake.
    private func resumeRouting(_ changed: TopicImage, _ image: MetadataImage) {
        let owner = TopicName.owner(ofIntake: changed.name).map { image.topics[$0] } ?? changed
        guard isRouting.load(ordering: .acquiring), let topic = owner,
            let intake = image.topics.intake(of: topic.id), topic.partitions.contains(where: { $0.leader == nodeID })
        else { return }
        updateSettings(of: [topic.id, intake.id])
        let logs = try? storages.logs(in: settings(of: topic).config.storage)
        for (number, (partition, counterpart)) in zip(topic.partitions, intake.partitions).enumerated()
        where partition.leader == nodeID && counterpart.leader == nodeID {
            do {
                let name = TopicPartition(topic: intake.name, partition: PartitionIndex(number))
                // As a rule nothing is left, and a partition that nobody uses costs nothing.
                guard try logs?.size(of: name) != 0 else { continue }
                try leading(topic.id, name.partition).router().advance()
            } catch let error as PartitionError where error.code == .notLeaderOrFollower {
                // Another broker leads by now, and goes on with it.
            } catch {
                logger.error(
                    "what was sent to a partition cannot be brought on its way",
                    metadata: ["partition": "\(topic.name)-\(number)", "error": "\(error)"])
            }
        }
    }

    /// Brings records to their partition, on whichever broker that is.
    ///
    /// - Parameter then: called once, when all replicas in sync have them, or with the error that keeps them from that; on any thread.
    func deliver(_ batch: RoutedBatch, of topic: TopicID, then: @escaping @Sendable (PartitionError?) -> Void) {
        let leader = metadata.image.topics.partition(batch.partition, of: topic)?.leader ?? -1
        if leader == nodeID || leader == -1 { return take(batch, of: topic, then: then) }
        if placing.hasRoom(for: topic) { return send(batch, of: topic, to: leader, then: then) }
        // All that brokers ask of each other would wait behind thousands. So topics take turns, one request each until there is room.
        placingTurns.wait(for: "\(topic) \(leader)") { [self] turn in
            workers.run { [self] in
                send(batch, of: topic, to: leader) { error in
                    turn.end()
                    then(error)
                }
                if placing.hasRoom(for: topic) { turn.end() }
            }
        }
    }

    private func send(
        _ batch: RoutedBatch, of topic: TopicID, to leader: NodeID, then: @escaping @Sendable (PartitionError?) -> Void
    ) {
        placing.hold(1, for: topic)
        let request = PlaceRecordsRequest(
            topicID: topic, partitionIndex: batch.partition, records: .bytes(batch.bytes),
            intakeEpoch: batch.intakeEpoch)
        let name = metadata.image.topics[topic]?.name ?? ""
        channels.ask(request, of: leader, about: [name], for: batch.owner) { [placing] answer in
            placing.hold(-1, for: topic)
            guard let answer else {
                return then(
                    PartitionError(.networkException, "Broker \(leader), which leads a partition, does not answer."))
            }
            then(answer.errorCode == .none ? nil : PartitionError(answer.errorCode, answer.errorMessage))
        }
    }

    /// The same for a partition that this broker leads.
    func take(_ batch: RoutedBatch, of topic: TopicID, then: @escaping @Sendable (PartitionError?) -> Void) {
        OwnAppend(use: .asTheyAre) { [self] partition throws(PartitionError) in
            if let header = try? RecordBatch(batch.bytes).header { try checkEpoch(of: header, in: partition) }
            return try partition.append(batch.bytes, from: .router)
        }.run(
            at: { () throws(PartitionError) in try place(of: topic, batch.partition) }, within: Self.copyingTime,
            timers,
            then: then)
    }

    /// A log that is newer than the metadata, after a restore, would take all that a router brings for repeats.
    private func checkEpoch(of header: RecordBatchHeader, in partition: Partition) throws(PartitionError) {
        let (router, epoch) = (header.producerID, header.producerEpoch)
        guard epoch < .max, partition.log.hasPassed(router, epoch: epoch + 1, sequence: 0) else { return }
        let intake = TopicPartition(
            topic: TopicName.intake(of: partition.id), partition: RouterProducerID.source(of: router))
        guard metadata.image.topics.partition(intake)?.leaderEpoch == LeaderEpoch(epoch) else { return }
        // Among others it may only be behind.
        guard hasCompany else { return partition.log.forget(router) }
        throw PartitionError(.unknownLeaderEpoch, "A log is newer than the metadata: restore into empty directories.")
    }

    /// For so many milliseconds other replicas may take to copy what was brought here, before it is brought again: a request that waits
    /// takes one of the few connections between two brokers.
    private static let copyingTime: Int64 = 1000

    /// Whether a partition has no leader to take records, or too few replicas in sync.
    func takesNothing(_ id: TopicID, _ number: PartitionIndex) -> Bool {
        let image = metadata.image
        guard let topic = image.topics[id], let partition = image.topics.partition(number, of: id) else { return false }
        return partition.leader != nodeID && !image.isThere(partition.leader)
            || partition.isr.count < partition.requiredInSyncCount(settings(of: topic).config.minInSyncReplicas)
    }

    /// Whether nothing that was sent to the topic is still on its way. May block.
    func areRouted(_ topic: TopicID) -> Bool {
        let count = metadata.image.topics[topic]?.partitions.count ?? 0
        let led = (0..<count).lazy.compactMap { try? self.leading(topic, PartitionIndex($0)) }
        guard isRouting.load(ordering: .acquiring), led.allSatisfy({ (try? $0.router())?.isIdle ?? true }) else {
            return false
        }
        // Or each of them would ask all.
        for partition in led { partition.settled() }
        return true
    }

    /// Whether acknowledged records reach their partitions.
    var routingHealth: HealthCheck {
        isRoutingStalled.load(ordering: .relaxed)
            ? HealthCheck("routing", .degraded, "Records wait to be brought to their partitions; the log says why.")
            : HealthCheck("routing", .ok, "Nothing is held up.")
    }

    /// Led or followed.
    private var intakes: [Partition] { all.filter(\.isIntake) }

    /// Keeps room for the records of intakes in their partitions: on a full disk nothing is routed, and so no intake gets smaller.
    /// May block.
    func limitIntakes(in logs: DirectoryLogs) throws {
        let sizes = intakes.filter { $0.logs === logs }.map(\.log.byteCount)
        let usable = sizes.isEmpty ? .max : max(0, try logs.space().usable)
        logs.intakeRoom.store(sizes.reduce(0, +) > usable ? usable / Int64(8 * sizes.count) : .max, ordering: .relaxed)
    }

    /// Lets go of what has arrived. Answers the intakes that may have segments to delete. May block.
    func releaseIntakes() -> [Partition] {
        let routers = all.compactMap { $0.state.withLock { $0.router } }.filter { $0.intake.log.byteCount > 0 }
        isRoutingStalled.store(routers.contains(where: \.isStalled), ordering: .relaxed)
        let filled = intakes.filter { $0.log.byteCount > 0 }
        guard !filled.isEmpty else { return [] }
        // First: what has arrived by then lies below the ends that the round finds.
        let positions = routers.map(\.position)
        let number = releaseCount.wrappingAdd(1, ordering: .relaxed).newValue
        var round = ReleaseRound(number: number, led, intakeCount: routers.count, flusher)
        for (router, position) in zip(routers, positions) { router.release(below: position, in: &round) }
        // Only sealed segments can go, on followers too.
        for intake in filled where intake.log.logStartOffset > intake.log.activeBaseOffset {
            if let end = try? intake.log.roll(now: world.wallTime()) { flusher.flushAside(intake, upTo: end) }
        }
        return filled
    }
}
