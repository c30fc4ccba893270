package import BrokerPrimitives
package import BrokerPluginAPI

/// Which ACLs a request means: those for which everything that is said is true.
package struct AclFilter: Sendable {
    /// Kafka's codes that stand for no single value.
    private enum Code {
        static let any: Int8 = 1
        /// Every pattern that a resource's name fits.
        static let match: Int8 = 2
    }

    private let resource: ResourceType?
    private let pattern: AccessControlEntry.PatternType?
    /// Whether `name` is a resource's, which patterns are held against.
    private let matchesName: Bool
    private let name: String?
    private let principal: String?
    private let host: String?
    private let operation: Int8?
    private let permission: AccessControlEntry.Permission?

    /// - Throws: what cannot be asked for.
    package init(
        resource: Int8, pattern: Int8, name: String?, principal: String?, host: String?, operation: Int8,
        permission: Int8
    ) throws(KafkaError) {
        self.name = name
        self.principal = principal
        self.host = host
        self.resource = try Self.value(resource, "resource type", ResourceType.init)
        matchesName = pattern == Code.match
        self.pattern =
            matchesName
            ? nil : try Self.value(pattern, "pattern type", AccessControlEntry.PatternType.init)
        self.operation = try Self.value(operation, "operation") {
            $0 == AclOperation.allCode || AclOperation(rawValue: $0) != nil ? $0 : nil
        }
        self.permission = try Self.value(permission, "permission type", AccessControlEntry.Permission.init)
    }

    /// Nil for any value.
    private static func value<Value>(
        _ code: Int8, _ what: String, _ make: (Int8) -> Value?
    ) throws(KafkaError) -> Value? {
        if code == Code.any { return nil }
        guard let value = make(code) else { throw KafkaError(.invalidRequest, "There is no \(what) \(code).") }
        return value
    }

    /// The name that all ACLs have that it means, if there is one.
    package var exactName: String? { matchesName ? nil : name }

    package func matches(_ entry: AccessControlEntry) -> Bool {
        (resource ?? entry.resource) == entry.resource && (pattern ?? entry.pattern) == entry.pattern
            && (operation ?? entry.operation.code) == entry.operation.code
            && (permission ?? entry.permission) == entry.permission
            && (principal ?? entry.principal).utf8.elementsEqual(entry.principal.utf8)
            && (host ?? entry.host) == entry.host && matchesName(of: entry)
    }

    private func matchesName(of entry: AccessControlEntry) -> Bool {
        guard let name else { return true }
        // Byte by byte, as rights are: strings take some spellings for one another.
        guard matchesName else { return name.utf8.elementsEqual(entry.name.utf8) }
        return switch entry.pattern {
        case .literal: name.utf8.elementsEqual(entry.name.utf8) || entry.name == "*"
        case .prefixed: name.utf8.starts(with: entry.name.utf8)
        }
    }
}
