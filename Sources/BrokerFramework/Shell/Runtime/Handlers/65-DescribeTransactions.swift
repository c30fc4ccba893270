import BrokerCoordinators
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Tells the state of transactions (KIP-664).
struct DescribeTransactionsHandler: APIHandler {
    private typealias Described = DescribeTransactionsResponse.TransactionState

    let coordinator: TransactionCoordinator

    static var waitsForShards: Bool { true }

    func actions(for request: DescribeTransactionsRequest) -> [AuthorizableAction] {
        request.transactionalIDs.map { .transaction(.describe, $0) }
    }

    func handle(_ request: DescribeTransactionsRequest, _ call: Call<DescribeTransactionsRequest>) {
        call.respond(
            DescribeTransactionsResponse(
                transactionStates: request.transactionalIDs.once { $0 }.map { id in
                    do throws(KafkaError) {
                        try call.rights.check(.transaction(.describe, id))
                        guard !id.isEmpty else { throw KafkaError(.invalidRequest) }
                        guard let known = try coordinator.ask(id, { shard, _ in shard.transactions[id] }) else {
                            throw KafkaError(.transactionalIdNotFound)
                        }
                        return describe(known, id, call.rights { known.partitions.map { .topic(.describe, $0.topic) } })
                    } catch { return Described(errorCode: error.code, transactionalID: id) }
                }))
    }

    private func describe(_ transaction: Transaction, _ id: String, _ rights: Rights) -> Described {
        Described(
            transactionalID: id, transactionState: transaction.state.name, transactionTimeoutMs: transaction.timeout,
            transactionStartTimeMs: transaction.started.milliseconds, producerID: transaction.producerID,
            producerEpoch: transaction.epoch,
            topics: transaction.partitions.byTopic.filter { rights.allows(.topic(.describe, $0.topic)) }
                .map { .init(topic: $0, partitions: $1) })
    }
}
