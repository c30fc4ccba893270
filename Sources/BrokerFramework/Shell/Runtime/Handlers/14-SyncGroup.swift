import BrokerCoordinators
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Takes the leader's assignment, and tells every member its share of it.
struct SyncGroupHandler: GuardedHandler {
    let groups: GroupCoordinator
    let metadata: MetadataCache

    func actions(for request: SyncGroupRequest) -> [AuthorizableAction] { [.group(.read, request.groupID)] }

    func isQuick(_ request: SyncGroupRequest) -> Bool { true }

    func serve(_ request: SyncGroupRequest, _ call: Call<SyncGroupRequest>) {
        let call = call.lightened(for: .group(.read, request.groupID))
        // Since version 5 a member must say what it believes was agreed on.
        guard call.version < 5 || request.protocolType != nil && request.protocolName != nil else {
            return call.respond(.init(errorCode: .inconsistentGroupProtocol))
        }
        @Sendable func answer(_ response: SyncGroupResponse) {
            // Java's consumer ends at that one. It hears of it when it joins again.
            call.respond(
                response.errorCode == .coordinatorLoadInProgress ? .init(errorCode: .rebalanceInProgress) : response)
        }
        groups.pace(call, at: request.groupID)
        groups.submit(request.groupID, for: call) { shard, token, now in
            shard.sync(request, token, topics: SubscribableTopics(metadata.image), at: now)
            call.releaseFrame()
        } answer: { reply in
            if case .sync(let response) = reply { answer(response) }
        } refusal: {
            answer(.init(errorCode: $0.code))
        }
    }
}
