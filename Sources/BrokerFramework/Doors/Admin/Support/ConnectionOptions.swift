import ArgumentParser
import BrokerClient
import BrokerPluginAPI
import BrokerPrimitives

/// A command that talks to a cluster.
protocol ClientCommand: AsyncParsableCommand {
    var connection: ConnectionOptions { get }
}

extension ClientCommand {
    var output: OutputFormat { connection.output }
}

/// One that does all of its work with an admin client. Others call `withAdmin` themselves.
protocol AdminCommand: ClientCommand {
    /// The topics the command is about; for one that does not exist, those with like names are told.
    var topics: [String] { get }

    func run(with admin: AdminClient) async throws
}

extension AdminCommand {
    var topics: [String] { [] }

    func run() async throws {
        try await connection.withAdmin(topics: topics) { admin in try await run(with: admin) }
    }
}

/// What every command takes that talks to a cluster.
struct ConnectionOptions: ParsableArguments {
    @Option var output: OutputFormat = .text

    @Option(
        name: [.customShort("b"), .customLong("bootstrap-server")],
        help: ArgumentHelp(
            "A broker to begin with, or several separated by commas. Also BROKER_BOOTSTRAP in the environment; localhost:9092 if neither is given.",
            valueName: "host:port"))
    var bootstrapServer: String?

    @Option(
        help: ArgumentHelp(
            "How to log in: a file with the settings of Kafka's clients, such as security.protocol, sasl.jaas.config and ssl.truststore.location. Also BROKER_COMMAND_CONFIG in the environment.",
            valueName: "client.properties"), completion: .file(extensions: ["properties"]))
    var commandConfig: String?

    @Option(
        name: .customLong("timeout"),
        help: ArgumentHelp(
            "How long to go on trying. (default: 30; 120 for what runs for long, as produce and consume do)",
            valueName: "seconds"))
    var givenTimeout: Double?

    @Flag(help: "Wait for a broker that is not there yet, as long as --timeout says.")
    var wait = false

    func validate() throws {
        guard timeout > 0, timeout < 1e9 else { throw ValidationError("--timeout must be more than 0 seconds.") }
        do { _ = try BrokerAddress.list(servers) } catch { throw ValidationError("\(error)") }
    }

    var timeout: Double { givenTimeout ?? 30 }
    var timeoutMilliseconds: Int64 { Int64(timeout * 1000) }

    /// What goes on for long must outlast a request to a machine that has vanished.
    var streamTimeoutMilliseconds: Int64 { Int64((givenTimeout ?? 120) * 1000) }

    /// The option, else the environment, else this machine.
    var servers: String { bootstrapServer ?? Terminal.setting("BROKER_BOOTSTRAP") ?? "localhost:9092" }

    /// Nothing that is only asked for is created.
    var configuration: ClientConfiguration {
        get throws(ClientError) {
            var configuration = try ClientConfiguration(bootstrapServers: servers)
            configuration.clientID = "broker-cli"
            configuration.allowsAutoTopicCreation = false
            configuration.operationTimeoutMilliseconds = timeoutMilliseconds
            configuration.requestTimeoutMilliseconds = min(timeoutMilliseconds, 30_000)
            configuration.connectTimeoutMilliseconds = min(timeoutMilliseconds, 10_000)
            configuration.security = try Self.security(in: commandConfig) ?? ClientSecurity()
            return configuration
        }
    }

    /// As a file says, or the one that the environment names; nil if none is named.
    static func security(in file: String?) throws(ClientError) -> ClientSecurity? {
        guard let path = file ?? Terminal.setting("BROKER_COMMAND_CONFIG") else { return nil }
        let text: String
        do throws(CommandFailure) { text = try TextFile.text(path) } catch {
            throw ClientError(.invalidArgument, error.message)
        }
        return try ClientSecurity(
            Properties.parse(text).mapValues(ConfigDefinition.trimmed), tls: AdminPlugins.tls,
            mechanisms: AdminPlugins.mechanisms)
    }

    /// Does `work` with a client of the cluster, and closes it.
    ///
    /// Unless it is to wait, a broker that nobody listens for is an error at once, not after the timeout.
    ///
    /// - Parameters:
    ///   - topics: the topics the command is about; for one that does not exist, those with like names are told.
    ///   - mayCreate: whether a topic that is asked for and is not there may be created, if the broker does that.
    ///   - isStream: whether the command may rightly go on for long, and tells of its progress itself.
    /// - Throws: what the client throws, as a `CommandFailure` in words that say what to do.
    func withAdmin(
        topics: [String] = [], mayCreate: Bool = false, isStream: Bool = false,
        _ work: (AdminClient) async throws -> Void
    ) async throws {
        do {
            var configuration = try configuration
            configuration.allowsAutoTopicCreation = mayCreate
            if isStream { configuration.operationTimeoutMilliseconds = streamTimeoutMilliseconds }
            let cluster = Cluster(configuration)
            do {
                try await Progress.during(
                    "Waiting for \(servers) …", if: { isStream ? await cluster.metadata.brokers.isEmpty : true }
                ) {
                    try await contact(cluster)
                    try await work(AdminClient(cluster: cluster))
                }
            } catch {
                let failure = await explain(error, topics, cluster)
                await cluster.close()
                throw failure
            }
            await cluster.close()
        } catch let error as ClientError {
            throw CommandFailure(error, servers: servers)
        }
    }

    private func contact(_ cluster: Cluster) async throws(ClientError) {
        try await cluster.retrying(timeoutMilliseconds: wait ? nil : 0) { () async throws(ClientError) in
            _ = try await cluster.anyConnection()
        }
    }

    /// Names the topics that may have been meant, where one is not there.
    private func explain(_ error: any Error, _ topics: [String], _ cluster: Cluster) async -> any Error {
        guard let error = error as? ClientError, error.server == .unknownTopicOrPartition, !topics.isEmpty,
            let known = try? await AdminClient(cluster: cluster).listTopics(includingInternal: true).map(\.name),
            let missing = topics.first(where: { !known.contains($0) })
        else { return error }
        var failure = CommandFailure(error, servers: servers)
        failure.message = "There is no topic '\(missing)'."
        failure.suggest(EditDistance.nearest(to: missing, among: known))
        return failure
    }
}
