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
        func key(_ id: String) throws(KafkaError) -> String {
            try call.rights.check(.transaction(.describe, id))
            guard !id.isEmpty else { throw KafkaError(.invalidRequest) }
            return id
        }
        let all = coordinator.look(for: request.transactionalIDs.once { $0 }, key: key) { $0.transactions[$1] }
        let states = all.map { id, found in
            do throws(KafkaError) {
                guard let known = try found.get() else { throw KafkaError(.transactionalIdNotFound) }
                return describe(known, id, call.rights { known.partitions.map { .topic(.describe, $0.topic) } })
            } catch { return Described(errorCode: error.code, transactionalID: id) }
        }
        call.respond(DescribeTransactionsResponse(transactionStates: states))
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
