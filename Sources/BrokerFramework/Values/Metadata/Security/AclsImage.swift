public import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire
internal import HashTreeCollections

/// The cluster's ACLs.
public struct AclsImage: Sendable {
    private var byID: TreeDictionary<KafkaUUID, AccessControlEntry> = [:]
    /// The records that say the same; one, as a rule.
    private var ids: TreeDictionary<AccessControlEntry, [KafkaUUID]> = [:]
    /// How many records name the address of a client.
    package private(set) var countWithHost = 0
    private(set) var byteCount = 0

    public var count: Int { ids.count }

    public var all: some Sequence<AccessControlEntry> { ids.keys }

    public func contains(_ entry: AccessControlEntry) -> Bool { ids[entry] != nil }

    /// The records that say this.
    package func ids(of entry: AccessControlEntry) -> [KafkaUUID] { ids[entry] ?? [] }

    /// Answers whether the ACL is new.
    mutating func insert(_ entry: AccessControlEntry, id: KafkaUUID) -> Bool {
        guard byID.updateValue(entry, forKey: id) == nil else { return false }
        ids[entry, default: []].append(id)
        count(entry, by: 1)
        return ids[entry]?.count == 1
    }

    /// Answers the ACL if no other record says the same.
    mutating func remove(_ id: KafkaUUID) -> AccessControlEntry? {
        guard let entry = byID.removeValue(forKey: id) else { return nil }
        count(entry, by: -1)
        let others = ids(of: entry).filter { $0 != id }
        ids[entry] = others.isEmpty ? nil : others
        return others.isEmpty ? entry : nil
    }

    private mutating func count(_ entry: AccessControlEntry, by change: Int) {
        if entry.host != "*" { countWithHost += change }
        byteCount += change * (256 + entry.name.utf8.count + entry.principal.utf8.count + entry.host.utf8.count)
    }

    /// The records that make it, always in the same order.
    var records: [AccessControlEntryRecord] {
        byID.sorted { $0.key < $1.key }.map { AccessControlEntryRecord($0.value, id: $0.key) }
    }
}

extension AccessControlEntryRecord {
    package init(_ entry: AccessControlEntry, id: KafkaUUID) {
        self.init(
            id: id, resourceType: entry.resource.rawValue, resourceName: entry.name,
            patternType: entry.pattern.rawValue, principal: entry.principal, host: entry.host,
            operation: entry.operation.code, permissionType: entry.permission.rawValue)
    }
}

extension AccessControlEntry {
    init?(_ record: AccessControlEntryRecord) {
        self.init(
            resource: record.resourceType, pattern: record.patternType, name: record.resourceName,
            principal: record.principal, host: record.host, operation: record.operation,
            permission: record.permissionType)
    }
}
