import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives
import BrokerWorld

/// `transactions find-hanging`.
struct FindHangingCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "find-hanging", abstract: "Find transactions that no coordinator will ever end.",
        discussion: """
            Such a transaction holds up readers of committed records, and cleaning. They come from clients and brokers older than \
            Kafka 4.0, or from copied directories. 'abort --partition' ends one. While a partition of __transaction_state has \
            no leader, its sound transactions are listed, too: look at 'broker cluster describe' first.

            EXAMPLES
              broker transactions find-hanging
              broker transactions find-hanging --topic orders --older-than 5m
            """)

    @Option(
        name: [.short, .long],
        help: TopicSelection.help("Only in this topic, or some of its partitions; may be repeated."))
    var topic: [TopicSelection] = []
    @Option(help: "How long a transaction has written nothing, such as 5m or 1h.")
    var olderThan = TimeSpan(milliseconds: 15 * 60_000)
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        let partitions =
            topic.isEmpty
            ? try await admin.findPartitions(where: { _, _ in true })
            : try await TopicSelection.resolve(topic, admin)
        let newest = World.system.wallTime() - olderThan.milliseconds
        var suspects: [(partition: TopicPartition, producer: ProducerDescription)] = []
        for partition in partitions {
            do throws {
                for producer in try await admin.describeProducers(of: partition)
                where producer.transactionStart != nil && producer.lastTimestamp <= newest {
                    suspects.append((partition, producer))
                }
            } catch {
                guard (error as? ClientError)?.server == .unknownTopicOrPartition, topic.isEmpty else {
                    throw error
                }
            }
        }
        // Those that a coordinator knows it will end itself.
        var known: Set<String> = []
        if !suspects.isEmpty {
            let producers = Set(suspects.map(\.producer.producerID))
            for listing in try await admin.listTransactions(producers: producers) {
                let transaction = try await admin.describeTransaction(listing.id)
                for partition in transaction.partitions { known.insert("\(transaction.producerID) \(partition)") }
            }
        }
        write(suspects.filter { !known.contains("\($0.producer.producerID) \($0.partition)") })
    }

    private func write(_ hanging: [(partition: TopicPartition, producer: ProducerDescription)]) {
        output.list(
            hanging, ["PARTITION", "PRODUCER", "EPOCH", "BEGINS AT", "LAST RECORD"], none: "No transaction hangs."
        ) { partition, producer in
            [
                partition.description, "\(producer.producerID)", "\(producer.producerEpoch)",
                "\(producer.transactionStart ?? -1)", Timestamps.format(producer.lastTimestamp),
            ]
        } json: { partition, producer in
            partition.json.merged([
                "producerId": producer.producerID, "producerEpoch": producer.producerEpoch,
                "startOffset": producer.transactionStart, "lastTimestamp": producer.lastTimestamp,
            ])
        }
    }
}
