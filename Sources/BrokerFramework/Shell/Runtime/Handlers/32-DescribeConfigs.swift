import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Tells configs: values, where they come from, types, documentation.
struct DescribeConfigsHandler: APIHandler {
    private typealias Resource = DescribeConfigsRequest.DescribeConfigsResource
    private typealias Result = DescribeConfigsResponse.DescribeConfigsResult
    private typealias Entry = DescribeConfigsResponse.DescribeConfigsResourceResult

    /// About how much is put together for one answer. A group has configs whether it exists or not, so the request does not
    /// bound it.
    private static let answerByteCount = 64 << 20

    let metadata: MetadataCache
    /// What the broker was started with.
    let config: BrokerConfig

    func actions(for request: DescribeConfigsRequest) -> [AuthorizableAction] {
        request.resources.flatMap { wanted in
            let resource = ConfigResource(wire: wanted.resourceType, wanted.resourceName)
            return [resource.action(.describeConfigs)]
                + (Self.isForProducer(wanted) ? [.topic(.write, wanted.resourceName)] : [])
        }
    }

    /// Whether only that is asked which says where a topic's records belong: who writes them must know it.
    private static func isForProducer(_ wanted: Resource) -> Bool {
        guard wanted.resourceType == ConfigResource.Kind.topic.rawValue, let keys = wanted.configurationKeys else {
            return false
        }
        let prefix = PluginKind.partitioner.prefix
        return !keys.isEmpty && keys.allSatisfy { $0 == prefix || $0.hasPrefix("\(prefix).") }
    }

    func handle(_ request: DescribeConfigsRequest, _ call: Call<DescribeConfigsRequest>) {
        let image = metadata.image
        var response = DescribeConfigsResponse()
        var room = Self.answerByteCount
        response.results = request.resources.once { ConfigResource(wire: $0.resourceType, $0.resourceName) }.map {
            wanted in
            var result = Result(errorMessage: nil, resourceType: wanted.resourceType, resourceName: wanted.resourceName)
            let resource = ConfigResource(wire: wanted.resourceType, wanted.resourceName)
            do throws(KafkaError) {
                if let refusal = resource.refusal(of: .describeConfigs, by: call.rights),
                    !Self.isForProducer(wanted) || !call.rights.allows(.topic(.write, wanted.resourceName))
                {
                    throw refusal
                }
                guard room > 0 else {
                    throw KafkaError(.invalidRequest, "Too much for one answer: ask for fewer resources at a time.")
                }
                let keys = Set(wanted.configurationKeys ?? [])
                let (schema, value) = try values(of: resource, image)
                result.configs = schema.definitions.filter { Self.isWanted($0, keys) }.compactMap { definition in
                    value(definition).map { Self.entry(definition, $0, of: resource.kind, request) }
                }
                // Tools ask about all topics at once; these fill about the 100 MB that clients take.
                let discount = resource.kind == .topic && !request.includeDocumentation ? 3 : 1
                // Groups need not exist, and take their time even if nothing of them is told.
                room -= max(
                    resource.kind == .topic ? 0 : 2048,
                    result.configs.reduce(0) { $0 + $1.approximateByteCount } / discount)
            } catch { (result.errorCode, result.errorMessage) = (error.code, error.message) }
            return result
        }
        call.respond(response)
    }

    /// Which configs a resource can have, and how the value of one is found: nil for one that is not told.
    private func values(
        of resource: ConfigResource, _ image: MetadataImage
    ) throws(KafkaError) -> (ConfigSchema, (ConfigDefinition) -> ConfigValue?) {
        let set = image.config(of: resource)
        switch resource.kind {
        case .topic:
            guard image.topics[resource.name] != nil else {
                let problem =
                    TopicName.problem(with: resource.name) ?? "The topic '\(resource.name.excerpt)' does not exist."
                throw KafkaError(.ofMissingTopic(resource.name), problem)
            }
            return (config.schemas.topic, { ConfigValue.of($0, set: set, by: .topic, image: image, config: config) })
        case .broker where resource.name.isEmpty:
            // The defaults of all brokers: only what was set for them.
            return (config.schemas.broker, { Self.defaultOfBrokers($0, set) })
        case .broker:
            guard NodeID(resource.name) == config.nodeID else {
                throw KafkaError(
                    .invalidRequest,
                    "Unexpected broker id, expected \(config.nodeID) or empty string, but received "
                        + resource.name.excerpt)
            }
            return (config.schemas.broker, { brokerValue($0, image) })
        case .group, .clientMetrics:
            let isGroup = resource.kind == .group
            guard !resource.name.isEmpty else {
                throw KafkaError(
                    .invalidRequest, "\(isGroup ? "Group" : "Client metrics subscription") name must not be empty.")
            }
            let (schema, source): (ConfigSchema, ConfigSource) =
                isGroup ? (.group, .group) : (.clientMetrics, .clientMetrics)
            return (schema, { ConfigValue.of($0, set: set, by: source, image: image, config: config) })
        case .brokerLogger:
            throw KafkaError(.invalidRequest, "This broker has one log level, which --log-level sets at its start.")
        case .unknown: throw KafkaError(.invalidRequest, "Unknown resource type.")
        }
    }

    private static func defaultOfBrokers(_ definition: ConfigDefinition, _ set: [String: String]) -> ConfigValue? {
        guard let text = set[definition.name] else { return nil }
        return ConfigValue(levels: [.init(name: definition.name, value: text, source: .dynamicDefaultBroker)])
    }

    private func brokerValue(_ definition: ConfigDefinition, _ image: MetadataImage) -> ConfigValue? {
        let value = ConfigValue.ofBroker(definition, image: image, config: config)
        // Kafka tells a throttle only while it is set, and Cruise Control waits until one that it has deleted is gone.
        let isThrottle =
            definition.name.hasSuffix(".throttled.rate") || definition.name.hasPrefix("replica.alter.log.dirs.io.")
        return isThrottle && value.source == .standard ? nil : value
    }

    /// A key that ends with `.*` stands for all that begin so.
    private static func isWanted(_ definition: ConfigDefinition, _ keys: Set<String>) -> Bool {
        let name = definition.name
        if keys.isEmpty || keys.contains(name) || !keys.isDisjoint(with: definition.formerNames) { return true }
        let dot = UInt8(ascii: ".")
        return name.utf8.indices.contains { name.utf8[$0] == dot && keys.contains("\(name[..<$0]).*") }
    }

    private static func entry(
        _ definition: ConfigDefinition, _ value: ConfigValue, of kind: ConfigResource.Kind,
        _ request: DescribeConfigsRequest
    ) -> Entry {
        let isSensitive = definition.type == .password
        var entry = Entry(
            name: definition.name, value: isSensitive ? nil : value.value,
            readOnly: (kind == .broker || kind == .topic) && definition.isReadOnly, configSource: value.source.rawValue,
            isSensitive: isSensitive, configType: definition.type.rawValue)
        if request.includeSynonyms {
            entry.synonyms = value.levels.map { level in
                .init(name: level.name, value: isSensitive ? nil : level.text, source: level.source.rawValue)
            }
        }
        entry.documentation = request.includeDocumentation ? definition.documentation : nil
        return entry
    }
}

extension DescribeConfigsResponse.DescribeConfigsResourceResult {
    fileprivate var approximateByteCount: Int {
        50 + name.utf8.count + (value?.utf8.count ?? 0) + (documentation?.utf8.count ?? 0) + 50 * synonyms.count
    }
}
