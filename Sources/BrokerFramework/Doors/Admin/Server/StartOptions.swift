import ArgumentParser
import Logging

/// What a broker is started with.
struct StartOptions: ParsableArguments {
    @Argument(help: "A file in Kafka's server.properties format.", completion: .file(extensions: ["properties"]))
    var properties: String?

    @Option(help: "The directory of the data; Kafka's log.dirs.", completion: .directory)
    var data: String?

    @Option(help: "The port to listen on; 0 takes a free one.")
    var port: Int?

    @Option(
        help: ArgumentHelp(
            "Where to serve /metrics, /livez, /readyz and /startupz, or 'off'; http.listener. Not set, 127.0.0.1:9644, or a free port where that is taken.",
            valueName: "host:port"))
    var http: String?

    @Option(name: .customLong("override"), help: ArgumentHelp("Set a config. May be repeated.", valueName: "key=value"))
    var overrides: [KeyValue] = []

    @Flag(help: "Keep everything in memory; nothing is left when the broker ends.")
    var ephemeral = false

    @Flag(help: "Refuse to start on a directory that was not formatted with 'broker format'.")
    var noFormat = false

    @Option(help: "The form of the logs.")
    var logFormat = OutputFormat.text

    @Option(help: "What to log: trace, debug, info, notice, warning, error or critical.", transform: level)
    var logLevel = Logger.Level.info

    mutating func validate() throws { try Self.check(port: port) }

    static func check(port: Int?) throws {
        if let port, !(0...65535).contains(port) { throw ValidationError("--port must be from 0 to 65535.") }
    }

    static func level(named name: String) throws -> Logger.Level {
        if let level = Logger.Level(rawValue: name) { return level }
        throw ValidationError("'\(name)' is no log level; try info, or debug for more.")
    }
}
