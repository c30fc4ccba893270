package import BrokerPluginAPI
package import BrokerWire

extension ConfigSchemas {
    /// The keys of a kind of resource.
    package subscript(kind: ConfigResource.Kind) -> ConfigSchema {
        switch kind {
        case .topic: topic
        case .group: .group
        case .clientMetrics: .clientMetrics
        case .broker, .brokerLogger, .unknown: broker
        }
    }

    /// A record of the metadata log with a config under today's name, and its value as it is read: the log may be older than a
    /// renaming, and Kafka keeps values as they were spelled.
    package func normalized(_ record: MetadataRecord) -> MetadataRecord {
        guard case .config(var config) = record, let kind = ConfigResource.Kind(rawValue: config.resourceType),
            let definition = self[kind][config.name]
        else { return record }
        (config.name, config.value) = (definition.name, config.value.map(definition.normalized))
        return .config(config)
    }
}

extension ConfigSchema {
    /// What to tell who sets a key under two names at once.
    package func refusalOfBoth(_ one: String, _ other: String) -> String {
        let name = currentName(of: one)
        return "'\(name)' is set twice: '\(one == name ? other : one)' is its former name. Set '\(name)' alone."
    }
}
