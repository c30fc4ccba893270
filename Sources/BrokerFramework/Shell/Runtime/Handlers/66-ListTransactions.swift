import BrokerCoordinators
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Lists the transactional ids that this broker coordinates (KIP-664).
struct ListTransactionsHandler: APIHandler {
    private typealias Listed = ListTransactionsResponse.TransactionState

    let coordinator: TransactionCoordinator

    static var waitsForShards: Bool { true }

    func handle(_ request: ListTransactionsRequest, _ call: Call<ListTransactionsRequest>) {
        var response = ListTransactionsResponse()
        let names = Transaction.State.allCases.map(\.name)
        response.unknownStateFilters = request.stateFilters.filter { !names.contains($0) }
        do throws(KafkaError) {
            let found = try list(request)
            func toDescribe(_ transaction: Listed) -> AuthorizableAction {
                .transaction(.describe, transaction.transactionalID)
            }
            let rights = call.rights { found.map(toDescribe) }
            // In this order: what a pattern costs tells of the names that it is held against.
            let visible = found.filter { rights.allows(toDescribe($0)) }
                .sorted(byName: \.transactionalID)
            response.transactionStates = try Self.matching(request.transactionalIDPattern ?? "", among: visible)
        } catch { response.errorCode = error.code }
        call.respond(response)
    }

    private func list(_ request: ListTransactionsRequest) throws(KafkaError) -> [Listed] {
        let (states, producers) = (Set(request.stateFilters), Set(request.producerIDFilters))
        return try coordinator.askAll { shard, now in
            shard.transactions.compactMap { id, transaction -> Listed? in
                guard states.isEmpty || states.contains(transaction.state.name),
                    producers.isEmpty || producers.contains(transaction.producerID)
                else { return nil }
                let isOpen = transaction.state == .ongoing || transaction.isDecided
                if request.durationFilter >= 0, !isOpen || now.wall - transaction.started <= request.durationFilter {
                    return nil
                }
                return .init(
                    transactionalID: id, producerID: transaction.producerID, transactionState: transaction.state.name)
            }
        }.flatMap { $0 }
    }

    private static func matching(_ text: String, among all: [Listed]) throws(KafkaError) -> [Listed] {
        guard !text.isEmpty else { return all }
        // A pattern may take long. Nobody's transaction waits for it, but other requests wait for the thread.
        var matcher = NameMatcher(try NamePattern(text))
        matcher.budget = 5_000_000
        for transaction in all { matcher.budget += transaction.transactionalID.utf8.count + 100 }
        let matching = all.filter { matcher.matches($0.transactionalID) }
        if matcher.isExhausted { throw KafkaError(.invalidRegularExpression, "The pattern takes too long to match.") }
        return matching
    }
}
