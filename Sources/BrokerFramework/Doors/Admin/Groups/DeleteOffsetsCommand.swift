import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives

/// `groups delete-offsets`.
struct DeleteOffsetsCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete-offsets", abstract: "Forget what a group has committed for topics.",
        discussion: """
            For topics the group does not read any more, whose lag would grow for ever. Members \
            must not subscribe to them.

            EXAMPLES
              broker groups delete-offsets billing --topic old-orders
              broker groups delete-offsets billing --topic orders:0,3
            """)

    @Argument(help: "The group's name.", completion: .custom(Candidates.groups))
    var group: String
    @Option(name: [.short, .long], help: TopicSelection.help("A topic, or some of its partitions; may be repeated."))
    var topic: [TopicSelection]
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        let committed = try await admin.listGroupOffsets(group).keys
        // The topic may be gone, which is a reason to forget it.
        let partitions = committed.filter { partition in
            topic.contains {
                $0.topic == partition.topic
                    && ($0.partitions.isEmpty || $0.partitions.contains(partition.partition))
            }
        }.sorted()
        guard !partitions.isEmpty else {
            // Says so if there is no such group.
            if committed.isEmpty { _ = try await admin.describeGroup(group, connection) }
            throw CommandFailure(
                "Group '\(group)' has committed nothing there.", kind: .notFound,
                advice: "See what it has with 'broker groups describe'.")
        }
        let results = try await admin.deleteGroupOffsets(group, of: partitions)
        var report = ChangeReport("deleted", connection)
        // Members subscribe to a topic, not to its partitions.
        var refusedTopics: Set<String> = []
        for partition in partitions {
            if case .failure(let error)? = results[partition] {
                let isNews =
                    error.server != .groupSubscribedToTopic || refusedTopics.insert(partition.topic).inserted
                let failure = await admin.failure(error, ofGroup: group, topic: partition.topic, connection)
                report.add(partition.json, failed: failure, isTold: isNews)
            } else {
                report.add(partition.json, isDone: true, "Forgot the offset of \(partition).")
            }
        }
        try report.finish()
    }
}
