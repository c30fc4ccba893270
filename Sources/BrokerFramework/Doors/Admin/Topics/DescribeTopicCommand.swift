import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives

/// `topics describe`.
struct DescribeTopicCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "describe", abstract: "Describe a topic: partitions, replicas, offsets, configuration.",
        discussion: """
            START and END are the offsets of the first record and of the next one to come; \
            RECORDS, their difference, also counts offsets of records that were compacted away.

            EXAMPLES
              broker topics describe orders
              broker topics describe orders --configs
              broker topics describe orders --output json | jq '.partitions[].end'
            """)

    @Argument(help: "The topics' names.", completion: .custom(Candidates.topics))
    var names: [String]
    @Flag(help: "Also show every configuration value and where it comes from.")
    var configs = false
    @OptionGroup var connection: ConnectionOptions

    var topics: [String] { names }

    func run(with admin: AdminClient) async throws {
        var out = Output()
        for name in names {
            let topic = try await admin.describeTopic(name)
            let reachable = topic.available.map { TopicPartition(topic: name, partition: $0) }
            let bounds = PartitionBounds(partitions: reachable, admin: admin)
            let starts = try await bounds.offsets(.earliest)
            // A leader that has too few in sync may not know its end, and then the rest is wanted most.
            var ends: [TopicPartition: Offset] = [:]
            do { ends = try await bounds.offsets(.latest) } catch {
                Output.note("The ends are not known: \(error)")
            }
            var shown: [ConfigEntry]?
            do throws(ClientError) {
                shown = try await admin.describeConfigs(.topic(name)).filter { configs || $0.isOverridden }
            } catch {
                guard !configs, error.server == .topicAuthorizationFailed else { throw error }
                Output.note("The configuration is left out: it wants the right describe-configs.")
            }
            switch output {
            case .text:
                out.beginParagraph()
                write(topic, starts, ends, shown ?? [], to: &out)
                if case let replicas = await ReplicaReport([topic], asking: admin), !replicas.isWhole {
                    replicas.write(to: &out)
                }
            case .json: out.line(json(topic, starts, ends, shown))
            }
        }
    }

    private typealias Offsets = [TopicPartition: Offset]

    private func write(
        _ topic: TopicMetadata, _ starts: Offsets, _ ends: Offsets, _ entries: [ConfigEntry], to out: inout Output
    ) {
        out.line("Topic '\(topic.name)', id \(topic.id), \(HumanUnits.count(topic.partitions.count, "partition"))")
        out.table(
            topic.namedPartitions, ["PARTITION", "LEADER", "REPLICAS", "IN SYNC", "START", "END", "RECORDS"], indent: 2
        ) { key, partition in
            let start = starts[key]
            let end = ends[key]
            let count = start.flatMap { start in end.map { "\($0 &- start)" } }
            return [
                "\(partition.index)", partition.leader.map { "\($0)" } ?? "none", partition.replicas.text,
                partition.inSyncReplicas.text, start.map { "\($0)" }, end.map { "\($0)" }, count,
            ]
        }
        guard !entries.isEmpty else { return }
        out.line(configs ? "Configuration" : "Configuration set on the topic")
        out.table(entries, ["KEY", "VALUE", "FROM"], indent: 2) { entry in
            [entry.name, entry.value ?? (entry.isSensitive ? "(secret)" : "(none)"), entry.source]
        }
    }

    private func json(
        _ topic: TopicMetadata, _ starts: Offsets, _ ends: Offsets, _ entries: [ConfigEntry]?
    ) -> JSONValue {
        let partitions = topic.namedPartitions.objects { key, partition in
            [
                "partition": partition.index, "leader": partition.leader, "leaderEpoch": partition.leaderEpoch,
                "replicas": partition.replicas, "inSync": partition.inSyncReplicas, "start": starts[key],
                "end": ends[key],
            ]
        }
        return [
            "name": topic.name, "id": "\(topic.id)", "internal": topic.isInternal, "partitions": partitions,
            "configs": entries?.objects { ["key": $0.name, "value": $0.value, "from": $0.source] },
        ]
    }
}
