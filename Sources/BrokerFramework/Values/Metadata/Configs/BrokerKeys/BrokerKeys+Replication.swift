import BrokerPluginAPI

extension BrokerKeys {
    /// Replication between brokers.
    static let replication: [ConfigDefinition] = [
        key(
            "replica.lag.time.max.ms", .long, "30000",
            "How long a follower may be behind before it is no longer in sync."),
        inert("num.replica.fetchers", .int, "1", "How many threads fetch from one leader.", changes: .clusterWide),
        key(
            "replica.fetch.max.bytes", .int, "1048576", "How many bytes a follower fetches of one partition at once.",
            .notNegative),
        key(
            "replica.fetch.response.max.bytes", .int, "10485760", "How many bytes a follower fetches at once in all.",
            .notNegative),
        key("replica.fetch.min.bytes", .int, "1", "How many bytes a follower's fetch waits for."),
        key(
            "replica.fetch.wait.max.ms", .int, "500",
            "How long a follower's fetch waits for those bytes; up to eight times as long while nothing is written."),
        key(
            "replica.fetch.backoff.ms", .int, "1000", "How long a follower rests after a fetch that failed.",
            .notNegative),
        key("replica.socket.timeout.ms", .int, "30000", "How long a follower's request may take.", .positive),
        inert("replica.socket.receive.buffer.bytes", .int, "65536", "SO_RCVBUF of a follower's connections."),
        key(
            "replica.selector.class", .string, nil,
            "Kafka's way to choose a replica selector: its RackAwareReplicaSelector is replica.selector=rack-aware."),
        inert(
            "num.replica.alter.log.dirs.threads", .int, nil,
            "How many threads move replicas between log directories; one per directory if not set."),
        key("auto.leader.rebalance.enable", .boolean, "true", "Whether preferred leaders take over by themselves."),
        key(
            "leader.imbalance.check.interval.seconds", .long, "300",
            "How often the controller looks whether preferred leaders should take over.", .positive),
        key(
            "unclean.leader.election.interval.ms", .long, "300000",
            "How often the controller looks for partitions that only an unclean election can bring back.", .positive),
        key("controller.socket.timeout.ms", .int, "30000", "How long a request to the controller may take.", .positive),
        inert(
            "follower.fetch.last.tiered.offset.enable", .boolean, "false",
            "Whether an empty follower begins behind what is in remote storage (KIP-1023).", changes: .clusterWide),
        key(
            "leader.replication.throttled.rate", .long, "9223372036854775807",
            "How many bytes a second throttled replicas may be sent.", .notNegative, changes: .clusterWide),
        key(
            "follower.replication.throttled.rate", .long, "9223372036854775807",
            "How many bytes a second throttled replicas may fetch.", .notNegative, changes: .clusterWide),
        inert(
            "replica.alter.log.dirs.io.max.bytes.per.second", .long, "9223372036854775807",
            "How many bytes a second may be moved between log directories.", .notNegative, changes: .clusterWide),
    ]
}
