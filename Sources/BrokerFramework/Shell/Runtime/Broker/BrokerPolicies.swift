internal import BrokerMetadata
public import BrokerPluginAPI

/// The plug-ins that rule over a broker as a whole, beside what it stores and who may do what. Where one is missing, the
/// broker does what Kafka does without.
public struct BrokerPolicies: Sendable {
    /// Share out the partitions of groups, each under the name that clients ask for, the usual one first; none shares them out evenly.
    public var groupAssignors: [(name: String, assignor: any GroupAssignor)] = []
    /// Judge changes of topics, in this order; none lets everything pass.
    public var topicPolicies: [(name: String, policy: any TopicPolicy)] = []
    /// Chooses the brokers of new partitions; nil stripes them over the racks.
    public var replicaPlacer: (any ReplicaPlacer)?
    /// Chooses the replicas that consumers read from; nil for the leaders.
    public var replicaSelector: (any ReplicaSelector)?
    /// Says which quota limits a client; nil for Kafka's order.
    public var quotaPolicy: (any QuotaPolicy)?
    /// Says who a connection is from; nil for `User:ANONYMOUS`.
    public var principalBuilder: (any PrincipalBuilder)?
    /// The same, for listeners whose certificates are named by rules of their own.
    private(set) var listenerPrincipalBuilders: [String: any PrincipalBuilder] = [:]

    public init() {}

    /// All of them.
    var all: [any Sendable] {
        topicPolicies.map(\.policy) + groupAssignors.map(\.assignor)
            + listenerPrincipalBuilders.values.map { $0 as any Sendable }
            + [replicaPlacer, replicaSelector, quotaPolicy, principalBuilder].compactMap { $0 as (any Sendable)? }
    }

    /// Those that `config` chooses among the plug-ins it knows.
    ///
    /// - Parameter context: what surrounds the one of a kind and a name.
    /// - Throws: what cannot be made.
    init(_ config: BrokerConfig, context: (PluginKind, String) -> PluginContext) throws(PluginError) {
        for name in config.list(PluginKind.topicPolicy.prefix) {
            guard let chosen = config.schemas.plugins[.topicPolicy, name] else { continue }
            topicPolicies.append((name, try chosen.instance(in: context(.topicPolicy, name)) { config.text($0) }))
        }
        for name in config.list(PluginKind.groupAssignor.prefix) {
            guard let chosen = config.schemas.plugins[.groupAssignor, name] else { continue }
            groupAssignors.append((name, try chosen.instance(in: context(.groupAssignor, name)) { config.text($0) }))
        }
        replicaPlacer = try Self.chosen(.replicaPlacer, config, context)
        replicaSelector = try Self.chosen(.replicaSelector, config, context)
        quotaPolicy = try Self.chosen(.quotaPolicy, config, context)
        principalBuilder = try Self.chosen(.principalBuilder, config, context)
        for listener in config.listenerNames {
            let key = "ssl.principal.mapping.rules"
            guard config.text(key, listener: listener) != config.text(key) else { continue }
            listenerPrincipalBuilders[listener] = try Self.chosen(.principalBuilder, config, context) {
                config.text($0, listener: listener)
            }
        }
    }

    private static func chosen<Instance>(
        _ kind: PluginKind, _ config: BrokerConfig, _ context: (PluginKind, String) -> PluginContext,
        _ lookup: ConfigLookup? = nil
    ) throws(PluginError) -> Instance? {
        guard let chosen = BrokerPlugins.chosen(kind, config) else { return nil }
        return try chosen.instance(of: Instance.self, in: context(kind, chosen.name), lookup ?? { config.text($0) })
    }
}
