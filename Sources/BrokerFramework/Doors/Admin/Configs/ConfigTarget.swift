internal import ArgumentParser
internal import BrokerMetadata
internal import BrokerPluginAPI
internal import BrokerPrimitives

/// Whose configuration is meant: exactly one of the options.
struct ConfigTarget: ParsableArguments {
    @Option(
        name: [.short, .long], help: ArgumentHelp("The topic of that name.", valueName: "name"),
        completion: .custom(Candidates.topics))
    var topic: String?
    @Option(help: ArgumentHelp("The broker of that id.", valueName: "id"), completion: .custom(Candidates.brokers))
    var broker: Int32?
    @Flag(help: "The defaults of all brokers of the cluster.")
    var allBrokers = false
    @Option(
        name: [.short, .long], help: ArgumentHelp("The consumer group of that name.", valueName: "name"),
        completion: .custom(Candidates.groups))
    var group: String?

    func validate() throws {
        let count = [topic != nil, broker != nil, allBrokers, group != nil].count { $0 }
        guard count == 1 else {
            throw ValidationError("Say whose configuration: one of --topic, --broker, --all-brokers or --group.")
        }
    }

    var resource: ConfigResource {
        if let topic { return .topic(topic) }
        if let broker { return .broker(broker) }
        if let group { return ConfigResource(.group, group) }
        return .allBrokers
    }

    /// As `withAdmin` wants it.
    var topics: [String] { topic.map { [$0] } ?? [] }

    /// For headings: `Topic 'orders'`.
    var title: String {
        if let topic { return "Topic '\(topic)'" }
        if let broker { return "Broker \(broker)" }
        if let group { return "Group '\(group)'" }
        return "All brokers"
    }

    var json: JSONValue {
        if let topic { return ["type": "topic", "name": topic] }
        if let broker { return ["type": "broker", "name": "\(broker)"] }
        if let group { return ["type": "group", "name": group] }
        return ["type": "brokers", "name": JSONValue.null]
    }

    /// The keys such a thing can have, as far as this command knows them.
    var schema: ConfigSchema? { group == nil ? AdminPlugins.schemas[resource.kind] : nil }
}
