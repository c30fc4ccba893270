import BrokerCoordinators
import BrokerMetadata
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Makes a group's offsets part of a transaction.
struct AddOffsetsToTxnHandler: GuardedHandler {
    let coordinator: TransactionCoordinator
    let groups: CoordinatorTopic
    let metadata: MetadataCache

    func actions(for request: AddOffsetsToTxnRequest) -> [AuthorizableAction] {
        [.transaction(.write, request.transactionalID), .group(.read, request.groupID)]
    }

    func serve(_ request: AddOffsetsToTxnRequest, _ call: Call<AddOffsetsToTxnRequest>) throws(KafkaError) {
        guard !request.transactionalID.isEmpty else { throw KafkaError(.invalidRequest) }
        groups.ensure { [self] failure in
            if let failure { return call.respond(AddOffsetsToTxnResponse(errorCode: failure.code)) }
            let place = metadata.image.topics.home(of: request.groupID, in: groups.name)
            let change = TransactionChange(
                transactionalID: request.transactionalID, producerID: request.producerID, epoch: request.producerEpoch,
                partitions: [place], version: 0, connection: call.peer.id)
            coordinator.decide(change, adds: true, for: call) { verdict in
                call.respond(AddOffsetsToTxnResponse(errorCode: verdict(place).told(in: call.version, fencesSince: 2)))
            }
        }
    }
}
