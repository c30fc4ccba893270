public import BrokerModel
public import BrokerPluginAPI
internal import HashTreeCollections

/// What a run of records changed in the cluster's metadata: the news that publishers get beside the new image.
public struct MetadataDelta: Equatable, Sendable {
    /// Topics that were created or whose partitions changed, by id.
    public private(set) var changedTopics: Set<TopicID> = []
    /// Topics that were removed, as they were.
    public private(set) var removedTopics: [TopicImage] = []
    public internal(set) var configsChanged: Set<ConfigResource> = []
    public internal(set) var brokersChanged = false
    public internal(set) var quotasChanged = false
    /// ACLs that there are now and were not before.
    public private(set) var addedAcls: Set<AccessControlEntry> = []
    public private(set) var removedAcls: Set<AccessControlEntry> = []

    public init() {}

    mutating func changed(_ id: TopicID) { changedTopics.insert(id) }

    mutating func removed(_ topic: TopicImage) {
        changedTopics.remove(topic.id)
        removedTopics.append(topic)
    }

    mutating func added(_ acl: AccessControlEntry) {
        if removedAcls.remove(acl) == nil { addedAcls.insert(acl) }
    }

    mutating func removed(_ acl: AccessControlEntry) {
        if addedAcls.remove(acl) == nil { removedAcls.insert(acl) }
    }
}

extension MetadataDelta {
    /// What is another between two images; whatever may be counts as such.
    package init(from old: MetadataImage, to new: MetadataImage) {
        for topic in old.topics.all where new.topics[topic.id] == nil { removed(topic) }
        for topic in new.topics.all { changed(topic.id) }
        configsChanged = Set(old.configs.keys).union(new.configs.keys)
        brokersChanged = true
        quotasChanged = true
        for acl in old.acls.all where !new.acls.contains(acl) { removed(acl) }
        for acl in new.acls.all where !old.acls.contains(acl) { added(acl) }
    }
}
