import ArgumentParser
import BrokerClient
import BrokerPluginAPI

/// `acls`: who may do what.
struct AclsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "acls", abstract: "Say who may do what, and explain it.",
        discussion: """
            A broker heeds them with authorizer=acl. Who is denied something is denied it whatever else is said; what nobody is \
            allowed is denied. '*' is everybody, or everything.

            EXAMPLES
              broker acls allow alice --read orders --group billing
              broker acls allow '*' --read 'public-*'
              broker acls deny mallory --write '*'
              broker acls explain alice --read orders
              broker acls list --user alice
            """,
        subcommands: [
            ListAclsCommand.self, AllowCommand.self, DenyCommand.self, RemoveAclsCommand.self, ExplainAclsCommand.self,
        ])
}

/// `acls list`.
struct ListAclsCommand: AdminCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List the ACLs.", aliases: ["ls"])

    @Option(help: "Only those of a user.")
    var user: String?
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        if let user { AclOptions.noteMeaning(of: user) }
        let entries = try await admin.acls(of: user.map(AclOptions.principal))
        AclReport.write(entries, output)
    }
}

/// `acls allow`.
struct AllowCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "allow", abstract: "Allow a user something.",
        discussion: """
            EXAMPLES
              broker acls allow alice --read orders --group billing
              broker acls allow alice --write 'orders-*' --from 10.0.0.17
              broker acls allow admin --operation all:cluster --operation 'all:topic:*' --operation 'all:group:*'
            """)

    @OptionGroup var acls: AclOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws { try await acls.create(.allow, connection) }
}

/// `acls deny`.
struct DenyCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "deny", abstract: "Deny a user something, whatever else allows it.")

    @OptionGroup var acls: AclOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws { try await acls.create(.deny, connection) }
}

/// `acls remove`.
struct RemoveAclsCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Take back what was allowed, or with --denied what was denied.",
        discussion: """
            EXAMPLES
              broker acls remove alice --read orders
              broker acls remove mallory --denied --write '*'
              broker acls remove alice --all
            """, aliases: ["rm"])

    @Flag(help: "What the user was denied, not what was allowed.")
    var denied = false
    @Flag(help: "Everything that is said of the user.")
    var all = false
    @OptionGroup var acls: AclOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard all, denied || !acls.isEmpty else { return }
        throw ValidationError("--all takes back everything, denials too. Leave it out to take back only what is named.")
    }

    func run() async throws {
        let named = all ? [] : try acls.entries(denied ? .deny : .allow)
        try await connection.withAdmin { admin in
            AclOptions.noteMeaning(of: acls.user)
            let entries = all ? try await admin.acls(of: AclOptions.principal(acls.user)) : named
            let removed = entries.isEmpty ? [] : try await admin.deleteAcls(entries)
            for entry in removed { Output.note("No more: " + AclReport.sentence(entry)) }
            guard Set(removed).count >= max(1, Set(named).count) else {
                throw CommandFailure(
                    removed.isEmpty ? "There is no such ACL." : "Some of these ACLs were not there.", kind: .notFound,
                    advice: "See what there is with 'broker acls list --user \(acls.user)'.")
            }
        }
    }
}
