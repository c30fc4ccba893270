import BrokerCLibrary
import ArgumentParser
import BrokerRuntime
import BrokerWorld
import Logging
import UnixSignals

/// `broker dev`: a broker for a while, for development and for tests in any language.
struct DevCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dev", abstract: "Run a throw-away broker for development and tests.",
        discussion: """
            The broker keeps everything in memory, takes a free port of this machine, creates topics when they are \
            first used, and lets groups rebalance at once. It ends with Control-C, with SIGTERM, or with the \
            process that started it, so that a test run leaves nothing behind.

            When it is ready, its topics and records included, it prints one line of JSON to standard output; \
            bootstrapServers in it is what clients need. --ready-file puts the same line into a file, which \
            appears at once and whole.

            TOPICS
            --topics names a file with a JSON list. Only the name is needed; records are objects as 'broker \
            produce --input json' takes them, or the name of a file with one on each line, next to the list:

              [
                {"name": "orders", "partitions": 3, "configs": {"retention.ms": "60000"}},
                {"name": "users", "records": [{"key": "1", "value": "Ada"}]},
                {"name": "clicks", "records": "clicks.jsonl"}
              ]

            EXAMPLES
              broker dev
              broker dev --port 9092 --topics topics.json
              broker dev --ready-file /tmp/broker.json --output json
              broker dev --override auto.create.topics.enable=false
              broker dev --nodes 3
              broker dev --secure
            """)

    @Option(help: "The port to listen on; 0 takes a free one.")
    var port = 0

    @Option(help: "The address to listen on; 0.0.0.0 for other machines and containers.")
    var host = "127.0.0.1"

    @Option(help: "A JSON file of topics to begin with.", completion: .file(extensions: ["json"]))
    var topics: String?

    @Option(help: "A file for the line that is printed when the broker is ready.", completion: .file())
    var readyFile: String?

    @Option(name: .customLong("override"), help: ArgumentHelp("Set a config. May be repeated.", valueName: "key=value"))
    var overrides: [KeyValue] = []

    @Option(help: "How many brokers: a cluster of 3, for example, in this one process.")
    var nodes = 1

    @Flag(
        help:
            "With TLS, logins and ACLs: keys and two users are made for this run, with a file of client settings for each."
    )
    var secure = false

    @Flag(help: "Run on when the process that started the broker ends.")
    var outliveParent = false

    @Option(help: "json for logs and errors in JSON, too.")
    var output = OutputFormat.text

    @Option(help: "What to log: trace, debug, info, notice, warning, error or critical.", transform: StartOptions.level)
    var logLevel = Logger.Level.warning

    mutating func validate() throws {
        try StartOptions.check(port: port)
        guard (1...9).contains(nodes) else { throw ValidationError("--nodes must be from 1 to 9.") }
    }

    func run() async throws {
        let logger = output.logger(level: logLevel)
        Machine.raiseOpenFileLimit()
        // A process that is gone before we look has been replaced by another already.
        let parent = outliveParent ? nil : getppid()
        let topics = try topics.map { try DevTopics(file: $0) } ?? DevTopics()
        let security = secure ? try DevSecurity(host: host) : nil
        defer { security?.remove() }
        let broker = DevBroker(
            nodes: nodes, address: "\(host):\(port)", security: security,
            configure: { [overrides] settings in
                let settings = security?.protecting(settings) ?? settings
                // An address can be only one node's.
                let overrides = overrides.filter { settings["http.listener"] != "off" || $0.name != "http.listener" }
                let all = DevBroker.defaults.merging(settings) { $1 }.merging(overrides.byName) { $1 }
                let config = try ServerConfiguration.read(
                    file: nil, data: "(memory)", port: nil, overrides: all, isEphemeral: true)
                return (config, try BrokerPlugins(config, logger: logger))
            }, topics: topics, readyFile: readyFile, parent: parent, logger: logger)
        _ = try await untilSignal([.sigterm, .sigint], broker.run) { Machine.end() }
    }
}
