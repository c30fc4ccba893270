import BrokerCoordinators
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire
import Synchronization

/// Writes the ends of transactions whose coordinator is another broker.
final class WriteTxnMarkersHandler: APIHandler {
    private let ends: TransactionEnds
    private let lostCounts = HighestSeen<Int64, Int64>()
    /// How many more markers may be under way. Each takes memory and is looked at every second; a request gets a few all the same.
    private let room = Mutex(50_000)

    init(ends: TransactionEnds) { self.ends = ends }

    func isFromNode(_ request: WriteTxnMarkersRequest) -> Bool { true }

    func isLong(_ request: WriteTxnMarkersRequest) -> Bool {
        request.partitionCount > TransactionMarkerSender.mostNarrow
    }

    func actions(for request: WriteTxnMarkersRequest) -> [AuthorizableAction] {
        [.cluster(.clusterAction), .cluster(.alter)]
    }

    func handle(_ request: WriteTxnMarkersRequest, _ call: Call<WriteTxnMarkersRequest>) {
        // Administrators end transactions that hang.
        let isOfNode = call.rights.allows(.cluster(.clusterAction))
        let isAllowed = isOfNode || call.rights.allows(.cluster(.alter))
        let wanted = request.partitionCount
        guard isAllowed, wanted > 0 else { return call.respond(request.response(with: .clusterAuthorizationFailed)) }
        // One that the network has held up until it was sent again would end the next transaction of a producer that keeps its epoch.
        guard lostCounts.note(request.lostCount, of: request.senderID) else {
            return call.respond(request.response(with: .requestTimedOut))
        }
        // So would one of a coordinator that is deposed, where a partition has forgotten its successor's marker, or never had it.
        let home = TopicPartition(topic: TopicName.transactionState, partition: request.coordinatorPartition)
        if let epoch = ends.partitions.metadata.image.topics.partition(home)?.leaderEpoch,
            request.markers.contains(where: { $0.coordinatorEpoch < epoch })
        {
            return call.respond(request.response(with: .transactionCoordinatorFenced))
        }
        let count = room.withLock { room in
            let count = min(wanted, max(room, 32))
            room -= count
            return count
        }
        // Coordinators send the rest again, Kafka's too.
        let gathering = Gathering(request.response(with: .requestTimedOut), left: count)
        var left = count
        for (number, marker) in request.markers.enumerated() {
            let end = TransactionEnd(
                producerID: marker.producerID, epoch: marker.producerEpoch, commits: marker.transactionResult,
                coordinatorEpoch: marker.coordinatorEpoch, version: Int16(marker.transactionVersion))
            for (topicIndex, topic) in marker.topics.enumerated() {
                for (index, partition) in topic.partitionIndexes.prefix(left).enumerated() {
                    left -= 1
                    let name = TopicPartition(topic: topic.name, partition: partition)
                    ends.write(end, to: name, for: call.peer) { [self] code in
                        let done = gathering.settle {
                            $0.markers[number].topics[topicIndex].partitions[index].errorCode = code
                        }
                        guard let done else { return }
                        room.withLock { $0 += count }
                        call.respond(
                            done, changing: isOfNode ? nil : { request.markers.map { "producer \($0.producerID)" } })
                    }
                }
            }
        }
    }
}

extension WriteTxnMarkersRequest {
    package func response(with code: ErrorCode) -> WriteTxnMarkersResponse {
        WriteTxnMarkersResponse(
            markers: markers.map { marker in
                .init(
                    producerID: marker.producerID,
                    topics: marker.topics.map { topic in
                        .init(
                            name: topic.name,
                            partitions: topic.partitionIndexes.map { .init(partitionIndex: $0, errorCode: code) })
                    })
            })
    }

    fileprivate var partitionCount: Int {
        markers.reduce(0) { $0 + $1.topics.reduce(0) { $0 + $1.partitionIndexes.count } }
    }
}
