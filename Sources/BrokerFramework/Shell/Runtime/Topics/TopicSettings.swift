package import BrokerCommitLog
package import BrokerMetadata
internal import BrokerModel
internal import BrokerPluginAPI
internal import Synchronization

/// A topic's configuration and plug-ins, shared by its partitions until others take their place.
package final class TopicSettings: Sendable {
    package let config: TopicConfig
    package let plugins: TopicPlugins
    /// Whether the topic places records itself, or ever did: producers may go on where they were before.
    let hasIntake: Bool
    /// Judges what producers send.
    let admission: BatchAdmission
    /// Whether producers that have told the coordinator of their transaction's partitions themselves are not taken at their word.
    let verifiesTransactions: Bool
    /// Where its large batches are decompressed: fewer than there are threads for that, however many partitions it has.
    let codecLanes: [SideLane]
    /// The same for its routers.
    let routerLanes: [SideLane]
    private let containment: PluginContainment

    /// - Parameter previous: what these take the place of.
    init(of topic: TopicImage, in image: MetadataImage, _ partitions: ReplicaManager, previous: TopicSettings? = nil) {
        let (name, config) = (topic.name, partitions.config)
        let partitionCount: @Sendable () -> PartitionIndex = { [metadata = partitions.metadata, id = topic.id] in
            PartitionIndex(clamping: metadata.image.topics[id]?.partitions.count ?? 1)
        }
        let lookup = config.file.topicLookup(name, image: image)
        let topicConfig = TopicConfig(lookup)
        self.config = topicConfig
        verifiesTransactions = config.current.flag("transaction.partition.verification.enable")
        containment = partitions.containment
        codecLanes = previous?.codecLanes ?? (0..<3).map { _ in SideLane(partitions.batches) }
        routerLanes = previous?.routerLanes ?? (0..<3).map { _ in SideLane(partitions.routers) }
        hasIntake = image.topics[name].map { image.topics.intake(of: $0.id) != nil } ?? false
        plugins = TopicPlugins(
            config.file.schemas, topic: name, codecs: partitions.codecs, mode: topicConfig.partitionerMode,
            previous: previous?.plugins, partitionCount: partitionCount, containment: containment, lookup: lookup)
        admission = BatchAdmission(
            codecs: plugins.codecs, requiresKeys: plugins.cleanupPolicies.contains(where: \.policy.requiresKeys),
            largestRequest: config.file.int("socket.request.max.bytes"))
    }

    /// Whether the topic's partitioner chose for its producers once, and does so no more.
    var placesNoMore: Bool { hasIntake && config.partitionerMode != .route }

    /// Until when records wait for those that it has placed, in monotonic milliseconds; set by the first that does.
    let settlingDeadline = Atomic(Int64.max)

    deinit { containment.forget(plugins.uses) }
}

extension TopicConfig {
    /// What the log of a partition needs of it.
    package func logConfiguration(on broker: BrokerConfig) -> LogConfiguration {
        var log = LogConfiguration()
        log.verifiesTransactions = true
        log.segmentBytes = segmentBytes
        log.segmentMilliseconds = segmentMilliseconds
        log.segmentJitterMilliseconds = segmentJitterMilliseconds
        // A read walks from the entry before it, on a thread that others need. And indexes are in the heap.
        let least = min(broker.int("log.index.interval.bytes"), 4 << 10)
        log.indexIntervalBytes = min(max(indexIntervalBytes, least), 32 << 10)
        log.segmentIndexBytes = segmentIndexBytes
        log.maxMessageBytes = maxMessageBytes
        log.flushMessages = flushMessages
        log.flushMilliseconds = flushMilliseconds
        log.preallocate = preallocate
        log.messageTimestampType = timestampType
        log.fileDeleteDelayMilliseconds = fileDeleteDelayMilliseconds
        log.producerExpirationMilliseconds = broker.long("producer.id.expiration.ms")
        return log
    }
}
