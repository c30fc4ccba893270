public import BrokerModel
public import BrokerPluginAPI

/// A broker's static configuration: what file, environment and flags set, over the defaults.
public struct BrokerConfig: Sendable {
    /// The text set for each key, as it is read: see `ConfigDefinition.normalized(_:)`.
    public private(set) var values: [String: String]
    /// What is wrong with the sources, or has no effect.
    package private(set) var remarks: [Remark] = []
    /// The keys there are.
    public let schemas: ConfigSchemas

    package struct Remark: Sendable {
        package enum Subject: String, Sendable { case name, unknown, value, inert }

        package let subject: Subject
        package let text: String
        /// Whether a broker must not start so.
        package let isProblem: Bool
    }

    /// Keys that have no effect here, in words for the log.
    public var warnings: [String] { remarks.filter { !$0.isProblem }.map(\.text) }

    private var problems: [String] { remarks.filter(\.isProblem).map(\.text) }

    /// Joins the sources, the later ones over the earlier ones, and judges every value.
    ///
    /// - Parameter plugins: what the broker is assembled of; their options are keys too.
    public init(layers: [[String: String]], plugins: PluginSet = .none) throws(BrokerConfigError) {
        self.init(judging: layers, plugins: plugins)
        guard problems.isEmpty else { throw BrokerConfigError(problems: problems) }
    }

    /// The same for who goes on in spite of problems: a value that is wrong by itself counts as not set.
    package init(judging layers: [[String: String]], plugins: PluginSet) {
        let schemas = plugins.registrations.isEmpty ? .kafka : ConfigSchemas(plugins)
        let joined = JoinedConfig(layers, schema: schemas.broker)
        self.schemas = schemas
        values = joined.values
        for problem in joined.problems { refuse(.name, problem) }
        for warning in joined.warnings { warn(.name, warning) }
        for (name, value) in joined.values.sorted(by: { $0.key < $1.key }) { judge(name, value, among: joined) }
        // Plug-ins that are chosen in Kafka's way.
        for (kind, name, key, type): (PluginKind, String, String, String) in [
            (.authorizer, "acl", "authorizer.class.name", "metadata.authorizer.StandardAuthorizer"),
            (.replicaSelector, "rack-aware", "replica.selector.class", "common.replica.RackAwareReplicaSelector"),
        ] where values[kind.prefix] == nil && schemas.plugins[kind, name] != nil {
            if values[key] == "org.apache.kafka.\(type)" { values[kind.prefix] = name }
        }
        judgeTogether()
    }

    private mutating func judge(_ name: String, _ value: String, among joined: JoinedConfig) {
        if let definition = schemas.ofListener(name) ?? schemas.broker[name] {
            if let problem = definition.problem(with: value) {
                values[name] = nil
                return refuse(.value, problem)
            }
            values[name] = definition.normalized(value)
            if let warning = Self.warning(setting: definition.name, to: value) { warn(.inert, warning) }
        } else if let key = ListenerKey(name), key.judgesTokens {
            // To go on without it would let in whom it is meant to keep out.
            let common: String? = joined.values[key.name] ?? schemas.broker[key.name]?.standard
            if schemas.broker.normalized(key.name, value) != common.map({ schemas.broker.normalized(key.name, $0) }) {
                refuse(.name, "'\(name)' cannot be for one listener: set it for all, with nothing before 'sasl.'.")
            }
        } else if let problem = schemas.problem(startingWith: name) {
            refuse(.unknown, problem)
        } else {
            warn(.unknown, schemas.unknownInFile(name) + " It has no effect.")
        }
    }

    private mutating func judgeTogether() {
        if values[PluginKind.replicaSelector.prefix] == nil, values["replica.selector.class"]?.isEmpty == false {
            warn(.inert, "This broker does not have the replica.selector.class; choose one with replica.selector.")
        }
        let lookup: ConfigLookup = { [values, schemas] in values[$0] ?? schemas.broker[$0]?.standard }
        for name in values.keys.sorted() {
            if let warning = schemas.warning(unused: name, lookup) { warn(.inert, warning) }
        }
        if lookup(PluginKind.authorizer.prefix) == "allow-all", values["super.users"]?.isEmpty == false {
            warn(.inert, "super.users is set, and everybody may do everything: ACLs count with authorizer=acl.")
        }
        // As from a variable that is not set: the node would begin a new cluster somewhere else.
        for name in ["log.dirs", "log.dir", "metadata.log.dir"] where values[name] != nil && list(name).isEmpty {
            refuse(.value, "'\(name)' is set, but empty. Name a directory, or leave it out.")
        }
        guard problems.isEmpty else { return }
        if topicLookup([:], file)("retention.ms") == "0" {
            refuse(.value, "0 for 'log.retention.hours' or 'log.retention.minutes' keeps nothing; -1 is no limit.")
        } else if let problem = schemas.problems(topicLookup([:], file)).first {
            refuse(.value, problem.message)
        }
    }

    private mutating func refuse(_ subject: Remark.Subject, _ text: String) {
        remarks.append(Remark(subject: subject, text: text, isProblem: true))
    }

    private mutating func warn(_ subject: Remark.Subject, _ text: String) {
        remarks.append(Remark(subject: subject, text: text, isProblem: false))
    }

    /// What to tell who sets a key that has no effect here; nil for one that has, and for the default.
    public static func warning(setting name: String, to value: String) -> String? {
        guard let definition = ConfigSchema.broker[name], !definition.hasEffect,
            definition.normalized(value) != definition.standard
        else { return nil }
        return "The config '\(name)' is set, but this broker makes no use of it."
    }

    /// This configuration with what was changed while the broker ran, for all brokers and for this one, over it.
    ///
    /// What cannot be changed then, is unknown, or has a value that makes no sense is left out, whoever wrote it.
    public func changed(by image: MetadataImage) -> BrokerConfig {
        var config = self
        config.values.merge(ConfigLayers(image: image, config: self).changes) { $1 }
        return config
    }

    /// The text for `name`: set or default; nil where there is neither.
    public func text(_ name: String) -> String? { values[name] ?? schemas.broker[name]?.standard }

    /// The number for `name`; 0 where there is none.
    public func long(_ name: String) -> Int64 { text(name).flatMap { Int64($0) } ?? 0 }

    public func int(_ name: String) -> Int { Int(long(name)) }

    /// The same, but no more than `most` where it is not set.
    package func int(_ name: String, byDefaultAtMost most: Int) -> Int {
        min(int(name), values[name] == nil ? most : .max)
    }

    public func flag(_ name: String) -> Bool { text(name) == "true" }

    public func list(_ name: String) -> [String] { ConfigDefinition.items(of: text(name) ?? "") }

    public var nodeID: NodeID { NodeID(truncatingIfNeeded: long("node.id")) }

    /// Whether `process.roles` makes this node a broker: it keeps partitions and serves clients.
    package var isBroker: Bool { list("process.roles").contains("broker") }

    /// Whether `process.roles` makes this node a controller: it can be a voter of the metadata quorum.
    package var isController: Bool { list("process.roles").contains("controller") }

    /// The directories of the logs, at least one; each spelled in one way.
    public var logDirectories: [String] {
        ([list("log.dirs"), list("log.dir")].first { !$0.isEmpty } ?? ["/tmp/kafka-logs"]).map(Self.tidy)
    }

    public var metadataDirectory: String { text("metadata.log.dir").map(Self.tidy) ?? logDirectories[0] }

    /// A path without what does not change where it leads: `./data/` is `data`.
    static func tidy(_ path: String) -> String {
        let parts = path.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
        return path.hasPrefix("/") ? "/" + parts : parts.isEmpty ? "." : parts
    }
}

/// A configuration that cannot be used; every problem at once, so that one round of mending is enough.
public struct BrokerConfigError: Error, Sendable, CustomStringConvertible {
    public let problems: [String]
    public init(problems: [String]) { self.problems = problems }
    public var description: String { problems.joined(separator: "\n") }
}
