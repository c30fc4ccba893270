import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives

/// `log-dirs`: what partitions take on the brokers' disks.
struct LogDirsCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "log-dirs", abstract: "Show how much room topics take in the brokers' log directories.",
        discussion: """
            The largest come first. A topic's size is that of its segments on that broker, \
            without indexes.

            EXAMPLES
              broker log-dirs
              broker log-dirs orders --partitions        # --all: the empty ones, too
              broker log-dirs --broker 1 --output json | jq '.topics[] | {name, bytes}'
            """)

    @Argument(help: "The topics to show; all if left out.", completion: .custom(Candidates.topics))
    var topics: [String] = []
    @Option(
        help: ArgumentHelp("A broker to ask; may be repeated. All if left out.", valueName: "id"),
        completion: .custom(Candidates.brokers))
    var broker: [Int32] = []
    @Flag(name: [.short, .long], help: "Show each partition.")
    var partitions = false
    @Flag(help: "With --partitions, show the empty ones, too.")
    var all = false
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        let brokers = broker.isEmpty ? nil : Set(broker).sorted()
        if let brokers { try await admin.cluster.check(brokers) }
        let directories = try await admin.describeLogDirectories(of: brokers, topics: topics.isEmpty ? nil : topics)
        output.write(json: directories.map(json)) { out in
            for directory in directories { write(directory, to: &out) }
        }
    }

    /// The topics of a directory, the largest first.
    private func bySize(
        _ directory: LogDirectoryDescription
    ) -> [(name: String, bytes: Int64, replicas: [LogDirectoryDescription.Replica])] {
        Dictionary(grouping: directory.replicas, by: \.partition.topic)
            .map { ($0.key, $0.value.reduce(0) { $0 &+ $1.byteCount }, $0.value) }
            .sorted { ($1.1, $0.0) < ($0.1, $1.0) }
    }

    private func write(_ directory: LogDirectoryDescription, to out: inout Output) {
        var line = "Broker \(directory.broker), \(directory.path)"
        if let failure = directory.failure { line += ": \(failure)" }
        if let total = directory.totalByteCount, let usable = directory.usableByteCount {
            line += ", \(HumanUnits.size(usable)) free of \(HumanUnits.size(total))"
        }
        out.beginParagraph()
        out.line(line)
        guard !directory.replicas.isEmpty else { return }
        guard !partitions else { return writePartitions(directory.replicas, to: &out) }
        out.table(bySize(directory), ["TOPIC", "PARTITIONS", "SIZE"], indent: 2) { topic in
            [topic.name, "\(topic.replicas.count)", HumanUnits.size(topic.bytes)]
        }
    }

    /// The largest first; of empty ones only their number, unless they are asked for.
    private func writePartitions(_ replicas: [LogDirectoryDescription.Replica], to out: inout Output) {
        let shown = Self.shown(replicas, all: all)
        if !shown.isEmpty {
            out.table(shown, ["TOPIC", "PARTITION", "SIZE"], indent: 2) { replica in
                [
                    replica.partition.topic,
                    "\(replica.partition.partition)" + (replica.isFuture ? " (moving here)" : ""),
                    HumanUnits.size(replica.byteCount),
                ]
            }
        }
        let hidden = replicas.count - shown.count
        if hidden > 0 { out.line("  \(HumanUnits.count(hidden, "empty partition")) left out; see with --all.") }
    }

    static func shown(
        _ replicas: [LogDirectoryDescription.Replica], all: Bool
    ) -> [LogDirectoryDescription.Replica] {
        replicas.filter { all || $0.byteCount > 0 }
            .sorted { ($1.byteCount, $0.partition) < ($0.byteCount, $1.partition) }
    }

    private func json(_ directory: LogDirectoryDescription) -> JSONValue {
        let topics = bySize(directory).objects { topic in
            let partitions = topic.replicas.objects {
                [
                    "partition": $0.partition.partition, "bytes": $0.byteCount, "lag": $0.offsetLag,
                    "future": $0.isFuture,
                ]
            }
            return ["name": topic.name, "bytes": topic.bytes, "partitions": partitions]
        }
        return [
            "broker": directory.broker, "path": directory.path, "error": directory.failure.map { "\($0)" },
            "totalBytes": directory.totalByteCount, "usableBytes": directory.usableByteCount, "topics": topics,
        ]
    }
}
