internal import BrokerPrimitives
internal import BrokerRuntime
internal import BrokerWire

// APIs with an error for each topic or partition.

extension ProduceRequest: TopicwiseRequest {
    static var paths: TopicPaths<Self, TopicProduceData, ProduceResponse.TopicProduceResponse> {
        TopicPaths(topics: \.topicData, name: \.name, id: \.topicID, answers: \.responses)
    }
    func refusal(_ error: ErrorCode) -> ProduceResponse {
        ProduceResponse(
            responses: topicData.map { topic in
                .init(
                    name: topic.name, topicID: topic.topicID,
                    partitionResponses: topic.partitionData.map {
                        .init(index: $0.index, errorCode: error, baseOffset: -1)
                    })
            })
    }
}

extension ListOffsetsRequest: TopicwiseRequest {
    static var paths: TopicPaths<Self, ListOffsetsTopic, ListOffsetsResponse.ListOffsetsTopicResponse> {
        TopicPaths(topics: \.topics, name: \.name, answers: \.topics)
    }
    func refusal(_ error: ErrorCode) -> ListOffsetsResponse {
        ListOffsetsResponse(
            topics: topics.map { topic in
                .init(
                    name: topic.name,
                    partitions: topic.partitions.map {
                        .init(partitionIndex: $0.partitionIndex, errorCode: error, timestamp: -1, offset: -1)
                    })
            })
    }
}

extension OffsetForLeaderEpochRequest: TopicwiseRequest {
    static var paths: TopicPaths<Self, OffsetForLeaderTopic, OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult> {
        TopicPaths(topics: \.topics, name: \.topic, answers: \.topics)
    }
    func refusal(_ error: ErrorCode) -> OffsetForLeaderEpochResponse {
        OffsetForLeaderEpochResponse(
            topics: topics.map { topic in
                .init(
                    topic: topic.topic,
                    partitions: topic.partitions.map {
                        .init(errorCode: error, partition: $0.partition, leaderEpoch: -1, endOffset: -1)
                    })
            })
    }
}

extension CreateTopicsRequest: TopicwiseRequest {
    static var paths: TopicPaths<Self, CreatableTopic, CreateTopicsResponse.CreatableTopicResult> {
        TopicPaths(topics: \.topics, name: \.name, answers: \.topics)
    }
}

extension CreatePartitionsRequest: TopicwiseRequest {
    static var paths: TopicPaths<Self, CreatePartitionsTopic, CreatePartitionsResponse.CreatePartitionsTopicResult> {
        TopicPaths(topics: \.topics, name: \.name, answers: \.results)
    }
}

extension DeleteRecordsRequest: TopicwiseRequest {
    static var paths: TopicPaths<Self, DeleteRecordsTopic, DeleteRecordsResponse.DeleteRecordsTopicResult> {
        TopicPaths(topics: \.topics, name: \.name, answers: \.topics)
    }
    func refusal(_ error: ErrorCode) -> DeleteRecordsResponse {
        DeleteRecordsResponse(
            topics: topics.map { topic in
                .init(
                    name: topic.name,
                    partitions: topic.partitions.map {
                        .init(partitionIndex: $0.partitionIndex, lowWatermark: -1, errorCode: error)
                    })
            })
    }
}

extension OffsetCommitRequest: TopicwiseRequest {
    static var paths: TopicPaths<Self, OffsetCommitRequestTopic, OffsetCommitResponse.OffsetCommitResponseTopic> {
        TopicPaths(topics: \.topics, name: \.name, id: \.topicID, answers: \.topics)
    }
}

extension TxnOffsetCommitRequest: TopicwiseRequest {
    static var paths:
        TopicPaths<Self, TxnOffsetCommitRequestTopic, TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic>
    {
        TopicPaths(topics: \.topics, name: \.name, answers: \.topics)
    }
}
