import ArgumentParser
import BrokerClient
import BrokerPluginAPI
import NIOCore

/// What a user may do, or may not, in the words of the command line.
struct AclOptions: ParsableArguments {
    @Argument(help: "The user's name, or a whole principal such as User:alice; '*' for everybody.")
    var user: String
    @Option(
        help: ArgumentHelp("Read from a topic; 'orders*' are all whose names begin so.", valueName: "topic"),
        completion: .custom(Candidates.topics))
    var read: [String] = []
    @Option(help: ArgumentHelp("Write to a topic.", valueName: "topic"), completion: .custom(Candidates.topics))
    var write: [String] = []
    @Option(help: ArgumentHelp("Read as a member of a group.", valueName: "group"))
    var group: [String] = []
    @Option(help: ArgumentHelp("Write in transactions of this id.", valueName: "id"))
    var transaction: [String] = []
    @Option(
        help: ArgumentHelp(
            "Anything else: an operation, a kind of resource and its name, as in 'delete:topic:orders', 'create:cluster' or 'all:group:*'.",
            valueName: "operation:resource:name"))
    var operation: [String] = []
    @Option(name: .customLong("from"), help: ArgumentHelp("Only for clients at this IP address.", valueName: "address"))
    var hosts: [String] = []

    var host: String? { hosts.first }

    func validate() throws {
        if hosts.count > 1 { throw ValidationError("Give the command once for each address of --from.") }
    }

    /// The host as a broker spells a client's; nil if it is no address that one can have.
    var address: String? {
        let address = host.flatMap { try? SocketAddress(ipAddress: $0, port: 0) }?.ipAddress
        return address?.hasPrefix("::ffff:") == true ? nil : address
    }

    func checkHost() throws(CommandFailure) {
        if let host, host != "*", address == nil {
            throw CommandFailure(
                "--from '\(host)' is no IP address, and would match no client.", kind: .usage,
                advice:
                    "Names, networks and IPv4 behind ::ffff: are not understood: give the command once for each address."
            )
        }
    }

    var isEmpty: Bool { host == nil && [read, write, group, transaction, operation].allSatisfy(\.isEmpty) }

    /// The rules that say that.
    func entries(_ permission: AccessControlEntry.Permission) throws(CommandFailure) -> [AccessControlEntry] {
        var subjects: [Subject] = []
        for name in read { subjects.append((.read, .topic, name)) }
        for name in write { subjects.append((.write, .topic, name)) }
        for name in group { subjects.append((.read, .group, name)) }
        for name in transaction { subjects.append((.write, .transactionalID, name)) }
        for text in operation { subjects.append(try Self.subject(text)) }
        guard !subjects.isEmpty else {
            throw CommandFailure("Say what for: --read, --write, --group, --transaction or --operation.", kind: .usage)
        }
        return subjects.map { subject -> AccessControlEntry in
            let name = subject.resource == .user && subject.name != "*" ? Self.principal(subject.name) : subject.name
            let isPrefix = name.count > 1 && name.hasSuffix("*")
            return AccessControlEntry(
                permission, Self.principal(user), host: host ?? "*", to: subject.operation, on: subject.resource,
                isPrefix ? .prefixed : .literal, named: isPrefix ? String(name.dropLast()) : name)
        }
    }

    private typealias Subject = (operation: AclOperation?, resource: ResourceType, name: String)

    private static func subject(_ text: String) throws(CommandFailure) -> Subject {
        let parts = text.split(separator: ":", maxSplits: 2).map(String.init)
        let names = AclOperation.allCases.map(\.words)
        guard parts.count >= 2, parts[0] == "all" || names.contains(parts[0]),
            let resource = ResourceType.allCases.first(where: { $0.words == parts[1] }),
            parts.count == 3 || resource == .cluster
        else {
            throw CommandFailure(
                "'\(text)' is not of the form operation:resource:name.", kind: .usage,
                advice: "Operations are all, \(names.joined(separator: ", ")); resources "
                    + ResourceType.allCases.map(\.words).joined(separator: ", ") + ".")
        }
        let operation = AclOperation.allCases.first { $0.words == parts[0] }
        return (operation, resource, parts.count == 3 ? parts[2] : "kafka-cluster")
    }

    /// Makes the rules, and says them.
    func create(_ permission: AccessControlEntry.Permission, _ connection: ConnectionOptions) async throws {
        let entries = try entries(permission)
        try checkHost()
        for entry in entries where entry.resource == .topic && entry.name != "*" {
            guard entry.name.contains(where: "*?, ".contains) else { continue }
            throw CommandFailure(
                "'\(entry.name)' would match no topic.", kind: .usage,
                advice: "Repeat the option for each topic. A star counts only at the end.")
        }
        try await connection.withAdmin { admin in
            try await admin.createAcls(entries)
            for entry in entries { Output.note(AclReport.sentence(entry)) }
            Self.noteMeaning(of: user)
        }
    }

    /// Says so if a name does not mean what it seems to.
    static func noteMeaning(of user: String) {
        if !principal(user).hasPrefix("User:") {
            Output.note("That is a principal of its own type. The user of that name is 'User:\(user)'.")
        } else if user.contains("*"), principal(user) != "User:*" {
            Output.note("That is one user with a star in the name: only '*' alone stands for others.")
        }
    }

    /// `alice` is `User:alice`.
    static func principal(_ user: String) -> String { user.contains(":") ? user : "User:\(user)" }
}

extension AclOperation {
    /// As users write it: `alter-configs`.
    var words: String { "\(self)".map { $0.isUppercase ? "-" + $0.lowercased() : String($0) }.joined() }
}

extension ResourceType {
    /// As users write it.
    var words: String {
        switch self {
        case .topic: "topic"
        case .group: "group"
        case .cluster: "cluster"
        case .transactionalID: "transaction"
        case .delegationToken: "token"
        case .user: "user"
        }
    }
}
