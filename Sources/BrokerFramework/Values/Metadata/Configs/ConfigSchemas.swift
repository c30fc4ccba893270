internal import BrokerModel
public import BrokerPluginAPI

/// What brokers and topics can be configured with, where a broker has certain plug-ins: Kafka's keys, the keys that choose
/// plug-ins, and the plug-ins' own options.
///
/// A topic's options have defaults of the same name in the broker's configuration.
public struct ConfigSchemas: Sendable {
    public let plugins: PluginSet
    public let topic: ConfigSchema
    public let broker: ConfigSchema

    /// Kafka's keys and no plug-in's.
    public static let kafka = ConfigSchemas(.none)

    public init(_ plugins: PluginSet) {
        self.plugins = plugins
        let ofTopics = plugins.registrations.filter { $0.kind.isPerTopic }.flatMap(\.definitions)
        let ofBroker = plugins.registrations.filter { !$0.kind.isPerTopic }.flatMap(\.definitions)
        let added =
            Self.choices(plugins) + Self.interceptors(plugins) + Self.customCompression(plugins) + ofTopics
        topic = ConfigSchema(
            ConfigSchema.topic.definitions.map { Self.withPlugins($0, plugins) }
                + added.map { definition in
                    var definition = definition
                    definition.synonyms = [ConfigSynonym(definition.name)]
                    // A topic gets new instances at any time.
                    definition.updateMode = .clusterWide
                    return definition
                } + Self.topicStorage(plugins), absent: Self.absent(plugins, isTopic: true))
        broker = ConfigSchema(
            ConfigSchema.broker.definitions.map { Self.withPlugins($0, plugins) }
                + added.map { definition in
                    var twin = definition
                    twin.documentation += " The default of the topic config \(definition.name)."
                    return twin
                } + Self.brokerChoices(plugins)
                + ofBroker.map { definition in
                    var definition = definition
                    // The broker has one instance, which it makes when it starts.
                    definition.updateMode = .readOnly
                    return definition
                }, absent: Self.absent(plugins, isTopic: false))
    }

    /// The keys that choose among plug-ins of which there are none, with what they are called.
    private static func absent(_ plugins: PluginSet, isTopic: Bool) -> [String: String] {
        guard !plugins.registrations.isEmpty else { return [:] }
        var absent: [String: String] = [:]
        // Topics have Kafka's cleanup policies and codecs to choose from in any case, and can be told that there is no
        // interceptor.
        let kinds: [PluginKind] =
            [.partitioner, .storage]
            + (isTopic
                ? [] : [.authorizer, .principalBuilder, .topicPolicy, .replicaPlacer, .replicaSelector, .quotaPolicy])
        for kind in kinds where plugins.all(kind).isEmpty { absent[kind.prefix] = kind.words }
        if let partitioner = absent[PluginKind.partitioner.prefix] { absent["partitioner.mode"] = partitioner }
        if customCodecs(plugins).isEmpty { absent["compression.custom"] = "\(PluginKind.codec.words) beyond Kafka's" }
        return absent
    }

    /// Kafka's keys that choose plug-ins have the words that there are plug-ins for.
    private static func withPlugins(_ definition: ConfigDefinition, _ plugins: PluginSet) -> ConfigDefinition {
        var definition = definition
        if definition.name == "compression.type", case .oneOf(let words) = definition.rule {
            definition.rule = .oneOf(words + customCodecs(plugins).map(\.name))
        }
        let isAssignors = definition.name == PluginKind.groupAssignor.prefix
        let isPolicies = definition.name == "cleanup.policy" || definition.name == "log.cleanup.policy"
        guard isAssignors || isPolicies else { return definition }
        let names = plugins.all(isAssignors ? .groupAssignor : .cleanupPolicy).map(\.name)
        guard !names.isEmpty else { return definition }
        definition.rule = .listOf(names)
        definition.examples = names
        return definition
    }

    /// The codecs that no stock client has. Kafka's names are kept for Kafka's codecs.
    static func customCodecs(_ plugins: PluginSet) -> [PluginRegistration] {
        plugins.all(.codec).filter { CompressionType(name: $0.name) == nil }
    }

    /// A key that chooses among plug-ins: one, the first by default, or several. None if there are none.
    private static func choosing(
        _ name: String, among all: [PluginRegistration], takesSeveral: Bool = false, synonyms: [ConfigSynonym] = [],
        updateMode: ConfigUpdateMode = .clusterWide, _ what: String
    ) -> [ConfigDefinition] {
        guard let standard = all.first else { return [] }
        let names = all.map(\.name)
        var choice = ConfigDefinition(
            name, takesSeveral ? .list : .string, takesSeveral ? "" : standard.name,
            takesSeveral ? .listOf(names) : .oneOf(names), synonyms: synonyms, updateMode: updateMode,
            documentation: "\(what): " + all.map { "'\($0.name)': \($0.summary)" }.joined(separator: " "))
        choice.examples = names
        return [choice]
    }

    private static func customCompression(_ plugins: PluginSet) -> [ConfigDefinition] {
        choosing(
            "compression.custom", among: customCodecs(plugins), takesSeveral: true,
            "The codecs beyond Kafka's that producers, and compression.type, may use. Only clients that have the "
                + "same codec can read such batches; stock Kafka clients have none of them")
    }

    private static func choices(_ plugins: PluginSet) -> [ConfigDefinition] {
        let partitioner = choosing(
            PluginKind.partitioner.prefix, among: plugins.all(.partitioner),
            "What chooses the partition of a record, in clients that ask")
        var mode = ConfigDefinition(
            "partitioner.mode", .string, PartitionerMode.clients.rawValue,
            .oneOf(PartitionerMode.allCases.map(\.rawValue)),
            documentation:
                "What becomes of records that their sender has put into another partition than the topic's partitioner "
                + "would: 'clients' lets them be, 'count' counts them, 'reject' refuses them, and 'route' brings every "
                + "record to the partition that the partitioner chooses, whoever has sent it.")
        mode.examples = PartitionerMode.allCases.map(\.rawValue)
        return partitioner.isEmpty ? [] : partitioner + [mode]
    }

    /// Also there when the broker has none, so that its absence can be told.
    private static func interceptors(_ plugins: PluginSet) -> [ConfigDefinition] {
        guard !plugins.registrations.isEmpty else { return [] }
        let (kind, all) = (PluginKind.recordInterceptor, plugins.all(.recordInterceptor))
        let what = "What looks at each record before it is appended, and may change or refuse it, in this order"
        guard all.isEmpty else { return choosing(kind.prefix, among: all, takesSeveral: true, what) }
        var choice = ConfigDefinition(
            kind.prefix, .list, "", .listOf([]), documentation: "\(what): this broker has none.")
        choice.expectation = "empty: this broker was assembled without any \(kind.words)"
        return [choice]
    }

    /// Chosen once, when a topic is created.
    private static func topicStorage(_ plugins: PluginSet) -> [ConfigDefinition] {
        let name = PluginKind.storage.prefix
        return choosing(
            name, among: plugins.all(.storage), synonyms: [ConfigSynonym(name)], updateMode: .readOnly,
            "Where the topic's records are kept, the broker's storage where nothing is set. Chosen when the topic is "
                + "created and fixed from then on")
    }

    /// What is chosen once, when the broker starts.
    private static func brokerChoices(_ plugins: PluginSet) -> [ConfigDefinition] {
        let kinds: [(kind: PluginKind, takesSeveral: Bool, what: String)] = [
            (.authorizer, false, "Who decides what each client may do"),
            (.storage, false, "Where the log directory is kept"),
            (.principalBuilder, false, "What says who a connection is from"),
            (
                .topicPolicy, true,
                "What judges new topics and changes of topics, in this order; the first refusal holds"
            ),
            (.replicaPlacer, false, "What chooses the brokers for new partitions"),
            (.replicaSelector, false, "What chooses the replica that consumers with a client.rack read from"),
            (.quotaPolicy, false, "What says which quota limits a client, and who is measured together"),
        ]
        return kinds.flatMap { kind, takesSeveral, what in
            choosing(kind.prefix, among: plugins.all(kind), takesSeveral: takesSeveral, updateMode: .readOnly, what)
        }
    }
}

/// What becomes of a record whose sender has put it where the topic's partitioner would not.
public enum PartitionerMode: String, Sendable, CaseIterable {
    /// Clients choose; nobody looks.
    case clients
    /// It is counted.
    case count
    /// It is refused.
    case reject
    /// It is brought to where the partitioner wants it.
    case route
}

extension ConfigSchemas {
    /// The message for a broker's key that does not exist, or only in its file.
    package func unknownOfBroker(_ name: String) -> String {
        guard let all = ListenerKey(name), broker[all.name] != nil else { return broker.unknown(name) }
        if all.canBeSet {
            return "Config '\(name)' cannot be changed while the broker runs; set it in server.properties."
                + (all.name.hasPrefix("ssl.") ? " New keys in the same files are read without that." : "")
        }
        return "'\(name)' is for one listener alone, which '\(all.name)' cannot be set for; it is for all of them."
    }

    /// The same for a name in a file, where it may be a line of a private key that lacks its backslashes.
    package func unknownInFile(_ name: String) -> String {
        unknownOfBroker(name.contains(".") || name.count < 16 ? name : "\(name.prefix(2))…")
    }

    /// What is known of a key that is set for one listener, or for one SASL mechanism of it; nil if it is none.
    package func ofListener(_ name: String) -> ConfigDefinition? {
        guard let key = ListenerKey(name), key.canBeSet else { return nil }
        return broker[key.name]
    }
}
