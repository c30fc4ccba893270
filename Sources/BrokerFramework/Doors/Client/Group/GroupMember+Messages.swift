import BrokerModel
import BrokerPrimitives
import BrokerWire
import NIOCore

extension GroupMember {
    /// What happens to a member.
    enum Event: Sendable {
        /// The topics to read have been chosen, or chosen anew.
        case subscribed([String], followsNewTopics: Bool)
        /// The application asks for records, and is done with those it got before.
        case polled
        /// Time has passed.
        case ticked(isPolling: Bool)
        case coordinatorFound
        case coordinatorLookupFailed(ClientError)
        case joined(request: Int, Result<JoinGroupResponse, ClientError>)
        /// The topics that exist, of those that were asked for and perhaps of others.
        case partitionsCounted(request: Int, Result<[String: PartitionIndex], ClientError>)
        case synced(request: Int, Result<SyncGroupResponse, ClientError>)
        case heartbeatAnswered(request: Int, Result<ErrorCode, ClientError>)
        /// The application has given up what it was to.
        case handedOver
        case commitRefused(Identity, ErrorCode)
        /// The application unsubscribes or ends, and has given up everything.
        case left
    }

    /// What a member asks for. Each request is answered by one event with its number.
    enum Effect: Sendable {
        case findCoordinator
        case join(request: Int, JoinGroupRequest)
        /// Asks how many partitions these topics have, and chooses topics anew if a rule chooses them.
        case countPartitions(request: Int, [String])
        case sync(request: Int, SyncGroupRequest)
        case heartbeat(request: Int, HeartbeatRequest)
        /// Not waited for.
        case leave(LeaveGroupRequest)
        /// The application gives these up in order: it may commit. Then `handedOver`.
        case revoke([TopicPartition])
        /// The application stops reading these, which may be with others already. Then `handedOver`, unless fenced.
        case lose([TopicPartition])
        /// The application gets these beside what it has.
        case assign([TopicPartition])
        /// Whoever polls gets to know.
        case fail(ClientError)
    }

    /// An error of the coordinator, with what it means for the user.
    static func explained(_ error: ErrorCode, _ what: String) -> ClientError {
        let meaning: String? =
            switch error {
            case .fencedInstanceId:
                "another process has joined with the same group instance id; give each process its own"
            case .inconsistentGroupProtocol:
                "the group's members have no assignor in common with this one; list one that all have, such as 'range'"
            case .invalidSessionTimeout:
                "the broker allows session timeouts from group.min.session.timeout.ms to group.max.session.timeout.ms only"
            case .groupMaxSizeReached: "the group has as many members as the broker allows, see group.max.size"
            case .invalidGroupId: "the group id is empty or of a kind this broker does not serve"
            case .unknownMemberId, .illegalGeneration:
                "the group went on without this member, and its partitions may be with others; poll to join again"
            case .rebalanceInProgress: "the group rebalances; poll, and commit afterwards"
            default: nil
            }
        return .server(error, what, message: meaning)
    }

    // MARK: Joining

    mutating func join() {
        phase = .joining
        needsRejoin = false
        awaitedHeartbeat = nil
        awaitedCount = nil
        leadership = nil
        let request = number()
        awaitedRequest = request
        effects.append(
            .join(
                request: request,
                JoinGroupRequest(
                    groupID: group.groupID, sessionTimeoutMs: Int32(clamping: group.sessionTimeoutMilliseconds),
                    rebalanceTimeoutMs: Int32(clamping: group.maximumPollIntervalMilliseconds), memberID: memberID,
                    groupInstanceID: group.groupInstanceID, protocolType: ConsumerProtocol.protocolType,
                    protocols: group.assignors.compactMap(protocolEntry), reason: rejoinReason)))
    }

    private func protocolEntry(_ assignor: any PartitionAssignor) -> JoinGroupRequest.JoinGroupRequestProtocol? {
        let subscription = ConsumerProtocolSubscription(
            topics: topics,
            userData: assignor.userData(previous: previous.partitions, generation: previous.generation),
            ownedPartitions: owned.byTopic.map { .init(topic: $0, partitions: $1) },
            generationID: generation, rackID: rack)
        // Names of topics that cannot be written do not exist; the coordinator would refuse them all the same.
        guard let metadata = try? ConsumerProtocol.encode(subscription, version: 3) else { return nil }
        return .init(name: assignor.name, metadata: metadata)
    }

    mutating func joined(_ request: Int, _ result: Result<JoinGroupResponse, ClientError>) {
        guard request == awaitedRequest, phase == .joining else { return }
        awaitedRequest = nil
        let response: JoinGroupResponse
        do { response = try result.get() } catch { return stumble(error) }
        switch response.errorCode {
        case .none: break
        case .memberIdRequired:
            // The coordinator remembers the id and expects it at once (KIP-394).
            memberID = response.memberID
            phase = .wantsJoin
            retryAt = now
            return
        case let error: return refused(error, "join group '\(group.groupID)'")
        }
        failures = 0
        memberID = response.memberID
        generation = response.generationID
        protocolName = response.protocolName ?? ""
        lastSign = now
        lastHeartbeat = now
        guard response.leader == memberID else { return sync([:]) }
        do throws(WireError) {
            leadership = Leadership(members: try response.members.map(Self.member), counts: nil)
        } catch {
            return stumble(.malformed("a member of group '\(group.groupID)' sent what is no subscription: \(error)"))
        }
        // The assignment stands already when a static leader comes back (KIP-814).
        if response.skipAssignment { return sync([:]) }
        phase = .planning
        count()
    }

    private static func member(
        _ member: JoinGroupResponse.JoinGroupResponseMember
    ) throws(WireError) -> GroupSubscription.Member {
        // kafka-go says version 1, and writes version 0.
        let oldest = ByteBuffer(bytes: [0, 0] + member.metadata.readableBytesView.dropFirst(2))
        let subscription: ConsumerProtocolSubscription
        do { subscription = try ConsumerProtocol.decodeSubscription(member.metadata) } catch {
            subscription = try ConsumerProtocol.decodeSubscription(oldest)
        }
        return GroupSubscription.Member(
            id: member.memberID, instanceID: member.groupInstanceID, topics: subscription.topics,
            owned: subscription.owned, generation: subscription.generationID, rack: subscription.rackID,
            userData: subscription.userData)
    }

    // MARK: Sharing out

    mutating func counted(_ request: Int, _ result: Result<[String: PartitionIndex], ClientError>) {
        guard request == awaitedCount else { return }
        awaitedCount = nil
        defer { nextWatch = now.later(by: watchInterval) }
        let found: [String: PartitionIndex]
        do { found = try result.get() } catch {
            if phase == .planning { stumble(error) }
            return
        }
        guard let leadership else { return }
        let topics = Set(leadership.topics)
        let counts = found.filter { topics.contains($0.key) }
        guard phase == .planning else {
            if let known = leadership.counts, known != counts { wantRejoin("topics or partitions have changed") }
            if leadership.counts == nil { self.leadership?.counts = counts }
            return
        }
        guard let assignor = group.assignors.first(where: { $0.name == protocolName }) else {
            let problem = "group '\(group.groupID)' uses the assignor '\(protocolName)', which was not offered"
            return stumble(.malformed(problem))
        }
        self.leadership?.counts = counts
        sync(assignor.assign(GroupSubscription(members: leadership.members, partitionCounts: counts)))
    }

    /// - Parameter plan: the partitions of all members if this one leads, else nothing.
    private mutating func sync(_ plan: [String: [TopicPartition]]) {
        let members = phase == .planning ? leadership?.members ?? [] : []
        phase = .syncing
        let request = number()
        awaitedRequest = request
        let assignments = members.compactMap { member -> SyncGroupRequest.SyncGroupRequestAssignment? in
            let assignment = ConsumerProtocolAssignment(
                assignedPartitions: plan[member.id, default: []].byTopic.map { .init(topic: $0, partitions: $1) })
            // All clients read the first version, and later ones say no more.
            guard let bytes = try? ConsumerProtocol.encode(assignment, version: 0) else { return nil }
            return .init(memberID: member.id, assignment: bytes)
        }
        effects.append(
            .sync(
                request: request,
                SyncGroupRequest(
                    groupID: group.groupID, generationID: generation, memberID: memberID,
                    groupInstanceID: group.groupInstanceID, protocolType: ConsumerProtocol.protocolType,
                    protocolName: protocolName, assignments: assignments)))
    }

    mutating func synced(_ request: Int, _ result: Result<SyncGroupResponse, ClientError>) {
        guard request == awaitedRequest, phase == .syncing else { return }
        awaitedRequest = nil
        let response: SyncGroupResponse
        do { response = try result.get() } catch { return stumble(error) }
        guard response.errorCode == .none else {
            return refused(response.errorCode, "sync with group '\(group.groupID)'")
        }
        lastSign = now
        do throws(WireError) {
            // No bytes at all stand for no partitions.
            let assigned =
                response.assignment.readableBytes == 0
                ? [] : try ConsumerProtocol.decodeAssignment(response.assignment).partitions
            let partitions = Set(assigned).sorted()
            previous = (partitions, generation)
            phase = .received(partitions)
        } catch {
            stumble(.malformed("the leader of group '\(group.groupID)' sent what is no assignment: \(error)"))
        }
    }
}

extension ConsumerProtocolSubscription {
    var owned: [BrokerModel.TopicPartition] { ownedPartitions.flattened(\.topic, \.partitions) }
}

extension ConsumerProtocolAssignment {
    var partitions: [BrokerModel.TopicPartition] { assignedPartitions.flattened(\.topic, \.partitions) }
}
