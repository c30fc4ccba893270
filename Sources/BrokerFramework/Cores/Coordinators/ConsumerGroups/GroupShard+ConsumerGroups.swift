internal import NIOCore
internal import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire

/// Groups of the newer protocol. What changes one is written down before it counts; other heartbeats of the group wait for that,
/// and are then written together.
extension GroupShard {
    /// The patterns of a group whose topics are still to be found.
    package func outdatedPatterns(
        of id: String, _ topics: SubscribableTopics, at now: CoordinatorTime
    ) -> [TopicMatcher] {
        consumerGroups[id]?.patterns.values.compactMap {
            $0.outdated(by: topics, orAfter: context.settings.patternRefreshInterval, at: now.monotonic)
        } ?? []
    }

    /// Whether a group keeps the topics of a pattern already.
    package func hasPattern(_ pattern: String, in id: String) -> Bool { consumerGroups[id]?.patterns[pattern] != nil }

    /// A group, and the name of the assignor that shares its partitions out.
    package func consumerGroup(_ id: String) -> (group: ConsumerGroup, assignor: String)? {
        consumerGroups[id].map { ($0, $0.preferredAssignor ?? assignors.names.first ?? "uniform") }
    }

    /// Answers later, with `.heartbeat`.
    package mutating func heartbeat(_ heartbeat: ConsumerHeartbeat, _ call: CallToken, at now: CoordinatorTime) {
        context.now = now
        var draft = Draft()
        decide(heartbeat, call, &draft)
        write(&draft)
    }

    /// Heartbeats that are decided one after the other and written together: else a group would take one member for each commit.
    private struct Draft {
        var changes: [GroupContext.Change] = []
        /// As it is before the last of them.
        var group: ConsumerGroup?
        /// Roughly, of their records. Sharing out counts, too: other groups wait meanwhile.
        var byteCount = 0
        /// Well within a batch, which is written whole or not at all.
        static let maximumByteCount = 256 << 10

        /// As it will be after all of them; nil without any.
        mutating func outcome(at now: Int64) -> ConsumerGroup? {
            for record in changes.last?.records ?? [] {
                group?.apply(record)
                if case .consumerGroupTargetAssignmentMetadata = record { group?.sharedAt = now }
            }
            return group
        }
    }

    private mutating func write(_ draft: inout Draft) {
        guard let id = draft.group?.id else { return }
        context.change(id, by: exchange(&draft, with: Draft()).changes)
    }

    private mutating func decide(_ heartbeat: ConsumerHeartbeat, _ call: CallToken, _ draft: inout Draft) {
        let (id, now) = (heartbeat.request.groupID, context.now)
        if consumerGroups[id]?.members[heartbeat.memberID] != nil {
            // Also while it waits: it is there.
            context.set(.consumer(heartbeat.memberID), of: id, in: heartbeat.sessionTimeout)
        }
        let nameByteCount = heartbeat.request.nameByteCount
        if draft.byteCount + nameByteCount > Draft.maximumByteCount { write(&draft) }
        guard !context.isChanging(id) else {
            return context.wait(for: id, .heartbeat(heartbeat, call), of: memory.owner)
        }
        if let owned = heartbeat.owned { consumerGroups[id]?.confirm(owned, of: heartbeat.memberID) }
        var group = draft.outcome(at: now.monotonic) ?? consumerGroups[id] ?? ConsumerGroup(id: id)
        var change = GroupContext.Change(heartbeat: heartbeat)
        var isConverted = false
        do throws(KafkaError) {
            let isLeaving = heartbeat.request.memberEpoch < 0
            let conversion = try upgrade(of: id, joins: heartbeat.request.memberEpoch == 0, heartbeat.topics)
            for record in conversion { group.apply(record) }
            group.take(heartbeat.matchers)
            let decision =
                isLeaving
                ? try group.leave(heartbeat.request)
                : try group.heartbeat(
                    heartbeat, assignors: assignors, maximumSize: context.settings.maximumConsumerGroupSize,
                    pause: group.pause(of: heartbeat.assignmentInterval, at: now.monotonic))
            try reserve(decision.byteCount, for: id)
            change.records = conversion + turnedBack(group, by: decision.records, heartbeat.topics)
            change.answer = (.heartbeat(decision.response), call)
            isConverted = consumerGroups[id] == nil || change.records.count > decision.records.count
            if !isLeaving {
                consumerGroups[id]?.take(heartbeat.matchers)
                consumerGroups[id]?.checkedVersion = heartbeat.topics.version
                group.checkedVersion = heartbeat.topics.version
            }
            if draft.group != nil || !change.records.isEmpty { draft.group = group }
        } catch {
            change.answer = (.heartbeat(.init(error)), call)
        }
        // An answer that goes by a draft waits for it, too.
        guard draft.group != nil else { return context.answer([change], nil) }
        draft.changes.append(change)
        draft.byteCount += nameByteCount + 1_000 * change.records.count
        draft.byteCount += 4 * group.topicCounts.count
        for case .consumerGroupTargetAssignmentMetadata in change.records {
            draft.byteCount += 2 * group.partitionCount + group.nameByteCount / 50
        }
        if isConverted { write(&draft) }
    }

    /// Throws unless the group is one of the newer protocol, or may become one; answers the records by which it does.
    private func upgrade(
        of id: String, joins: Bool, _ topics: SubscribableTopics
    ) throws(KafkaError) -> [GroupCoordinatorRecord] {
        if consumerGroups[id] != nil { return [] }
        guard joins else { throw KafkaError(.groupIdNotFound, "The group \(id.excerpt) is not there.") }
        guard let classic = groups[id] else { return [] }
        guard classic.isEmpty && classic.pendingCount == 0 || context.settings.upgradesGroups else {
            throw KafkaError(
                .groupIdNotFound,
                "The group \(id.excerpt) has members of the classic protocol, and group.consumer.migration.policy keeps it so. "
                    + "Stop them first, or use group.protocol=classic.")
        }
        // What is on its way to the log would come behind the group that it was about.
        guard !context.isBeingWritten(id) else { throw ConsumerGroup.rebalancing(id) }
        return try ConsumerGroup.upgrade(classic, topics)
    }

    /// The records, and those by which the group becomes one of the older protocol if they leave nobody in it who speaks the newer.
    func turnedBack(
        _ group: ConsumerGroup, by records: [GroupCoordinatorRecord], _ topics: SubscribableTopics = .none
    ) -> [GroupCoordinatorRecord] {
        let isAboutMembers = records.contains { if case .consumerGroupMemberMetadata = $0 { true } else { false } }
        guard isAboutMembers, context.settings.downgradesGroups else { return records }
        var rest = group
        for record in records { rest.apply(record) }
        guard rest.isAllClassic, rest.members.count <= context.settings.maximumSize else { return records }
        // The older protocol has all members in one record, and one that the log refuses would keep the last from leaving.
        let classic = rest.downgraded(in: group.assignmentEpoch, topics)
        let byteCount = classic.members.reduce(0) {
            $0 + 100 + $1.memberID.utf8.count + $1.clientID.utf8.count + $1.subscription.readableBytes
                + $1.assignment.readableBytes + ($1.groupInstanceID?.utf8.count ?? 0)
        }
        guard byteCount < 512 << 10 else { return records }
        return records + rest.tombstones + [.groupMetadata(GroupMetadataKey(group: rest.id), classic)]
    }

    /// A change of a group of the newer protocol is written down.
    ///
    /// - Parameter heartbeat: what has brought it about; nil if the group has changed by itself.
    mutating func changed(_ id: String, by records: [GroupCoordinatorRecord], for heartbeat: ConsumerHeartbeat?) {
        if consumerGroups[id] == nil { endClassic(id) }
        for record in records { replay(record) }
        consumerGroups[id]?.take(heartbeat?.matchers ?? [])
        if records.contains(where: { if case .consumerGroupTargetAssignmentMetadata = $0 { true } else { false } }) {
            consumerGroups[id]?.sharedAt = context.now.monotonic
        }
        for case .consumerGroupCurrentMemberAssignment(let key, let value) in records {
            guard value != nil, let member = consumerGroups[id]?.members[key.memberID] else {
                context.cancel(.consumer(key.memberID), of: id)
                context.cancel(.revocation(key.memberID), of: id)
                continue
            }
            if !member.isAway,
                let timeout = member.classic.map({ Int64($0.sessionTimeoutMs) }) ?? heartbeat?.sessionTimeout
            {
                context.set(.consumer(member.id), of: id, in: timeout)
            }
            if member.state == .unrevoked {
                awaitRevocation(by: member, of: id)
            } else {
                context.cancel(.revocation(member.id), of: id)
            }
        }
        guard let group = consumerGroups[id] else { return beginClassic(id) }
        consumerGroups[id]?.emptiedAt = group.members.isEmpty ? context.now.monotonic : nil
    }

    /// Takes out, in one change, those who are missed.
    mutating func dismiss(_ members: [String], of id: String) {
        guard let group = consumerGroups[id], members.contains(where: { group.members[$0] != nil }) else { return }
        guard !context.isChanging(id) else { return context.dismissNext(members, of: id) }
        context.change(id, by: [.init(records: turnedBack(group, by: group.removal(of: members)))])
    }

    /// The change is over, whether it counts or not: whoever has waited is served. Each may cost as much as the group is large, so
    /// other groups get their turns in between.
    mutating func goOn(with id: String) {
        measure(id)
        var draft = Draft()
        for (waiting, owner) in context.endChange(of: id) {
            // A step that is nobody's waits for nobody's turn.
            if context.needsPause || memory.owner.isEmpty && !owner.isEmpty {
                write(&draft)
                context.pause(id, of: owner)
            }
            if !owner.isEmpty { memory.owner = owner }
            let begun = stopwatch()
            defer { context.servingNanoseconds += stopwatch() - begun }
            switch waiting {
            case .dismissal(let members): dismiss(members.sorted(byName: \.self), of: id)
            case .heartbeat(let heartbeat, let call): decide(heartbeat, call, &draft)
            case .join(let join):
                write(&draft)
                self.join(join, at: context.now)
            case .leave(let member, let call):
                write(&draft)
                remove([member], from: id, call, at: context.now)
            }
        }
        write(&draft)
    }

    package mutating func resume(for owner: String, at now: CoordinatorTime) {
        (context.now, context.servingNanoseconds) = (now, 0)
        if owner == Self.upkeep { return forgetExpiredOffsets() }
        var rest = (context.paused.removeValue(forKey: owner) ?? [])[...]
        while !context.needsPause, let id = rest.popFirst() {
            memory.owner = owner
            goOn(with: id)
        }
        guard !rest.isEmpty else { return }
        if context.paused[owner] == nil { context.effects.append(.resume(owner)) }
        context.paused[owner, default: []].insert(contentsOf: rest, at: 0)
    }

    /// Takes members out of a group of either protocol; answers later, with `.left`.
    package mutating func remove(
        _ members: [LeaveGroupRequest.MemberIdentity], from id: String, _ call: CallToken, at now: CoordinatorTime
    ) {
        context.now = now
        let isBusy = context.isChanging(id)
        // A member that closes does not ask again. And an upgrade that is being written would bring it back.
        if isBusy, members.count == 1 { return context.wait(for: id, .leave(members[0], call), of: memory.owner) }
        guard let group = consumerGroups[id] else {
            let answers = leave(id, members, at: now)
            return context.reply(call, .left(answers))
        }
        var instances: [String: String] = [:]
        for member in group.members.values {
            if let instance = member.instanceID { instances[instance] = member.id }
        }
        var gone: Set<String> = []
        func takeOut(_ member: LeaveGroupRequest.MemberIdentity) -> ErrorCode {
            var known = group.members[member.memberID]?.id
            if let instance = member.groupInstanceID { known = instances[instance] }
            guard let current = known else { return .unknownMemberId }
            guard member.memberID.isEmpty || member.memberID == current else { return .fencedInstanceId }
            guard !isBusy else { return .coordinatorLoadInProgress }
            gone.insert(current)
            return .none
        }
        let answers = members.map { $0.answer(takeOut($0)) }
        guard !gone.isEmpty else { return context.reply(call, .left(answers)) }
        let records = turnedBack(group, by: group.removal(of: gone.sorted(byName: \.self)))
        context.change(id, by: [.init(records: records, answer: (.left(answers), call))])
    }

    // MARK: Offsets

    /// Why a member may not ask for the group's offsets; nil if it may.
    package func refusalToFetch(_ id: String, memberID: String?, epoch: Int32) -> ErrorCode? {
        guard let group = consumerGroups[id], memberID != nil || epoch >= 0 else { return nil }
        guard let member = group.members[memberID ?? ""] else { return .unknownMemberId }
        return member.epoch == epoch ? nil : .staleMemberEpoch
    }

    /// Throws unless a member of a group of the newer protocol, or somebody else, may commit offsets.
    func check(
        _ request: OffsetCommitRequest, version: Int16, topics: [CommitTopic], of group: ConsumerGroup,
        isTransactional: Bool
    ) throws(KafkaError) {
        let epoch = request.generationIDOrMemberEpoch
        if epoch < 0, group.members.isEmpty { return }
        if isTransactional, epoch < 0, request.memberID.isEmpty, request.groupInstanceID == nil { return }
        guard let member = group.members[request.memberID] else { throw KafkaError(.unknownMemberId) }
        guard isTransactional || version >= 9 || member.classic != nil else { throw KafkaError(.unsupportedVersion) }
        lazy var subscribed = Set(member.topics)
        // A client that is still taking a partition does not name it, and passes for having let go: two would process its records.
        for (wanted, topic) in zip(request.topics, topics) where isTransactional && member.classic == nil {
            for partition in wanted.partitions.map({
                AssignablePartition(topicID: topic.id, partition: $0.partitionIndex)
            })
            where topic.refusal == nil && member.heldSince[partition] == nil {
                if subscribed.contains(topic.name) || !group.isFree(partition, for: member.id) {
                    throw KafkaError(.illegalGeneration)
                }
            }
        }
        guard epoch != member.epoch else { return }
        guard member.classic == nil else { throw KafkaError(.illegalGeneration) }
        // What it still has may be committed by who has not heard of newer epochs yet (KIP-1251). Not from before it last got
        // the partition: that may have been with others since.
        let isHeld = zip(request.topics, topics).allSatisfy { wanted, topic in
            wanted.partitions.allSatisfy {
                guard let since = member.heldSince[.init(topicID: topic.id, partition: $0.partitionIndex)] else {
                    return false
                }
                return epoch == member.previousEpoch || epoch >= since && epoch < member.epoch
            }
        }
        guard epoch >= 0, isHeld else {
            // Transactional producers do not know the newer error.
            throw KafkaError(isTransactional ? .illegalGeneration : .staleMemberEpoch)
        }
    }
}
