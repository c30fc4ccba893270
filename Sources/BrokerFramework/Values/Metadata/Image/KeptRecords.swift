import BrokerPrimitives
import BrokerWire

/// Records that this broker keeps but does not act on, by what they are about: nothing is lost by a snapshot.
struct KeptRecords: Sendable {
    private struct Key: Hashable, Comparable {
        var kind: Int
        var name: String

        static func controller(_ id: Int32) -> Key { Key(kind: 27, name: "\(id)") }

        static func < (left: Key, right: Key) -> Bool { (left.kind, left.name) < (right.kind, right.name) }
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
            records[Key(kind: 11, name: "\(credential.mechanism) \(credential.name)")] = record
        case .removeUserScramCredential(let credential):
            records[Key(kind: 11, name: "\(credential.mechanism) \(credential.name)")] = nil
        case .clientQuota(let quota):
            // Only for kinds of entity that this version does not know.
            let entity = quota.entity.map { "\($0.entityType)=\($0.entityName ?? "\u{0}")" }.sorted()
            let key = Key(kind: 14, name: "\(entity.joined(separator: "\u{1}"))\u{1}\(quota.key)")
            records[key] = quota.remove ? nil : record
        case .accessControlEntry(let entry): records[Key(kind: 18, name: entry.id.description)] = record
        case .removeAccessControlEntry(let entry): records[Key(kind: 18, name: entry.id.description)] = nil
        case .registerController(let controller): records[.controller(controller.controllerID)] = record
        default: break
        }
    }
}
