internal import BrokerPrimitives
package import BrokerWire
internal import NIOCore
internal import OrderedCollections

/// A JoinGroup request with all that matters beside its fields.
package struct GroupJoin: Sendable {
    package var request: JoinGroupRequest
    package var version: Int16
    package var client: GroupClient
    package var call: CallToken
    /// The id the member gets if it has none.
    package var newMemberID: String
    /// For groups whose partitions the broker shares out.
    package var topics: SubscribableTopics
    /// Whether it is too large to be kept as it came while a change of its group is written down.
    var isLarge: Bool

    package init(
        request: JoinGroupRequest, version: Int16, client: GroupClient, call: CallToken, newMemberID: String,
        topics: SubscribableTopics = .none, isLarge: Bool = false
    ) {
        self.request = request
        self.version = version
        self.client = client
        self.call = call
        self.newMemberID = newMemberID
        self.topics = topics
        self.isLarge = isLarge
    }

    /// From version 4 on a member must come back with the id it was given before it counts (KIP-394).
    var mustKnowItsID: Bool { version >= 4 }
    var parked: ClassicMember.ParkedJoin { .init(call: call, version: version) }
    func refusal(_ code: ErrorCode) -> GroupReply {
        .join(.failure(code, memberID: request.memberID, version: version))
    }

    var rebalanceTimeout: Int32 {
        request.rebalanceTimeoutMs == -1 ? request.sessionTimeoutMs : request.rebalanceTimeoutMs
    }
    var protocols: [ClassicMember.Support] {
        request.protocols.map { ClassicMember.Support(name: $0.name, metadata: $0.metadata) }
    }
    var metadataByteCount: Int { request.protocols.reduce(0) { $0 + $1.name.utf8.count + $1.metadata.readableBytes } }
}

extension ClassicGroup {
    /// Takes a member in, or leads it through another rebalance; answers now or when the rebalance ends.
    mutating func join(_ join: GroupJoin, _ context: inout GroupContext) {
        do throws(KafkaError) {
            guard hasRoom(for: join, context.settings) else {
                drop(join.request.memberID, &context)
                throw KafkaError(.groupMaxSizeReached)
            }
            guard supports(join.request.protocolType, join.request.protocols) else {
                throw KafkaError(.inconsistentGroupProtocol)
            }
            if join.request.memberID.isEmpty {
                try joinNewMember(join, &context)
            } else {
                try joinKnownMember(join, &context)
            }
        } catch { context.reply(join.call, join.refusal(error.code)) }
    }

    private func hasRoom(for join: GroupJoin, _ settings: GroupSettings) -> Bool {
        let member = members[join.request.groupInstanceID.flatMap { staticMembers[$0] } ?? join.request.memberID]
        guard member != nil || members.count < GroupSettings.mostMembers(of: id) else { return false }
        let known = member?.metadataByteCount ?? 0
        guard metadataByteCount - known + join.metadataByteCount <= GroupSettings.maximumMetadataByteCount else {
            return false
        }
        switch state {
        case .empty: return true
        case .preparingRebalance: return member?.join != nil || joinedCount < settings.maximumSize
        case .completingRebalance, .stable: return member != nil || members.count < settings.maximumSize
        }
    }

    // MARK: New members

    private mutating func joinNewMember(_ join: GroupJoin, _ context: inout GroupContext) throws(KafkaError) {
        let instance = join.request.groupInstanceID
        if let instance, let oldID = staticMembers[instance] { return replace(oldID, by: join, &context) }
        guard instance == nil, join.mustKnowItsID else { return add(join, id: join.newMemberID, &context) }
        guard pendingCount < GroupSettings.maximumPendingMembers else { throw KafkaError(.groupMaxSizeReached) }
        addPending(join.newMemberID)
        context.set(.member(join.newMemberID), of: id, in: Int64(join.request.sessionTimeoutMs))
        refuse(join.parked, .memberIdRequired, memberID: join.newMemberID, &context)
    }

    /// Adds a member that waits in the rebalance, and begins one if none is under way.
    private mutating func add(_ join: GroupJoin, id memberID: String, _ context: inout GroupContext) {
        if state == .preparingRebalance, previousState == .empty { hasNewMember = true }
        if isEmpty { protocolType = join.request.protocolType }
        let member = ClassicMember(
            id: memberID, instanceID: join.request.groupInstanceID, client: join.client,
            rebalanceTimeout: join.rebalanceTimeout, sessionTimeout: join.request.sessionTimeoutMs,
            protocols: join.protocols, isNew: true, join: join.parked)
        add(member)
        // It does not know its id yet, so it is given longer than a session: until it is answered it sends nothing.
        context.set(.member(memberID), of: id, in: GroupSettings.newMemberJoinTimeout)
        prepareRebalanceOrCompleteJoin(&context)
    }

    // MARK: Members that come back

    private mutating func joinKnownMember(_ join: GroupJoin, _ context: inout GroupContext) throws(KafkaError) {
        let memberID = join.request.memberID
        if isPending(memberID) {
            guard join.request.groupInstanceID == nil else { throw KafkaError(.unknownMemberId) }
            return add(join, id: memberID, &context)
        }
        try check(memberID, join.request.groupInstanceID)
        guard state != .empty, let member = members[memberID] else { throw KafkaError(.unknownMemberId) }
        // A leader that joins a stable group again wants to assign anew, whatever it says.
        let isSettled = state == .completingRebalance || state == .stable && leader != memberID
        guard isSettled, member.protocols == join.protocols else {
            park(join, at: memberID, &context)
            return prepareRebalanceOrCompleteJoin(&context)
        }
        // It may not have got the answer it was given: it gets it again.
        keepAlive(member, &context)
        context.reply(join.call, .join(generationReply(to: memberID, withMembers: leader == memberID)))
    }

    /// Lets the member wait with this request; an earlier one that still waits is answered first.
    mutating func park(_ join: GroupJoin, at memberID: String, _ context: inout GroupContext) {
        if let earlier = members[memberID]?.join {
            refuse(earlier, .rebalanceInProgress, memberID: memberID, &context)
        }
        update(memberID) { member in
            member.join = join.parked
            member.protocols = join.protocols
            member.rebalanceTimeout = join.rebalanceTimeout
            member.sessionTimeout = join.request.sessionTimeoutMs
            member.client = join.client
        }
    }

    /// What a member is told of the generation.
    func generationReply(to memberID: String, withMembers: Bool) -> JoinGroupResponse {
        var response = JoinGroupResponse(
            generationID: generation, protocolType: protocolType, protocolName: protocolName, leader: leader ?? "",
            memberID: memberID)
        guard withMembers else { return response }
        response.members = members.values.map {
            .init(memberID: $0.id, groupInstanceID: $0.instanceID, metadata: $0.metadata(for: protocolName))
        }
        return response
    }

    func refuse(
        _ join: ClassicMember.ParkedJoin, _ code: ErrorCode, memberID: String, _ context: inout GroupContext
    ) {
        context.reply(join.call, .join(.failure(code, memberID: memberID, version: join.version)))
    }
}
