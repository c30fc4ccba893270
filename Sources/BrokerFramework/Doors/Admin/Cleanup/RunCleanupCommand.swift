import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives

/// `cleanup run`.
struct RunCleanupCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Clean now what 'cleanup plan' shows, partition by partition.",
        discussion: """
            Does what the broker would do by itself a little later. Deleted segments are \
            removed from the disk after file.delete.delay.ms.

            EXAMPLES
              broker cleanup run --topic orders
              broker cleanup run --topic orders --partition 0 3
            """)

    @OptionGroup var partitions: ChosenPartitions
    @OptionGroup var connection: ConnectionOptions

    /// Cleaning reads a partition twice and writes it once.
    private static let patienceMilliseconds: Int64 = 86_400_000

    func run() async throws {
        try await connection.withAdmin(topics: [partitions.topic], isStream: true) { admin in
            let chosen = try await admin.partitions(partitions.partition, of: partitions.topic)
            var (before, after) = (Int64(0), Int64(0))
            for (index, partition) in chosen.enumerated() {
                let sizes = try await Progress.during(
                    "Cleaning partition \(partition.partition), \(index + 1) of \(chosen.count) …", if: { true }
                ) {
                    try await admin.runCleanup(of: partition, timeoutMilliseconds: Self.patienceMilliseconds)
                }
                before &+= sizes.before
                after &+= sizes.after
                guard output == .json else { continue }
                var out = Output()
                out.line(partition.json.merged(["bytesBefore": sizes.before, "bytesAfter": sizes.after]))
            }
            guard output == .text else { return }
            var out = Output()
            let sizes = "\(HumanUnits.size(before)) before, \(HumanUnits.size(after)) after"
            out.line(
                after < before
                    ? "Cleaned '\(partitions.topic)': \(sizes)."
                    : "There was nothing to remove from '\(partitions.topic)' now: \(sizes). 'broker cleanup explain' tells "
                        + "what becomes of a record, and when.")
        }
    }
}
