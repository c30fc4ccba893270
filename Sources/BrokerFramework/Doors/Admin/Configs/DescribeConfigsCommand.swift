import ArgumentParser
import BrokerClient
import BrokerPluginAPI
import BrokerPrimitives

/// `configs describe`.
struct DescribeConfigsCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "describe", abstract: "Show configuration values, where they come from, and what they mean.",
        discussion: """
            With --verbose each key is shown with its documentation and with every place that \
            has a value for it, the one that holds first.

            EXAMPLES
              broker configs describe --topic orders
              broker configs describe --topic orders --overrides       # only what is set on the topic
              broker configs describe --topic orders retention.ms --verbose
              broker configs describe --broker 1 --output json | jq -r 'select(.readOnly | not).key'
            """,
        aliases: ["get"])

    @Argument(help: "The keys to show; all if left out.", completion: .custom(Candidates.keys))
    var keys: [String] = []
    @OptionGroup(title: "Whose") var target: ConfigTarget
    @Flag(help: "Only what is set on the resource itself.")
    var overrides = false
    @Flag(name: [.short, .long], help: "Also show documentation, type and every place that has a value.")
    var verbose = false
    @OptionGroup var connection: ConnectionOptions

    var topics: [String] { target.topics }

    func run(with admin: AdminClient) async throws {
        if let broker = target.broker { try await admin.cluster.check([broker]) }
        let schema = target.schema
        let keys = keys.map { schema?.currentName(of: $0) ?? $0 }
        let known = try await admin.describeConfigs(target.resource, isDetailed: true)
        try check(keys, known, schema)
        let entries = known.filter {
            (keys.isEmpty || keys.contains($0.name)) && (!overrides || $0.isOverridden)
        }
        output.write(json: entries.map(json)) { out in
            guard !entries.isEmpty else { return Output.note("Nothing is set on \(target.resource).") }
            if verbose { writeLong(entries, to: &out) } else { writeTable(entries, to: &out) }
        }
    }

    /// A key that is asked for must exist. Some of brokers are told only while they are set.
    private func check(_ keys: [String], _ known: [ConfigEntry], _ schema: ConfigSchema?) throws {
        let names = known.map(\.name) + (target.resource.kind == .broker ? schema?.definitions.map(\.name) ?? [] : [])
        guard let wrong = keys.first(where: { !names.contains($0) }) else { return }
        throw CommandFailure(
            "There is no config '\(wrong)' here.", kind: .notFound,
            advice: ConfigAdvice.advice(for: [(wrong, nil)], ofTopic: target.topic != nil)
                ?? EditDistance.nearest(to: wrong, among: names).map { "Did you mean '\($0)'?" })
    }

    private func writeTable(_ entries: [ConfigEntry], to out: inout Output) {
        out.line(target.title)
        out.table(entries, ["KEY", "VALUE", "FROM", "DEFAULT"], indent: 2) { entry in
            [entry.name, text(entry), entry.source, standard(entry).map { text($0, entry.name) }]
        }
    }

    private func writeLong(_ entries: [ConfigEntry], to out: inout Output) {
        for entry in entries {
            out.beginParagraph()
            out.line(Style.heading(entry.name) + " = " + text(entry))
            if let documentation = entry.documentation { out.line("  " + documentation) }
            let type = entry.type.map { "a \($0.name), " } ?? ""
            let fixed = entry.isReadOnly ? "; fixed while the broker runs" : ""
            out.line("  " + type + "from: " + entry.source + fixed)
            if let standard = standard(entry) { out.line("  default: " + text(standard, entry.name)) }
            for level in entry.levels where level.name != entry.name || level.source != entry.source {
                out.line(
                    "  else: \(level.name) = \(level.value.map { text($0, level.name) } ?? "(none)"), \(level.source)")
            }
        }
    }

    private func text(_ entry: ConfigEntry) -> String {
        if entry.isSensitive { return "(secret)" }
        return entry.value.map { text($0, entry.name) } ?? "(none)"
    }

    private func text(_ value: String, _ key: String) -> String {
        if value.isEmpty { return "(empty)" }
        return HumanUnits.meaning(value, of: key).map { "\(value) (\($0))" } ?? value
    }

    /// As the broker tells it; else as this command knows it.
    private func standard(_ entry: ConfigEntry) -> String? {
        entry.isSensitive ? nil : entry.standard ?? target.schema?[entry.name]?.standard
    }

    private func json(_ entry: ConfigEntry) -> JSONValue {
        let json: JSONValue = [
            "resource": target.json, "key": entry.name, "value": entry.value, "from": entry.source,
            "default": standard(entry), "overridden": entry.isOverridden, "readOnly": entry.isReadOnly,
            "sensitive": entry.isSensitive,
        ]
        guard verbose else { return json }
        return json.merged([
            "type": entry.type.map { "\($0)" }, "documentation": entry.documentation,
            "levels": entry.levels.objects { ["key": $0.name, "value": $0.value, "from": $0.source] },
        ])
    }
}
