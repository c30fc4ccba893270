import BrokerModel
package import BrokerCoordinators
package import BrokerMetadata

/// The coordinator of consumer groups.
package typealias GroupCoordinator = CoordinatorDriver<GroupShard>

extension GroupSettings {
    /// What the broker's configuration, and their own, say about groups.
    package init(_ config: BrokerConfig, _ metadata: MetadataCache) {
        self.init()
        func integer(_ key: String) -> Int32 { Int32(clamping: config.long(key)) }
        initialRebalanceDelay = config.long("group.initial.rebalance.delay.ms")
        let shortest = integer("group.min.session.timeout.ms")
        sessionTimeouts = shortest...max(shortest, integer("group.max.session.timeout.ms"))
        maximumSize = config.int("group.max.size")
        assignmentInterval = config.long("group.consumer.assignment.interval.ms")
        maximumConsumerGroupSize = config.int("group.consumer.max.size")
        consumerSessionTimeout = config.long("group.consumer.session.timeout.ms")
        ownSessionTimeout = { group in
            metadata.image.config(of: ConfigResource(.group, group))["consumer.session.timeout.ms"].flatMap {
                Int64($0)
            }
        }
        patternRefreshInterval = config.long("group.consumer.regex.refresh.interval.ms")
        let policy = config.text("group.consumer.migration.policy")?.lowercased() ?? ""
        upgradesGroups = ["bidirectional", "upgrade"].contains(policy)
        downgradesGroups = ["bidirectional", "downgrade"].contains(policy)
        maximumOffsetMetadataByteCount = config.int("offset.metadata.max.bytes")
        offsetsRetention = config.long("offsets.retention.minutes") * 60_000
        retentionCheckInterval = config.long("offsets.retention.check.interval.ms")
    }
}
