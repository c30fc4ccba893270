import ArgumentParser
import BrokerPluginAPI
import BrokerPluginTesting
import BrokerPrimitives

/// `plugins check`.
struct CheckPluginsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Hold the plug-ins to what their kinds promise.",
        discussion: """
            Sits the exam of each plug-in's kind in this process, without a broker and without touching data, with the \
            options that -c gives and the defaults of the others. The exit code is 1 if a promise is broken. One that \
            cannot be made without options is left out, unless it is named. Of one that is named, each promise is shown.

            EXAMPLES
              broker plugins check
              broker plugins check vip -c partitioner.vip.keys=acme,globex
              broker plugins check --kind partitioner --claim spreads
              broker plugins check rules-file -c authorizer.rules-file.path=new-rules.txt
            """)

    /// What a plug-in may claim beyond its kind's promises.
    enum Claim: String, ExpressibleByArgument, CaseIterable {
        case keysStay = "keys-stay"
        case spreads
        case detectsTruncation = "detects-truncation"
        case detectsCorruption = "detects-corruption"
        case nothing

        static let ofPartitioners: [Claim: PartitionerExam.Claims] = [.keysStay: .keysStay, .spreads: .spreads]
        static let ofCodecs: [Claim: CodecExam.Claims] = [
            .detectsTruncation: .detectsTruncation, .detectsCorruption: .detectsCorruption,
        ]
    }

    @Argument(
        help: "The plug-in's name; all if left out.",
        completion: .custom { _, _, _ in AdminPlugins.current.registrations.map(\.name) })
    var name: String?
    @Option(
        help: "Only plug-ins of this kind.",
        completion: .custom { _, _, _ in Set(AdminPlugins.current.registrations.map(\.kind.rawValue)).sorted() })
    var kind: String?
    @Option(
        name: [.customShort("c"), .long],
        help: ArgumentHelp("An option to examine them with. May be repeated.", valueName: "key=value"),
        completion: .custom(Candidates.pluginOptions))
    var config: [KeyValue] = []
    @Option(
        help:
            "What they must do beyond their kind's promises: partitioners keys-stay, spreads; codecs detects-truncation, detects-corruption; or nothing. May be repeated; if left out, keys must stay where a partitioner says they belong, and a codec must notice what its format can."
    )
    var claim: [Claim] = []
    @Flag(name: [.short, .long], help: "Show each promise, kept or broken.")
    var verbose = false
    @Option(help: "How to answer: text, or json with a line for each plug-in.")
    var output: OutputFormat = .text

    func run() async throws {
        let chosen = try chosen()
        let values = try values(for: chosen)
        var failureCount = 0
        for plugin in chosen {
            let result = await result(of: plugin, values)
            if !result.violations.isEmpty { failureCount += 1 }
            // An exam may take seconds: whoever waits sees what is known.
            output.write(json: [Self.json(result, of: plugin)]) { write(result, of: plugin, to: &$0) }
        }
        if failureCount > 0 { throw ExitCode.failure }
    }

    private func chosen() throws(CommandFailure) -> [PluginRegistration] {
        let all = AdminPlugins.current.registrations
        if let kind, !all.contains(where: { $0.kind.rawValue == kind }) {
            let kinds = Set(all.map(\.kind.rawValue)).sorted()
            throw CommandFailure(
                "There is no plug-in of a kind '\(kind)'.", kind: .notFound,
                advice: EditDistance.nearest(to: kind, among: kinds).map { "Did you mean '\($0)'?" }
                    ?? "There are: \(kinds.joined(separator: ", ")).")
        }
        return try AdminPlugins.find(name, kind: kind).sorted { $0.kind < $1.kind }
    }

    /// The values of -c, each of which must be an option of a plug-in that is examined.
    private func values(for plugins: [PluginRegistration]) throws(CommandFailure) -> [String: String] {
        let schema = ConfigSchema(plugins.flatMap(\.definitions))
        for setting in config { try setting.check(against: schema) }
        return config.byName
    }

    private func result(of plugin: PluginRegistration, _ values: [String: String]) async -> ExamResult {
        if name == nil, let problem = plugin.problem({ values[$0] }) { return ExamResult(omission: problem) }
        return await PluginExamination(
            registration: plugin, claims: claims(Claim.ofPartitioners), codecClaims: claims(Claim.ofCodecs)
        ) { values[$0] }.result
    }

    /// Those of one kind; nil where nothing is said about the kind.
    private func claims<Claims: OptionSet>(_ ofKind: [Claim: Claims]) -> Claims? {
        let claimed: [Claims] = claim.compactMap { ofKind[$0] }
        guard !claimed.isEmpty || claim.contains(.nothing) else { return nil }
        return claimed.reduce(into: Claims()) { $0.formUnion($1) }
    }

    private func write(_ result: ExamResult, of plugin: PluginRegistration, to out: inout Output) {
        let title = "\(plugin.kind.words) \(plugin.name)"
        if let omission = result.omission { return out.line("skipped  \(title): \(omission)") }
        let counts = "\(result.kept.count) promises kept, \(result.violations.count) broken"
        out.line(
            result.violations.isEmpty ? "ok       \(title): \(counts)" : Style.heading("FAILED   \(title): \(counts)"))
        if verbose || name != nil { for promise in result.kept { out.line("         kept: \(promise)") } }
        for violation in result.violations {
            out.line("         broken: \(violation.promise)")
            out.line("                 \(violation.observation)")
        }
    }

    static func json(_ result: ExamResult, of plugin: PluginRegistration) -> JSONValue {
        let word = result.omission != nil ? "skipped" : result.violations.isEmpty ? "passed" : "failed"
        return [
            "kind": plugin.kind.rawValue, "name": plugin.name, "result": word, "kept": result.kept,
            "violations": result.violations.objects { ["promise": $0.promise, "observation": $0.observation] },
            "reason": result.omission,
        ]
    }
}
