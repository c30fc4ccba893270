import BrokerCoordinators
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Lets members go at once, without waiting for the end of their sessions.
struct LeaveGroupHandler: GuardedHandler {
    let groups: GroupCoordinator

    func actions(for request: LeaveGroupRequest) -> [AuthorizableAction] { [.group(.read, request.groupID)] }

    func isQuick(_ request: LeaveGroupRequest) -> Bool { true }

    func serve(_ request: LeaveGroupRequest, _ call: Call<LeaveGroupRequest>) throws(KafkaError) {
        guard !request.groupID.isEmpty else { throw KafkaError(.invalidGroupId) }
        // Since version 3 several members may leave at once.
        let members =
            call.version >= 3
            ? request.members : [LeaveGroupRequest.MemberIdentity(memberID: request.memberID)]
        groups.pace(call, at: request.groupID)
        groups.submit(request.groupID, for: call) { shard, token, now in
            shard.remove(members, from: request.groupID, token, at: now)
        } answer: { reply in
            guard case .left(let answers) = reply else { return }
            if call.version >= 3 { return call.respond(LeaveGroupResponse(members: answers)) }
            call.respond(LeaveGroupResponse(errorCode: answers.first?.errorCode ?? .none))
        } refusal: {
            call.respond(LeaveGroupResponse($0))
        }
    }
}
