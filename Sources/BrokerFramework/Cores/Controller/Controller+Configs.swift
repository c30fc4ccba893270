import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
package import BrokerWire

extension Controller {
    /// Decides a request that changes configs, resource by resource: all of a resource's changes or none.
    package func alterConfigs<Request: ConfigAlteration>(
        _ request: Request, for context: ControllerRequestContext, judge: TopicJudge? = nil
    ) -> Decision<Request.Response> {
        let alterations = request.alterations
        let repeated = alterations.map(\.resource).repeated
        var records: [MetadataRecord] = []
        // All that a resource sets is judged anew, however little of it changes, or taken away.
        var room = 1 << 20
        let inherited = settings.config.inheritedByteCount(in: image)
        // Kafka counts none of this, but every node makes the plug-ins of each topic anew while the quorum waits.
        var free = 100
        let errors = alterations.map { alteration -> KafkaError? in
            do throws(KafkaError) {
                let resource = alteration.resource
                if repeated.contains(resource) {
                    throw KafkaError(.invalidRequest, "Each resource must appear at most once.")
                }
                try checkForm(of: alteration)
                let changes = try normalized(
                    alteration.changes, \.name, \.value, of: resource.kind, refusal: .invalidRequest)
                if let refusal = resource.refusal(of: .alterConfigs, by: context.rights) { throw refusal }
                try check(resource)
                let base = Request.replacesAll ? fixed(of: resource) : image.config(of: resource)
                guard room > 0 else { throw Self.tooLong }
                room -= image.config(of: resource).values.reduce(inherited / 16) { $0 + max(0, $1.utf8.count - 32) }
                let next = try next(of: resource, from: base, changes)
                let change = try change(resource, to: next)
                // Each record repeats the name, and followers have to get all of them within a fetch's time.
                room -= max(32, resource.name.utf8.count) * change.count
                if let judge, resource.kind == .topic, let topic = image.topics[resource.name],
                    let topicChange = self.alteration(of: topic, to: next, isDryRun: request.validateOnly),
                    let error = judge(topicChange)
                {
                    throw error
                }
                guard !request.validateOnly, !change.isEmpty else { return nil }
                if resource.kind == .topic, let count = image.topics[resource.name]?.partitions.count {
                    free -= 1 + count / 10
                    if free < 0, let error = context.charge(resource.name, 1 + count / 10) { throw error }
                }
                records += change
                return nil
            } catch { return error }
        }
        return Decision(records: records + consequences(of: records), reply: request.response(errors))
    }

    static let tooLong = KafkaError(
        .policyViolation, "These have very long configs, defaults or names, or very many: name fewer at a time.")

    /// What makes no sense whatever the resource is.
    private func checkForm(of alteration: ResourceAlteration) throws(KafkaError) {
        var seen: Set<String> = []
        for change in alteration.changes {
            guard seen.insert(change.name).inserted else {
                throw KafkaError(.invalidRequest, "Config '\(change.name.excerpt)' is named more than once.")
            }
            guard let operation = ResourceAlteration.Operation(rawValue: change.operation) else {
                throw KafkaError(.invalidRequest, "Unknown operation \(change.operation) on '\(change.name.excerpt)'.")
            }
            if operation != .delete, change.value == nil {
                throw KafkaError(.invalidRequest, "Null value not supported for '\(change.name.excerpt)'.")
            }
        }
    }

    /// The configs, or their changes, with each key as it is called today, and each value as it is read.
    ///
    /// - Throws: `refusal` if a key is there under two of its names.
    func normalized<Config>(
        _ configs: [Config], _ name: WritableKeyPath<Config, String>, _ value: WritableKeyPath<Config, String?>,
        of kind: ConfigResource.Kind, refusal: ErrorCode
    ) throws(KafkaError) -> [Config] {
        let schema = schema(of: kind)
        var spelled: [String: String] = [:]
        var renamed = configs
        for (index, config) in configs.enumerated() {
            let written = config[keyPath: name]
            let current = schema.currentName(of: written)
            renamed[index][keyPath: name] = current
            renamed[index][keyPath: value] = config[keyPath: value].map { schema.normalized(written, $0) }
            if let other = spelled.updateValue(written, forKey: current), other != written {
                throw KafkaError(refusal, schema.refusalOfBoth(other, written))
            }
        }
        return renamed
    }

    // MARK: What a resource shall set

    private func next(
        of resource: ConfigResource, from base: [String: String], _ changes: [ResourceAlteration.Change]
    ) throws(KafkaError) -> [String: String] {
        var next = base
        for change in changes {
            let operation = ResourceAlteration.Operation(rawValue: change.operation)
            // Kafka's own tool sends a value along with a deletion; MirrorMaker deletes every key that its source knows.
            if operation == .set || operation == .delete {
                next[change.name] = operation == .set ? change.value : nil
                continue
            }
            guard let definition = schema(of: resource.kind)[change.name] else { throw unknown(change.name, resource) }
            guard definition.type == .list else {
                throw KafkaError(
                    .invalidConfig, "Only a list can grow or shrink, and '\(change.name)' is none: set it instead.")
            }
            let named = ConfigDefinition.items(of: change.value ?? "")
            var items = ConfigDefinition.items(of: base[change.name] ?? fallback(definition, of: resource) ?? "")
            let seen = Set(operation == .append ? items : named)
            if operation == .append {
                items += named.filter { !seen.contains($0) }
            } else {
                items.removeAll(where: seen.contains)
            }
            next[change.name] = items.joined(separator: ",")
        }
        return next
    }

    // MARK: Judging

    /// Plug-ins are made of them to judge them, half a second for a megabyte, while the quorum waits.
    ///
    /// - Parameter overhead: what each counts beyond its value, in bytes.
    static func excess(ofTopicConfigs values: [String?], overhead: Int = 0) -> KafkaError? {
        guard values.reduce(0, { $0 + overhead + ($1?.utf8.count ?? 0) }) > 1 << 20 else { return nil }
        return KafkaError(
            .policyViolation,
            "One request can set 1 MiB of topics' configs, or 30,000 short ones: name fewer topics at a time.")
    }

    /// What a record's string can hold.
    private static let maximumValueByteCount = Int(Int16.max)

    private func check(_ resource: ConfigResource) throws(KafkaError) {
        switch resource.kind {
        case .topic:
            guard image.topics[resource.name] != nil else {
                throw KafkaError(.unknownTopicOrPartition, "The topic '\(resource.name.excerpt)' does not exist.")
            }
        case .broker:
            let isNode = NodeID(resource.name).map { image.isRegistered($0) && "\($0)" == resource.name }
            guard resource.name.isEmpty || isNode == true else {
                throw KafkaError(.invalidRequest, "There is no broker \(resource.name.excerpt).")
            }
        case .group, .clientMetrics:
            guard !resource.name.isEmpty else {
                throw KafkaError(.invalidRequest, "Configs of this kind belong to a name; it must not be empty.")
            }
            // Every node would normalize it again and again, for good.
            guard !resource.name.isSlowToHash else {
                throw KafkaError(.invalidRequest, "A name that is not ASCII may have 512 bytes.")
            }
        case .brokerLogger:
            throw KafkaError(
                .invalidRequest, "Levels of loggers cannot be changed while the broker runs; start it with --log-level."
            )
        case .unknown: throw KafkaError(.invalidRequest, "Unknown resource type.")
        }
    }

    /// What is set for good, which a request that replaces the rest need not repeat.
    private func fixed(of resource: ConfigResource) -> [String: String] {
        if resource == .allBrokers { return image.config(of: resource).filter { $0.key == Self.minInSyncReplicas } }
        guard resource.kind == .topic else { return [:] }
        // The coordinators' topics would lose their compaction, and then offsets and transactions.
        let kept = TopicName.isInternal(resource.name) ? ["cleanup.policy", Self.minInSyncReplicas] : []
        let schema = schema(of: .topic)
        return image.config(of: resource).filter { kept.contains($0.key) || schema[$0.key]?.isReadOnly == true }
    }

    /// What was chosen when a topic was created stays.
    private func checkFixed(_ resource: ConfigResource, _ next: [String: String]) throws(KafkaError) {
        let current = image.config(of: resource)
        for definition in schema(of: .topic).definitions where definition.isReadOnly {
            let name = definition.name
            let (old, new) = (current[name] ?? topicDefault(name), next[name] ?? topicDefault(name))
            guard old != new else { continue }
            throw KafkaError(
                .invalidConfig,
                "'\(name)' is chosen when a topic is created, and the topic '\(resource.name)' has '\(old ?? "")'. Create "
                    + "another topic with \(name)=\((new ?? "").excerpt) and copy the records.")
        }
    }

    /// The records that make `next` of what a resource sets now.
    private func change(
        _ resource: ConfigResource, to next: [String: String]
    ) throws(KafkaError) -> [MetadataRecord] {
        let schema = schema(of: resource.kind)
        let current = image.config(of: resource)
        for (name, value) in next.sorted(byName: \.key) where current[name] != value {
            guard let definition = schema[name] else { throw unknown(name, resource) }
            if resource.kind == .broker { try checkMode(of: definition, for: resource) }
            guard value.utf8.count <= Self.maximumValueByteCount else {
                throw KafkaError(
                    .invalidConfig,
                    "The value of '\(name)' would have \(value.utf8.count) bytes; a config can have "
                        + "\(Self.maximumValueByteCount).")
            }
            if let problem = definition.problem(with: value) {
                throw KafkaError(resource.kind == .broker ? .invalidRequest : .invalidConfig, problem)
            }
        }
        if resource.kind == .topic { try checkFixed(resource, next) }
        if let conflict = conflict(next, of: resource) { throw KafkaError(.invalidConfig, conflict) }
        let names = Set(current.keys).union(next.keys).sorted(byName: \.self)
        let changed = names.filter { current[$0] != next[$0] }
        if changed.contains(Self.minInSyncReplicas) {
            try checkMinInSyncReplicas(next[Self.minInSyncReplicas], on: resource)
        }
        return changed.map { .config(.setting($0, to: next[$0], of: resource)) }
    }

    private func checkMode(of definition: ConfigDefinition, for resource: ConfigResource) throws(KafkaError) {
        switch definition.updateMode {
        case .readOnly:
            throw KafkaError(
                .invalidRequest,
                "Config '\(definition.name)' cannot be changed while the broker runs; set it in server.properties.")
        case .perBroker where resource.name.isEmpty:
            throw KafkaError(
                .invalidRequest, "Config '\(definition.name)' can be changed only for one broker, named by its id.")
        case .perBroker, .clusterWide: break
        }
    }

    func conflict(_ next: [String: String], of resource: ConfigResource) -> String? {
        switch resource.kind {
        case .topic:
            TopicConfig.conflict(
                changed: next.keys.filter { next[$0] != image.config(of: resource)[$0] ?? topicDefault($0) },
                schemas: settings.config.schemas, { next[$0] ?? topicDefault($0) })
        case .group:
            GroupConfigRules.conflict(
                next, { next[$0] ?? ConfigSchema.group[$0].flatMap { fallback($0, of: resource) } },
                broker: settings.config.changed(by: image))
        case .broker: lockout(next) ?? settings.config.conflict(setting: next, of: resource, image)
        case .brokerLogger, .clientMetrics, .unknown: nil
        }
    }

    /// Nobody could connect to take it back.
    private func lockout(_ next: [String: String]) -> String? {
        let (limit, overrides) = ("max.connections.per.ip", "max.connections.per.ip.overrides")
        guard let text = next[limit], Int(text) == 0 else { return nil }
        let exceptions = next[overrides] ?? settings.config.text(overrides) ?? ""
        return exceptions.isEmpty ? "\(limit) can be 0 only together with \(overrides)." : nil
    }

    private func schema(of kind: ConfigResource.Kind) -> ConfigSchema { settings.config.schemas[kind] }

    func unknown(_ name: String, _ resource: ConfigResource) -> KafkaError {
        if resource.kind == .broker {
            return KafkaError(.invalidRequest, settings.config.schemas.unknownOfBroker(name))
        }
        let schema = schema(of: resource.kind)
        guard resource.kind == .topic, !schema.isAbsent(name) else {
            return KafkaError(.invalidConfig, schema.unknown(name))
        }
        // Programs go by Kafka's words.
        let hint = schema.nearest(to: name).map { ". Did you mean '\($0)'?" } ?? ""
        return KafkaError(.invalidConfig, "Unknown topic config name: \(name.excerpt)\(hint)")
    }

    /// What holds where the resource sets nothing.
    private func fallback(_ definition: ConfigDefinition, of resource: ConfigResource) -> String? {
        switch resource.kind {
        case .topic: topicDefault(definition.name)
        case .group: ConfigValue.of(definition, set: [:], by: .group, image: image, config: settings.config).value
        case .broker: ConfigValue.ofBroker(definition, image: image, config: settings.config).value
        case .clientMetrics, .brokerLogger, .unknown: definition.standard
        }
    }
}
