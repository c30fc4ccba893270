import ArgumentParser
import BrokerClient
import BrokerPrimitives

/// `cluster drain`: makes a broker one that can go.
struct DrainCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain", abstract: "Move everything that a node has to the others, its vote included.",
        discussion: """
            Clients go on meanwhile. When it is done, the broker can be stopped for good without a loss.

            EXAMPLES
              broker cluster drain 3 --dry-run
              broker cluster drain 3
            """)

    @Argument(help: "The broker.", completion: .custom(Candidates.brokers))
    var node: Int32
    @Flag(help: "Only show what would move.")
    var dryRun = false
    @Option(help: "How to answer: text or json.")
    var output: OutputFormat = .text
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        try await connection.withCluster(isStream: true) { cluster in
            let (desk, admin) = (ReassignmentDesk(cluster), AdminClient(cluster: cluster))
            let known = try await admin.describeCluster()
            let others = known.brokers.map(\.id).filter { $0 != node && !known.fencedBrokers.contains($0) }
            guard !others.isEmpty else {
                throw CommandFailure(
                    "Nobody could take what broker \(node) has.", advice: "Start another broker first.")
            }
            let plan = try await desk.plan(of: node, brokers: others, balances: false)
            let voter = try? await admin.describeQuorum().voters.first { $0.id == node }
            guard voter != nil || !plan.changes.isEmpty || known.brokers.contains(where: { $0.id == node }) else {
                throw CommandFailure("The cluster knows no node \(node).", kind: .notFound)
            }
            if dryRun || !plan.changes.isEmpty { ReassignmentDesk.show(plan, output) }
            if dryRun { return }
            try await desk.apply(plan.changes.map { ($0.partition, $0.after) })
            try await desk.waitForTheEnd(of: Set(plan.changes.map(\.partition)))
            // With fewer voters fewer make a majority, also when it has stopped.
            if let voter, voter.directoryID != .zero {
                try await admin.removeVoter(node, directoryID: voter.directoryID)
            }
            Output.note("Node \(node) has no partition and no vote any more: it can be stopped.")
        }
    }
}
