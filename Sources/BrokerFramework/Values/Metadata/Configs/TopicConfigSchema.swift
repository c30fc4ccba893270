public import BrokerPluginAPI

extension ConfigSchema {
    /// Kafka 4.3's topic configs.
    public static let topic = ConfigSchema([
        inherited(
            "cleanup.policy", .list, "delete", .listOf(["delete", "compact"]), from: "log.cleanup.policy",
            "What happens to old records: 'delete' drops old segments, 'compact' keeps the latest record of each key."),
        inherited(
            "compression.type", .string, "producer",
            .oneOf(["uncompressed", "gzip", "snappy", "lz4", "zstd", "producer"]), from: "compression.type",
            "The codec that batches are stored with; 'producer' keeps what the producer chose."),
        inherited(
            "compression.gzip.level", .int, "-1", .rangeOrDefault(1...9), from: "compression.gzip.level",
            "The level used where the broker itself compresses with gzip."),
        inherited(
            "compression.lz4.level", .int, "9", .range(1...17), from: "compression.lz4.level",
            "The level used where the broker itself compresses with lz4."),
        inherited(
            "compression.zstd.level", .int, "3", .range(-131072...22), from: "compression.zstd.level",
            "The level used where the broker itself compresses with zstd."),
        inherited(
            "delete.retention.ms", .long, "86400000", .notNegative, from: "log.cleaner.delete.retention.ms",
            "How long a tombstone stays in a compacted topic after it was first cleaned."),
        inherited(
            "file.delete.delay.ms", .long, "60000", .notNegative, from: "log.segment.delete.delay.ms",
            "How long the file of a deleted segment stays before it is removed."),
        inherited(
            "flush.messages", .long, "9223372036854775807", .positive, from: "log.flush.interval.messages",
            "After how many records the log is flushed to the disk. With 1, every acknowledged record is on the disk."),
        ConfigDefinition(
            "flush.ms", .long, "9223372036854775807", .notNegative,
            synonyms: [ConfigSynonym("log.flush.interval.ms"), ConfigSynonym("log.flush.scheduler.interval.ms")],
            documentation: "After how long the log is flushed to the disk."),
        throttledReplicas(of: "follower"),
        inherited(
            "index.interval.bytes", .int, "4096", .range(0...Int64(Int32.max)), from: "log.index.interval.bytes",
            "How many bytes of the log lie between two entries of its index; here from 4 KiB, or the broker's own if that is less, to 32 KiB."
        ),
        throttledReplicas(of: "leader"),
        ConfigDefinition(
            "local.retention.bytes", .long, "-2", .range(-2...Int64.max),
            synonyms: [ConfigSynonym("log.local.retention.bytes")], hasEffect: false,
            documentation: "How many bytes of a tiered partition stay on the broker's disk; -2 for retention.bytes."),
        ConfigDefinition(
            "local.retention.ms", .long, "-2", .range(-2...Int64.max),
            synonyms: [ConfigSynonym("log.local.retention.ms")], hasEffect: false,
            documentation: "How long segments of a tiered partition stay on the broker's disk; -2 for retention.ms."),
        inherited(
            "max.compaction.lag.ms", .long, "9223372036854775807", .positive, from: "log.cleaner.max.compaction.lag.ms",
            "The longest time a record may stay uncompacted."),
        inherited(
            "max.message.bytes", .int, "1048588", .range(0...Int64(Int32.max)), from: "message.max.bytes",
            "The largest batch of records that is accepted, in bytes, as it is sent."),
        inherited(
            "message.timestamp.after.max.ms", .long, "3600000", .notNegative,
            from: "log.message.timestamp.after.max.ms",
            "How far in the future a record's timestamp may lie."),
        inherited(
            "message.timestamp.before.max.ms", .long, "9223372036854775807", .notNegative,
            from: "log.message.timestamp.before.max.ms",
            "How far in the past a record's timestamp may lie."),
        inherited(
            "message.timestamp.type", .string, "CreateTime", .oneOf(["CreateTime", "LogAppendTime"]),
            from: "log.message.timestamp.type",
            "Whether a record's timestamp is the producer's or the time the broker appended it."),
        inherited(
            "min.cleanable.dirty.ratio", .double, "0.5", .fraction(0...1), from: "log.cleaner.min.cleanable.ratio",
            "The share of a compacted log that must be uncompacted before it is cleaned again."),
        inherited(
            "min.compaction.lag.ms", .long, "0", .notNegative, from: "log.cleaner.min.compaction.lag.ms",
            "The shortest time a record stays uncompacted."),
        inherited(
            "min.insync.replicas", .int, "1", .range(1...Int64(Int32.max)), from: "min.insync.replicas",
            "How many replicas must be in sync for a produce with acks=all to be accepted."),
        inherited(
            "preallocate", .boolean, "false", from: "log.preallocate",
            "Whether room for a segment is allocated ahead, as much again as it has."),
        ConfigDefinition(
            "remote.log.copy.disable", .boolean, "false", hasEffect: false,
            documentation: "Whether nothing more is copied to remote storage, while what is there stays readable."),
        ConfigDefinition(
            "remote.log.delete.on.disable", .boolean, "false", hasEffect: false,
            documentation: "Whether what is in remote storage is deleted when remote.storage.enable is taken back."),
        ConfigDefinition(
            "remote.storage.enable", .boolean, "false", hasEffect: false,
            documentation: "Whether old segments move to remote storage. There is none here: only false is accepted."),
        inherited(
            "retention.bytes", .long, "-1", from: "log.retention.bytes",
            "The size of a partition above which its oldest segments are deleted; -1 for no limit."),
        ConfigDefinition(
            "retention.ms", .long, "604800000", .range(-1...Int64.max),
            synonyms: [
                ConfigSynonym("log.retention.ms"), ConfigSynonym("log.retention.minutes", factor: 60_000),
                ConfigSynonym("log.retention.hours", factor: 3_600_000),
            ],
            documentation: "The age above which segments are deleted; -1 for no limit."),
        inherited(
            "segment.bytes", .int, "1073741824", .range(1_048_576...Int64(Int32.max)), from: "log.segment.bytes",
            "The size of a segment file above which a new one is begun."),
        inherited(
            "segment.index.bytes", .int, "10485760", .range(4...Int64(Int32.max)), from: "log.index.size.max.bytes",
            "The largest size of a segment's index file."),
        ConfigDefinition(
            "segment.jitter.ms", .long, "0", .notNegative,
            synonyms: [
                ConfigSynonym("log.roll.jitter.ms"), ConfigSynonym("log.roll.jitter.hours", factor: 3_600_000),
            ],
            documentation:
                "How much earlier, at most and by chance, a segment is ended by its age, so that not all end at once."),
        ConfigDefinition(
            "segment.ms", .long, "604800000", .positive,
            synonyms: [ConfigSynonym("log.roll.ms"), ConfigSynonym("log.roll.hours", factor: 3_600_000)],
            documentation: "The age of a segment above which a new one is begun."),
        inherited(
            "unclean.leader.election.enable", .boolean, "false", from: "unclean.leader.election.enable",
            "Whether a replica that is not in sync may become leader, losing records, when no other is left."),
    ])

    /// A topic config whose default is that of one broker key.
    private static func inherited(
        _ name: String, _ type: ConfigType, _ standard: String, _ rule: ConfigRule = .any, from key: String,
        _ documentation: String
    ) -> ConfigDefinition {
        ConfigDefinition(name, type, standard, rule, synonyms: [ConfigSynonym(key)], documentation: documentation)
    }

    private static func throttledReplicas(of side: String) -> ConfigDefinition {
        var definition = ConfigDefinition(
            "\(side).replication.throttled.replicas", .list, "",
            documentation: "The replicas, as partition:broker or *, whose fetching is throttled on the \(side)'s side.")
        definition.check = { value in
            let items = ConfigDefinition.items(of: value)
            let areReplicas = items.allSatisfy { item in
                let numbers = item.utf8.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
                let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
                return numbers.count == 2 && numbers.allSatisfy { !$0.isEmpty && $0.allSatisfy(digits.contains) }
            }
            return areReplicas || items == ["*"] ? nil : "a list of partition:broker, as in 0:1,0:2, or * alone"
        }
        return definition
    }
}
