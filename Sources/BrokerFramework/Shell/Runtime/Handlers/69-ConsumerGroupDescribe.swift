import BrokerCoordinators
import BrokerMetadata
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Tells the state and the members of groups whose partitions the broker shares out (KIP-848).
struct ConsumerGroupDescribeHandler: APIHandler {
    private typealias Described = ConsumerGroupDescribeResponse.DescribedGroup
    private typealias Assignment = ConsumerGroupDescribeResponse.Assignment

    let groups: GroupCoordinator
    let metadata: MetadataCache

    static var waitsForShards: Bool { true }

    func actions(for request: ConsumerGroupDescribeRequest) -> [AuthorizableAction] {
        request.groupIDs.once { $0 }.flatMap { name in
            [.group(.describe, name)]
                + (request.includeAuthorizedOperations ? AuthorizedOperations.actions(onGroup: name) : [])
        }
    }

    func handle(_ request: ConsumerGroupDescribeRequest, _ call: Call<ConsumerGroupDescribeRequest>) {
        var response = ConsumerGroupDescribeResponse()
        let all = groups.look(for: request.groupIDs.once { $0 }, key: call.rights.describable(group:)) { shard, id in
            (shard.consumerGroup(id), shard.groups[id] != nil)
        }
        response.groups = all.map { id, found in
            var described = Described(groupID: id)
            do throws(KafkaError) {
                let (known, isClassic) = try found.get()
                guard let (group, assignor) = known else {
                    let why = isClassic ? "is not a consumer group" : "not found"
                    throw KafkaError(.groupIdNotFound, "Group \(id.excerpt) \(why).")
                }
                let actions = topics(of: group).map { AuthorizableAction.topic(.describe, $0) }
                let rights = call.rights { actions }
                guard actions.allSatisfy({ rights.allows($0) }) else {
                    throw KafkaError(
                        .topicAuthorizationFailed,
                        "The group has described topic(s) that the client is not authorized to describe.")
                }
                described.assignorName = assignor
                describe(group, in: &described)
                if request.includeAuthorizedOperations {
                    described.authorizedOperations = call.rights.bits(of: AuthorizedOperations.actions(onGroup: id))
                }
            } catch { (described.errorCode, described.errorMessage) = (error.code, error.message) }
            return described
        }
        call.respond(response)
    }

    /// What the members want and have.
    private func topics(of group: ConsumerGroup) -> Set<String> {
        let image = metadata.image
        let partitions = group.members.values.flatMap(\.held) + group.targets.values.flatMap { $0 }
        return Set(partitions.compactMap { image.topics[$0.topicID]?.name })
            .union(group.members.values.flatMap(\.topics))
    }

    private func describe(_ group: ConsumerGroup, in described: inout Described) {
        let image = metadata.image
        func assignment(_ partitions: Set<AssignablePartition>) -> Assignment {
            Assignment(
                topicPartitions: partitions.byTopic.compactMap { id, numbers in
                    guard let topic = image.topics[id] else { return nil }
                    return .init(topicID: id, topicName: topic.name, partitions: numbers)
                })
        }
        described.groupState = group.state.rawValue
        described.groupEpoch = group.epoch
        described.assignmentEpoch = group.assignmentEpoch
        described.members = group.members.values.sorted(byName: \.id).map { member in
            .init(
                memberID: member.id, instanceID: member.instanceID, rackID: member.rack, memberEpoch: member.epoch,
                clientID: member.clientID, clientHost: member.clientHost, subscribedTopicNames: member.topics,
                subscribedTopicRegex: member.pattern, assignment: assignment(member.held),
                targetAssignment: assignment(group.targets[member.id] ?? []), memberType: member.classic == nil ? 1 : 0)
        }
    }
}
