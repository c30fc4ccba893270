internal import BrokerPrimitives
internal import BrokerWire
internal import OrderedCollections

/// Static members (KIP-345) come back under a new id, in place of their old self.
extension ClassicGroup {
    /// Puts the member that joins in the place of the one it was.
    mutating func replace(_ oldID: String, by join: GroupJoin, _ context: inout GroupContext) {
        guard let previous = members[oldID] else { return }
        let memberID = join.newMemberID
        refuseCalls(of: previous, .fencedInstanceId, &context)
        seat(previous, as: memberID, inPlaceOf: oldID)
        context.cancel(.member(oldID), of: id)
        park(join, at: memberID, &context)
        if let member = members[memberID] { keepAlive(member, &context) }
        // A leader may be assigning for the old id. In a stable group nothing has to be assigned anew if all would agree on the same
        // way of assigning again. Kafka leaves it at that also if the member has other topics now, which nobody then reads.
        guard state == .stable, electedProtocol() == protocolName, !isSubscriptionChanged(from: previous, to: memberID)
        else {
            return prepareRebalanceOrCompleteJoin(&context)
        }
        context.write([record()], for: .replacement(group: id, memberID: memberID, previous: previous, join.parked))
    }

    private func isSubscriptionChanged(from previous: ClassicMember, to memberID: String) -> Bool {
        guard isOfConsumers, let member = members[memberID] else { return false }
        func topics(_ member: ClassicMember) -> Set<String>? {
            Self.topics(in: member.metadata(for: protocolName)).map { Set($0) }
        }
        return topics(previous) != topics(member)
    }

    /// Gives `member` another id, and with it everything the old one had: its place, its assignment, the lead.
    private mutating func seat(_ member: ClassicMember, as memberID: String, inPlaceOf oldID: String) {
        var renamed = member
        (renamed.id, renamed.isNew, renamed.join, renamed.sync) = (memberID, false, nil, nil)
        let wasLeader = leader == oldID
        let awaitsSync = pendingSyncs.contains(oldID)
        remove(oldID)
        add(renamed)
        if wasLeader { leader = memberID }
        if awaitsSync { pendingSyncs.insert(memberID) }
    }

    /// The new id has been written down, or has not.
    mutating func replaced(
        _ memberID: String, previous: ClassicMember, _ join: ClassicMember.ParkedJoin, failure: ErrorCode?,
        _ context: inout GroupContext
    ) {
        guard members[memberID]?.join?.call == join.call else { return }
        let isLeader = leader == memberID
        if let failure {
            seat(previous, as: previous.id, inPlaceOf: memberID)
            context.cancel(.member(memberID), of: id)
            keepAlive(previous, &context)
            return refuse(join, failure, memberID: memberID, &context)
        }
        update(memberID) { $0.join = nil }
        if let member = members[memberID] { keepAlive(member, &context) }
        // A group that moved on meanwhile leads the member through its rebalance: it will ask to sync and be told.
        var response = generationReply(to: memberID, withMembers: isLeader && join.version >= 9)
        response.skipAssignment = isLeader && join.version >= 9
        // Told that somebody else leads, it does not assign.
        if isLeader, join.version < 9 { response.leader = previous.id }
        context.reply(join.call, .join(response))
    }
}
