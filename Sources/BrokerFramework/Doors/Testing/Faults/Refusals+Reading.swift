internal import BrokerPrimitives
internal import BrokerWire
internal import NIOCore

extension FetchRequest: ReadingRequest {
    func names(_ matching: TopicMatch) -> Bool { topics.contains { matching($0.topic, $0.topicID) } }
}

extension FetchResponse: FailableAnswer {
    func names(_ matching: TopicMatch) -> Bool { responses.contains { matching($0.topic, $0.topicID) } }

    mutating func fail(with error: ErrorCode, _ matching: TopicMatch?) -> Bool {
        var failed = false
        for topic in responses.indices {
            guard matching?(responses[topic].topic, responses[topic].topicID) ?? true else { continue }
            for index in responses[topic].partitions.indices {
                failed = true
                responses[topic].partitions[index].errorCode = error
                responses[topic].partitions[index].highWatermark = -1
                responses[topic].partitions[index].records = .bytes(ByteBuffer())
            }
        }
        // A session's answer that has nothing to tell has a place at the top.
        if !failed, matching == nil { errorCode = error }
        return failed || matching == nil
    }
}

extension MetadataRequest: ReadingRequest {
    func names(_ matching: TopicMatch) -> Bool {
        // Who names none asks for all.
        topics?.contains { matching($0.name ?? "", $0.topicID) } ?? true
    }
}

extension MetadataResponse: FailableAnswer {
    func names(_ matching: TopicMatch) -> Bool { topics.contains { matching($0.name ?? "", $0.topicID) } }

    mutating func fail(with error: ErrorCode, _ matching: TopicMatch?) -> Bool {
        let failing = topics.indices.filter { matching?(topics[$0].name ?? "", topics[$0].topicID) ?? true }
        for index in failing { (topics[index].errorCode, topics[index].partitions) = (error, []) }
        return !failing.isEmpty
    }
}
