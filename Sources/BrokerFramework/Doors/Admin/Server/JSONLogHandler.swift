internal import BrokerPrimitives
internal import BrokerWorld
internal import Logging

/// Writes log lines as one JSON object each.
struct JSONLogHandler: LogHandler {
    var logLevel: Logger.Level = .info
    var metadata: Logger.Metadata = [:]
    let label: String
    let stream: LogStream

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        let line: JSONValue = [
            "time": World.system.wallTime(), "level": event.level.rawValue, "logger": label,
            "message": "\(event.message)",
        ]
        let rest = metadata.merging(event.metadata ?? [:]) { $1 }.sorted { $0.key < $1.key }
        stream.write("\(line.merged(JSONValue(members: rest.map { ($0, "\($1)") })))\n")
    }
}
