import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives
internal import BrokerWorld

/// `topics delete-records`.
struct DeleteRecordsCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete-records", abstract: "Delete the oldest records of a topic, up to a place.",
        discussion: """
            This cannot be undone. Everything before the place goes, in each partition; the topic and its configuration stay. \
            A time stands for the first record that is as young: those without a timestamp count as older. \
            -10 keeps ten offsets, which are fewer records where transactions or compaction have left gaps.

            EXAMPLES
              broker topics delete-records orders --before 42
              broker topics delete-records orders:0,3 --before @-7d
              broker topics delete-records orders --before end       # all there is
            """)

    @Argument(help: TopicSelection.help("A topic, or some of its partitions."))
    var topic: TopicSelection
    @Option(
        parsing: .unconditional,
        help: ArgumentHelp("The first record to stay, as 'consume --from' takes it.", valueName: "place"))
    var before: ConsumePlace
    @OptionGroup var connection: ConnectionOptions

    func validate() throws { _ = try place() }

    private func place() throws -> StartPosition {
        guard case .start(let place) = before else {
            throw ValidationError("--before is an offset, 'end', or a time: 42, end, -10, @2026-03-01, @-7d.")
        }
        if case .timestamp(let time) = place, time > World.system.wallTime() + 86_400_000 {
            throw ValidationError(
                "That time is more than a day ahead; numbers are milliseconds. 'end' deletes all records.")
        }
        return place
    }

    func run() async throws {
        let place = try place()
        try await connection.withAdmin(topics: [topic.topic]) { admin in
            let partitions = try await admin.partitions(topic.partitions, of: topic.topic)
            let bounds = PartitionBounds(partitions: partitions, admin: admin)
            let starts = try await admin.deleteRecords(before: try await bounds.offsets(of: place))
            for (partition, start) in starts.sorted(by: { $0.key < $1.key }) {
                let json = partition.json.merged(["startOffset": start])
                output.line("\(partition) begins at offset \(start) now.", json: json)
            }
        }
    }
}
