import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives

/// `transactions`: everything about transactions.
struct TransactionsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "transactions", abstract: "List, describe and abort transactions.",
        discussion: """
            A producer with a transactional id writes to several partitions, and commits what it has read, all together or not at \
            all. Readers of committed records wait at the first transaction that is still open.

            EXAMPLES
              broker transactions list --state Ongoing
              broker transactions describe payments
              broker transactions abort payments
              broker transactions find-hanging
            """,
        subcommands: [
            ListTransactionsCommand.self, DescribeTransactionCommand.self, AbortTransactionCommand.self,
            FindHangingCommand.self,
        ])
}

/// `transactions list`.
struct ListTransactionsCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List transactional ids.",
        discussion: """
            EXAMPLES
              broker transactions list
              broker transactions list --state Ongoing --output json
            """,
        aliases: ["ls"])

    @Option(help: "Only those in this state, such as Ongoing or CompleteCommit; may be repeated.")
    var state: [String] = []
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        let all = try await admin.listTransactions(states: Set(state))
        output.list(all, ["ID", "STATE", "PRODUCER"], none: "There are no such transactions.") {
            [$0.id, $0.state, "\($0.producerID)"]
        } json: {
            ["transactionalId": $0.id, "state": $0.state, "producerId": $0.producerID]
        }
    }
}

/// `transactions describe`.
struct DescribeTransactionCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "describe", abstract: "Describe a transactional id: state, age, partitions.")

    @Argument(help: "The transactional id.")
    var id: String
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        let found = try await admin.describeTransaction(id)
        let json: JSONValue = [
            "transactionalId": found.id, "state": found.state, "producerId": found.producerID,
            "producerEpoch": found.producerEpoch, "timeoutMs": found.timeoutMilliseconds,
            "startTimeMs": found.started, "coordinator": found.coordinator.id, "partitions": found.partitions,
        ]
        output.write(json: [json]) { out in
            out.line(
                "Transactional id '\(TextTable.escaped(found.id))': \(found.state); coordinator \(found.coordinator.id) at "
                    + "\(found.coordinator.address)")
            out.line("  Producer \(found.producerID), epoch \(found.producerEpoch)")
            out.line(
                "  A transaction may be open for \(HumanUnits.duration(Int64(found.timeoutMilliseconds)))"
                    + (found.started.map { "; the last one began at \(Timestamps.format($0))" } ?? ""))
            if !found.partitions.isEmpty {
                out.line("  It has written to \(found.partitions.map(\.description).joined(separator: ", "))")
            }
        }
    }
}

/// `transactions abort`.
struct AbortTransactionCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "abort", abstract: "Abort an open transaction.",
        discussion: """
            Its producer is shut out by that, as if another one had begun with the same id. With --partition it ends what \
            'find-hanging' has found there.

            EXAMPLES
              broker transactions abort payments
              broker transactions abort --partition orders:3 --producer 4017
            """)

    @Argument(help: "The transactional id.")
    var id: String?
    @Option(help: ArgumentHelp("A partition with a hanging transaction.", valueName: "topic:partition"))
    var partition: TopicSelection?
    @Option(help: "The producer id of the hanging transaction.")
    var producer: Int64?
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        let isByID = id != nil && partition == nil && producer == nil
        let isHanging = id == nil && partition?.partitions.count == 1 && producer != nil
        guard isByID || isHanging else {
            throw ValidationError("Name a transactional id, or one --partition and a --producer.")
        }
    }

    func run(with admin: AdminClient) async throws {
        if let id {
            // Known first: to begin with an id makes it.
            _ = try await admin.describeTransaction(id)
            try await admin.abortTransaction(id)
            return Output.note("What was open of '\(id)' is aborted, and its producer is shut out.")
        }
        guard let chosen = self.partition, let producer else { return }
        let partition = try await admin.partitions(chosen.partitions, of: chosen.topic)[0]
        let producers = try await admin.describeProducers(of: partition)
        guard let hanging = producers.first(where: { $0.producerID == producer && $0.transactionStart != nil })
        else {
            throw CommandFailure(
                "Producer \(producer) has no open transaction in \(partition).", kind: .notFound,
                advice: "See what hangs with 'broker transactions find-hanging'.")
        }
        try await admin.abortHangingTransaction(of: hanging, in: partition)
        Output.note("The transaction of producer \(hanging.producerID) in \(partition) is aborted.")
    }
}
