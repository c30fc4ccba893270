import BrokerPrimitives
public import BrokerPluginAPI

extension ConfigSchema {
    /// Kafka 4.3's group configs. Each kind of group heeds those that begin with its name.
    public static let group = ConfigSchema([
        inherited("consumer.session.timeout.ms"),
        inherited("consumer.heartbeat.interval.ms"),
        inherited("consumer.assignment.interval.ms"),
        inherited("share.session.timeout.ms"),
        inherited("share.heartbeat.interval.ms"),
        inherited("share.assignment.interval.ms"),
        inherited("share.record.lock.duration.ms", .range(1000...Int64(Int32.max))),
        inherited("share.delivery.count.limit", .range(2...Int64(Int32.max))),
        inherited("share.partition.max.record.locks", .range(100...Int64(Int32.max))),
        ConfigDefinition(
            "share.auto.offset.reset", .string, "latest", hasEffect: false,
            documentation: "Where a share group begins: earliest, latest, or by_duration: and an ISO 8601 duration."),
        ConfigDefinition(
            "share.isolation.level", .string, "read_uncommitted", .oneOf(["read_committed", "read_uncommitted"]),
            hasEffect: false, documentation: "Whether a share group reads records of transactions that are not decided."
        ),
        ConfigDefinition(
            "share.renew.acknowledge.enable", .boolean, "true", hasEffect: false,
            documentation: "Whether consumers of a share group may renew the lock on a record."),
        inherited("streams.session.timeout.ms"),
        inherited("streams.heartbeat.interval.ms"),
        inherited("streams.assignment.interval.ms"),
        inherited("streams.num.standby.replicas"),
        inherited("streams.initial.rebalance.delay.ms"),
    ])

    /// The configs of a client metrics subscription (KIP-714).
    public static let clientMetrics = ConfigSchema([
        ConfigDefinition(
            "metrics", .list, "", hasEffect: false,
            documentation: "What the names of the wanted metrics begin with; * for all metrics."),
        ConfigDefinition(
            "interval.ms", .int, "300000", .range(100...3_600_000), hasEffect: false,
            documentation: "How often a client pushes its metrics."),
        ConfigDefinition(
            "match", .list, "", hasEffect: false,
            documentation: "Which clients are meant, as property=pattern; empty for all clients."),
    ])

    /// A group config whose default is the broker key of the same name behind `group.`. It is like that key, unless it has
    /// a rule of its own.
    private static func inherited(_ name: String, _ rule: ConfigRule? = nil) -> ConfigDefinition {
        guard let key = broker["group.\(name)"] else { preconditionFailure("The broker has no group.\(name).") }
        return ConfigDefinition(
            name, key.type, key.standard, rule ?? key.rule, synonyms: [ConfigSynonym(key.name)],
            hasEffect: key.hasEffect, documentation: key.documentation)
    }
}

/// What the configs of a group must satisfy beyond each its own rule.
public enum GroupConfigRules {
    /// What is wrong with a group's configs; nil if nothing is.
    ///
    /// - Parameters:
    ///   - set: what is set for the group.
    ///   - lookup: what holds for a group config, set or default.
    ///   - broker: the configuration that limits what a group may set.
    public static func conflict(
        _ set: [String: String], _ lookup: (String) -> String?, broker: BrokerConfig
    ) -> String? {
        for (name, value) in set.sorted(byName: \.key) {
            guard let number = Int64(ConfigSchema.group.normalized(name, value)) else { continue }
            let (least, most) = limits(of: name)
            if let least, let limit = broker.text(least).flatMap({ Int64($0) }), number < limit {
                return "\(name) (\(number)) must not be below the broker's \(least) (\(limit))."
            }
            if let most, let limit = broker.text(most).flatMap({ Int64($0) }), number > limit {
                return "\(name) (\(number)) must not be above the broker's \(most) (\(limit))."
            }
        }
        func number(_ name: String) -> Int64? {
            lookup(name).flatMap { Int64(ConfigSchema.group.normalized(name, $0)) }
        }
        for kind in ["consumer", "share", "streams"] {
            let (session, heartbeat) = ("\(kind).session.timeout.ms", "\(kind).heartbeat.interval.ms")
            guard set[session] != nil || set[heartbeat] != nil, let silence = number(session),
                let interval = number(heartbeat), silence <= interval
            else { continue }
            return "\(session) (\(silence)) must be above \(heartbeat) (\(interval))."
        }
        return nil
    }

    /// The broker keys that limit a group config: `group.consumer.min.session.timeout.ms` for
    /// `consumer.session.timeout.ms`.
    private static func limits(of name: String) -> (least: String?, most: String?) {
        if name == "streams.num.standby.replicas" { return (nil, "group.streams.max.standby.replicas") }
        guard let dot = name.firstIndex(of: ".") else { return (nil, nil) }
        func key(_ word: String) -> String? {
            let key = "group.\(name[..<dot]).\(word)\(name[dot...])"
            return ConfigSchema.broker[key] == nil ? nil : key
        }
        return (key("min"), key("max"))
    }
}
