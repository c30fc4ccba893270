import BrokerCoordinators
import BrokerMetadata
package import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire

/// Makes partitions part of transactions: asked by clients, and since version 4 by the partitions' brokers (KIP-890).
struct AddPartitionsToTxnHandler: APIHandler {
    private typealias Wanted = AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction

    let coordinator: TransactionCoordinator
    let metadata: MetadataCache

    func isFromNode(_ request: AddPartitionsToTxnRequest) -> Bool { !request.transactions.isEmpty }

    func actions(for request: AddPartitionsToTxnRequest) -> [AuthorizableAction] {
        if !request.transactions.isEmpty { return [.cluster(.clusterAction)] }
        return [.transaction(.write, request.v3AndBelowTransactionalID)]
            + request.v3AndBelowTopics.map { .topic(.write, $0.name) }
    }

    func handle(_ request: AddPartitionsToTxnRequest, _ call: Call<AddPartitionsToTxnRequest>) {
        guard call.version >= 4 else { return handleClient(request, call) }
        guard call.rights.allows(.cluster(.clusterAction)) else {
            return call.respond(AddPartitionsToTxnResponse(errorCode: .clusterAuthorizationFailed))
        }
        let transactions = request.transactions.once(by: \.transactionalID)
        guard !transactions.isEmpty else { return call.respond(AddPartitionsToTxnResponse()) }
        let response = AddPartitionsToTxnResponse(
            resultsByTransaction: transactions.map { .init(transactionalID: $0.transactionalID) })
        // The next is another producer's: those that have to wait do so together.
        call.letNext()
        let gathering = Gathering(response, left: transactions.count)
        for (index, wanted) in transactions.enumerated() {
            decide(wanted, for: call, unless: { isThere($0) ? nil : .unknownTopicOrPartition }) { code in
                let done = gathering.settle {
                    $0.resultsByTransaction[index].topicResults = wanted.topics.results(code)
                }
                if let done { call.respond(done) }
            }
        }
    }

    /// One client's partitions are taken all together or not at all.
    private func handleClient(_ request: AddPartitionsToTxnRequest, _ call: Call<AddPartitionsToTxnRequest>) {
        let wanted = Wanted(
            transactionalID: request.v3AndBelowTransactionalID, producerID: request.v3AndBelowProducerID,
            producerEpoch: request.v3AndBelowProducerEpoch, topics: request.v3AndBelowTopics)
        @Sendable func respond(_ verdict: TransactionGate.Verdict) {
            let results = wanted.topics.results { verdict($0).told(in: call.version, fencesSince: 2) }
            call.respond(AddPartitionsToTxnResponse(resultsByTopicV3AndBelow: results))
        }
        guard call.rights.allows(.transaction(.write, wanted.transactionalID)) else {
            return respond { _ in .transactionalIdAuthorizationFailed }
        }
        func refusal(of partition: TopicPartition) -> ErrorCode? {
            guard call.rights.allows(.topic(.write, partition.topic)), !TopicName.isInternal(partition.topic) else {
                return .topicAuthorizationFailed
            }
            return isThere(partition) ? nil : .unknownTopicOrPartition
        }
        decide(wanted, for: call, unless: refusal, respond)
    }

    private func isThere(_ partition: TopicPartition) -> Bool { metadata.image.topics.partition(partition) != nil }

    /// - Parameter refusal: why a partition cannot be part of it; one that cannot keeps out all.
    private func decide(
        _ wanted: Wanted, for call: Call<AddPartitionsToTxnRequest>, unless refusal: (TopicPartition) -> ErrorCode?,
        _ then: @escaping @Sendable (TransactionGate.Verdict) -> Void
    ) {
        let refused = Dictionary(
            uniqueKeysWithValues: wanted.partitions.compactMap { partition in refusal(partition).map { (partition, $0) }
            })
        guard refused.isEmpty else { return then { refused[$0] ?? .operationNotAttempted } }
        let change = TransactionChange(
            transactionalID: wanted.transactionalID, producerID: wanted.producerID, epoch: wanted.producerEpoch,
            partitions: wanted.partitions, version: 0, connection: call.version < 4 ? call.peer.id : 0,
            owner: wanted.owner)
        guard !wanted.transactionalID.isEmpty else { return then { _ in .invalidRequest } }
        coordinator.decide(change, adds: !wanted.verifyOnly, for: call, then: then)
    }
}

extension [AddPartitionsToTxnRequest.AddPartitionsToTxnTopic] {
    package func results(
        _ code: (TopicPartition) -> ErrorCode
    ) -> [AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult] {
        map { topic in
            .init(
                name: topic.name,
                resultsByPartition: topic.partitions.map {
                    .init(
                        partitionIndex: $0, partitionErrorCode: code(TopicPartition(topic: topic.name, partition: $0)))
                })
        }
    }
}

extension AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction {
    fileprivate var partitions: Set<TopicPartition> {
        Set(topics.flatMap { topic in topic.partitions.map { TopicPartition(topic: topic.name, partition: $0) } })
    }
}
