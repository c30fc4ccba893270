internal import BrokerCLibrary
internal import BrokerMetadata
internal import BrokerPluginAPI
internal import BrokerPrimitives

/// Joins a broker's configuration from file, environment and command line.
enum ServerConfiguration {
    /// - Parameter isEphemeral: whether everything is kept in memory, whatever the sources say.
    static func read(
        file: String?, data: String?, port: Int?, http: String? = nil, overrides: [String: String] = [:],
        isEphemeral: Bool = false
    ) throws -> BrokerConfig {
        var layers = try Self.layers(file: file, data: data, port: port, http: http, overrides: overrides)
        // So that topics and admin clients are told the truth.
        if isEphemeral, AdminPlugins.current[.storage, "memory"] != nil { layers.append(["storage": "memory"]) }
        return try BrokerConfig(layers: layers, plugins: AdminPlugins.current)
    }

    /// The sources, the later ones over the earlier ones; not judged.
    static func layers(
        file: String?, data: String?, port: Int?, http: String?, overrides: [String: String] = [:]
    ) throws -> [[String: String]] {
        var layers: [[String: String]] = []
        if let file { layers.append(Properties.parse(try TextFile.text(file))) }
        layers.append(environment())
        layers.append(overrides)
        var flags: [String: String] = [:]
        flags["http.listener"] = http
        flags["log.dirs"] = data
        if let port {
            let joined = layers.reduce(into: [:]) { $0.merge($1) { _, new in new } }
            flags["listeners"] = listeners(of: joined, with: port)
        }
        layers.append(flags)
        return layers
    }

    /// The configured listeners, the first of the clients' on another port.
    private static func listeners(of values: [String: String], with port: Int) -> String {
        var listeners = ConfigDefinition.items(of: values["listeners"] ?? "PLAINTEXT://:9092")
        let controllers = ConfigDefinition.items(of: values["controller.listener.names"]?.uppercased() ?? "CONTROLLER")
        let index = listeners.firstIndex { !controllers.contains(Endpoint($0)?.name ?? "") } ?? 0
        // What cannot be read stays for the start to refuse: nothing that is open to all must take its place.
        if var first = listeners.dropFirst(index).first.flatMap({ Endpoint($0) }) {
            first.port = port
            listeners[index] = first.description
        }
        return listeners.joined(separator: ",")
    }

    /// `CLUSTER_ID`, as in Kafka's container images: what a directory is formatted with.
    static var clusterID: String? { Terminal.setting("CLUSTER_ID") }

    /// `KAFKA_LOG_RETENTION_MS` stands for `log.retention.ms`, as in Kafka's container images: `_` for a dot, `__` for
    /// an underscore, `___` for a hyphen. Those write the values into a file, so a backslash means what it means there.
    private static func environment() -> [String: String] {
        let prefix = "KAFKA_"
        // What the scripts around Kafka use is no broker config.
        let foreign: Set<String> = [
            "KAFKA_HOME", "KAFKA_OPTS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_LOG4J_OPTS",
            "KAFKA_JMX_OPTS", "KAFKA_GC_LOG_OPTS", "KAFKA_DEBUG", "KAFKA_VERSION",
        ]
        var values: [String: String] = [:]
        var cursor = environ
        while let entry = cursor.pointee {
            let text = String(cString: entry)
            cursor += 1
            guard text.hasPrefix(prefix), let mark = text.firstIndex(of: "=") else { continue }
            let name = String(text[..<mark])
            // Whoever has users in a JAAS file is told, as of any unknown key, that it has no effect.
            let jaasFile = "java.security.auth.login.config"
            if name == "KAFKA_OPTS", text.contains(jaasFile) { values[jaasFile] = "" }
            guard !foreign.contains(name) else { continue }
            values[key(name.dropFirst(prefix.count))] = Properties.value(text[text.index(after: mark)...])
        }
        return values
    }

    private static func key(_ name: Substring) -> String {
        name.lowercased().replacing("_", with: ".").replacing("...", with: "-").replacing("..", with: "_")
    }
}
