import BrokerCoordinators
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Makes a group's offsets part of a transaction.
struct AddOffsetsToTxnHandler: APIHandler {
    let coordinator: TransactionCoordinator
    let groups: CoordinatorTopic
    let metadata: MetadataCache

    func actions(for request: AddOffsetsToTxnRequest) -> [AuthorizableAction] {
        [.init(.write, on: .transactionalID, named: request.transactionalID), .group(.read, request.groupID)]
    }

    func handle(_ request: AddOffsetsToTxnRequest, _ call: Call<AddOffsetsToTxnRequest>) {
        guard call.rights.allows(.init(.write, on: .transactionalID, named: request.transactionalID)) else {
            return call.respond(AddOffsetsToTxnResponse(errorCode: .transactionalIdAuthorizationFailed))
        }
        guard call.rights.allows(.group(.read, request.groupID)) else {
            return call.respond(AddOffsetsToTxnResponse(errorCode: .groupAuthorizationFailed))
        }
        guard !request.transactionalID.isEmpty else {
            return call.respond(AddOffsetsToTxnResponse(errorCode: .invalidRequest))
        }
        groups.ensure { [self] failure in
            if let failure { return call.respond(AddOffsetsToTxnResponse(errorCode: failure.code)) }
            let place = metadata.image.topics.home(of: request.groupID, in: groups.name)
            let change = TransactionChange(
                transactionalID: request.transactionalID, producerID: request.producerID, epoch: request.producerEpoch,
                partitions: [place], version: 0)
            coordinator.decide(change, adds: true, for: call) { verdict in
                call.respond(AddOffsetsToTxnResponse(errorCode: verdict(place).told(in: call.version, fencesSince: 2)))
            }
        }
    }
}
