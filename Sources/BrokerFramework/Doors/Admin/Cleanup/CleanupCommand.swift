import ArgumentParser
import BrokerModel

/// `cleanup`: what cleanup policies do, before they do it.
struct CleanupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cleanup", abstract: "Find out what cleanup policies remove, before or when they do.",
        discussion: """
            A broker cleans by itself, as cleanup.policy and the policies' options say. Try here \
            what others would do, without touching anything.

            EXAMPLES
              broker cleanup plan --topic orders
              broker cleanup plan --topic orders -c cleanup.policy=delete -c retention.ms=1d
              broker cleanup explain --topic orders --partition 0 --offset 4711
              broker cleanup run --topic orders
            """,
        subcommands: [PlanCleanupCommand.self, ExplainCleanupCommand.self, RunCleanupCommand.self])
}

/// The partitions that a command is about.
struct ChosenPartitions: ParsableArguments {
    @Option(name: [.short, .long], help: "The topic.", completion: .custom(Candidates.topics))
    var topic: String
    @Option(
        name: [.short, .long], parsing: .upToNextOption,
        help: ArgumentHelp("Only these partitions; all if left out.", valueName: "number"))
    var partition: [PartitionIndex] = []
}

/// Topic configs to go by in place of those that are set.
struct TriedConfigs: ParsableArguments {
    @Option(
        name: [.customShort("c"), .long],
        help: ArgumentHelp("A topic config to try; may be repeated.", valueName: "key=value"))
    var config: [ConfigSetting] = []

    var values: [String: String] { Dictionary(config.map { ($0.key, $0.value) }) { $1 } }
}
