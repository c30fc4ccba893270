public import BrokerPluginAPI

extension ConfigSchema {
    /// Kafka 4.3's broker configs, the defaults of topic and group configs among them. Those that change nothing
    /// here have `hasEffect` false.
    public static let broker = ConfigSchema(BrokerKeys.all + topicTwins)

    /// The broker keys that topic configs take their defaults from.
    private static let topicTwins: [ConfigDefinition] = topic.definitions.flatMap { definition in
        definition.synonyms.enumerated().map { position, synonym in
            // The strongest key carries the default, the weaker ones none, so that they do not hide it; only
            // retention and rolling have Kafka's default on the key that counts hours.
            var twin = definition
            twin.name = synonym.name
            // Kafka lets only the key in the topic config's own unit be changed while the broker runs.
            let isFixed = synonym.factor > 1 || synonym.name == "log.flush.scheduler.interval.ms"
            twin.updateMode = isFixed ? .readOnly : .clusterWide
            let last = position == definition.synonyms.count - 1
            if definition.synonyms.count > 1 {
                twin.standard = last ? Int64(definition.standard ?? "").map { String($0 / synonym.factor) } : nil
                if synonym.factor > 1 { twin.type = .int }
                if case .range(let range) = definition.rule, synonym.factor > 1 {
                    twin.rule = .range(range.lowerBound...Int64(Int32.max))
                }
            }
            if synonym.name == "log.retention.ms" {
                // Who means "no limit" by 0 would lose the records of every topic.
                twin.check = { [twin] in
                    twin.problem(with: $0) == nil && Int($0) != 0 ? nil : "above 0, or -1 for no limit"
                }
            }
            twin.documentation += " The default of the topic config \(definition.name)."
            return twin
        }
    }
}

/// The broker configs by subject: one file for each.
enum BrokerKeys {
    static let all: [ConfigDefinition] = subjects.flatMap { $0 }

    private static let subjects: [[ConfigDefinition]] = [
        identity, network, logs, cleaner, topics, replication, quorum, metadataLog, groups, times(of: "consumer"),
        consumerGroups, times(of: "share"), shareGroups, times(of: "streams"), streamsGroups, transactions, quotas,
        security, tls, sasl, oauth, remoteStorage, metrics, operations,
    ]

    /// A key that this broker acts on.
    static func key(
        _ name: String, _ type: ConfigType, _ standard: String?, _ documentation: String, _ rule: ConfigRule = .any,
        changes: ConfigUpdateMode = .readOnly
    ) -> ConfigDefinition {
        ConfigDefinition(name, type, standard, rule, updateMode: changes, documentation: documentation)
    }

    /// A key of Kafka's that changes nothing here: what it is about is not served, or is done in another way.
    static func inert(
        _ name: String, _ type: ConfigType, _ standard: String?, _ documentation: String, _ rule: ConfigRule = .any,
        changes: ConfigUpdateMode = .readOnly
    ) -> ConfigDefinition {
        ConfigDefinition(
            name, type, standard, rule, updateMode: changes, hasEffect: false, documentation: documentation)
    }
}
