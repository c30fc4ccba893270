import BrokerCommitLog
import BrokerModel
import BrokerPluginAPI
import BrokerWire

/// Tells which idempotent producers a partition remembers, and their open transactions (KIP-664).
struct DescribeProducersHandler: APIHandler {
    let partitions: ReplicaManager

    func actions(for request: DescribeProducersRequest) -> [AuthorizableAction] {
        request.topics.map { .topic(.read, $0.name) }
    }

    func handle(_ request: DescribeProducersRequest, _ call: Call<DescribeProducersRequest>) {
        let lookup = Answers.Work { partition throws(PartitionError) in partition.log.activeProducers }
        let named = Dictionary(grouping: request.topics, by: \.name)
        var response = DescribeProducersResponse()
        response.topics = request.topics.once(by: \.name).map { topic in
            let numbers = named[topic.name, default: []].flatMap(\.partitionIndexes).once { $0 }
            return .init(name: topic.name, partitions: numbers.map { .init(partitionIndex: $0) })
        }
        var round = PartitionRound(Answers(response: response))
        for (topicIndex, topic) in response.topics.enumerated() {
            for (index, wanted) in topic.partitions.enumerated() {
                round.ask(for: .init(topic: topicIndex, partition: index)) { () throws(PartitionError) in
                    try call.rights.checkTopic(.read, topic.name)
                    return (lookup, try partitions.replica(of: topic.name, wanted.partitionIndex))
                }
            }
        }
        round.finish(partitions.timers, for: call) { call.respond($0.response) }
    }

    private struct Answers: PartitionAnswers {
        typealias Work = PlainWork<[ProducerState]>

        var response: DescribeProducersResponse

        mutating func note(_ result: Result<[ProducerState], PartitionError>, at position: RequestPosition) {
            var answer = response.topics[position.topic].partitions[position.partition]
            switch result {
            case .success(let producers): answer.activeProducers = producers.map(DescribeProducersHandler.describe)
            case .failure(let error): (answer.errorCode, answer.errorMessage) = (error.code, error.message)
            }
            response.topics[position.topic].partitions[position.partition] = answer
        }
    }

    private static func describe(_ producer: ProducerState) -> DescribeProducersResponse.ProducerState {
        .init(
            producerID: producer.producerID, producerEpoch: Int32(producer.epoch),
            lastSequence: producer.lastSequence, lastTimestamp: producer.lastTimestamp.milliseconds,
            coordinatorEpoch: producer.coordinatorEpoch, currentTxnStartOffset: producer.transactionStart ?? -1)
    }
}
