import BrokerCoordinators
import BrokerMetadata
import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire
import BrokerWorld

/// Stores how far a group has read.
struct OffsetCommitHandler: APIHandler {
    let groups: GroupCoordinator
    let metadata: MetadataCache
    let timers: Timers
    /// How long a commit may wait for replicas, and with it the heartbeats behind it. It may still count afterwards.
    let timeoutMilliseconds: Int64

    func actions(for request: OffsetCommitRequest) -> [AuthorizableAction] {
        [.group(.read, request.groupID)]
            + request.topics.compactMap { topic in
                metadata.image.topics[topic.name, or: topic.topicID].map { .topic(.read, $0.name) }
                    ?? (topic.name.isEmpty ? nil : .topic(.read, topic.name))
            }
    }

    func isQuick(_ request: OffsetCommitRequest) -> Bool { true }

    func handle(_ request: OffsetCommitRequest, _ call: Call<OffsetCommitRequest>) {
        guard call.rights.allows(.group(.read, request.groupID)) else {
            return call.respond(request.response(with: .groupAuthorizationFailed))
        }
        let image = metadata.image
        let topics = request.topics.map { topic -> GroupShard.CommitTopic in
            let known = image.topics[topic.name, or: topic.topicID]
            var commit = GroupShard.CommitTopic(known?.name ?? topic.name, known, call.rights)
            if call.version >= 10, known == nil { commit.refusal = .unknownTopicId }
            return commit
        }
        groups.pace(call, at: request.groupID)
        let once = Once()
        let timeout = timers.schedule(afterMilliseconds: timeoutMilliseconds) {
            groups.inTurn(of: request.groupID, for: call) {
                if once.claim() { call.respond(request.response(with: .coordinatorNotAvailable)) }
            }
        }
        @Sendable func answer(_ response: OffsetCommitResponse) {
            timeout.cancel()
            if once.claim() { call.respond(response) }
        }
        groups.submit(request.groupID, for: call) { shard, token, now in
            shard.commit(request, version: call.version, topics: topics.current(in: metadata.image), token, at: now)
        } answer: { reply in
            if case .offsetCommit(let response) = reply { answer(response) }
        } refusal: {
            answer(request.response(with: $0.code))
        }
    }
}

extension OffsetCommitRequest {
    package func response(with code: ErrorCode) -> OffsetCommitResponse {
        OffsetCommitResponse(
            topics: topics.map { topic in
                .init(
                    name: topic.name, topicID: topic.topicID,
                    partitions: topic.partitions.map { .init(partitionIndex: $0.partitionIndex, errorCode: code) })
            })
    }
}
