import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import Testing

@testable import Authorizers

/// What Kafka's StandardAuthorizer would say, rule by rule and without an index.
private struct Model {
    var entries: Set<AccessControlEntry> = []
    var allowsWithoutAcl: Bool

    private static func implies(_ allowed: AclOperation, _ wanted: AclOperation) -> Bool {
        switch wanted {
        case .describe: [.read, .write, .delete, .alter].contains(allowed)
        case .describeConfigs: allowed == .alterConfigs
        default: false
        }
    }

    private func isAbout(_ entry: AccessControlEntry, _ action: AuthorizableAction) -> Bool {
        guard entry.resource == action.resource else { return false }
        return switch entry.pattern {
        case .literal: entry.name == "*" || entry.name == action.name
        case .prefixed: action.name.hasPrefix(entry.name)
        }
    }

    private func holds(_ entry: AccessControlEntry, _ operation: AclOperation, _ context: RequestContext) -> Bool {
        guard entry.principal == "User:*" || entry.principal == context.principal else { return false }
        guard entry.host == "*" || entry.host == context.host else { return false }
        guard let own = entry.operation, own != operation else { return true }
        return entry.permission == .allow && Self.implies(own, operation)
    }

    func allows(_ action: AuthorizableAction, _ context: RequestContext) -> Bool {
        let about = entries.filter { isAbout($0, action) }
        let holding = about.filter { holds($0, action.operation, context) }
        if holding.contains(where: { $0.permission == .deny }) { return false }
        return !holding.isEmpty || about.isEmpty && allowsWithoutAcl
    }

    /// Tries every name there could be a difference for.
    func allowsSome(_ operation: AclOperation, _ resource: ResourceType, _ context: RequestContext) -> Bool {
        let names =
            ["\u{1}"]
            + entries.filter { $0.resource == resource && $0.name != "*" }.flatMap { [$0.name, $0.name + "\u{1}"] }
        return names.contains { allows(AuthorizableAction(operation, on: resource, named: $0), context) }
    }
}

struct ClusterAclsTests {
    private static let names = ["*", "a", "ab", "abc", "b", "ä"]
    private static let principals = ["User:*", "User:alice", "User:bob"]
    private static let hosts = ["*", "10.0.0.1", "10.0.0.2"]
    private static let operations: [AclOperation?] = [nil, .read, .write, .describe, .alterConfigs, .describeConfigs]

    private static func entry(_ random: inout SeededChance) -> AccessControlEntry {
        let pattern = AccessControlEntry.PatternType.allCases.randomElement(using: &random) ?? .literal
        let names = pattern == .literal ? names : Array(names.dropFirst())
        return AccessControlEntry(
            Int.random(in: 0..<4, using: &random) == 0 ? .deny : .allow,
            principals.randomElement(using: &random) ?? "", host: hosts.randomElement(using: &random) ?? "*",
            to: operations.randomElement(using: &random) ?? nil,
            on: Bool.random(using: &random) ? .topic : .group, pattern,
            named: names.randomElement(using: &random) ?? "a")
    }

    @Test(arguments: 0..<200)
    func `it says what the rules say one by one, through every change of them`(seed: UInt64) throws {
        var random = SeededChance(seed: seed)
        var configuration = ClusterAcls.Configuration()
        configuration.allowsWithoutAcl = seed % 2 == 0
        let authorizer = ClusterAcls(configuration)
        var model = Model(allowsWithoutAcl: configuration.allowsWithoutAcl)
        for _ in 0..<12 {
            if Bool.random(using: &random) || model.entries.isEmpty {
                let entry = Self.entry(&random)
                if model.entries.insert(entry).inserted { authorizer.aclsChanged(adding: [entry], removing: []) }
            } else if let entry = model.entries.sorted(by: { "\($0)" < "\($1)" }).randomElement(using: &random) {
                model.entries.remove(entry)
                authorizer.aclsChanged(adding: [], removing: [entry])
            }
            for principal in ["User:alice", "User:carol"] {
                for host in ["10.0.0.1", "10.0.0.3"] {
                    let context = RequestContext(principal: principal, host: host, listener: "L", clientID: nil)
                    let actions = [AclOperation.read, .describe, .describeConfigs].flatMap { operation in
                        ["a", "abcd", "b", "ä", "*", "z"].map { AuthorizableAction(operation, on: .topic, named: $0) }
                    }
                    let expected = actions.map { model.allows($0, context) ? AuthorizationResult.allowed : .denied }
                    #expect(authorizer.authorize(actions, for: context) == expected, "\(model.entries)")
                    for operation in [AclOperation.write, .describe] {
                        let answer = authorizer.authorize(operation, onSome: .topic, for: context)
                        #expect(
                            (answer == .allowed) == model.allowsSome(operation, .topic, context), "\(model.entries)")
                    }
                }
            }
        }
    }

    @Test func `super users may do everything, whatever is denied`() throws {
        var configuration = ClusterAcls.Configuration()
        configuration.superUsers = "User:CN=a,O=b; User:admin "
        let authorizer = ClusterAcls(configuration)
        authorizer.aclsChanged(
            adding: [AccessControlEntry(.deny, "User:*", to: nil, on: .cluster, named: "kafka-cluster")], removing: [])
        func result(_ principal: String) -> [AuthorizationResult] {
            authorizer.authorize(
                [.cluster(.alter)],
                for: RequestContext(principal: principal, host: "::1", listener: "L", clientID: nil))
        }
        #expect(result("User:admin") == [.allowed] && result("User:CN=a,O=b") == [.allowed])
        #expect(result("User:a") == [.denied])
    }

    @Test func `that there is no ACL counts only when they are known`() {
        var configuration = ClusterAcls.Configuration()
        configuration.allowsWithoutAcl = true
        let authorizer = ClusterAcls(configuration)
        let stranger = RequestContext(principal: "User:a", host: "", listener: "", clientID: nil)
        #expect(authorizer.authorize([.cluster(.clusterAction)], for: stranger) == [.denied])
        authorizer.aclsChanged(adding: [], removing: [])
        #expect(authorizer.authorize([.cluster(.clusterAction)], for: stranger) == [.allowed])
    }

    @Test func `two spellings of one letter are two users`() throws {
        let authorizer = ClusterAcls()
        authorizer.aclsChanged(
            adding: [AccessControlEntry(.allow, "User:\u{e9}", to: .read, on: .topic, named: "t")], removing: [])
        func result(_ principal: String) -> [AuthorizationResult] {
            authorizer.authorize(
                [.topic(.read, "t")], for: RequestContext(principal: principal, host: "", listener: "", clientID: nil))
        }
        #expect(result("User:\u{e9}") == [.allowed] && result("User:e\u{301}") == [.denied])
    }

    @Test func `a rule that two ACLs spell holds until both are gone`() {
        let authorizer = ClusterAcls()
        let both = ["::1", "0::1"].map {
            AccessControlEntry(.allow, "User:a", host: $0, to: .read, on: .topic, named: "t")
        }
        let context = RequestContext(principal: "User:a", host: "::1", listener: "", clientID: nil)
        authorizer.aclsChanged(adding: both, removing: [])
        for (entry, result) in zip(both, [AuthorizationResult.allowed, .denied]) {
            authorizer.aclsChanged(adding: [], removing: [entry])
            #expect(authorizer.authorize([.topic(.read, "t")], for: context) == [result])
        }
    }

    /// It would take many minutes otherwise.
    @Test(.timeLimit(.minutes(2))) func `neither a question nor a change goes through the rules of other hosts`() {
        let authorizer = ClusterAcls()
        let all = (0..<50_000).map {
            AccessControlEntry(.allow, "User:a", host: "10.0.\($0 >> 8).\($0 & 255)", to: .read, on: .topic, named: "t")
        }
        authorizer.aclsChanged(adding: all, removing: [])
        authorizer.aclsChanged(adding: [], removing: all.suffix(20_000))
        let allowed = all.count {
            let context = RequestContext(principal: "User:a", host: $0.host, listener: "", clientID: nil)
            return authorizer.authorize([.topic(.read, "t")], for: context) == [.allowed]
        }
        #expect(allowed == 30_000)
    }

    @Test(arguments: ["0:0:0:0:0:0:0:1", "::1", "0000::0001"])
    func `an address is the same however it is spelled`(host: String) throws {
        let authorizer = ClusterAcls()
        authorizer.aclsChanged(
            adding: [
                AccessControlEntry(.allow, "User:a", to: .read, on: .topic, named: "t"),
                AccessControlEntry(.deny, "User:a", host: host, to: .read, on: .topic, named: "t"),
            ], removing: [])
        let context = RequestContext(principal: "User:a", host: "::1", listener: "", clientID: nil)
        #expect(authorizer.authorize([.topic(.read, "t")], for: context) == [.denied])
    }
}
