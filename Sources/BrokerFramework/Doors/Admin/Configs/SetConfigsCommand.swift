import ArgumentParser
import BrokerClient
import BrokerMetadata
import BrokerPluginAPI
import BrokerPrimitives

/// `configs set`.
struct SetConfigsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Set configuration values.",
        discussion: """
            All values are set, or none. Times and sizes may have units: 90m, 7d, 512MiB. \
            A += adds to a list and a -= takes from it.

            EXAMPLES
              broker configs set --topic orders retention.ms=7d max.message.bytes=2MiB
              broker configs set --topic orders cleanup.policy+=compact
              broker configs set --all-brokers log.retention.ms=12h
              broker configs set --topic orders retention.ms=7d --dry-run
            """)

    @Argument(help: ArgumentHelp("The values.", valueName: "key=value"), completion: .custom(Candidates.settings))
    var settings: [ConfigSetting]
    @OptionGroup var options: ConfigChangeOptions

    func validate() throws {
        let keys = settings.map { $0.change.key }
        if let twice = keys.first(where: { key in keys.count { $0 == key } > 1 }) {
            throw ValidationError("'\(twice)' is set more than once.")
        }
    }

    func run() async throws {
        let changes = Dictionary(settings.map(\.change), uniquingKeysWith: { $1 })
        try await options.alter(changes, settings.map { ($0.change.key, $0.value) }, verb: "set")
    }
}

extension SetConfigsCommand {
    /// What to write instead of a key and a value that stand apart.
    static func advice(_ arguments: [String]) -> String? {
        guard arguments.count > 2, ["configs", "config"].contains(arguments[0]), arguments[1] == "set" else {
            return nil
        }
        let schemas = AdminPlugins.schemas
        for (key, value) in zip(arguments.dropFirst(2), arguments.dropFirst(3))
        where !value.hasPrefix("-") && !value.contains("=") {
            if schemas.topic[key] != nil || schemas.broker[key] != nil { return "Write '\(key)=\(value)'." }
        }
        return nil
    }
}

/// `configs unset`.
struct UnsetConfigsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "unset", abstract: "Let configuration values go back to their defaults.",
        discussion: """
            EXAMPLES
              broker configs unset --topic orders retention.ms
              broker configs unset --all-brokers log.retention.ms
            """,
        aliases: ["delete"])

    @Argument(help: "The keys.", completion: .custom(Candidates.keys))
    var keys: [String]
    @OptionGroup var options: ConfigChangeOptions

    func run() async throws {
        let changes = Dictionary(keys.map { ($0, ConfigChange.delete) }, uniquingKeysWith: { $1 })
        try await options.alter(changes, keys.map { ($0, nil) }, verb: "unset")
    }
}

/// What `set` and `unset` take.
struct ConfigChangeOptions: ParsableArguments {
    @OptionGroup(title: "Whose") var target: ConfigTarget
    @Flag(help: "Only find out whether it could be done.")
    var dryRun = false
    @OptionGroup var connection: ConnectionOptions

    /// Makes the changes, and says so.
    ///
    /// - Parameter written: the same as the user has written them, for advice.
    func alter(_ changes: [String: ConfigChange], _ written: [(key: String, value: String?)], verb: String) async throws
    {
        try await connection.withAdmin(topics: target.topics) { admin in
            if let broker = target.broker { try await admin.cluster.check([broker]) }
            do throws(ClientError) {
                try await admin.checkSpelling(of: written.filter { $0.value == nil }.map(\.key), target.resource)
                try await admin.alterConfigs(target.resource, changes, validateOnly: dryRun)
            } catch {
                guard error.server == .invalidConfig else { throw error }
                throw ConfigAdvice.failure(error, written, ofTopic: target.topic != nil, servers: connection.servers)
            }
        }
        let keys = changes.keys.sorted()
        connection.output.line(
            "\(target.title): \(keys.joined(separator: ", ")) \(dryRun ? "could be \(verb)" : verb).",
            json: ["resource": target.json, verb: keys, "changed": !dryRun])
    }
}

extension ConfigSetting {
    /// `key+=item` and `key-=item` change a list.
    fileprivate var change: (key: String, change: ConfigChange) {
        if key.hasSuffix("+") { return (String(key.dropLast()), .append(value)) }
        if key.hasSuffix("-") { return (String(key.dropLast()), .subtract(value)) }
        return (key, .set(value))
    }
}
