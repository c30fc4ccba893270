import ArgumentParser
import BrokerClient
import BrokerMetadata
import BrokerPluginAPI
import BrokerPrimitives

/// `users`: who can log in by SCRAM.
struct UsersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "users", abstract: "List, add and remove users who log in by SCRAM.",
        discussion: """
            The cluster keeps what is needed to check a password, and never the password. What a user may do, 'broker acls' says.

            EXAMPLES
              broker users set alice                     # asks for the password
              broker users set alice --password-file secret.txt
              broker users list
              broker users remove alice
            """,
        subcommands: [ListUsersCommand.self, SetUserCommand.self, RemoveUserCommand.self])
}

/// `users list`.
struct ListUsersCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the users who can log in by SCRAM.", aliases: ["ls"])

    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        let users = try await admin.scramUsers()
        output.list(
            users, ["USER", "LOGS IN BY"], none: "There are no users. Make one with 'broker users set NAME'."
        ) {
            [$0.name, $0.iterations.keys.sorted().joined(separator: ", ")]
        } json: { user in
            let mechanisms = user.iterations.sorted { $0.key < $1.key }.objects {
                ["mechanism": $0, "iterations": $1]
            }
            return ["user": user.name, "mechanisms": mechanisms]
        }
    }
}

/// `users set`.
struct SetUserCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Add a user, or change the password.",
        discussion: """
            The password is asked for, or read from standard input or a file: one line. It holds for the next login; connections \
            that are open stay.

            EXAMPLES
              broker users set alice
              pwgen 24 1 | tee alice.txt | broker users set alice
              broker users set alice --mechanism scram-sha-256 --password-file secret.txt
            """, aliases: ["add"])

    @Argument(help: "The user's name.")
    var name: String
    @Option(help: "A file whose first line is the password.", completion: .file())
    var passwordFile: String?
    @Option(
        help:
            "The mechanism that the password is for, such as SCRAM-SHA-256; may be repeated. If left out, all there are."
    )
    var mechanism: [String] = []
    @Option(help: "How often the password is hashed, from 4096 to 16384.")
    var iterations = 8192
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard ScramHash.iterations.contains(iterations) else {
            throw ValidationError("--iterations must be from 4096 to 16384.")
        }
    }

    func run() async throws {
        let all = AdminPlugins.mechanisms.compactMap { $0 as? any ScramMechanism & Plugin }
        let chosen = all.filter { one in
            mechanism.isEmpty || mechanism.contains { $0.lowercased() == type(of: one).name }
        }
        guard !chosen.isEmpty, chosen.count >= Set(mechanism.map { $0.lowercased() }).count else {
            let names = all.map { type(of: $0).name.uppercased() }
            throw CommandFailure(
                names.isEmpty
                    ? "This program was built without SCRAM." : "There are \(names.joined(separator: " and ")).",
                kind: .usage)
        }
        let password = try Password.read(from: passwordFile, of: name)
        try await connection.withAdmin { admin in
            try await admin.setPassword(password, of: name, for: chosen, iterations: iterations)
            let names = chosen.map { type(of: $0).name.uppercased() }.joined(separator: " and ")
            Output.note("\(name) can log in by \(names). Say what for: 'broker acls allow \(name) --read TOPIC'.")
        }
    }
}

/// `users remove`.
struct RemoveUserCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove a user, whose password counts no more.",
        discussion: "Connections that are open stay until they end, or until connections.max.reauth.ms.",
        aliases: ["rm"])

    @Argument(help: "The user's name.")
    var name: String
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        guard let user = try await admin.scramUsers().first(where: { $0.name == name }) else {
            throw CommandFailure(
                "There is no user '\(name)'.", kind: .notFound, advice: "See all with 'broker users list'.")
        }
        try await admin.removeUser(name, from: user.iterations.keys)
        Output.note("\(name) is removed. What ACLs say of the name still holds: 'broker acls list --user \(name)'.")
        Output.note("Open connections and delegation tokens stay good; 'broker acls deny' shuts those out.")
    }
}
