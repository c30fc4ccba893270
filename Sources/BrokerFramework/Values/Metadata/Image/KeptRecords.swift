import BrokerPrimitives
import BrokerWire

/// Records that this broker keeps but does not act on, by what they are about: nothing is lost by a snapshot.
struct KeptRecords: Sendable {
    private enum Key: Hashable, Comparable {
        case credential(mechanism: Int8, user: String)
        case quota(entity: String, key: String)
        case acl(KafkaUUID)
        case controller(Int32)
    }

    private var records: [Key: MetadataRecord] = [:]

    /// Always in the same order.
    var all: [MetadataRecord] { records.sorted { $0.key < $1.key }.map(\.value) }

    func controller(_ id: Int32) -> RegisterControllerRecord? {
        if case .registerController(let record)? = records[.controller(id)] { record } else { nil }
    }

    mutating func apply(_ record: MetadataRecord) {
        switch record {
        case .userScramCredential(let credential):
            records[.credential(mechanism: credential.mechanism, user: credential.name)] = record
        case .removeUserScramCredential(let credential):
            records[.credential(mechanism: credential.mechanism, user: credential.name)] = nil
        case .clientQuota(let quota):
            // Only for kinds of entity that this version does not know.
            let entity = quota.entity.map { "\($0.entityType)=\($0.entityName ?? "\u{0}")" }.sorted()
            records[.quota(entity: entity.joined(separator: "\u{1}"), key: quota.key)] = quota.remove ? nil : record
        case .accessControlEntry(let entry): records[.acl(entry.id)] = record
        case .removeAccessControlEntry(let entry): records[.acl(entry.id)] = nil
        case .registerController(let controller): records[.controller(controller.controllerID)] = record
        default: break
        }
    }
}
