package import BrokerMetadata
import BrokerModel
package import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire

extension Controller {
    /// Decides a DeleteTopics request, by name or by id. A topic that is named twice, in whichever way, is kept.
    package func deleteTopics(_ request: DeleteTopicsRequest, for context: ControllerRequestContext) -> Decision<
        DeleteTopicsResponse
    > {
        func may(_ operation: AclOperation, _ name: String) -> Bool { context.rights.allows(.topic(operation, name)) }
        var decision = Decision(reply: DeleteTopicsResponse())
        let wanted = request.wanted.map { (name: $0.name, id: $0.topicID) }
        let found = wanted.compactMap { try? find(name: $0.name, id: $0.id) }
        let repeated = found.filter { may(.delete, $0.name) }.map(\.id).repeated
        var told: Set<TopicID> = []
        for (name, id) in wanted {
            if let id = try? find(name: name, id: id).id, repeated.contains(id), !told.insert(id).inserted { continue }
            var result = DeleteTopicsResponse.DeletableTopicResult(name: name, topicID: id)
            let denial = KafkaError(.topicAuthorizationFailed, "Not authorized.")
            do throws(KafkaError) {
                // Who may neither delete nor see a name must not learn from the answer whether there is such a topic.
                if let name, !may(.delete, name), !may(.describe, name) { throw denial }
                let topic = try find(name: name, id: id)
                guard may(.describe, topic.name) || name != nil else { throw denial }
                result.name = topic.name
                guard may(.delete, topic.name) else { throw denial }
                guard settings.config.flag("delete.topic.enable") else {
                    throw KafkaError(
                        context.version < 3 ? .invalidRequest : .topicDeletionDisabled, "Topic deletion is disabled.")
                }
                guard !repeated.contains(topic.id) else {
                    throw KafkaError(.invalidRequest, "Duplicate topic name or id.")
                }
                if let owner = image.topics.owner(ofIntake: topic.name) {
                    throw KafkaError(
                        .invalidTopicException,
                        "\(topic.name) holds what was sent to the topic \(owner.name), and goes with it.")
                }
                if let error = context.charge(topic.name, topic.partitions.count) { throw error }
                result.topicID = topic.id
                decision.records.append(.removeTopic(RemoveTopicRecord(topicID: topic.id)))
            } catch { (result.errorCode, result.errorMessage) = (error.code, error.message) }
            decision.reply.responses.append(result)
        }
        return decision
    }

    func find(name: String?, id: TopicID = .zero) throws(KafkaError) -> TopicImage {
        if let name {
            guard id == .zero else {
                throw KafkaError(.invalidRequest, "Name a topic by its name or by its id, not by both.")
            }
            guard let topic = image.topics[name] else {
                throw KafkaError(.unknownTopicOrPartition, "This server does not host this topic-partition.")
            }
            return topic
        }
        guard let topic = image.topics[id] else {
            throw KafkaError(
                id == .zero ? .invalidRequest : .unknownTopicId, "This server does not host this topic ID.")
        }
        return topic
    }
}

extension DeleteTopicsRequest: ControllerRequest {
    package static var strictQuotaVersion: Int16? { 5 }

    /// The same in all versions.
    fileprivate var wanted: [DeleteTopicState] { topicNames.map { DeleteTopicState(name: $0) } + topics }

    package var excess: KafkaError? {
        let most = Controller.maximumPartitionsPerRequest
        guard topicNames.count + topics.count > most else { return nil }
        return KafkaError(.policyViolation, "At most \(most) topics can be deleted at once.")
    }

    package func actions(in image: MetadataImage) -> [AuthorizableAction] {
        let names = wanted.compactMap { $0.name ?? image.topics[$0.topicID]?.name }
        return names.flatMap { [.topic(.delete, $0), .topic(.describe, $0)] }
    }

    package func decide(_ input: inout DecisionInput) -> Decision<Response> {
        input.controller.deleteTopics(self, for: input.context)
    }

    package func response(to error: KafkaError, version: Int16) -> DeleteTopicsResponse {
        DeleteTopicsResponse(
            responses: wanted.map {
                .init(name: $0.name, topicID: $0.topicID, errorCode: error.code, errorMessage: error.message)
            })
    }
}
