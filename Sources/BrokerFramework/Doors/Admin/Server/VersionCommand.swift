import ArgumentParser
import BrokerPluginAPI
import BrokerPrimitives
import BrokerRuntime

/// `broker version`: what this executable is made of.
struct VersionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "version", abstract: "Show the version and the plug-ins that are compiled in.",
        discussion: """
            EXAMPLES
              broker version
              broker version --output json | jq -r '.plugins.codec[]'
            """)

    @Option var output: OutputFormat = .text

    func run() async throws {
        let kinds = PluginKind.allCases.map { ($0, AdminPlugins.current.all($0).map(\.name)) }
        let kafka = "Kafka \(BrokerRelease.kafkaVersion)"
        let plugins = JSONValue(members: kinds.map { ($0.rawValue, $1) })
        let json: JSONValue = [
            "version": BrokerRelease.version, "protocol": kafka, "swift": Self.swift, "plugins": plugins,
        ]
        output.write(json: [json]) { out in
            out.line("broker \(BrokerRelease.version), speaks \(kafka)")
            out.line("Swift \(Self.swift)")
            for (kind, names) in kinds { out.line("\(kind.rawValue): " + names.joined(separator: ", ")) }
        }
    }

    /// The compiler's version; it does not tell more than can be compared with.
    #if compiler(>=6.4)
        private static let swift = "6.4 or later"
    #elseif compiler(>=6.3)
        private static let swift = "6.3"
    #else
        private static let swift = "6.2"
    #endif
}
