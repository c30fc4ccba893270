import ArgumentParser
import BrokerClient
import BrokerPluginAPI
import BrokerPrimitives

/// `topics alter`.
struct AlterTopicCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "alter", abstract: "Change a topic's configuration, or give it more partitions.",
        discussion: """
            More partitions move the keys of new records to other partitions; records that \
            are there stay where they are.

            EXAMPLES
              broker topics alter orders --config retention.ms=1d
              broker topics alter orders --reset retention.ms
              broker topics alter orders --partitions 12
            """)

    @Argument(help: "The topic's name.", completion: .custom(Candidates.topics))
    var name: String
    @Option(name: [.short, .long], help: "The new number of partitions, larger than the present one.")
    var partitions: Int32?
    @Option(
        name: [.short, .long], help: ArgumentHelp("A configuration to set; may be repeated.", valueName: "key=value"))
    var config: [ConfigSetting] = []
    @Option(
        help: ArgumentHelp("A configuration to go back to its default; may be repeated.", valueName: "key"),
        completion: .custom(Candidates.keys))
    var reset: [String] = []
    @Flag(help: "Only find out whether it could be done.")
    var dryRun = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard partitions != nil || !config.isEmpty || !reset.isEmpty else {
            throw ValidationError("Say what to change: --partitions, --config or --reset.")
        }
        if let both = reset.first(where: { key in config.contains { $0.key == key } }) {
            throw ValidationError("'\(both)' is both set and reset.")
        }
    }

    var topics: [String] { [name] }

    func run(with admin: AdminClient) async throws {
        var changes: [String: ConfigChange] = [:]
        for setting in config { changes[setting.key] = .set(setting.value) }
        for key in reset { changes[key] = .delete }
        try await admin.checkSpelling(of: reset, .topic(name))
        // Or a count that is refused would leave the configs changed, and be tried on a thousand keys.
        if let partitions {
            try await admin.createPartitions(topic: name, total: partitions, validateOnly: true)
        }
        if !changes.isEmpty { try await admin.alterConfigs(.topic(name), changes, validateOnly: dryRun) }
        if let partitions {
            // Who may alter a topic need not be allowed to see its configs.
            try? await tell(of: partitions, admin)
            try await admin.createPartitions(topic: name, total: partitions, validateOnly: dryRun)
        }
        output.line(
            dryRun ? "'\(name)' could be altered like this." : "Altered '\(name)'.",
            json: ["name": name, "altered": !dryRun])
    }

    /// Says what more partitions will do to the order of records with the same key, before it is done.
    private func tell(of partitions: Int32, _ admin: AdminClient) async throws {
        guard output == .text else { return }
        let present = Int32(clamping: try await admin.describeTopic(name).partitions.count)
        guard present < partitions else { return }
        var out = Output()
        let configured = try await ConfiguredPartitioner(of: name, admin.cluster)
        if configured.values["partitioner.mode"] == "route",
            let partitioner = try? configured.instance(from: AdminPlugins.current) as? any ExplainablePartitioner
        {
            let (moved, staying) = PartitionCount.movedKeys(
                from: present, to: partitions, by: partitioner, of: name, known: configured.keysInOptions)
            out.line("New records of \(moved) % of the keys will go to other partitions than before, whoever produces.")
            if !staying.isEmpty { out.line("Those of \(staying.joined(separator: ", ")) stay where they are.") }
        } else {
            let moved = PartitionCount.movedKeys(from: present, to: partitions)
            guard moved > 0 else { return }
            out.line(
                "New records of \(moved) % of the keys go to other partitions than before, where producers choose by a hash."
            )
        }
    }
}
