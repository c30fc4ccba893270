import ArgumentParser
import BrokerMetadata
import BrokerPrimitives
import BrokerRuntime

/// `broker format`: makes a directory ready to be a broker's.
struct FormatCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "format", abstract: "Make a data directory ready for a broker.",
        discussion: """
            Writes whose directory it is (meta.properties) and what the cluster's metadata begins with. \
            'broker start' does this by itself for an empty directory; format first for a cluster of several \
            nodes, for its first users, or to choose its id.

            EXAMPLES
              broker format --data /var/lib/broker
              broker format server.properties --cluster-id xQ7y_pV-SBuHvcs-P0wOiQ
              broker format server.properties --add-scram 'SCRAM-SHA-512=[name=admin,password=secret]'
            """)

    @Argument(help: "A file in Kafka's server.properties format.", completion: .file(extensions: ["properties"]))
    var properties: String?

    @Option(help: "The directory to format; Kafka's log.dirs.", completion: .directory)
    var data: String?

    @Option(help: "The cluster's id, any text. If not given, that of the variable CLUSTER_ID, or a random one.")
    var clusterID: String?

    @Flag(name: .shortAndLong, help: "The node is the first controller of a new cluster, which others can join.")
    var standalone = false

    @Flag(
        name: [.long, .customShort("N")],
        help: "The node joins a cluster: the controllers of controller.quorum.bootstrap.servers tell it the rest.")
    var noInitialControllers = false

    @Option(
        name: [.long, .customShort("I")],
        help: ArgumentHelp(
            "All controllers of a new cluster, the same on each of them. Not for a disk that takes the place of a lost one.",
            valueName: "id@host:port:directory,…"))
    var initialControllers: String?

    @Option(
        help: ArgumentHelp(
            "A first user of a new cluster; may be repeated. There can also be iterations=, and salt= with saltedpassword= in base64 in place of the password.",
            valueName: "SCRAM-SHA-512=[name=…,password=…]"))
    var addScram: [String] = []

    @Flag(help: "Succeed without a change if the directory is formatted already.")
    var ignoreFormatted = false

    @Option(help: "The form of the answer.")
    var output = OutputFormat.text

    func validate() throws {
        if [standalone, noInitialControllers, initialControllers != nil].count(where: \.self) > 1 {
            throw ValidationError(
                "A node is the first of its cluster, one of the first, or joins one: --standalone, --initial-controllers or --no-initial-controllers."
            )
        }
    }

    func run() async throws {
        let config = try ServerConfiguration.read(file: properties, data: data, port: nil)
        let path = config.logDirectories[0]
        let outcome = try BrokerFormatter.format(
            config: config, plugins: try BrokerPlugins(config),
            clusterID: clusterID ?? ServerConfiguration.clusterID,
            ignoresFormatted: ignoreFormatted,
            isFirst: standalone ? true : noInitialControllers ? false : nil,
            initialControllers: initialControllers, users: try addScram.map { try FirstUser.parse($0) })
        let verb = outcome.isNew ? "Formatted \(path)" : "\(path) is formatted already,"
        let value: JSONValue = [
            "directory": path, "clusterId": outcome.clusterID, "nodeId": outcome.nodeID, "formatted": outcome.isNew,
        ]
        output.line("\(verb) for node \(outcome.nodeID) of cluster \(outcome.clusterID).", json: value)
    }
}
