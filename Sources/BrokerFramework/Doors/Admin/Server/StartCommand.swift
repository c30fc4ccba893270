import ArgumentParser
import BrokerCLibrary
import BrokerMetadata
import BrokerModel
import BrokerRuntime
import BrokerWorld
import Logging
import UnixSignals

/// `broker start`: runs a broker until it is told to end.
struct StartCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "start", abstract: "Start a broker.",
        discussion: """
            Without arguments the broker listens on port 9092 and keeps its data in log.dirs, which is formatted \
            if it is empty. When it is ready it prints one line of JSON to standard output: the node's id, the \
            cluster's id, the listeners with their real ports, where metrics and health are served, and the milliseconds since it was started. Logs go \
            to standard error. SIGINT or SIGTERM shuts it down cleanly; a start that is under way gets 20 s to end.

            Configuration is joined from, the later over the earlier: Kafka's defaults, server.properties, the \
            environment (KAFKA_LOG_RETENTION_MS sets log.retention.ms; write a backslash twice), \
            --override, and the flags.

            EXAMPLES
              broker start
              broker start server.properties
              broker start --data /var/lib/broker --port 9092 --override num.partitions=8
              broker start --ephemeral --port 0
            """)

    @OptionGroup var options: StartOptions

    func run() async throws {
        let ephemeral = options.ephemeral
        let logger = options.logFormat.logger(level: options.logLevel)
        Machine.raiseOpenFileLimit()
        // The main thread's queue takes a descriptor when it begins, and the process ends if there is none: not once clients
        // may have taken them all.
        await MainActor.run {}
        let config = try ServerConfiguration.read(
            file: options.properties, data: ephemeral ? options.data ?? "(memory)" : options.data, port: options.port,
            http: options.http, overrides: options.overrides.byName, isEphemeral: ephemeral)
        if !ephemeral, let directory = config.logDirectories.first { PluginCrashes.record(in: directory) }
        // The first of several is formatted by hand.
        let joins =
            config.list("controller.quorum.voters").isEmpty
            && config.list("controller.quorum.bootstrap.servers").count > 1
        if let clusterID = ServerConfiguration.clusterID, !ephemeral, !options.noFormat {
            _ = try BrokerFormatter.format(
                config: config, plugins: try BrokerPlugins(config), clusterID: clusterID, ignoresFormatted: true,
                isFirst: joins ? false : nil)
        }
        let plugins = try BrokerPlugins(config, logger: logger)
        // A terminal that is closed ends it in order, unless nohup says to go on.
        let hangUp: [UnixSignal] = signal(SIGHUP, SIG_IGN) == nil ? [.sighup] : []
        let ended = try await untilSignal([.sigterm, .sigint] + hangUp) {
            () -> (Broker, String?) in
            let before = ephemeral ? nil : Self.home(config)
            let broker = try await Broker.start(
                config: config, plugins: plugins, isEphemeral: ephemeral, formatsEmptyDirectories: !options.noFormat,
                logger: logger)
            let home = ephemeral ? nil : before ?? Self.home(config)
            ReadyLine(broker).print()
            while !broker.isLost, (try? await Task.sleep(for: .seconds(1))) != nil {
                // Open files would go on taking records that no start finds.
                if home != nil, Self.home(config, or: home) != home {
                    return (
                        broker,
                        "\(config.logDirectories[0]) was removed, moved or unmounted, or mounted over. Start the broker again on the right one."
                    )
                }
            }
            return (broker, broker.whyLost)
        } overdue: {
            // To bring many logs in order may take minutes, and can be begun again as after a crash.
            logger.notice("told to end during the start: the next one goes on with what this one was doing")
            Machine.end()
        }
        guard let (broker, whyLost) = ended else {
            return logger.notice("told to end during the start, which has only waited for others")
        }
        await broker.stop()
        if let whyLost { throw CommandFailure(whyLost) }
    }

    /// The device and inode of the log directory; nil if it has no metadata, `known` if the system cannot tell just now.
    private static func home(_ config: BrokerConfig, or known: String? = nil) -> String? {
        var status = stat()
        guard let directory = config.logDirectories.first else { return nil }
        guard access("\(directory)/\(TopicName.clusterMetadata)-0", F_OK) == 0, stat(directory, &status) == 0 else {
            return errno == ENOENT ? nil : known
        }
        return "\(status.st_dev) \(status.st_ino)"
    }
}
