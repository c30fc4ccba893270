package import BrokerMetadata
package import BrokerModel
package import BrokerPluginAPI

/// The plug-ins that a topic uses, made for it with its options. An instance lives until one of its own options changes; then
/// another takes its place, and calls under way finish on the old one. One that cannot be made with its options leaves the place
/// to the old one, if there is one.
package struct TopicPlugins: Sendable {
    /// In the order in which the topic names them.
    package var cleanupPolicies: [ContainedCleanupPolicy] = []
    /// Whether one of the policies looks at records, and so cleans more often than segments grow old.
    package var rewritesRecords: Bool { cleanupPolicies.contains(where: \.looksAtRecords) }
    package private(set) var codecs: TopicCodecs
    /// What may change and refuse records before they are appended; nil where nobody does.
    package var interceptors: InterceptorChain?
    /// Chooses for records that this process sends without a partition; nil if it cannot be made.
    private(set) var partitioner: ContainedPartitioner?
    /// How many partitions it may choose from now.
    let partitionCount: @Sendable () -> PartitionIndex
    /// What records are held against; nil where nobody looks.
    package var placement: PlacementVerifier?
    /// What was made, by kind and name.
    private var made: [String: Made] = [:]
    /// What could not be made, in words for the log and the broker's health: the metadata may come from a broker with other
    /// plug-ins or options.
    package var problems: [String] = []

    /// Whether a plug-in of somebody's own sees each batch before it is appended.
    package var seeRecords: Bool { interceptors != nil || placement != nil || codecs.takesCustom }

    /// All uses of plug-ins.
    var uses: [PluginUse] {
        cleanupPolicies.map(\.use) + (interceptors?.links.map(\.use) ?? []) + (partitioner.map { [$0.use] } ?? [])
            + codecs.uses
    }

    /// Whether the topic has this policy with the same options, so that what it has judged stays judged.
    func judges(by policy: ContainedCleanupPolicy) -> Bool {
        cleanupPolicies.contains { $0.name == policy.name && $0.options == policy.options }
    }

    /// - Parameter previous: what the topic had so far.
    package init(
        _ schemas: ConfigSchemas, topic: String, codecs: CodecRegistry, mode: PartitionerMode,
        previous: TopicPlugins? = nil, partitionCount: @escaping @Sendable () -> PartitionIndex,
        containment: PluginContainment, lookup: ConfigLookup
    ) {
        var maker = Maker(
            plugins: schemas.plugins, topic: topic, containment: containment, previous: previous?.made ?? [:])
        self.codecs = TopicCodecs(codecs, &maker, lookup)
        for name in ConfigDefinition.items(of: lookup(PluginKind.cleanupPolicy.prefix) ?? "") {
            if let (policy, use, options) = maker.make(
                (any CleanupPolicy).self, .cleanupPolicy, name, lookup, without: "nothing is cleaned by it")
            {
                cleanupPolicies.append(ContainedCleanupPolicy(policy: policy, use: use, options: options))
            }
        }
        let links = ConfigDefinition.items(of: lookup(PluginKind.recordInterceptor.prefix) ?? "").map { name in
            let made = maker.make(
                (any RecordInterceptor).self, .recordInterceptor, name, lookup, without: "every record is refused")
            return InterceptorChain.Link(
                interceptor: made?.0, use: made?.1 ?? containment.use(.recordInterceptor, name, topic: topic))
        }
        if !links.isEmpty { interceptors = InterceptorChain(links: links) }
        self.partitionCount = partitionCount
        addPartitioner(&maker, mode, lookup)
        problems = maker.problems
        made = maker.made
    }

    private mutating func addPartitioner(_ maker: inout Maker, _ mode: PartitionerMode, _ lookup: ConfigLookup) {
        let unverified = mode == .route ? "records wait" : "records are not held against it"
        guard let name = lookup(PluginKind.partitioner.prefix),
            let (partitioner, use, _) = maker.make(
                (any Partitioner).self, .partitioner, name, lookup, without: unverified)
        else { return }
        self.partitioner = ContainedPartitioner(partitioner: partitioner, use: use)
        guard mode == .count || mode == .reject else { return }
        if let partitioner = partitioner as? any ExplainablePartitioner {
            placement = PlacementVerifier(
                partitioner: partitioner, use: use, rejects: mode == .reject, partitionCount: partitionCount)
        } else {
            maker.problems.append("The partitioner '\(name)' cannot say where a record belongs: \(unverified).")
        }
    }

    /// An instance, and what it found when it asked for its options.
    struct Made: Sendable {
        var instance: any Sendable
        var options: [String: String?]
        var task: PluginTask?
    }

    /// Makes instances and their uses.
    struct Maker {
        let plugins: PluginSet
        let topic: String
        let containment: PluginContainment
        let previous: [String: Made]
        var made: [String: Made] = [:]
        var problems: [String] = []

        /// - Parameter without: what is so if there is no instance, for the end of a sentence.
        mutating func make<Instance>(
            _ type: Instance.Type, _ kind: PluginKind, _ name: String, _ lookup: ConfigLookup, without: String
        ) -> (Instance, PluginUse, options: [String: String?])? {
            guard let registration = plugins[kind, name] else {
                problems.append(plugins.unknown(kind, name) + " Until it is there, \(without).")
                return nil
            }
            let key = "\(kind.prefix).\(name)"
            let last = previous[key]
            var current = last
            if last?.options.allSatisfy({ lookup($0.key) == $0.value }) != true {
                do throws(PluginError) { current = try make(registration, lookup) } catch {
                    problems.append(
                        last == nil
                            ? "The \(kind.words) '\(name)' cannot be used, and \(without): \(error)"
                            : "The \(kind.words) '\(name)' cannot be made as it is configured now, and goes on as it was: \(error)"
                    )
                }
            }
            made[key] = current
            guard let current, let instance = current.instance as? Instance else { return nil }
            return (instance, containment.use(kind, name, topic: topic), current.options)
        }

        private func make(_ registration: PluginRegistration, _ lookup: ConfigLookup) throws(PluginError) -> Made {
            var options: [String: String?] = [:]
            let context = containment.context(of: registration.kind, registration.name, topic: topic)
            let instance: any Sendable = try registration.instance(in: context) { name in
                let value = lookup(name)
                options[name] = value
                return value
            }
            return Made(instance: instance, options: options, task: PluginTask(of: instance))
        }
    }
}
