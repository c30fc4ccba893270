import BrokerCLibrary
internal import BrokerClient
internal import BrokerMetadata
internal import BrokerPrimitives
internal import BrokerRuntime
internal import Logging

/// The broker of `broker dev`. It runs until its task is cancelled, or whoever started the process has ended.
struct DevBroker {
    /// Where Kafka's defaults are for clusters that stay.
    static let defaults = [
        "auto.create.topics.enable": "true", "group.initial.rebalance.delay.ms": "0",
        "offsets.topic.num.partitions": "1",
        "offsets.topic.replication.factor": "1",
    ]

    /// How many brokers there are.
    let nodes: Int
    /// Where the first one listens; others take free ports.
    let address: String
    /// Nil for a broker that lets everybody in.
    let security: DevSecurity?
    /// Makes a configuration that has these settings, too.
    let configure: @Sendable ([String: String]) throws -> (BrokerConfig, BrokerPlugins)
    let topics: DevTopics
    let readyFile: String?
    /// The kernel could send a signal at its end, but sends it when the thread that started us ends, which may be long before.
    let parent: pid_t?
    let logger: Logger

    func run() async throws {
        let brokers = try await start()
        let broker = brokers[0]
        do {
            try await seed(broker)
            let ready = ReadyLine(
                broker, others: Array(brokers.dropFirst()), topics: topics.topics.map(\.name), security: security)
            if let readyFile { try TextFile.write(ready.value.description + "\n", to: readyFile) }
            ready.print()
            hint(broker)
        } catch {
            await stop(brokers)
            throw error
        }
        while !Task.isCancelled, parent == nil || parent == getppid() { try? await Task.sleep(for: .milliseconds(200)) }
        if let readyFile { unlink(readyFile) }
        await stop(brokers)
    }

    private func start() async throws -> [Broker] {
        guard nodes > 1 else {
            let (config, plugins) = try configure(["listeners": "PLAINTEXT://\(address)"])
            return [
                try await Broker.start(
                    config: config, plugins: plugins, isEphemeral: true, formatsEmptyDirectories: true, logger: logger)
            ]
        }
        let host = address.prefix(upTo: address.lastIndex(of: ":") ?? address.endIndex)
        return try await LocalCluster.start(
            nodes, clients: { $0 == 1 ? address : "\(host):0" }, logger: logger, configure: configure)
    }

    /// All at once: nobody needs a leader any more. In tasks that are not cancelled.
    private func stop(_ brokers: [Broker]) async {
        for stopping in brokers.map({ broker in Task { await broker.stop() } }) { await stopping.value }
    }

    private func seed(_ broker: Broker) async throws {
        guard !topics.topics.isEmpty, let listener = broker.listeners.first else { return }
        let address = BrokerAddress(host: ReadyLine.reachable(listener), port: listener.port)
        try await topics.create(at: address, try security?.login(of: "admin") ?? ClientSecurity())
    }

    /// What to do now, for people.
    private func hint(_ broker: Broker) {
        guard Terminal.showsProgress, let listener = broker.listeners.first else { return }
        Output.note(
            """
            Ready on \(listener.host):\(listener.port). Everything is in memory; Control-C ends it. In another terminal:
              export BROKER_BOOTSTRAP=\(ReadyLine.reachable(listener)):\(listener.port)
            """)
        if let security {
            Output.note(
                """
                  export BROKER_COMMAND_CONFIG=\(security.clientFile(of: "admin"))
                  broker acls allow user --read '*' --group '*'
                \(security.clientFile(of: "user")) has what the user logs in with.
                """)
        }
        Output.note("  broker topics list")
    }
}
