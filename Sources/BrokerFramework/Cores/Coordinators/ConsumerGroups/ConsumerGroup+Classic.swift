internal import BrokerModel
internal import BrokerPluginAPI
internal import BrokerPrimitives
internal import BrokerWire
internal import NIOCore
internal import OrderedCollections

/// Members that speak the older protocol in a group of the newer one, so that an application can go from one to the other process by
/// process (KIP-848). They join, and are led through a rebalance, as if the broker were their leader.
extension ConsumerGroup {
    /// What a member of the older protocol knows, as it is written down.
    typealias Classic = ConsumerGroupMemberMetadataValue.ClassicMemberMetadata

    // MARK: From the older protocol

    /// The records that make a group of the newer protocol of one of the older. Its members keep what they have.
    ///
    /// - Throws: if the members are not consumers, are assigned more than partitions, or if it is not known now which they have.
    static func upgrade(
        _ classic: ClassicGroup, _ topics: SubscribableTopics
    ) throws(KafkaError) -> [GroupCoordinatorRecord] {
        let id = classic.id
        var records: [GroupCoordinatorRecord] = [.groupMetadata(GroupMetadataKey(group: id), nil)]
        guard !classic.isEmpty else { return records }
        // The subscriptions of a stable group have fitted into a record. Those of any other may take seconds to be read.
        guard classic.state == .stable || classic.metadataByteCount <= 1 << 20 else { throw rebalancing(id) }
        var members: [ConsumerMember] = []
        var taken: Set<AssignablePartition> = []
        for member in classic.members.values {
            guard classic.isOfConsumers,
                let subscription = try? ConsumerProtocol.decodeSubscription(
                    member.metadata(for: classic.protocolName ?? member.protocols.first?.name))
            else { throw KafkaError(.groupIdNotFound, "The members of \(id.excerpt) are not consumers.") }
            // It still reads what it had, though its assignment is forgotten, or is a new one that it has not heard of.
            let isForgotten = classic.state != .stable && !member.isNew && member.assignment.readableBytes == 0
            if isForgotten || classic.pendingSyncs.contains(member.id) && !subscription.ownedPartitions.isEmpty {
                throw rebalancing(id)
            }
            var upgraded = ConsumerMember(
                id: member.id, instanceID: member.instanceID, rack: subscription.rackID, clientID: member.client.id,
                clientHost: member.client.host, topics: ConsumerMember.topics(among: subscription.topics),
                rebalanceTimeout: member.rebalanceTimeout, epoch: classic.generation, previousEpoch: classic.generation)
            upgraded.classic = Classic(
                sessionTimeoutMs: member.sessionTimeout,
                supportedProtocols: member.protocols.map { .init(name: $0.name, metadata: $0.metadata) })
            let assignment = try? ConsumerProtocol.decodeAssignment(member.assignment)
            // With this assignor librdkafka hands back what the member has said, which it can do without.
            if let data = assignment?.userData, data.readableBytes > 0, classic.protocolName != "cooperative-sticky" {
                throw KafkaError(
                    .groupIdNotFound,
                    "The assignor of \(id.excerpt) gives its members data that would be lost; use group.protocol=classic."
                )
            }
            upgraded.partitions = topics.partitions(
                (assignment?.assignedPartitions ?? []).map { ($0.topic, $0.partitions) })
            guard upgraded.partitions.allSatisfy({ taken.insert($0).inserted }) else {
                throw KafkaError(
                    .groupIdNotFound, "Members of \(id.excerpt) share partitions; use group.protocol=classic.")
            }
            upgraded.revoked = topics.partitions(subscription.ownedPartitions.map { ($0.topic, $0.partitions) })
            members.append(upgraded)
        }
        // A cooperative assignor gives nobody what a member has yet to let go of, and that member joins again when it has.
        for index in members.indices {
            members[index].revoked = members[index].revoked.filter { taken.insert($0).inserted }
            if !members[index].revoked.isEmpty { members[index].state = .unrevoked }
        }
        let group = ConsumerGroup(id: id)
        records += members.map(group.metadataRecord)
        let metadata = ConsumerGroupMetadataValue(epoch: classic.generation)
        records.append(.consumerGroupMetadata(.init(groupID: id), metadata))
        records += members.map { group.targetRecord($0.partitions, of: $0.id) }
        let targets = ConsumerGroupTargetAssignmentMetadataValue(assignmentEpoch: classic.generation)
        records.append(.consumerGroupTargetAssignmentMetadata(.init(groupID: id), targets))
        return records + members.map(group.assignmentRecord)
    }

    /// Why a group cannot become one of the newer protocol just now.
    static func rebalancing(_ id: String) -> KafkaError {
        KafkaError(.coordinatorLoadInProgress, "The group \(id.excerpt) rebalances; try again.")
    }

    // MARK: And back

    /// Whether there are members, and none of them speaks the newer protocol.
    var isAllClassic: Bool { !members.isEmpty && classicCount == members.count }

    /// The group as one of the older protocol. It has no leader: whoever takes it over lets it rebalance.
    ///
    /// - Parameter generation: the members that are in it are led on without losing what they have.
    func downgraded(in generation: Int32, _ topics: SubscribableTopics) -> GroupMetadataValue {
        let members = members.values.sorted(byName: \.id)
        let common = members.first?.classic?.supportedProtocols.first { supporters[$0.name] == members.count }
        var value = GroupMetadataValue(
            protocolType: ConsumerProtocol.protocolType, generation: generation, protocol: common?.name,
            leader: nil)
        value.members = members.map { member in
            // An upgrade goes by it, and waits for the rebalance where there is none.
            let assignment = member.assignment(topics)
            let isAll = member.revoked.isEmpty && assignment.count == member.partitions.count
            return GroupMetadataValue.MemberMetadata(
                memberID: member.id, groupInstanceID: member.instanceID, clientID: member.clientID,
                clientHost: member.clientHost, rebalanceTimeout: member.rebalanceTimeout,
                sessionTimeout: member.classic?.sessionTimeoutMs ?? 0,
                subscription: member.classic?.supportedProtocols.first { $0.name == common?.name }?.metadata
                    ?? ByteBuffer(),
                assignment: isAll ? assignment.bytes : ByteBuffer())
        }
        return value
    }

    // MARK: What such members ask

    /// A JoinGroup as a sign of life in the newer protocol.
    ///
    /// - Throws: if the member cannot be in one group with the others.
    func heartbeat(for join: GroupJoin) throws(KafkaError) -> ConsumerHeartbeat {
        let request = join.request
        let known = members[request.memberID]
        let (own, otherCount) = (known?.protocolNames ?? [], classicCount - (known?.classic == nil ? 0 : 1))
        guard request.protocolType == ConsumerProtocol.protocolType, let first = request.protocols.first,
            let subscription = try? ConsumerProtocol.decodeSubscription(first.metadata),
            request.protocols.contains(where: {
                supporters[$0.name, default: 0] - (own.contains($0.name) ? 1 : 0) == otherCount
            })
        else { throw KafkaError(.inconsistentGroupProtocol) }
        if let known, known.classic == nil { throw KafkaError(.unknownMemberId) }
        if let instance = request.groupInstanceID, !request.memberID.isEmpty,
            let current = member(of: instance), current.id != request.memberID
        {
            throw KafkaError(.fencedInstanceId)
        }
        let owned = join.topics.partitions(subscription.ownedPartitions.map { ($0.topic, $0.partitions) })
        let sign = ConsumerGroupHeartbeatRequest(
            groupID: id, memberID: request.memberID, memberEpoch: known?.epoch ?? 0,
            instanceID: request.groupInstanceID,
            rackID: subscription.rackID, rebalanceTimeoutMs: join.rebalanceTimeout,
            // It has no pattern, whoever was in its place before.
            subscribedTopicNames: subscription.topics, subscribedTopicRegex: "",
            topicPartitions: owned.byTopic.map { .init(topicID: $0, partitions: $1) })
        var heartbeat = ConsumerHeartbeat(
            request: sign, client: join.client, topics: join.topics, newID: join.newMemberID,
            sessionTimeout: Int64(request.sessionTimeoutMs), interval: 0)
        heartbeat.classic = Classic(
            sessionTimeoutMs: request.sessionTimeoutMs,
            supportedProtocols: join.protocols.map { .init(name: $0.name, metadata: $0.metadata) })
        return heartbeat
    }

    /// The member that a request of the older protocol is from.
    func classicMember(_ id: String, instanceID: String?, generation: Int32) throws(KafkaError) -> ConsumerMember {
        if let instanceID, let current = member(of: instanceID), current.id != id {
            throw KafkaError(.fencedInstanceId)
        }
        guard let member = members[id], member.classic != nil else { throw KafkaError(.unknownMemberId) }
        guard member.epoch == generation else { throw KafkaError(.illegalGeneration) }
        return member
    }

    /// Whether the member gets on by joining again. Its join may be what has the partitions shared out.
    func mustRejoin(_ member: ConsumerMember) -> Bool {
        if member.epoch < epoch || member.state == .unrevoked { return true }
        return member.state == .unreleased
            && (targets[member.id] ?? []).subtracting(member.partitions).allSatisfy { isFree($0, for: member.id) }
    }

    /// What a member is told that has joined and asks for its partitions.
    func share(of member: ConsumerMember, _ topics: SubscribableTopics) throws(KafkaError) -> SyncGroupResponse {
        // Who has to let go of partitions must hear of that first.
        if member.epoch < assignmentEpoch, member.state != .unrevoked { throw KafkaError(.rebalanceInProgress) }
        return SyncGroupResponse(
            protocolType: ConsumerProtocol.protocolType, protocolName: member.classic?.supportedProtocols.first?.name,
            assignment: member.assignment(topics).bytes)
    }
}

extension ConsumerMember {
    /// Its partitions of the topics that are there, as the older protocol tells them, and how many those are.
    fileprivate func assignment(_ present: SubscribableTopics) -> (bytes: ByteBuffer, count: Int) {
        var (assignment, count) = (ConsumerProtocolAssignment(), 0)
        let held = Dictionary(grouping: partitions, by: \.topicID)
        for name in topics {
            guard let topic = present.find(name), let partitions = held[topic.id] else { continue }
            assignment.assignedPartitions.append(.init(topic: name, partitions: partitions.map(\.partition).sorted()))
            count += partitions.count
        }
        let spoken = classic?.supportedProtocols.first?.metadata.peekInteger(as: Int16.self) ?? 0
        let known = ConsumerProtocolAssignment.validVersions
        let version = min(max(spoken, known.lowerBound), known.upperBound)
        return ((try? ConsumerProtocol.encode(assignment, version: version)) ?? ByteBuffer(), count)
    }

    var protocolNames: Set<String> { Set(classic?.supportedProtocols.map(\.name) ?? []) }
}

extension SubscribableTopics {
    /// The partitions that are there, and up to a thousand more of their topics, of which this broker may not have heard yet. A
    /// member can name as many as it likes, and each costs the group's every step.
    fileprivate func partitions(_ named: [(topic: String, partitions: [PartitionIndex])]) -> Set<AssignablePartition> {
        var (partitions, unheardCount) = (Set<AssignablePartition>(), 0)
        for (name, numbers) in named {
            guard let (id, count) = find(name) else { continue }
            for number in numbers {
                if number < 0 || number >= count {
                    guard unheardCount < 1_000 else { continue }
                    unheardCount += 1
                }
                partitions.insert(.init(topicID: id, partition: number))
            }
        }
        return partitions
    }
}
