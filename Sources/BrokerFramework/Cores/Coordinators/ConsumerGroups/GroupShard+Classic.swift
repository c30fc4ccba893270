internal import BrokerPrimitives
internal import BrokerWire
internal import OrderedCollections

/// Members of the older protocol in groups of the newer one.
extension GroupShard {
    /// Answers later, with `.join`: at once when the member's new state is written down.
    mutating func join(_ join: GroupJoin, _ group: ConsumerGroup) {
        let (id, request) = (group.id, join.request)
        do throws(KafkaError) {
            let heartbeat = try group.heartbeat(for: join)
            // Ids that are given out are not remembered: who came back with one and with partitions would pass for expelled.
            let hasPartitions = heartbeat.request.topicPartitions?.isEmpty == false
            if request.memberID.isEmpty, request.groupInstanceID == nil, join.mustKnowItsID, !hasPartitions {
                return context.reply(
                    join.call, .join(.failure(.memberIdRequired, memberID: join.newMemberID, version: join.version)))
            }
            // One that was expelled has to hear of that, or it goes on from its old positions.
            if hasPartitions, !request.memberID.isEmpty, group.members[request.memberID] == nil {
                throw KafkaError(.unknownMemberId)
            }
            let decision = try group.heartbeat(
                heartbeat, assignors: assignors, maximumSize: context.settings.maximumConsumerGroupSize,
                pause: group.pause(of: context.settings.assignmentInterval, at: context.now.monotonic))
            try reserve(decision.byteCount, for: id)
            consumerGroups[id]?.checkedVersion = heartbeat.topics.version
            let records = turnedBack(group, by: decision.records, heartbeat.topics)
            let isTurnedBack = records.count > decision.records.count
            let response = JoinGroupResponse(
                generationID: isTurnedBack ? group.assignmentEpoch : decision.response.memberEpoch,
                protocolType: request.protocolType,
                protocolName: request.protocols.first?.name, memberID: decision.response.memberID ?? heartbeat.memberID)
            context.set(.consumer(response.memberID), of: id, in: heartbeat.sessionTimeout)
            guard !records.isEmpty else { return context.reply(join.call, .join(response)) }
            context.change(
                id, by: [.init(records: records, heartbeat: heartbeat, answer: (.join(response), join.call))])
        } catch { context.reply(join.call, join.refusal(error.code)) }
    }

    mutating func sync(
        _ request: SyncGroupRequest, _ call: CallToken, _ topics: SubscribableTopics, _ group: ConsumerGroup
    ) {
        do throws(KafkaError) {
            let member = try group.classicMember(
                request.memberID, instanceID: request.groupInstanceID, generation: request.generationID)
            let response = try group.share(of: member, topics)
            guard request.protocolType == nil || request.protocolType == response.protocolType,
                request.protocolName == nil || request.protocolName == response.protocolName
            else { throw KafkaError(.inconsistentGroupProtocol) }
            keepAlive(member, of: group.id)
            context.reply(call, .sync(response))
        } catch { context.reply(call, .sync(.init(errorCode: error.code))) }
    }

    mutating func heartbeat(_ request: HeartbeatRequest, _ group: ConsumerGroup) -> ErrorCode {
        do throws(KafkaError) {
            let member = try group.classicMember(
                request.memberID, instanceID: request.groupInstanceID, generation: request.generationID)
            keepAlive(member, of: group.id)
            guard group.mustRejoin(member) else { return .none }
            // Others may wait for what it has.
            if !context.isSet(.revocation(member.id), of: group.id) { awaitRevocation(by: member, of: group.id) }
            return .rebalanceInProgress
        } catch { return error.code }
    }

    mutating func keepAlive(_ member: ConsumerMember, of group: String) {
        context.set(
            .consumer(member.id), of: group,
            in: member.classic.map { Int64($0.sessionTimeoutMs) } ?? context.settings.ownSessionTimeout(group)
                ?? context.settings.consumerSessionTimeout)
    }

    mutating func awaitRevocation(by member: ConsumerMember, of group: String) {
        context.set(.revocation(member.id), of: group, in: Int64(member.rebalanceTimeout))
    }

    // MARK: From one protocol to the other

    /// Nobody waits for anything in a group that is one of the newer protocol by now: its members join again.
    mutating func endClassic(_ id: String) {
        with(id) { group, context in
            group.refuseAll(.rebalanceInProgress, &context)
            context.cancel(.join, of: id)
            context.cancel(.sync, of: id)
            for member in group.members.keys { context.cancel(.member(member), of: id) }
        }
    }

    /// Lets the members of a group go on by the older protocol, whatever was there before.
    mutating func beginClassic(_ id: String) {
        with(id) { group, context in
            for member in group.members.values { group.keepAlive(member, &context) }
            if !group.isEmpty, group.leader == nil { group.prepareRebalance(&context) }
        }
    }
}
