import BrokerCoordinators
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Commits or aborts a transaction.
struct EndTxnHandler: GuardedHandler {
    let coordinator: TransactionCoordinator
    let producerIDs: ProducerIDs

    func actions(for request: EndTxnRequest) -> [AuthorizableAction] {
        [.transaction(.write, request.transactionalID)]
    }

    func isQuick(_ request: EndTxnRequest) -> Bool { true }

    func serve(_ request: EndTxnRequest, _ call: Call<EndTxnRequest>) {
        coordinator.pace(call, at: request.transactionalID)
        // Only where the epochs are used up somebody else goes on.
        guard request.producerEpoch >= .max - 1 else { return end(request, fresh: -1, call) }
        producerIDs.next(for: call.owner) { [self] fresh in
            guard let fresh else { return call.respond(EndTxnResponse(errorCode: .coordinatorNotAvailable)) }
            end(request, fresh: fresh, call)
        }
    }

    private func end(_ request: EndTxnRequest, fresh: ProducerID, _ call: Call<EndTxnRequest>) {
        coordinator.submit(request.transactionalID, for: call) { shard, token, now in
            shard.end(request, version: call.version, fresh: fresh, over: call.peer.id, token, at: now)
        } answer: { reply in
            guard case .ended(var response) = reply else { return }
            // A client that is still there asks again over a new connection.
            if response.errorCode == .networkException { return call.close(.networkException) }
            response.errorCode = response.errorCode.told(in: call.version, fencesSince: 2)
            call.respond(response)
        } refusal: {
            call.respond(EndTxnResponse(errorCode: $0.code))
        }
    }
}
