import ArgumentParser
import BrokerPluginAPI
import BrokerPrimitives

/// `plugins list`.
struct ListPluginsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the plug-ins.",
        discussion: """
            Of each kind the first is what is used where nothing is configured; of interceptors and topic policies, of \
            which there can be several, none is. Cleanup policies and group assignors keep Kafka's defaults.

            EXAMPLES
              broker plugins list
              broker plugins list --output json | jq -r 'select(.kind == "partitioner").name'
            """,
        aliases: ["ls"])

    @Option var output: OutputFormat = .text

    func run() async throws {
        let all = AdminPlugins.current.registrations.sorted { $0.kind < $1.kind }
        output.list(
            all, ["KIND", "NAME", "OPTIONS", "WHAT IT DOES"],
            row: { [$0.kind.rawValue, $0.name, "\($0.definitions.count)", $0.summary] }, json: \.json)
    }
}

extension PluginRegistration {
    var json: JSONValue {
        [
            "kind": kind.rawValue, "name": name, "summary": summary, "type": typeName,
            "options": definitions.objects { definition in
                [
                    "key": definition.name, "type": "\(definition.type)", "expected": definition.expected,
                    "default": definition.toldStandard, "secret": definition.type == .password,
                    "readOnly": definition.isReadOnly, "formerNames": definition.formerNames,
                    "documentation": definition.documentation, "words": definition.examples,
                ]
            },
        ]
    }
}

extension ConfigDefinition {
    /// What a value must be, to follow "it must be".
    var expected: String { expectation ?? type.name }

    /// The default as people are told it; of a secret only whether there is one.
    var toldStandard: String? { type == .password ? standard.flatMap { $0.isEmpty ? "" : "(secret)" } : standard }
}
