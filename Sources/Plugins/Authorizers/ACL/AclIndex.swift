import BrokerPluginAPI
import HashTreeCollections

/// ACLs in an order in which those for one question are found at once, however many there are. Copies are cheap.
struct AclIndex: Sendable {
    /// What an ACL says beyond whom and what it is for.
    struct Rule: Hashable, Sendable {
        var host: String
        var operation: AclOperation?
        var permission: AccessControlEntry.Permission

        init(_ entry: AccessControlEntry) {
            // An IPv6 address has many spellings; Java's is not the shortest.
            host = (try? SocketAddress(ipAddress: entry.host, port: 0))?.ipAddress ?? entry.host
            operation = entry.operation
            permission = entry.permission
        }

        /// An allowed operation brings what it makes no sense without; a denied one leaves that.
        func covers(_ wanted: AclOperation, at client: String) -> Bool {
            guard host == "*" || host == client else { return false }
            guard let operation, operation != wanted else { return true }
            guard permission == .allow else { return false }
            return switch wanted {
            case .describe: [.read, .write, .delete, .alter].contains(operation)
            case .describeConfigs: operation == .alterConfigs
            default: false
            }
        }
    }

    private struct Subject: Hashable {
        var principal: ExactText
        var resource: ResourceType
    }

    private static let everybody = "User:*"

    private var rules: TreeDictionary<Subject, NamePatterns<[Rule]>> = [:]
    /// How many rules there are for each resource, whoever they are for.
    private var counts: [ResourceType: NamePatterns<Int>]?

    /// - Parameter knowsResources: whether it will be asked which resources have rules at all.
    init(knowsResources: Bool) { counts = knowsResources ? [:] : nil }

    mutating func insert(_ entry: AccessControlEntry) {
        let subject = Subject(principal: ExactText(entry.principal), resource: entry.resource)
        rules[subject, default: .init()].change(entry.pattern, entry.name) { $0 = ($0 ?? []) + [Rule(entry)] }
        counts?[entry.resource, default: .init()].change(entry.pattern, entry.name) { $0 = ($0 ?? 0) + 1 }
    }

    mutating func remove(_ entry: AccessControlEntry) {
        let subject = Subject(principal: ExactText(entry.principal), resource: entry.resource)
        rules[subject, default: .init()].change(entry.pattern, entry.name) { rules in
            // Two ACLs may be one rule, in two spellings.
            if let index = rules?.firstIndex(of: Rule(entry)) { rules?.remove(at: index) }
            if rules?.isEmpty == true { rules = nil }
        }
        if rules[subject]?.isEmpty == true { rules[subject] = nil }
        counts?[entry.resource, default: .init()].change(entry.pattern, entry.name) { count in
            count = (count ?? 1) == 1 ? nil : (count ?? 1) - 1
        }
    }

    private func rules(_ resource: ResourceType, of principal: String) -> [NamePatterns<[Rule]>] {
        [principal, Self.everybody].compactMap { rules[Subject(principal: ExactText($0), resource: resource)] }
    }

    /// What the rules say, denials first; nil if none says anything.
    func verdict(
        on action: AuthorizableAction, of principal: String, at host: String
    ) -> AccessControlEntry.Permission? {
        var verdict: AccessControlEntry.Permission?
        for patterns in rules(action.resource, of: principal) {
            patterns.forEachMatch(of: action.name) { rules in
                for rule in rules where verdict != .deny && rule.covers(action.operation, at: host) {
                    verdict = rule.permission
                }
            }
        }
        return verdict
    }

    /// Whether there are rules for the resource, whatever they say and of whom.
    func hasRules(for action: AuthorizableAction) -> Bool {
        var found = false
        counts?[action.resource]?.forEachMatch(of: action.name) { _ in found = true }
        return found
    }

    /// Whether something is allowed that nothing denies wholly.
    func allowsSome(_ operation: AclOperation, _ resource: ResourceType, of principal: String, at host: String) -> Bool
    {
        let own = rules(resource, of: principal)
        func isDenied(_ name: String, _ pattern: AccessControlEntry.PatternType) -> Bool {
            own.contains { patterns in
                patterns.contains(coverOf: name, pattern) { rules in
                    rules.contains { $0.permission == .deny && $0.covers(operation, at: host) }
                }
            }
        }
        return own.contains { patterns in
            patterns.contains { pattern, name, rules in
                rules.contains { $0.permission == .allow && $0.covers(operation, at: host) } && !isDenied(name, pattern)
            }
        }
    }
}
