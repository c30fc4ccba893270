package import BrokerPrimitives
package import BrokerWire

/// What a parked call is answered with.
package enum GroupReply: Sendable {
    case join(JoinGroupResponse)
    case sync(SyncGroupResponse)
    case offsetCommit(OffsetCommitResponse)
    case offsetDelete(OffsetDeleteResponse)
    case deleteGroup(ErrorCode)
    /// To a member of the newer protocol.
    case heartbeat(ConsumerGroupHeartbeatResponse)
    /// Members were taken out of a group of the newer protocol.
    case left([LeaveGroupResponse.MemberResponse])
    /// Whether a transaction's end, or a confirmation, is written down.
    case ended(ErrorCode)
}

extension JoinGroupResponse {
    /// An answer without a generation.
    package static func failure(
        _ code: ErrorCode, memberID: String = "", version: Int16
    ) -> JoinGroupResponse {
        // Only from version 7 on may the name be null.
        JoinGroupResponse(errorCode: code, protocolName: version >= 7 ? nil : "", memberID: memberID)
    }
}

extension LeaveGroupRequest.MemberIdentity {
    /// Clients find their answers by the names that they gave.
    func answer(_ code: ErrorCode) -> LeaveGroupResponse.MemberResponse {
        .init(memberID: memberID, groupInstanceID: groupInstanceID, errorCode: code)
    }
}
