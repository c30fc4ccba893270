public import BrokerModel
internal import BrokerPluginAPI
public import BrokerPrimitives
package import BrokerWire
public import HashTreeCollections

extension ConfigResource {
    fileprivate func precedesByBytes(_ other: ConfigResource) -> Bool {
        kind == other.kind ? name.precedesByBytes(other.name) : kind.rawValue < other.kind.rawValue
    }
}

/// The cluster's metadata at one offset of the metadata log: an immutable value, cheap to copy.
///
/// It changes only by `apply`, record by record, in the order of the log.
public struct MetadataImage: Sendable {
    /// The offset of the last record applied; −1 before the first.
    public package(set) var offset: Offset = -1
    /// The epoch of that record's batch.
    public package(set) var epoch: LeaderEpoch = 0
    public private(set) var topics = TopicsImage()
    public private(set) var brokers: [NodeID: BrokerImage] = [:]
    /// The finalized feature levels, by name.
    public private(set) var features: [String: Int16] = [:]
    public private(set) var configs: TreeDictionary<ConfigResource, [String: String]> = [:]
    /// About what they take in a snapshot, where each repeats the name of its resource, and in plug-ins, which keep each item of a list.
    /// The first KiB of a topic or a broker does not count: nobody can use up the room for ordinary ones.
    package private(set) var configByteCount = 0
    /// What each resource's take, its first KiB included: a record must cost no more than its own value, and the one it replaces.
    private var configSizes: TreeDictionary<ConfigResource, Int> = [:]
    public private(set) var quotas = ClientQuotasImage()
    public private(set) var acls = AclsImage()
    public private(set) var scram = ScramImage()
    package private(set) var delegationTokens = DelegationTokensImage()
    /// About what the last four take in memory.
    package var securityByteCount: Int {
        quotas.byteCount + acls.byteCount + scram.byteCount + delegationTokens.byteCount
    }
    /// The first producer id that has not been given to any broker.
    public private(set) var nextProducerID: ProducerID = 0
    private var kept = KeptRecords()

    public init() {}

    /// Whether a node has registered, as a broker or as a controller.
    package func isRegistered(_ node: NodeID) -> Bool { brokers[node] != nil || kept.controller(node) != nil }

    /// The names of the features that a node has registered with.
    package func featureNames(of node: NodeID) -> [String] {
        brokers[node]?.features.map(\.name) ?? kept.controller(node)?.features.map(\.name) ?? []
    }

    /// One that has another's users, and nothing else.
    package init(usersOf other: MetadataImage) { scram = other.scram }

    /// The configs set on a resource; empty if none are.
    public func config(of resource: ConfigResource) -> [String: String] { configs[resource] ?? [:] }

    /// The names of the resources of a kind that configs are set on, sorted.
    public func configured(_ kind: ConfigResource.Kind) -> [String] {
        configs.keys.filter { $0.kind == kind }.map(\.name).sorted(byName: \.self)
    }

    /// Whether a broker is registered and not fenced, though it may be about to stop.
    package func isThere(_ broker: NodeID) -> Bool { brokers[broker]?.isFenced == false }

    /// The brokers that clients may be told of, by id.
    public var liveBrokers: [BrokerImage] { brokers.values.filter { $0.isLive }.sorted { $0.id < $1.id } }

    /// Applies one committed record and notes in `delta` what it changed.
    package mutating func apply(_ record: MetadataRecord, to delta: inout MetadataDelta) throws(MetadataError) {
        switch record {
        case .topic(let record):
            topics.insert(TopicImage(name: record.name, id: record.topicID, partitions: []))
            delta.changed(record.topicID)
        case .partition(let record):
            guard topics.set(PartitionImage(record), number: record.partitionID, of: record.topicID) else {
                throw .unknownPartition(record.topicID, record.partitionID)
            }
            delta.changed(record.topicID)
        case .partitionChange(let change):
            guard var image = topics.partition(change.partitionID, of: change.topicID) else {
                throw .unknownPartition(change.topicID, change.partitionID)
            }
            image.apply(change)
            _ = topics.set(image, number: change.partitionID, of: change.topicID)
            delta.changed(change.topicID)
        case .clearElr(let record):
            for id in topics.clearEligibleLeaders(of: record.topicName) { delta.changed(id) }
        case .removeTopic(let record):
            guard let topic = topics.remove(record.topicID) else { throw .unknownTopic(record.topicID) }
            set([:], of: .topic(topic.name), size: 0)
            delta.removed(topic)
        case .config(let record): apply(record, to: &delta)
        case .registerBroker(let record):
            brokers[record.brokerID] = BrokerImage(record)
            delta.brokersChanged = true
        case .unregisterBroker(let record):
            brokers[record.brokerID] = nil
            delta.brokersChanged = true
        case .brokerRegistrationChange(let record):
            guard brokers[record.brokerID] != nil else { throw .unknownBroker(record.brokerID) }
            brokers[record.brokerID]?.apply(record)
            delta.brokersChanged = true
        case .fenceBroker(let record):
            brokers[record.id]?.isFenced = true
            delta.brokersChanged = true
        case .unfenceBroker(let record):
            brokers[record.id]?.isFenced = false
            delta.brokersChanged = true
        case .featureLevel(let record):
            features[record.name] = record.featureLevel == 0 ? nil : record.featureLevel
        case .producerIDs(let record): nextProducerID = record.nextProducerID
        case .clientQuota(let quota):
            guard let entity = ClientQuotaEntity(quota) else { return kept.apply(record) }
            quotas.apply(quota, to: entity)
            delta.quotasChanged = true
        case .accessControlEntry(let entry):
            guard let acl = AccessControlEntry(entry) else { return kept.apply(record) }
            if acls.insert(acl, id: entry.id) { delta.added(acl) }
        case .removeAccessControlEntry(let entry):
            if let acl = acls.remove(entry.id) { delta.removed(acl) } else { kept.apply(record) }
        case .userScramCredential(let credential):
            guard let hash = ScramHash(rawValue: credential.mechanism) else { return kept.apply(record) }
            scram.set(credential.credential, of: credential.name, hash)
        case .removeUserScramCredential(let credential):
            guard let hash = ScramHash(rawValue: credential.mechanism) else { return kept.apply(record) }
            scram.set(nil, of: credential.name, hash)
        case .delegationToken(let token): delegationTokens.set(token, id: token.tokenID)
        case .removeDelegationToken(let token): delegationTokens.set(nil, id: token.tokenID)
        case .noOp, .beginTransaction, .endTransaction, .abortTransaction, .zkMigrationState: break
        default: kept.apply(record)
        }
    }

    private mutating func apply(_ record: ConfigRecord, to delta: inout MetadataDelta) {
        let resource = ConfigResource(wire: record.resourceType, record.resourceName)
        func size(of value: String?) -> Int {
            value.map { [resource.name, $0].map(Self.byteCount).reduce(record.name.utf8.count, +) } ?? 0
        }
        var values = config(of: resource)
        let growth = size(of: record.value) - size(of: exchange(&values[record.name], with: record.value))
        set(values, of: resource, size: configSizes[resource, default: 0] + growth)
        delta.configsChanged.insert(resource)
    }

    /// About what a value takes. One accent has all of it normalized whenever it is hashed.
    static func byteCount(ofConfig value: String) -> Int {
        value.utf8.count * (value.isASCII ? 1 : 32) + 128 * value.utf8.count { $0 == UInt8(ascii: ",") }
    }

    private mutating func set(_ values: [String: String], of resource: ConfigResource, size: Int) {
        // Topics and brokers are bounded in number, the rest only by this.
        let extra = resource.kind == .topic || resource.kind == .broker ? -1024 : 1024
        let counted = { (size: Int?) in size.map { max(0, $0 + extra) } ?? 0 }
        let kept = values.isEmpty ? nil : size
        configByteCount += counted(kept) - counted(exchange(&configSizes[resource], with: kept))
        configs[resource] = values.isEmpty ? nil : values
    }

    /// Records that make this image from an empty one: the content of a snapshot. Their order is always the same.
    package var records: [MetadataRecord] {
        // metadata.version comes first: a reader needs it to know which records may follow.
        let levels = features.sorted {
            ($0.key == "metadata.version" ? 0 : 1, $0.key) < ($1.key == "metadata.version" ? 0 : 1, $1.key)
        }
        var all: [MetadataRecord] = levels.map { .featureLevel(FeatureLevelRecord(name: $0, featureLevel: $1)) }
        for broker in brokers.values.sorted(by: { $0.id < $1.id }) { all.append(.registerBroker(broker.record)) }
        for topic in topics.all.sorted(by: { $0.id < $1.id }) { all += topic.records }
        for (resource, values) in configs.sorted(by: { $0.key.precedesByBytes($1.key) }) {
            for (name, value) in values.sorted(by: { $0.key < $1.key }) {
                all.append(.config(.setting(name, to: value, of: resource)))
            }
        }
        for record in scram.records { all.append(.userScramCredential(record)) }
        for record in delegationTokens.records { all.append(.delegationToken(record)) }
        for record in quotas.records { all.append(.clientQuota(record)) }
        if nextProducerID > 0 {
            all.append(.producerIDs(ProducerIdsRecord(brokerID: -1, brokerEpoch: -1, nextProducerID: nextProducerID)))
        }
        for record in acls.records { all.append(.accessControlEntry(record)) }
        return all + kept.all
    }
}

extension TopicImage {
    /// The records that make the topic and its partitions.
    package var records: [MetadataRecord] {
        [.topic(TopicRecord(name: name, topicID: id))] + partitionRecords(partitions, from: 0)
    }

    /// The records that give the topic these partitions, numbered from `first` on.
    package func partitionRecords(_ new: [PartitionImage], from first: Int) -> [MetadataRecord] {
        zip(first..., new).map { .partition($1.record(topicID: id, partition: PartitionIndex($0))) }
    }
}

extension ConfigRecord {
    /// Sets a config; nil takes it away.
    package static func setting(_ name: String, to value: String?, of resource: ConfigResource) -> ConfigRecord {
        ConfigRecord(resourceType: resource.kind.rawValue, resourceName: resource.name, name: name, value: value)
    }
}

/// Why a record does not fit the image: the log is damaged, or from a cluster this version does not understand.
public enum MetadataError: Error, Hashable, Sendable, CustomStringConvertible {
    case unknownTopic(TopicID)
    case unknownPartition(TopicID, PartitionIndex)
    case unknownBroker(NodeID)

    public var description: String {
        switch self {
        case .unknownTopic(let id): "a metadata record names topic \(id), which does not exist"
        case .unknownPartition(let id, let partition):
            "a metadata record names partition \(partition) of topic \(id), which does not exist"
        case .unknownBroker(let id): "a metadata record names broker \(id), which is not registered"
        }
    }
}
