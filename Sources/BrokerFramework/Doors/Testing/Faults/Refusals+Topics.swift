internal import BrokerRuntime
internal import BrokerWire

// APIs with an error for each topic or partition.

extension ProduceRequest: TopicwiseRequest {
    static var paths: TopicPaths<Self, TopicProduceData, ProduceResponse.TopicProduceResponse> {
        TopicPaths(topics: \.topicData, name: \.name, id: \.topicID, answers: \.responses)
    }
}

extension ListOffsetsRequest: TopicwiseRequest {
    static var paths: TopicPaths<Self, ListOffsetsTopic, ListOffsetsResponse.ListOffsetsTopicResponse> {
        TopicPaths(topics: \.topics, name: \.name, answers: \.topics)
    }
}

extension OffsetForLeaderEpochRequest: TopicwiseRequest {
    static var paths: TopicPaths<Self, OffsetForLeaderTopic, OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult> {
        TopicPaths(topics: \.topics, name: \.topic, answers: \.topics)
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
