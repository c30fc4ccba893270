import BrokerModel
import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire

/// Tells where the records of a leader epoch end, so that a reader can tell whether it must go back (KIP-101, KIP-320).
struct OffsetForLeaderEpochHandler: APIHandler {
    let partitions: ReplicaManager

    func actions(for request: OffsetForLeaderEpochRequest) -> [AuthorizableAction] {
        request.topics.map { .topic(.describe, $0.topic) } + (request.replicaID >= 0 ? [.cluster(.clusterAction)] : [])
    }

    func handle(_ request: OffsetForLeaderEpochRequest, _ call: Call<OffsetForLeaderEpochRequest>) {
        let isFollower = request.replicaID >= 0 && call.rights.allows(.cluster(.clusterAction))
        var seen: Set<TopicPartition> = []
        var repeatCount = 0
        // Each partition may take seeks.
        var round = PartitionRound(Answers(response: request.response(with: .none)), room: 0)
        for (topicIndex, topic) in request.topics.enumerated() {
            for (index, wanted) in topic.partitions.enumerated() {
                round.ask(for: .init(topic: topicIndex, partition: index)) { () throws(PartitionError) in
                    if !isFollower { try call.rights.checkTopic(.describe, topic.topic) }
                    let place = try partitions.place(of: topic.topic, wanted.partition)
                    if !seen.insert(TopicPartition(topic: topic.topic, partition: wanted.partition)).inserted {
                        repeatCount += 1
                    }
                    // A few epochs of one partition may be asked for together.
                    guard repeatCount <= 1000 else { throw PartitionError(.invalidRequest) }
                    let lookup = Answers.Work { partition throws(PartitionError) in
                        try partition.endOffset(of: wanted.leaderEpoch, currentLeaderEpoch: wanted.currentLeaderEpoch)
                    }
                    return (lookup, place)
                }
            }
        }
        round.finish(partitions.timers, for: call) { call.respond($0.response) }
    }

    private struct Answers: PartitionAnswers {
        typealias Work = PlainWork<FetchedPartition.EpochEnd>

        var response: OffsetForLeaderEpochResponse

        mutating func note(_ result: Result<FetchedPartition.EpochEnd, PartitionError>, at position: RequestPosition) {
            var answer = response.topics[position.topic].partitions[position.partition]
            switch result {
            case .success(let end): (answer.leaderEpoch, answer.endOffset) = (end.epoch, end.endOffset)
            case .failure(let error): answer.errorCode = error.code
            }
            response.topics[position.topic].partitions[position.partition] = answer
        }
    }
}

extension OffsetForLeaderEpochRequest {
    package func response(with error: ErrorCode) -> OffsetForLeaderEpochResponse {
        OffsetForLeaderEpochResponse(
            topics: topics.map { topic in
                .init(
                    topic: topic.topic,
                    partitions: topic.partitions.map { .init(errorCode: error, partition: $0.partition) })
            })
    }
}
