internal import BrokerPrimitives
internal import BrokerWire
internal import OrderedCollections

extension ClassicGroup {
    /// A sign of life.
    mutating func heartbeat(_ request: HeartbeatRequest, _ context: inout GroupContext) -> ErrorCode {
        do throws(KafkaError) {
            try check(request.memberID, request.groupInstanceID, in: request.generationID)
        } catch { return error.code }
        guard state != .empty, let member = members[request.memberID] else { return .unknownMemberId }
        keepAlive(member, &context)
        return state == .preparingRebalance ? .rebalanceInProgress : .none
    }

    /// A member leaves, or an administrator removes a static one by its instance id alone.
    mutating func leave(
        _ memberID: String, instanceID: String?, _ context: inout GroupContext
    ) -> ErrorCode {
        let memberID = memberID.isEmpty ? instanceID.flatMap { staticMembers[$0] } ?? "" : memberID
        if !isPending(memberID) {
            do throws(KafkaError) { try check(memberID, instanceID) } catch { return error.code }
        }
        drop(memberID, &context)
        return .none
    }

    /// Throws unless offsets may be committed like this.
    ///
    /// - Parameter isTransactional: whether they are part of a transaction, whose producer may know nothing of members.
    func checkCommit(_ request: OffsetCommitRequest, isTransactional: Bool) throws(KafkaError) {
        let generation = request.generationIDOrMemberEpoch
        if generation < 0, state == .empty { return }
        if generation >= 0 || !request.memberID.isEmpty || request.groupInstanceID != nil {
            try check(request.memberID, request.groupInstanceID, in: generation)
        } else if !isTransactional {
            // Only members commit while there are members.
            throw KafkaError(.unknownMemberId)
        }
        // It knows the generation and has no assignment yet: it must not go on with the old one.
        if state == .completingRebalance, !isTransactional { throw KafkaError(.rebalanceInProgress) }
    }

    /// Committing is a sign of life, too.
    func committed(_ memberID: String, _ context: inout GroupContext) {
        guard state == .stable || state == .preparingRebalance, let member = members[memberID] else { return }
        keepAlive(member, &context)
    }

    /// Every call that waits is answered with `code`.
    func refuseAll(_ code: ErrorCode, _ context: inout GroupContext) {
        for member in members.values { refuseCalls(of: member, code, &context) }
    }

    func refuseCalls(of member: ClassicMember, _ code: ErrorCode, _ context: inout GroupContext) {
        if let join = member.join { refuse(join, code, memberID: member.id, &context) }
        if let sync = member.sync { context.reply(sync, .sync(.init(errorCode: code))) }
    }
}
