import BrokerCommitLog
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerReplication
import BrokerWire
import BrokerWorld
import Logging
import Synchronization

/// The configs and plug-ins of topics, and how they reach partitions and their logs.
extension ReplicaManager {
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
    /// somebody does. Topics that choose and set up plug-ins in the same way are tried, and told of in the log, once a call:
    /// there may be very many, and Kafka's own configs hardly ever decide whether a plug-in can be made.
    private func rehearse(_ topics: [TopicImage], _ image: MetadataImage) {
        var known: [[String: String]: [String]] = [:]
        for topic in topics {
            let set = image.config(of: .topic(topic.name)).filter { name, _ in
                ConfigSchema.topic[name] == nil || name == PluginKind.cleanupPolicy.prefix || name == "compression.type"
            }
            if known[set] == nil {
                let problems = TopicSettings(of: topic, in: image, self).plugins.problems
                log(problems, of: topic)
                known[set] = problems
            }
            containment.report(known[set] ?? [], of: topic.name)
        }
    }

    /// A topic's configuration and plug-ins, made when they are first asked for.
    func settings(of topic: TopicImage) -> TopicSettings {
        if let settings = state.withLock({ $0.settings[topic.id] }) { return settings }
        func sources(in image: MetadataImage) -> ([[String: String]], Bool) {
            let owner = image.topics.owner(ofIntake: topic.name) ?? topic
            let resources = [ConfigResource.topic(owner.name), .allBrokers, .broker(nodeID)]
            return (resources.map(image.config), image.topics.intake(of: topic.id) != nil)
        }
        var outdated: TopicSettings?
        while true {
            let image = metadata.image
            let settings = TopicSettings(of: topic, in: image, self, previous: outdated)
            let known = state.withLock { state -> TopicSettings? in
                // A change that was published meanwhile has found no settings to replace.
                if state.settings[topic.id] == nil, sources(in: metadata.image) == sources(in: image) {
                    state.settings[topic.id] = settings
                }
                return state.settings[topic.id]
            }
            if known === settings { report(settings, of: topic) }
            if let known { return known }
            outdated = settings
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
                .setting(schemas.topic.currentName(of: name), to: value, of: .topic(topic.name)))
            do throws(MetadataError) { try image.apply(record, to: &delta) } catch {
                throw PartitionError(.invalidConfig, "\(error)")
            }
        }
        let lookup = config.file.topicLookup(topic.name, image: image)
        if let conflict = TopicConfig.conflict(changed: configs.keys, schemas: schemas, lookup) {
            throw PartitionError(.invalidConfig, conflict)
        }
        let tried = TopicSettings(of: topic, in: image, self, previous: current)
        if let problem = tried.plugins.problems.first(where: { !current.plugins.problems.contains($0) }) {
            throw PartitionError(.invalidConfig, problem)
        }
        return tried
    }

    /// Those in use that route from now on, though their configs may say what they said before.
    func topicsWithNewIntakes(_ changed: [TopicImage], _ image: MetadataImage) -> [ConfigResource] {
        changed.compactMap { image.topics.owner(ofIntake: $0.name) }
            .filter { owner in state.withLock { $0.settings[owner.id]?.hasIntake == false } }.map { .topic($0.name) }
    }

    /// Hands changed configs to the topics that they concern. Thousands take seconds, for which the quorum would depose this
    /// node: all but the first few get them on a worker.
    func configsChanged(of resources: Set<ConfigResource>, _ image: MetadataImage) {
        let concerned = topics(concernedBy: resources, image)
        // What those had that nobody has touched is not known any more.
        for topic in concerned where !hasSettings(topic.id) && resources.contains(.topic(topic.name)) {
            for logs in storages.open { logs.judgeAnew(topic) }
        }
        state.withLock { $0.outdated.formUnion(concerned.lazy.map(\.id)) }
        updateSettings(of: concerned.prefix(Self.updateCount).map(\.id))
        guard concerned.count > Self.updateCount else { return }
        news.run("settings", mostWaiting: 1, on: workers.runLong) { [self] in
            let all = Array(state.withLock { $0.outdated })
            for ids in all.chunks(ofCount: Self.updateCount) { updateSettings(of: ids) }
        }
    }

    /// So many topics take about 50 ms.
    private static let updateCount = 250

    func hasSettings(_ topic: TopicID) -> Bool { state.withLock { $0.settings[topic] != nil } }

    /// Returns when these topics go by every config that this manager was told of. May block.
    func updateSettings(of ids: some Collection<TopicID>) {
        guard !ids.isEmpty else { return }
        updating.withLock { _ in
            let due = state.withLock { state in ids.compactMap { state.outdated.remove($0) } }
            let image = metadata.image
            var unused: [TopicImage] = []
            for topic in due.compactMap({ image.topics[$0] }) {
                if hasSettings(topic.id) { reconfigure(topic, image) } else { unused.append(topic) }
            }
            rehearse(unused, image)
        }
    }

    /// A broker's configs are the defaults of every topic, and an intake's are its topic's.
    private func topics(concernedBy resources: Set<ConfigResource>, _ image: MetadataImage) -> [TopicImage] {
        if resources.contains(where: { $0.kind == .broker }), hasOtherDefaults(image) { return Array(image.topics.all) }
        return resources.lazy.compactMap { $0.kind == .topic ? image.topics[$0.name] : nil }
            .flatMap { [$0, image.topics.intake(of: $0.id)].compactMap(\.self) }
    }

    /// Most configs of brokers are nothing to topics, of which there may be very many.
    private func hasOtherDefaults(_ image: MetadataImage) -> Bool {
        func defaults(_ image: MetadataImage) -> [String?] {
            let lookup = config.file.topicLookup("", image: image)
            return config.file.schemas.topic.definitions.map { lookup($0.name) }
                + ["producer.id.expiration.ms", "transaction.partition.verification.enable"].map(
                    config.file.changed(by: image).text)
        }
        let before = state.withLock { $0.image }
        return before.offset < 0 || defaults(before) != defaults(image)
    }

    private func reconfigure(_ topic: TopicImage, _ image: MetadataImage) {
        let previous = state.withLock { $0.settings[topic.id] }
        let settings = TopicSettings(of: topic, in: image, self, previous: previous)
        report(settings, of: topic)
        let unchanged = settings.plugins.cleanupPolicies.filter {
            previous?.plugins.judges(by: $0) == true
        }
        for logs in storages.open { logs.judgeAnew(topic, exceptBy: Set(unchanged.map(\.checkpointName))) }
        let partitions = state.withLock { state -> [Partition] in
            guard state.settings[topic.id] != nil else { return [] }
            state.settings[topic.id] = settings
            return zip(topic.partitionKeys, topic.partitions).compactMap { key, assignment in
                // One that is about to hear that another leads would commit with fewer replicas what that one lacks.
                return (assignment.leader == nodeID ? state.partitions[key] : nil) ?? state.followed[key]
            }
        }
        let configuration = configuration(settings)
        let isLowered = settings.config.minInSyncReplicas < previous?.config.minInSyncReplicas ?? 0
        var areAllDone = true
        for partition in partitions {
            // Those that were in sync before this news may be enough now, and are so no more.
            let assignment = topic.partitions[Int(partition.topic.partition)]
            if isLowered, assignment.leader == nodeID, partition.replica.role == .leader {
                partition.assigned(assignment)
            }
            partition.reconfigure(settings)
            if !partition.log.reconfigureUnlessBusy(configuration) { areAllDone = false }
        }
        guard !areAllDone else { return }
        let threads: any WorkThreads = partitions[0].logs.threads ?? workers
        // A log is held while it is written to.
        news.run("logs \(topic.id)", mostWaiting: 1, on: threads.run) { self.reconfigureLogs(of: topic.id) }
    }

    private func reconfigureLogs(of topic: TopicID) {
        var given: TopicSettings?
        // Newer ones may have reached a log before these.
        while let settings = state.withLock({ $0.settings[topic] }), exchange(&given, with: settings) !== settings {
            let configuration = configuration(settings)
            for number in 0..<(metadata.image.topics[topic]?.partitions.count ?? 0) {
                let key = Key(topic: topic, partition: PartitionIndex(number))
                state.withLock { $0.partitions[key] ?? $0.followed[key] }?.log.reconfigure(configuration)
            }
        }
    }

    func configuration(_ settings: TopicSettings) -> LogConfiguration {
        var log = settings.config.logConfiguration(on: config.current)
        // Retention frees whole segments, and one of the usual size is all the memory that there is.
        if storages.choice.isFleeting(settings.config.storage) {
            let largest = TopicConfig.intercepted(limit: log.maxMessageBytes)
            (log.segmentBytes, log.fileDeleteDelayMilliseconds) = (min(log.segmentBytes, max(16 << 20, largest)), 0)
        }
        // Only sealed segments are cleaned (KIP-354), and a policy has the other half of the time.
        if settings.plugins.rewritesRecords {
            log.segmentMilliseconds = min(
                log.segmentMilliseconds, max(1, settings.config.maxCompactionLagMilliseconds / 2))
        }
        for policy in settings.plugins.cleanupPolicies {
            guard let longest = policy.policy.longestSegment else { continue }
            log.segmentMilliseconds = min(log.segmentMilliseconds, max(1, longest.wholeMilliseconds))
        }
        return log
    }
}
