import BrokerPluginAPI
import HashTreeCollections

/// ACLs in an order in which those for one question are found at once, however many there are. Copies are cheap.
struct AclIndex: Sendable {
    /// What an ACL says beyond whom and what it is for.
    struct Rule: Hashable, Sendable {
        var operation: AclOperation?
        var permission: AccessControlEntry.Permission

        /// An allowed operation brings what it makes no sense without; a denied one leaves that.
        func covers(_ wanted: AclOperation) -> Bool {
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
        /// Nil for all.
        var host: ExactText?
        var resource: ResourceType
    }

    /// With how many ACLs say so: two may be one rule, in two spellings.
    private typealias Rules = NamePatterns<[Rule: Int]>

    private static let everybody = "User:*"

    private var rules: TreeDictionary<Subject, Rules> = [:]
    /// How many are for one host. As a rule none is, and none is looked for.
    private var hostCount = 0
    /// How many rules there are for each resource, whoever they are for.
    private var counts: [ResourceType: NamePatterns<Int>]?

    /// - Parameter knowsResources: whether it will be asked which resources have rules at all.
    init(knowsResources: Bool) { counts = knowsResources ? [:] : nil }

    /// - Parameter difference: 1 for an ACL that comes, −1 for one that goes.
    mutating func count(_ entry: AccessControlEntry, _ difference: Int) {
        func add(to count: inout Int?) { count = (count ?? 0) + difference > 0 ? (count ?? 0) + difference : nil }
        // An IPv6 address has many spellings; Java's is not the shortest.
        let host = (try? SocketAddress(ipAddress: entry.host, port: 0))?.ipAddress ?? entry.host
        let subject = Subject(
            principal: ExactText(entry.principal), host: host == "*" ? nil : ExactText(host), resource: entry.resource)
        if subject.host != nil { hostCount += difference }
        rules[subject, default: .init()].change(entry.pattern, entry.name) { known in
            var rules = known ?? [:]
            add(to: &rules[Rule(operation: entry.operation, permission: entry.permission)])
            known = rules.isEmpty ? nil : rules
        }
        if rules[subject]?.isEmpty == true { rules[subject] = nil }
        counts?[entry.resource, default: .init()].change(entry.pattern, entry.name, add)
    }

    private func rules(_ resource: ResourceType, of principal: String, at host: String) -> [Rules] {
        func own(_ host: ExactText?) -> [Rules] {
            [principal, Self.everybody].compactMap {
                rules[Subject(principal: ExactText($0), host: host, resource: resource)]
            }
        }
        return hostCount == 0 ? own(nil) : own(nil) + own(ExactText(host))
    }

    /// What the rules say, denials first; nil if none says anything.
    func verdict(
        on action: AuthorizableAction, of principal: String, at host: String
    ) -> AccessControlEntry.Permission? {
        var verdict: AccessControlEntry.Permission?
        for patterns in rules(action.resource, of: principal, at: host) {
            patterns.forEachMatch(of: action.name) { rules in
                for rule in rules.keys where verdict != .deny && rule.covers(action.operation) {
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
        let own = rules(resource, of: principal, at: host)
        func isDenied(_ name: String, _ pattern: AccessControlEntry.PatternType) -> Bool {
            own.contains { patterns in
                patterns.contains(coverOf: name, pattern) { rules in
                    rules.keys.contains { $0.permission == .deny && $0.covers(operation) }
                }
            }
        }
        return own.contains { patterns in
            patterns.contains { pattern, name, rules in
                rules.keys.contains { $0.permission == .allow && $0.covers(operation) } && !isDenied(name, pattern)
            }
        }
    }
}
