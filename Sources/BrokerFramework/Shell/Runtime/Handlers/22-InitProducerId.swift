import BrokerCoordinators
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import Synchronization

/// Gives an idempotent or transactional producer its id and epoch.
struct InitProducerIdHandler: APIHandler {
    let producerIDs: ProducerIDs
    let coordinator: TransactionCoordinator

    func actions(for request: InitProducerIdRequest) -> [AuthorizableAction] {
        [request.transactionalID.map { .transaction(.write, $0) } ?? .cluster(.idempotentWrite)]
    }

    /// Whether somebody may write to any topic at all can take a walk through all ACLs.
    func isQuick(_ request: InitProducerIdRequest) -> Bool { request.transactionalID != nil }

    func handle(_ request: InitProducerIdRequest, _ call: Call<InitProducerIdRequest>) {
        if let refusal = refusal(of: request, call) { return call.respond(.failure(refusal)) }
        guard let id = request.transactionalID else {
            return withFreshID(call) { call.respond(InitProducerIdResponse(producerID: $0, producerEpoch: 0)) }
        }
        coordinator.pace(call, at: id)
        // One that is known needs no fresh id, and so no controller.
        begin(id, request, fresh: -1, call)
    }

    private func withFreshID(_ call: Call<InitProducerIdRequest>, then: @escaping @Sendable (ProducerID) -> Void) {
        producerIDs.next(for: call.owner) { fresh in
            guard let fresh else { return call.respond(.failure(.coordinatorNotAvailable)) }
            then(fresh)
        }
    }

    private func begin(
        _ id: String, _ request: InitProducerIdRequest, fresh: ProducerID, _ call: Call<InitProducerIdRequest>
    ) {
        coordinator.submit(id, for: call) { shard, token, now in
            shard.begin(request, fresh: fresh, token, at: now)
        } answer: { reply in
            guard case .producer(var response) = reply else { return }
            if fresh < 0, response.errorCode == .unknownProducerId {
                return withFreshID(call) { begin(id, request, fresh: $0, call) }
            }
            response.errorCode = response.errorCode.told(in: call.version, fencesSince: 4)
            call.respond(response)
        } refusal: {
            call.respond(.failure($0.code))
        }
    }

    private func refusal(of request: InitProducerIdRequest, _ call: Call<InitProducerIdRequest>) -> ErrorCode? {
        let isConsistent = (request.producerID >= 0) == (request.producerEpoch >= 0)
        guard let id = request.transactionalID else {
            let isAllowed = call.rights.allows(.cluster(.idempotentWrite)) || call.allows(.write, onSome: .topic)
            guard isAllowed else { return .clusterAuthorizationFailed }
            return isConsistent ? nil : .invalidRequest
        }
        guard call.rights.allows(.transaction(.write, id)) else { return .transactionalIdAuthorizationFailed }
        if id.isEmpty || id.isSlowToHash || !isConsistent { return .invalidRequest }
        // With a new epoch kafka-python forgets its transaction, which that has aborted, and reports it as committed.
        if request.producerID >= 0, call.peer.library.load(ordering: .relaxed) == .kafkaPython {
            return .producerFenced
        }
        return nil
    }
}
