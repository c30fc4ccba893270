import BrokerPluginAPI

extension BrokerKeys {
    /// Accepted and not followed, it would fill what an operator wants to empty.
    private static let cordonedDirectories: ConfigDefinition = {
        var definition = inert(
            "cordoned.log.dirs", .list, "",
            "The log directories that get no new partitions (KIP-1066). Not served yet: it must be empty.",
            changes: .perBroker)
        definition.check = { $0.isEmpty ? nil : "empty: a log directory cannot be cordoned yet" }
        return definition
    }()

    /// The log directories and what is done to logs from time to time.
    static let logs: [ConfigDefinition] = [
        key("log.dir", .list, "/tmp/kafka-logs", "Where the records are kept, if log.dirs is not set."),
        key("log.dirs", .list, nil, "Where the records are kept."),
        cordonedDirectories,
        inert(
            "log.dir.failure.timeout.ms", .long, "30000",
            "How long a broker may fail to tell the controller of a failed log directory before it stops.", .positive),
        key(
            "log.retention.check.interval.ms", .long, "300000",
            "How often the segments are looked through for what retention lets go.", .positive),
        key(
            "log.initial.task.delay.ms", .long, "30000",
            "How long after the start retention is first checked, at the latest.",
            .notNegative),
        key(
            "log.flush.offset.checkpoint.interval.ms", .int, "60000",
            "How often it is noted how far each log has been flushed, where it starts, and its high watermark.",
            .notNegative),
        inert(
            "log.flush.start.offset.checkpoint.interval.ms", .int, "60000",
            "How often each log's start offset is noted. Here log.flush.offset.checkpoint.interval.ms says so.",
            .notNegative),
        key(
            "replica.high.watermark.checkpoint.interval.ms", .long, "5000",
            "How often the high watermarks are noted, if they have moved and there are other brokers.",
            .notNegative),
        key(
            "producer.id.expiration.ms", .int, "86400000",
            "How long a producer may be silent before its sequence numbers are forgotten.", .positive,
            changes: .clusterWide),
        inert(
            "producer.id.expiration.check.interval.ms", .int, "600000",
            "How often silent producers are looked for. Here log.retention.check.interval.ms says so.", .positive),
    ]

    /// The log cleaner, which compacts.
    static let cleaner: [ConfigDefinition] = [
        key("log.cleaner.enable", .boolean, "true", "Whether logs are compacted."),
        inert(
            "log.cleaner.threads", .int, "1", "How many threads compact logs.", .notNegative, changes: .clusterWide),
        key(
            "log.cleaner.dedupe.buffer.size", .long, "134217728",
            "The memory in bytes that a pass has for keys and their latest offsets; what does not fit is left to the next. "
                + "Unless set, a sixteenth of the memory at most.",
            .positive, changes: .clusterWide),
        inert(
            "log.cleaner.io.buffer.size", .int, "524288",
            "The memory in bytes, over all threads, for reading and writing while compacting.", .notNegative,
            changes: .clusterWide),
        inert(
            "log.cleaner.io.buffer.load.factor", .double, "0.9",
            "How full the map from keys to offsets may become: fuller holds more keys and collides more.",
            changes: .clusterWide),
        key(
            "log.cleaner.io.max.bytes.per.second", .double, "1.7976931348623157E308",
            "How many bytes a second the cleaner may read and write.", .positive, changes: .clusterWide),
        key(
            "log.cleaner.backoff.ms", .long, "15000", "How long the cleaner rests between two rounds.", .notNegative,
            changes: .clusterWide),
    ]
}
