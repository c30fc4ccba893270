import ArgumentParser
import BrokerClient
import BrokerModel

/// `cluster forget`: a node that has gone for good counts no more.
struct ForgetCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "forget", abstract: "Count on a node that has gone for good no more.",
        discussion: """
            It is taken out of the metadata quorum, which needs a majority of its voters, and out of the list of brokers. Drain it \
            and stop it first. One that is dead can be drained, too. Of a stopped node's topics only those are seen \
            that one may describe. A controller that still runs keeps its vote.

            EXAMPLES
              broker cluster drain 3
              broker cluster forget 3        # when it has been stopped
            """)

    @Argument(help: "The node.", completion: .custom(Candidates.brokers))
    var node: Int32
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        let brokers = try await admin.describeCluster()
        let isBroker = brokers.fencedBrokers.contains(node)
        guard isBroker || !brokers.brokers.contains(where: { $0.id == node }) else {
            throw CommandFailure("Broker \(node) is running.", advice: "Stop it first.")
        }
        let left = try await admin.findPartitions { $1.replicas.contains(node) }
        guard left.isEmpty else {
            throw CommandFailure(
                "Node \(node) still has \(HumanUnits.count(left.count, "partition")), such as \(left[0]).",
                advice: "Move them with 'broker cluster drain \(node)'.")
        }
        let voter = try await admin.describeQuorum().voters.first { $0.id == node }
        var isRunning = false
        if let voter {
            // One that has just stopped has fetched lately, too.
            try await Task.sleep(for: .seconds(1.5))
            let later = try await admin.describeQuorum().voters.first { $0.id == node }
            isRunning = later?.lastFetchTimestamp ?? 0 > (voter.lastFetchTimestamp ?? 0) + 100
            if !isRunning { try await admin.removeVoter(voter.id, directoryID: voter.directoryID) }
        }
        if isBroker { try await admin.unregisterBroker(node) }
        guard !isRunning else {
            throw CommandFailure(
                "Node \(node) counts as no broker, but its controller is running, and keeps its vote.",
                advice: "If that is to go, too, run 'broker cluster drain \(node)'.")
        }
        guard voter != nil || isBroker else {
            throw CommandFailure("The cluster knows no node \(node).", kind: .notFound)
        }
        Output.note("Node \(node) is forgotten.")
    }
}
