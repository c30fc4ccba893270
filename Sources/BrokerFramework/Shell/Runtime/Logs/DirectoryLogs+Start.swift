package import BrokerCommitLog
package import BrokerMetadata
package import BrokerModel
internal import BrokerPluginAPI
internal import BrokerPrimitives
internal import BrokerWorld
internal import Logging

/// What a log directory needs done when the broker starts.
extension DirectoryLogs {
    /// Takes note of the logs that are there, has what an earlier deletion left removed soon, and sets aside directories that the
    /// metadata does not know. The first thing to do. May block.
    ///
    /// - Parameter belongs: whether a topic's partition is to be here, and not in another storage or on other brokers.
    package func sweep(_ image: MetadataImage, where belongs: (TopicImage, PartitionImage) -> Bool) {
        var entries: [TopicPartition: Entry] = [:]
        for name in opened.partitions where name.suffix == nil && name.partition != MetadataLog.partition {
            let topic = owner(of: name, image).flatMap { topic in
                belongs(topic, topic.partitions[Int(name.partition.partition)]) ? topic : nil
            }
            entries[name.partition] = Entry(
                topicID: topic?.id ?? .zero, facts: opened.facts(for: name.partition),
                highWatermark: opened.highWatermarks[name.partition],
                cleaned: opened.cleanerOffsets.compactMapValues { $0[name.partition] },
                leaves: topic == nil ? .stray : nil)
        }
        // A crash may have come between a log's end and the next checkpoints.
        let noted =
            [opened.recoveryPoints, opened.highWatermarks, opened.logStartOffsets] + opened.cleanerOffsets.values
        let outdated = Set(noted.flatMap(\.keys)).subtracting(entries.keys).subtracting([MetadataLog.partition])
        state.withLock { state in
            // Who deleted them meanwhile found nothing.
            for (name, entry) in entries where state.isDeleted(entry.topicID) {
                entries[name]?.leaves = .stray
            }
            state.entries = entries
            state.outdated = outdated
            state.checkpointedPolicies = Set(opened.cleanerOffsets.keys)
        }
        for name in opened.partitions where name.suffix == .delete {
            pendingDeletes.add(after: 0) { [directory] in try directory.remove(name) }
        }
        // Where there is hardly any room, the start itself needs it.
        if let space = try? directory.storage.space(), space.usable < 4 << 20 { removeDeleted() }
        let strays = entries.filter { $0.value.leaves != nil }.keys.sorted()
        for partition in strays {
            logger.warning(
                "a partition's directory is not in the cluster's metadata; it is set aside under a name that ends with -stray",
                metadata: ["partition": "\(partition)"])
            clearSoon(partition)
        }
        if !strays.isEmpty { try? directory.storage.synchronizeDirectory("") }
    }

    /// Recovers every log, if the directory was not left in order; otherwise looks at the ends of intakes and of logs with other
    /// replicas, since others go by them. Answers the logs that may lack records.
    ///
    /// - Parameters:
    ///   - isCurrent: false for a directory that the broker has not had last, such as a backup.
    ///   - wasReplaced: whether the broker has had one with another id since, which shows after a crash, too.
    package func recover(
        _ image: MetadataImage, of broker: NodeID, isCurrent: Bool, wasReplaced: Bool = false, threads: any WorkThreads,
        progress: StartProgress,
        isCompacted: @Sendable (TopicImage) -> Bool, configuration: @escaping @Sendable (TopicImage) -> LogConfiguration
    ) async -> [RecoveredLog] {
        let wasInOrder = opened.wasClean && isCurrent
        let owned = state.withLock { $0.entries }.compactMap { name, entry -> (TopicPartition, TopicImage)? in
            guard entry.leaves == nil, let topic = image.topics[entry.topicID] else { return nil }
            let partition = topic.partitions[Int(name.partition)]
            let isAwaited = partition.replicas.count > 1 || !partition.fallenReplicas.isEmpty
            return !wasInOrder || isAwaited || TopicName.isIntake(topic.name) ? (name, topic) : nil
        }.sorted { $0.0 < $1.0 }
        if !owned.isEmpty {
            if !wasInOrder {
                logger.notice("recovering after an unclean stop", metadata: ["partitions": "\(owned.count)"])
            }
            await recover(owned, threads: threads, progress: progress, configuration: configuration)
        }
        let entries = state.withLock { $0.entries }
        let (hasStop, isFormer) = (opened.stoppedEpoch != nil, image.brokers[broker]?.epoch != opened.checkedEpoch)
        defer {
            // Where it stays, the next start copies more than it has to.
            if hasStop, !state.withLock({ $0.entries.values.contains(where: \.isOutdated) }) {
                try? directory.forgetStop()
            }
        }
        return missing(image, of: broker)
            + owned.compactMap { name, topic in
                let partition = topic.partitions[Int(name.partition)]
                let eligible = partition.isr + partition.eligibleLeaderReplicas
                let isNewCopy = partition.hasNewCopy(on: broker)
                let isLedByOther = partition.leader != -1 && partition.leader != broker
                // What cannot be opened may have everything, or nothing.
                guard let log = entries[name]?.log else {
                    let isOutdated =
                        (isNewCopy || isLedByOther && (hasStop || wasReplaced) && isFormer) && isCompacted(topic)
                    state.withLock { $0.entries[name]?.isOutdated = isOutdated }
                    return RecoveredLog(topic.id, name.partition, ends: [.unknown], isDamaged: true)
                }
                let wasFlushed = log.logEndOffset <= opened.recoveryPoints[name] ?? 0
                if !opened.wasClean, partition.replicas.count > 1 || !wasFlushed { cutEmptyEnd(of: log) }
                // Who removes the checkpoints makes what cleaning has left out look like a loss.
                let isCleaned =
                    opened.recoveryPoints.isEmpty && isCompacted(topic) && log.recovery.damage.isEmpty
                let ends = log.ends(upTo: min(isCleaned ? .max : log.recovery.firstGap ?? .max, log.logEndOffset))
                if partition.replicas.count > 1 { cutDamagedEnd(of: log) } else { sealGap(of: log) }
                let isDamaged = isShort(name, endingAt: ends[0].offset)
                // Nobody kept tombstones and markers for a copy that was never in sync, or for a backup or damage; and what a power cut has
                // left without its topic's id may be another topic's of that name. It is copied anew when a leader answers, so no
                // election must count on its records.
                let isReplaceable = (!wasInOrder || isDamaged) && isLedByOther
                let isLeftOut =
                    !wasInOrder && !eligible.isEmpty
                    && !partition.countedOn.contains(broker)
                // One that was joined from several has another id, but its broker's last epoch.
                let isBackup =
                    log.recovery.wasOutdated || !log.recovery.damage.isEmpty
                    || (hasStop || wasReplaced) && (isDamaged || isFormer)
                if (isNewCopy || isReplaceable && isBackup) && isCompacted(topic)
                    || log.isNameless && (isReplaceable || isLeftOut)
                {
                    log.openGap(at: log.isNameless ? 0 : log.logStartOffset)
                    if isBackup, log.gap != nil, !log.note(isOutdated: true) {
                        state.withLock { $0.entries[name]?.isOutdated = true }
                    }
                    return RecoveredLog(
                        topic.id, name.partition, ends: log.toldEnds(isNeeded: eligible.isEmpty), isDamaged: isDamaged)
                }
                log.note(isOutdated: false)
                // Or it would pass for the next topic of its name, too. Failing that, the next append writes the id.
                let isNamed = log.isNameless && (try? log.makeDirectory()) != nil
                if isNamed, log.configuration.flushMessages == 1 { _ = try? log.flush(now: world.wallTime()) }
                // Where all depends on one other replica, the controller has to know who comes next.
                let isTold =
                    !wasInOrder || isDamaged || ends[0].epoch > partition.leaderEpoch
                    || eligible.count <= 1 && !eligible.contains(broker)
                return isTold ? RecoveredLog(topic.id, name.partition, ends: ends, isDamaged: isDamaged) : nil
            }
    }

    /// Lets what a leader has count, whatever it lacks. The next start must not find the same gap: it would tell that as the log's end,
    /// and a replica that lacks what is acknowledged from now on would be elected. May block.
    func settleGap(of log: PartitionLog) {
        guard log.gap != nil else { return }
        sealGap(of: log)
        try? checkpointIfNeeded()
    }

    /// The same but for the checkpoints, which a start writes once for all logs.
    private func sealGap(of log: PartitionLog) {
        guard log.gap != nil else { return }
        log.settleGap()
        // Where the disk takes nothing, what is there is served all the same.
        _ = try? log.flush(upTo: log.roll(now: world.wallTime()), now: world.wallTime())
        needCheckpoint()
    }

    /// A power cut can tear a segment and leave the next one empty. No reader and no follower gets to an end where no batch ends.
    private func cutEmptyEnd(of log: PartitionLog) {
        while case let end = log.logEndOffset, end == log.activeBaseOffset, end > log.logStartOffset,
            log.recovery.damage.last?.offsets.upperBound != end,
            (try? log.read(from: end - 1, maxBytes: 1, upperBound: end))?.byteCount == 0,
            let cut = try? log.truncate(to: end - 1, now: world.wallTime())
        {
            truncated(log, to: cut)
            needCheckpoint()
        }
    }

    /// If it is elected all the same, no follower could get as far as it is. The checkpoints tell of the loss until the controller knows.
    private func cutDamagedEnd(of log: PartitionLog) {
        guard let lost = log.recovery.damage.last?.offsets, lost.upperBound == log.logEndOffset else { return }
        // A failure takes the log offline.
        _ = try? log.truncate(to: lost.lowerBound, now: world.wallTime())
        truncated(log, to: log.logEndOffset)
    }

    /// Whether a log has less than its checkpoints say.
    private func isShort(_ partition: TopicPartition, endingAt end: Offset) -> Bool {
        let before = max(opened.recoveryPoints[partition] ?? 0, opened.highWatermarks[partition] ?? 0)
        guard end < before else { return false }
        // What it gets next is not durable, though it lies below them.
        needCheckpoint()
        logger.warning(
            "a log has less than it had; other replicas bring back what they have",
            metadata: ["partition": "\(partition)", "offsets": "\(end..<before)"])
        return true
    }

    /// The logs that somebody has taken away since.
    private func missing(_ image: MetadataImage, of broker: NodeID) -> [RecoveredLog] {
        state.withLock { $0.outdated }.sorted().compactMap { partition in
            guard let topic = image.topics[partition.topic],
                image.topics.partition(partition)?.replicas.contains(broker) == true, isShort(partition, endingAt: 0)
            else { return nil }
            return RecoveredLog(topic.id, partition.partition, ends: [.none], isDamaged: true)
        }
    }

    private func recover(
        _ partitions: [(TopicPartition, TopicImage)], threads: any WorkThreads, progress: StartProgress,
        configuration: @escaping @Sendable (TopicImage) -> LogConfiguration
    ) async {
        progress.recovering(partitions.count)
        // To look up a topic's configuration takes longer than to read a small log.
        let size = workSize(of: partitions.count)
        let rounds = Dictionary(grouping: partitions) { $0.1.id }.values.flatMap { $0.chunks(ofCount: size) }
        await threads.forEach(rounds) { [self] round in
            guard let topic = round.first?.1 else { return }
            let configuration = configuration(topic)
            for (partition, _) in round {
                let log = recover(partition, of: topic, configuration)
                progress.recoveredOne(byteCount: log?.byteCount ?? 0)
                if let log { countProducers(of: log) }
            }
        }
    }

    /// Nobody else uses logs yet: the threads need not take turns. But the metadata goes on, and may delete some meanwhile.
    private func recover(_ name: TopicPartition, of topic: TopicImage, _ configuration: LogConfiguration)
        -> PartitionLog?
    {
        guard var entry = state.withLock({ $0.entries[name] }) else { return nil }
        do {
            let log = try open(name, configuration, in: &entry)
            report(log)
            // Alone, it serves all that it has from the first request on, which may be of any age. What fails is waited for then.
            if topic.partitions[Int(name.partition)].replicas.count == 1, log.isFlushDue(now: 0) {
                _ = try? log.flush(now: world.wallTime())
            }
        } catch {
            // A deletion takes its directory away meanwhile.
            guard state.withLock({ $0.entries[name].map { $0.leaves == nil } }) == true else { return nil }
            logger.error(
                "a partition's log cannot be opened; it answers with KAFKA_STORAGE_ERROR until it can",
                metadata: ["partition": "\(name)", "error": "\(error)"])
        }
        let former = state.withLock { [entry] in $0.entries.updateValue(entry, forKey: name) }
        if former == nil || former?.leaves != nil { delete([topic], only: [name.partition]) }
        return entry.log
    }

    private func report(_ log: PartitionLog) {
        guard log.recovery.bytesCut > 0 || log.recovery.firstGap != nil else { return }
        logger.warning(
            "a log was repaired",
            metadata: [
                "partition": "\(log.partition)", "bytesCut": "\(log.recovery.bytesCut)",
                "damage": "\(log.recovery.damage.map(\.reason))", "end": "\(log.logEndOffset)",
                "mayLackFrom": "\(log.recovery.firstGap ?? log.logEndOffset)",
            ])
    }

    /// The topic that a directory belongs to, if the metadata has it.
    private func owner(of name: PartitionDirectoryName, _ image: MetadataImage) -> TopicImage? {
        guard let topic = image.topics[name.partition.topic],
            Int(name.partition.partition) < topic.partitions.count
        else { return nil }
        // Without a file that says whose it is, the name must do.
        guard let id = try? directory.topicID(of: name) else { return topic }
        return id == topic.id ? topic : nil
    }
}

extension LogDirectory.Opened {
    /// The broker's epoch when it stopped in order; −1 if it did not, or without the checkpoint that shows what is missing since.
    var checkedEpoch: Int64 { recoveryPoints.isEmpty ? -1 : stoppedEpoch ?? -1 }
    /// The same if nothing has run on it since.
    var vouchedEpoch: Int64 { wasClean ? checkedEpoch : -1 }
}
