import ArgumentParser
import BrokerClient
import BrokerPluginAPI
import BrokerPrimitives
import DefaultPlugins

/// `acls explain`.
struct ExplainAclsCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "explain", abstract: "Say whether a user may do something, and why.",
        discussion: """
            EXAMPLES
              broker acls explain alice --read orders
              broker acls explain alice --operation delete:topic:orders --from 10.0.0.17
            """)

    @OptionGroup var acls: AclOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        AclOptions.noteMeaning(of: acls.user)
        let subjects = try acls.entries(.allow)
        try acls.checkHost()
        try await connection.withAdmin { admin in
            let entries = try await admin.acls()
            let settings = try await settings(admin)
            let explanation = AclExplanation(
                entries: entries, settings: settings,
                client: RequestContext(
                    principal: AclOptions.principal(acls.user), host: acls.address ?? "an address", listener: "",
                    clientID: nil)
            )
            if acls.host == nil, entries.contains(where: { $0.host != "*" }) {
                Output.note("Some ACLs are for one address, and count here only with --from.")
            }
            for subject in subjects {
                guard let operation = subject.operation, subject.pattern == .literal else {
                    throw CommandFailure("Ask for one operation and one name at a time, not for all.", kind: .usage)
                }
                let answer = explanation.answer(
                    AuthorizableAction(operation, on: subject.resource, named: subject.name))
                let json: JSONValue = [
                    "operation": operation.words, "resource": subject.resource.words, "name": subject.name,
                    "allowed": answer.isAllowed, "reason": answer.reason, "acls": answer.entries.map(AclReport.json),
                ]
                output.write(json: [json]) { out in
                    let name =
                        subject.resource == .cluster ? "the cluster" : "\(subject.resource.words) \(subject.name)"
                    out.line(
                        "\(AclOptions.principal(acls.user)): \(operation.words) on \(name): \(answer.isAllowed ? "yes" : "no"), \(answer.reason)"
                    )
                    for entry in answer.entries { out.line("  " + AclReport.sentence(entry)) }
                }
            }
        }
    }

    /// What the brokers' configuration says beside the ACLs.
    private func settings(_ admin: AdminClient) async throws -> ClusterAcls.Configuration {
        var settings = ClusterAcls.Configuration()
        guard let broker = try await admin.describeCluster().liveBrokers.first else { return settings }
        let configs = try await admin.describeConfigs(
            .broker(broker.id), keys: ["super.users", "allow.everyone.if.no.acl.found"])
        let values = Dictionary(configs.map { ($0.name, $0.value ?? "") }) { $1 }
        settings.superUsers = values["super.users"] ?? ""
        settings.allowsWithoutAcl = values["allow.everyone.if.no.acl.found"] == "true"
        return settings
    }
}

/// Why a client may do something, or may not.
struct AclExplanation {
    struct Answer {
        var isAllowed: Bool
        /// The end of a sentence.
        var reason: String
        /// The ACLs that decide.
        var entries: [AccessControlEntry]
    }

    let entries: [AccessControlEntry]
    let settings: ClusterAcls.Configuration
    let client: RequestContext

    /// The authorizer itself decides; each rule is put to it alone to see what it says.
    func answer(_ action: AuthorizableAction) -> Answer {
        // For a topic that right goes before all that is said of its name.
        let creating = AuthorizableAction.cluster(.create)
        if action.operation == .create, action.resource == .topic, allows(creating, entries, settings) {
            return answer(creating)
        }
        let isAllowed = allows(action, entries, settings)
        if allows(action, [], ClusterAcls.Configuration(superUsers: settings.superUsers)) {
            return Answer(isAllowed: true, reason: "as a super user", entries: [])
        }
        let everything = AccessControlEntry(.allow, client.principal, to: nil, on: action.resource, named: action.name)
        let denying = entries.filter { $0.permission == .deny && !allows(action, [everything, $0]) }
        if !denying.isEmpty { return Answer(isAllowed: false, reason: "because it is denied:", entries: denying) }
        let allowing = entries.filter { $0.permission == .allow && allows(action, [$0]) }
        if !allowing.isEmpty { return Answer(isAllowed: true, reason: "because it is allowed:", entries: allowing) }
        return Answer(
            isAllowed: isAllowed,
            reason: isAllowed ? "because no ACL is about it" : "because no ACL allows it", entries: [])
    }

    private func allows(
        _ action: AuthorizableAction, _ entries: [AccessControlEntry],
        _ settings: ClusterAcls.Configuration = ClusterAcls.Configuration()
    ) -> Bool {
        let authorizer = ClusterAcls(settings)
        authorizer.aclsChanged(adding: entries, removing: [])
        return authorizer.authorize([action], for: client) == [.allowed]
    }
}
