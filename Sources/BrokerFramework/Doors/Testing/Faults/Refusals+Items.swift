internal import BrokerController
internal import BrokerPrimitives
internal import BrokerRuntime
internal import BrokerWire

// APIs with an error for each thing that was asked for.

extension RefusableRequest where Self: ControllerCommand {
    func response(with error: ErrorCode) -> Response { response(to: KafkaError(error), version: .max) }
}

extension AlterConfigsRequest: RefusableRequest {}
extension IncrementalAlterConfigsRequest: RefusableRequest {}
extension AlterClientQuotasRequest: RefusableRequest {}
extension AlterUserScramCredentialsRequest: RefusableRequest {}
extension CreateAclsRequest: RefusableRequest {}
extension DeleteAclsRequest: RefusableRequest {}
extension DeleteTopicsRequest: RefusableRequest {}

extension DescribeConfigsRequest: RefusableRequest {
    func response(with error: ErrorCode) -> DescribeConfigsResponse {
        DescribeConfigsResponse(
            results: resources.map {
                .init(errorCode: error, resourceType: $0.resourceType, resourceName: $0.resourceName)
            })
    }
}

extension AlterReplicaLogDirsRequest: RefusableRequest {
    func response(with error: ErrorCode) -> AlterReplicaLogDirsResponse {
        AlterReplicaLogDirsResponse(
            results: dirs.flatMap(\.topics).map { topic in
                .init(
                    topicName: topic.name,
                    partitions: topic.partitions.map { .init(partitionIndex: $0, errorCode: error) }
                )
            })
    }
}

extension DescribeProducersRequest: RefusableRequest {
    func response(with error: ErrorCode) -> DescribeProducersResponse {
        DescribeProducersResponse(
            topics: topics.map { topic in
                .init(
                    name: topic.name,
                    partitions: topic.partitionIndexes.map { .init(partitionIndex: $0, errorCode: error) })
            })
    }
}

extension DescribeTopicPartitionsRequest: RefusableRequest {
    func response(with error: ErrorCode) -> DescribeTopicPartitionsResponse {
        DescribeTopicPartitionsResponse(topics: topics.map { .init(errorCode: error, name: $0.name) })
    }
}

// MARK: Groups

extension FindCoordinatorRequest: RefusableRequest {
    func response(with error: ErrorCode) -> FindCoordinatorResponse {
        // Several at a time since version 4, each with an error of its own.
        guard !coordinatorKeys.isEmpty else { return FindCoordinatorResponse(errorCode: error, nodeID: -1, port: -1) }
        return FindCoordinatorResponse(
            coordinators: coordinatorKeys.map { .init(key: $0, nodeID: -1, port: -1, errorCode: error) })
    }
}

extension OffsetFetchRequest: RefusableRequest {
    func response(with error: ErrorCode) -> OffsetFetchResponse {
        // Several groups at a time since version 8, each with an error of its own.
        guard !groups.isEmpty else { return OffsetFetchResponse(errorCode: error) }
        return OffsetFetchResponse(groups: groups.map { .init(groupID: $0.groupID, errorCode: error) })
    }
}

extension DescribeGroupsRequest: RefusableRequest {
    func response(with error: ErrorCode) -> DescribeGroupsResponse {
        DescribeGroupsResponse(groups: groups.map { .init(errorCode: error, groupID: $0) })
    }
}

extension DeleteGroupsRequest: RefusableRequest {
    func response(with error: ErrorCode) -> DeleteGroupsResponse {
        DeleteGroupsResponse(results: groupsNames.map { .init(groupID: $0, errorCode: error) })
    }
}

extension ConsumerGroupDescribeRequest: RefusableRequest {
    func response(with error: ErrorCode) -> ConsumerGroupDescribeResponse {
        ConsumerGroupDescribeResponse(groups: groupIDs.map { .init(errorCode: error, groupID: $0) })
    }
}

// MARK: Transactions

extension DescribeTransactionsRequest: RefusableRequest {
    func response(with error: ErrorCode) -> DescribeTransactionsResponse {
        DescribeTransactionsResponse(
            transactionStates: transactionalIDs.map { .init(errorCode: error, transactionalID: $0) })
    }
}

extension AddPartitionsToTxnRequest: RefusableRequest {
    func response(with error: ErrorCode) -> AddPartitionsToTxnResponse {
        AddPartitionsToTxnResponse(
            resultsByTransaction: transactions.map {
                .init(transactionalID: $0.transactionalID, topicResults: $0.topics.results { _ in error })
            }, resultsByTopicV3AndBelow: v3AndBelowTopics.results { _ in error })
    }
}

extension WriteTxnMarkersRequest: RefusableRequest {}
