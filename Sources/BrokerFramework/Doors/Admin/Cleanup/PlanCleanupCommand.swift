import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives

/// `cleanup plan`.
struct PlanCleanupCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan", abstract: "Show what the next cleaning would remove, and touch nothing.",
        discussion: """
            Each policy is asked about the log as it is now; what several remove is told for each. What waits, for a segment to be \
            sealed or for min.cleanable.dirty.ratio, is not in the plan yet. With -c it shows what \
            other policies, or other options, would remove.

            EXAMPLES
              broker cleanup plan --topic orders
              broker cleanup plan --topic orders -c retention.ms=1d
              broker cleanup plan --topic orders -c cleanup.policy=compact -c min.cleanable.dirty.ratio=0
            """)

    @OptionGroup var partitions: ChosenPartitions
    @OptionGroup var tried: TriedConfigs
    @OptionGroup var connection: ConnectionOptions

    var topics: [String] { [partitions.topic] }

    func run(with admin: AdminClient) async throws {
        var plans: [(partition: PartitionIndex, forecast: CleanupForecast)] = []
        for partition in try await admin.partitions(partitions.partition, of: partitions.topic) {
            for forecast in try await admin.planCleanup(of: partition, configs: tried.values) {
                plans.append((partition.partition, forecast))
            }
        }
        output.write(json: plans.map(json)) { write(plans, to: &$0) }
    }

    private func write(_ plans: [(partition: PartitionIndex, forecast: CleanupForecast)], to out: inout Output) {
        let removing = plans.filter { $0.forecast.recordCount > 0 || $0.forecast.segmentCount > 0 }
        if removing.isEmpty {
            let isWhole = plans.allSatisfy { $0.forecast.unjudgedOffset == nil }
            out.line("Nothing would be removed from \(isWhole ? "" : "what was read of ")'\(partitions.topic)' now.")
            out.line("'broker cleanup explain' tells what becomes of a record, and when.")
        } else {
            out.table(removing, ["PARTITION", "POLICY", "SEGMENTS", "RECORDS", "SIZE", "OLDEST", "NEWEST"]) {
                partition, forecast in
                [
                    "\(partition)", forecast.policy, "\(forecast.segmentCount)", "\(forecast.recordCount)",
                    HumanUnits.size(forecast.byteCount), forecast.oldest.map(Timestamps.format),
                    forecast.newest.map(Timestamps.format),
                ]
            }
        }
        for (partition, forecast) in removing.prefix(5) {
            guard let sample = forecast.samples.first else { continue }
            out.line(
                "Offset \(sample.offset) of partition \(partition) would go"
                    + (sample.reason.map { ", because \($0)." } ?? "."))
        }
        for (partition, forecast) in plans {
            guard let offset = forecast.unjudgedOffset else { continue }
            out.line("Partition \(partition) was judged by '\(forecast.policy)' below offset \(offset) only.")
        }
    }

    private func json(_ partition: PartitionIndex, _ forecast: CleanupForecast) -> JSONValue {
        [
            "topic": partitions.topic, "partition": partition, "policy": forecast.policy,
            "segments": forecast.segmentCount, "records": forecast.recordCount, "bytes": forecast.byteCount,
            "oldest": forecast.oldest.map(Timestamps.format), "newest": forecast.newest.map(Timestamps.format),
            "samples": forecast.samples.objects { ["offset": $0.offset, "reason": $0.reason] },
            "judgedBelow": forecast.unjudgedOffset,
        ]
    }
}
