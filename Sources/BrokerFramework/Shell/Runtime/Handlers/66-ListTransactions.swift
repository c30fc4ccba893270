import BrokerCoordinators
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Lists the transactional ids that this broker coordinates (KIP-664).
struct ListTransactionsHandler: GuardedHandler {
    typealias Request = ListTransactionsRequest
    private typealias Listed = ListTransactionsResponse.TransactionState

    let coordinator: TransactionCoordinator

    static var waitsForShards: Bool { true }

    func serve(_ request: Request, _ call: Call<Request>) throws(KafkaError) {
        var response = ListTransactionsResponse()
        let names = Transaction.State.allCases.map(\.name)
        response.unknownStateFilters = request.stateFilters.filter { !names.contains($0) }
        let found = try list(request)
        let rights = call.rights { found.map { .transaction(.describe, $0.transactionalID) } }
        // In this order: what a pattern costs tells of the names that it is held against.
        let visible = found.filter { rights.allows(.transaction(.describe, $0.transactionalID)) }
            .sorted(byName: \.transactionalID)
        response.transactionStates = try Self.matching(request.transactionalIDPattern ?? "", among: visible)
        call.respond(response)
    }

    private func list(_ request: Request) throws(KafkaError) -> [Listed] {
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
