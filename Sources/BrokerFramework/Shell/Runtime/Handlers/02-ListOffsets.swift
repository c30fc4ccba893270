import BrokerCommitLog
import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire
import BrokerWorld

/// Finds offsets by time, or the ends of a partition.
struct ListOffsetsHandler: APIHandler {
    let partitions: ReplicaManager

    var mayBeOutdated: Bool { partitions.mayBeOutdated }

    func actions(for request: ListOffsetsRequest) -> [AuthorizableAction] {
        request.topics.map { .topic(.describe, $0.name) }
    }

    /// The ends are known; to find a time, a batch may have to be decompressed.
    func isQuick(_ request: ListOffsetsRequest) -> Bool {
        request.topics.allSatisfy { $0.partitions.allSatisfy { $0.timestamp == -1 || $0.timestamp == -2 } }
    }

    func isLong(_ request: ListOffsetsRequest) -> Bool { request.topics.reduce(0) { $0 + $1.partitions.count } > 4 }

    func handle(_ request: ListOffsetsRequest, _ call: Call<ListOffsetsRequest>) {
        let isolation = Isolation(rawValue: request.isolationLevel) ?? .readUncommitted
        // Some clients send 0 by mistake.
        let isOfFollower = isolation == .readUncommitted && partitions.metadata.image.brokers[request.replicaID] != nil
        let repeated = request.topics.flatMap { topic in
            topic.partitions.map { TopicPartition(topic: topic.name, partition: $0.partitionIndex) }
        }.repeated
        var round = PartitionRound(Answers(response: request.response(with: .none), version: call.version))
        // What takes longer goes on in its topic's lanes, which take turns with other topics'.
        let turnEnd = partitions.timers.deadline(afterMilliseconds: 100)
        for (topicIndex, topic) in request.topics.enumerated() {
            for (index, wanted) in topic.partitions.enumerated() {
                if partitions.timers.now() > turnEnd { round.room = 0 }
                round.ask(for: .init(topic: topicIndex, partition: index)) { () throws(PartitionError) in
                    try call.rights.checkTopic(.describe, topic.name)
                    let name = TopicPartition(topic: topic.name, partition: wanted.partitionIndex)
                    guard !repeated.contains(name) else { throw PartitionError(.invalidRequest) }
                    let query = OffsetQuery(Timestamp(wanted.timestamp), isOfFollower: isOfFollower)
                    guard call.version >= OffsetQuery.firstVersion(for: wanted.timestamp) else {
                        throw PartitionError(.unsupportedVersion)
                    }
                    return (
                        OffsetLookup(
                            query: query, isolation: isolation, currentLeaderEpoch: wanted.currentLeaderEpoch,
                            owner: call.owner),
                        try partitions.place(of: topic.name, wanted.partitionIndex)
                    )
                }
            }
        }
        round.finish(partitions.timers, for: call) { call.respond($0.response) }
    }

    private struct Answers: PartitionAnswers {
        var response: ListOffsetsResponse
        let version: Int16

        mutating func note(_ result: Result<FoundOffset, PartitionError>, at position: RequestPosition) {
            var answer = response.topics[position.topic].partitions[position.partition]
            switch result {
            case .success(let found):
                answer.offset = found.offset
                answer.timestamp = found.timestamp.milliseconds
                if version >= 4 { answer.leaderEpoch = found.leaderEpoch }
            case .failure(let error):
                // Older clients do not know that they are to ask again (KIP-207).
                answer.errorCode = error.code == .offsetNotAvailable && version < 5 ? .leaderNotAvailable : error.code
            }
            response.topics[position.topic].partitions[position.partition] = answer
        }

        typealias Work = OffsetLookup
    }
}

extension ListOffsetsRequest {
    package func response(with error: ErrorCode) -> ListOffsetsResponse {
        ListOffsetsResponse(
            topics: topics.map { topic in
                .init(
                    name: topic.name,
                    partitions: topic.partitions.map { .init(partitionIndex: $0.partitionIndex, errorCode: error) })
            })
    }
}
