package import BrokerMetadata
package import BrokerModel
package import BrokerPrimitives
package import BrokerWire

/// How brokers come and go.
extension Controller {
    /// Decides the registration of a broker that starts.
    ///
    /// - Parameters:
    ///   - nextOffset: the offset of the first record decided here, which becomes the broker's epoch.
    ///   - recovered: partitions whose log was recovered after a crash. They get a new leader epoch, so that readers
    ///     can tell what was written after the crash from what may have been lost in it.
    ///   - isCaughtUp: whether the broker knows all of the metadata, so that it may be told to clients at once.
    ///   - keepsItsDisk: whether its directory is the one that it has last stopped on, whatever its id.
    package func register(
        _ broker: BrokerImage, nextOffset: Offset, recovered: [RecoveredLog],
        isCaughtUp: Bool = true, keepsItsDisk: Bool = false
    ) -> Decision<BrokerRegistrationResponse> {
        var broker = broker
        broker.epoch = nextOffset
        broker.isFenced = true
        var planner = PartitionPlanner(self)
        planner.brokers[broker.id] = broker
        planner.keepsItsDisk = keepsItsDisk
        if isCaughtUp { planner.live.insert(broker.id) } else { planner.live.remove(broker.id) }
        var records: [MetadataRecord] = [.registerBroker(broker.record)]
        if isCaughtUp { records.append(change(of: broker, isFenced: false)) }
        let logs = Self.byReplica(recovered)
        records += partitionChanges { topic, number, partition in
            guard partition.replicas.contains(broker.id) else { return nil }
            if let log = logs[topic.id]?[number] {
                return planner.withdrawal(of: broker.id, from: number, of: topic, leaving: log)
            }
            return isCaughtUp && partition.leader == -1 ? planner.change(number, of: topic) : nil
        }
        return Decision(records: records, reply: BrokerRegistrationResponse(brokerEpoch: nextOffset))
    }

    private static func byReplica(_ logs: [RecoveredLog]) -> [TopicID: [PartitionIndex: RecoveredLog]] {
        // Of two for one replica the first counts.
        logs.reversed().reduce(into: [:]) { $0[$1.topic, default: [:]][$1.partition] = $1 }
    }

    /// The records that `change` asks for, for each partition, in the order of the topics' ids.
    func partitionChanges(
        _ change: (TopicImage, PartitionIndex, PartitionImage) -> PartitionChangeRecord?
    ) -> [MetadataRecord] {
        image.topics.all.sorted { $0.id < $1.id }.flatMap { topic -> [MetadataRecord] in
            topic.partitions.enumerated().compactMap { number, partition in
                change(topic, PartitionIndex(number), partition).map(MetadataRecord.partitionChange)
            }
        }
    }

    private func change(of broker: BrokerImage, isFenced: Bool) -> MetadataRecord {
        .brokerRegistrationChange(.init(brokerID: broker.id, brokerEpoch: broker.epoch, fenced: isFenced ? 1 : -1))
    }

    /// Decides that a broker is not there any more: it stops, or has been silent for too long.
    package func fence(_ broker: NodeID) -> [MetadataRecord] {
        guard let registered = image.brokers[broker] else { return [] }
        var planner = PartitionPlanner(self)
        planner.live.remove(broker)
        // One that has registered anew is fenced, and has kept its partitions.
        return (registered.isFenced ? [] : [change(of: registered, isFenced: true)])
            + partitionChanges { topic, number, partition in
                let isAwaited = partition.leader == -1 && partition.eligibleLeaderReplicas.contains(broker)
                if isAwaited || partition.awaitsLogEnd(of: broker) { return planner.change(number, of: topic) }
                guard partition.isr.contains(broker) || partition.leader == broker else { return nil }
                return planner.withdrawal(of: broker, from: number, of: topic)
            }
    }

    /// Decides what a broker's sign of life brings about.
    package func heartbeat(_ request: BrokerHeartbeatRequest) -> Decision<BrokerHeartbeatResponse> {
        guard let broker = image.brokers[request.brokerID], broker.epoch == request.brokerEpoch else {
            return Decision(reply: BrokerHeartbeatResponse(errorCode: .staleBrokerEpoch))
        }
        var decision = Decision(reply: BrokerHeartbeatResponse())
        decision.reply.isCaughtUp = request.currentMetadataOffset >= broker.epoch
        decision.reply.isFenced = broker.isFenced
        if request.wantShutDown || request.wantFence {
            if request.wantShutDown || !broker.isFenced { decision.records = fence(broker.id) }
            decision.reply.isFenced = true
            decision.reply.shouldShutDown = request.wantShutDown
        } else if broker.isFenced, decision.reply.isCaughtUp {
            decision.records = [change(of: broker, isFenced: false)] + electLeaderless(arrived: broker.id)
            decision.reply.isFenced = false
        } else if !request.offlineLogDirs.isEmpty {
            decision.records = withdraw(broker.id, from: Set(request.offlineLogDirs))
        }
        return decision
    }

    /// Why a broker may not register; nil if it may.
    ///
    /// - Parameter isLocal: whether it is the broker of this controller's own node.
    fileprivate func refusal(of request: BrokerRegistrationRequest, isLocal: Bool) -> ErrorCode? {
        if let own = settings.clusterID, request.clusterID != own { return .inconsistentClusterId }
        if request.brokerID < 0 { return .invalidRegistration }
        // A node that leads the quorum is the one with its id, and has no session that could end.
        if !isLocal, let known = image.brokers[request.brokerID] {
            // Who has the older one's directory and address knows that it is gone. A directory alone may be a copy.
            let isElsewhere = known.endpoints != BrokerImage(request).endpoints
            let isAnother = isElsewhere || Set(known.logDirectories).isDisjoint(with: request.logDirs)
            // One that was fenced within its session may only stand still.
            if known.isFenced ? isElsewhere && suspects.contains(known.id) : isAnother {
                return .duplicateBrokerRegistration
            }
        }
        // What this controller knows nothing of, it cannot hold against anybody.
        for (name, level) in image.features where BrokerFeatures.supported.contains(where: { $0.name == name }) {
            guard let range = request.features.first(where: { $0.name == name }),
                range.minSupportedVersion <= level, level <= range.maxSupportedVersion
            else { return .unsupportedVersion }
        }
        return nil
    }

    /// Decides what comes of it that a broker tells, while it runs, where logs end that an election waits for.
    fileprivate func hear(_ logs: [RecoveredLog], from broker: NodeID) -> [MetadataRecord] {
        let planner = PartitionPlanner(self)
        let logs = Self.byReplica(logs)
        return partitionChanges { topic, number, partition in
            guard partition.awaitsLogEnd(of: broker), let log = logs[topic.id]?[number] else { return nil }
            return planner.withdrawal(of: broker, from: number, of: topic, leaving: log)
        }
    }

    /// The logs that a broker may have lost records of: those it tells, or all if it did not stop in order.
    fileprivate func recovered(by request: BrokerRegistrationRequest) -> [RecoveredLog] {
        let known = image.brokers[request.brokerID]
        // The mark of an orderly stop is a hidden file, which outlives `rm *`.
        // Nor does it vouch for a directory that was left out.
        let former = Set(known?.logDirectories ?? [])
        let isNewDisk = !request.logDirs.isEmpty && (former.isEmpty || !former.isSubset(of: request.logDirs))
        guard known?.epoch != request.previousBrokerEpoch || isNewDisk else { return request.logs }
        // Then a broker of ours tells of every log that is left. Kafka's may have none if all its directories are new.
        let isOurs = request.recovered != nil
        let isAllNew = isNewDisk && !former.isEmpty && former.isDisjoint(with: request.logDirs)
        let untold = image.topics.all.flatMap { topic in
            topic.partitions.indices.filter { topic.partitions[$0].replicas.contains(request.brokerID) }
                .map { RecoveredLog(topic.id, PartitionIndex($0), ends: [isOurs ? .none : .unknown]) }
        }
        guard isOurs || isAllNew, isNewDisk || request.previousBrokerEpoch != -1 else { return request.logs + untold }
        return (request.logs + untold).map { RecoveredLog($0.topic, $0.partition, ends: $0.ends, isDamaged: true) }
    }
}

extension BrokerRegistrationRequest: ControllerCommand {
    /// The logs whose ends it tells.
    package var logs: [RecoveredLog] {
        get {
            (recovered ?? []).flatMap { topic in
                Dictionary(grouping: topic.partitions, by: \.partitionIndex).map { partition, rows in
                    RecoveredLog(
                        topic.topicID, partition,
                        ends: rows.map { LogEnd(epoch: $0.leaderEpoch, offset: $0.endOffset) },
                        isDamaged: rows[0].isDamaged)
                }
            }
        }
        set {
            recovered = Dictionary(grouping: newValue, by: \.topic).map { topic, logs in
                .init(
                    topicID: topic,
                    partitions: logs.flatMap { log in
                        log.ends.map {
                            .init(
                                partitionIndex: log.partition, leaderEpoch: $0.epoch, endOffset: $0.offset,
                                isDamaged: log.isDamaged)
                        }
                    })
            }
        }
    }

    package func decide(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response> {
        let known = input.controller.image.brokers[brokerID]
        if let known, known.incarnation == incarnationID {
            // Asked for again, since the answer did not arrive, or to tell more.
            var records = input.controller.hear(logs, from: brokerID)
            // The log may lack directories that this controller knows.
            if logs.isEmpty, input.controller.image.hasDirectories, [[], logDirs].contains(known.logDirectories) {
                records.append(
                    .brokerRegistrationChange(.init(brokerID: brokerID, brokerEpoch: known.epoch, logDirs: logDirs)))
            }
            return Decision(records: records, reply: BrokerRegistrationResponse(brokerEpoch: known.epoch))
        }
        if let code = input.controller.refusal(of: self, isLocal: input.context.isLocal) { throw KafkaError(code) }
        return input.controller.register(
            BrokerImage(self), nextOffset: input.controller.image.offset + 1,
            recovered: input.controller.recovered(by: self),
            isCaughtUp: input.context.isLocal, keepsItsDisk: recovered != nil && known?.epoch == previousBrokerEpoch)
    }
}

extension BrokerImage {
    fileprivate init(_ request: BrokerRegistrationRequest) {
        self.init(
            id: request.brokerID, incarnation: request.incarnationID,
            endpoints: request.listeners.map {
                Endpoint(name: $0.name, host: $0.host, port: Int($0.port), securityProtocol: $0.securityProtocol)
            },
            features: request.features.map {
                .init(name: $0.name, minimum: $0.minSupportedVersion, maximum: $0.maxSupportedVersion)
            }, rack: request.rack, logDirectories: request.logDirs)
    }
}

extension BrokerHeartbeatRequest: ControllerCommand {
    package func decide(_ input: inout DecisionInput) -> Decision<Response> { input.controller.heartbeat(self) }

    package func sender(in image: MetadataImage) -> NodeID? {
        image.brokers[brokerID]?.epoch == brokerEpoch && !wantShutDown ? brokerID : nil
    }
}
