internal import BrokerRuntime
internal import BrokerWire

// APIs with an error for each topic or partition.

extension ProduceRequest: TopicwiseRequest {
    static let paths = TopicPaths(topics: \Self.topicData, name: \.name, id: \.topicID, answers: \.responses)
}

extension ListOffsetsRequest: TopicwiseRequest {
    static let paths = TopicPaths(topics: \Self.topics, name: \.name, answers: \.topics)
}

extension OffsetForLeaderEpochRequest: TopicwiseRequest {
    static let paths = TopicPaths(topics: \Self.topics, name: \.topic, answers: \.topics)
}

extension CreateTopicsRequest: TopicwiseRequest {
    static let paths = TopicPaths(topics: \Self.topics, name: \.name, answers: \.topics)
}

extension CreatePartitionsRequest: TopicwiseRequest {
    static let paths = TopicPaths(topics: \Self.topics, name: \.name, answers: \.results)
}

extension DeleteRecordsRequest: TopicwiseRequest {
    static let paths = TopicPaths(topics: \Self.topics, name: \.name, answers: \.topics)
}

extension OffsetCommitRequest: TopicwiseRequest {
    static let paths = TopicPaths(topics: \Self.topics, name: \.name, id: \.topicID, answers: \.topics)
}

extension TxnOffsetCommitRequest: TopicwiseRequest {
    static let paths = TopicPaths(topics: \Self.topics, name: \.name, answers: \.topics)
}
