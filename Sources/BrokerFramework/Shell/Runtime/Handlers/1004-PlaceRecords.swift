import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerWire
import NIOCore

/// Takes what another broker brings to a partition here, since the topic places records itself.
struct PlaceRecordsHandler: NodeRequestHandler, GuardedHandler {
    typealias Request = PlaceRecordsRequest

    let partitions: ReplicaManager

    func serve(_ request: PlaceRecordsRequest, _ call: Call<PlaceRecordsRequest>) {
        do throws(RecordBatchError) {
            let batch = try RecordBatch(request.records.buffer ?? ByteBuffer())
            try batch.validateChecksum()
            guard RouterProducerID.contains(batch.header.producerID),
                batch.header.attributes.isDisjoint(with: [.control, .transactional]),
                let intake = partitions.metadata.image.topics.intake(of: request.topicID)
            else {
                return call.respond(PlaceRecordsResponse(errorCode: .invalidRecord))
            }
            // Its successor has brought them, and they may be deleted by now.
            let source = intake.partitions.dropFirst(Int(RouterProducerID.source(of: batch.header.producerID))).first
            if request.intakeEpoch >= 0, request.intakeEpoch < source?.leaderEpoch ?? 0 {
                return call.respond(PlaceRecordsResponse(errorCode: .fencedLeaderEpoch))
            }
            partitions.take(
                RoutedBatch(bytes: batch.buffer, partition: request.partitionIndex), of: request.topicID
            ) { call.respond(PlaceRecordsResponse(errorCode: $0?.code ?? .none, errorMessage: $0?.message)) }
            // Those of other routers are copied with it.
            call.letNext()
        } catch {
            call.respond(PlaceRecordsResponse(errorCode: .corruptMessage, errorMessage: error.description))
        }
    }
}
