import BrokerPluginAPI

extension BrokerKeys {
    /// The group coordinator, classic groups, and committed offsets.
    static let groups: [ConfigDefinition] = [
        key(
            "group.initial.rebalance.delay.ms", .int, "3000",
            "How long a new classic group waits for more members before its first rebalance.", .notNegative),
        key(
            "group.min.session.timeout.ms", .int, "6000", "The shortest session timeout of a classic member.",
            .notNegative),
        key(
            "group.max.session.timeout.ms", .int, "1800000", "The longest session timeout of a classic member.",
            .notNegative),
        key("group.max.size", .int, "2147483647", "How many members a classic group may have.", .positive),
        key(
            "group.coordinator.rebalance.protocols", .list, "classic,consumer,streams",
            "The kinds of groups that are served.", .listOf(["classic", "consumer", "share", "streams"])),
        inert("group.coordinator.threads", .int, "4", "How many threads serve groups.", .positive),
        inert(
            "group.coordinator.background.threads", .int, "2",
            "How many threads work on groups without a request waiting.", .positive),
        inert(
            "group.coordinator.append.linger.ms", .int, "-1",
            "How long records of groups are gathered before they are written; -1 adapts to the load.",
            .range(-1...Int64(Int32.max))),
        inert(
            "group.coordinator.cached.buffer.max.bytes", .int, "1048588",
            "How large a buffer for records of groups may be to be kept for the next ones.",
            .range(524_288...Int64.max), changes: .clusterWide),
        key(
            "offset.metadata.max.bytes", .int, "4096", "The longest text that may be committed with an offset.",
            .notNegative),
        inert(
            "offsets.load.buffer.size", .int, "5242880", "How many bytes are read at once when offsets are loaded.",
            .positive),
        key(
            "offsets.topic.replication.factor", .short, "3",
            "The replicas of __consumer_offsets. Unless it is set, fewer where there are fewer brokers.",
            .range(1...Int64(Int16.max))),
        key(
            "offsets.topic.num.partitions", .int, "50",
            "The partitions of __consumer_offsets. Do not change it once the topic exists.", .positive),
        key(
            "offsets.topic.segment.bytes", .int, "104857600", "The size of a segment of __consumer_offsets.",
            .positive),
        key(
            "offsets.topic.compression.codec", .int, "0",
            "The codec for what __consumer_offsets would not take uncompressed: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.",
            .range(0...4)),
        key(
            "offsets.retention.minutes", .int, "10080",
            "How long the offsets of a group without members are kept, in minutes.", .positive),
        key(
            "offsets.retention.check.interval.ms", .long, "600000", "How often offsets that are due are looked for.",
            .positive),
        key(
            "offsets.commit.timeout.ms", .int, "5000", "How long a commit of offsets may wait for the replicas.",
            .positive),
    ]

    /// The times of a kind of group, each with the least and the most that a group may set for itself.
    static func times(of kind: String) -> [ConfigDefinition] {
        let isServed = kind == "consumer"
        func time(
            _ name: String, _ standard: String, from least: String, to most: String, _ documentation: String,
            _ rule: ConfigRule = .positive, changes: ConfigUpdateMode = .readOnly
        ) -> [ConfigDefinition] {
            var keys = [
                key("group.\(kind).\(name)", .int, standard, documentation, rule, changes: changes),
                key("group.\(kind).min.\(name)", .int, least, "The shortest such time a group may set.", rule),
                key("group.\(kind).max.\(name)", .int, most, "The longest such time a group may set.", rule),
            ]
            for index in keys.indices { keys[index].hasEffect = isServed }
            return keys
        }
        let large = isServed ? " of over 100 members or 2,000 partitions" : ""
        let session = time(
            "session.timeout.ms", "45000", from: "45000", to: "60000",
            "How long a member of a \(kind) group may be silent before it is removed.")
        let heartbeat = time(
            "heartbeat.interval.ms", "5000", from: "5000", to: "15000",
            "How often a member of a \(kind) group reports.")
        let assignment = time(
            "assignment.interval.ms", "1000", from: "0", to: "15000",
            "How long lies at least between two assignments of a \(kind) group\(large).", .notNegative,
            changes: isServed ? .readOnly : .clusterWide)
        return session + heartbeat + assignment
    }

    /// Consumer groups of KIP-848.
    static let consumerGroups: [ConfigDefinition] = [
        key("group.consumer.max.size", .int, "2147483647", "How many members a consumer group may have.", .positive),
        key(
            "coordinator.memory.max.bytes", .long, "536870912",
            "About how much memory the groups that a broker coordinates may take with their offsets, and how much its transactional "
                + "ids. Beyond it new ones are refused, large ones from three quarters on; those at work have a quarter more. "
                + "One partition of their topic grows by a quarter of it, or 128 MiB. Unless set, a sixth of the memory at most. Not Kafka's.",
            .positive),
        key(
            "group.consumer.assignors", .list, "uniform,range",
            "The assignors on the broker's side; the first is the default."),
        key(
            "group.consumer.migration.policy", .string, "bidirectional",
            "Which groups may turn from classic to consumer groups and back.",
            .oneOf(["bidirectional", "upgrade", "downgrade", "disabled"])),
        key(
            "group.consumer.regex.refresh.interval.ms", .int, "600000",
            "How often subscriptions by pattern are matched again against topics that have not changed.",
            .range(10_000...Int64(Int32.max))),
    ]

    /// Streams groups of KIP-1071.
    static let streamsGroups: [ConfigDefinition] = [
        inert("group.streams.max.size", .int, "2147483647", "How many members a streams group may have.", .positive),
        inert(
            "group.streams.num.standby.replicas", .int, "0", "How many standby copies of each state store are kept.",
            .notNegative),
        inert(
            "group.streams.max.standby.replicas", .int, "2", "The most standby copies a group may set.", .notNegative),
        inert(
            "group.streams.initial.rebalance.delay.ms", .int, "3000",
            "How long a new streams group waits for more members before its first assignment.", .notNegative),
    ]
}
