import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives

/// `cluster drain`: makes a broker one that can go.
struct DrainCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain", abstract: "Move everything that a node has to the others, its vote included.",
        discussion: """
            Clients go on meanwhile. When it is done, stop the broker at once: until then new topics and \
            other drains put replicas there. So name all that are to go together. What a dead \
            one had is copied from the other replicas.

            EXAMPLES
              broker cluster drain 3 --dry-run
              broker cluster drain 4 5
            """)

    @Argument(help: "The nodes.", completion: .custom(Candidates.brokers))
    var nodes: [Int32]
    @Flag(help: "Only show what would move.")
    var dryRun = false
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        try await connection.withAdmin(isStream: true) { admin in
            let desk = ReassignmentDesk(admin: admin)
            let known = try await admin.describeCluster()
            guard known.liveBrokers.contains(where: { !nodes.contains($0.id) }) else {
                throw CommandFailure(
                    "Nobody could take what broker \(nodes.text) has.", advice: "Start another broker first.")
            }
            let voters = try await quorumOnceAllKnow(admin, within: desk.patience).voters
            var held: Set<TopicPartition> = []
            for node in nodes {
                let own = try await admin.findPartitions { $1.replicas.contains(node) }
                guard !own.isEmpty || voters.map(\.id).contains(node) || known.brokers.map(\.id).contains(node) else {
                    throw CommandFailure("The cluster knows no node \(node).", kind: .notFound)
                }
                held.formUnion(own)
            }
            var plan = try await desk.plan(draining: nodes)
            if dryRun || !plan.changes.isEmpty { ReassignmentDesk.show(plan, output) }
            if dryRun { return }
            while true {
                try await desk.apply(plan.changes.map { ($0.partition, $0.after) })
                // What is left then, it was given meanwhile.
                held = try await desk.waitForTheEnd(of: held.union(plan.changes.map(\.partition))) {
                    !Set(nodes).isDisjoint(with: $1.replicas)
                }
                if held.isEmpty { break }
                plan = try await desk.plan(draining: nodes)
                ReassignmentDesk.show(plan, output)
            }
            for node in Set(nodes).sorted() { try await release(node, voters.first { $0.id == node }, admin) }
        }
    }

    /// Any broker may be asked where the partitions are, and one that lags would tell where they were.
    private func quorumOnceAllKnow(_ admin: AdminClient, within patience: Duration) async throws -> QuorumDescription {
        let (first, end) = (try await admin.describeQuorum(), ContinuousClock.now + patience)
        while true {
            let live = try await admin.describeCluster().liveBrokers.map(\.id)
            guard let late = try await admin.describeQuorum().lagging(among: live, behind: first.highWatermark) else {
                return first
            }
            guard ContinuousClock.now < end else {
                throw CommandFailure(
                    "Broker \(late) lags in the metadata.", kind: .timedOut, advice: "Wait, or stop it.")
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    private func release(_ node: NodeID, _ voter: QuorumDescription.Replica?, _ admin: AdminClient) async throws {
        try await checkHidden(on: node, admin)
        // With fewer voters fewer make a majority, also when it has stopped.
        if let voter {
            guard voter.directoryID != .zero else {
                throw CommandFailure(
                    "Node \(node) has no partition any more, but keeps its vote: controller.quorum.voters names it.",
                    advice:
                        "Let it run on: without it the quorum bears one loss less.")
            }
            try await admin.removeVoter(node, directoryID: voter.directoryID)
        }
        Output.note(
            "Node \(node) has no partition and no vote any more: it can be stopped. Until then it may be given new ones."
        )
    }

    /// Metadata leaves out the topics that one may not describe; the node itself names all that it has, if it still runs.
    private func checkHidden(on node: NodeID, _ admin: AdminClient) async throws {
        guard try await admin.describeCluster().liveBrokers.contains(where: { $0.id == node }) else { return }
        let seen = Set(try await admin.listTopics(includingInternal: true).map(\.name))
        let held = try await admin.describeLogDirectories(of: [node]).flatMap(\.replicas).map(\.partition.topic)
        guard let hidden = held.first(where: { !seen.contains($0) && !TopicName.isIntake($0) }) else {
            return
        }
        throw CommandFailure(
            "Node \(node) still has topics that you may not describe, such as '\(hidden)'.",
            advice: "Drain it as a user who may describe all topics.")
    }
}
