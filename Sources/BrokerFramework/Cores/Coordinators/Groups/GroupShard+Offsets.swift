package import BrokerModel
package import BrokerPrimitives
package import BrokerWire

extension GroupShard {
    /// Commits offsets; answers later, with `.offsetCommit`.
    ///
    /// - Parameters:
    ///   - transaction: the producer in whose transaction it is done; the offsets count when that is committed.
    ///   - topics: what is known of the request's topics, in order.
    package mutating func commit(
        _ request: OffsetCommitRequest, version: Int16, in transaction: TransactionalWriter? = nil,
        topics: [CommitTopic], _ call: CallToken, at now: CoordinatorTime
    ) {
        context.now = now
        var response = OffsetCommitResponse()
        var records: [GroupCoordinatorRecord] = []
        let refusal = commitRefusal(request, version, topics, in: transaction)
        for (wanted, topic) in zip(request.topics, topics) {
            var answers: [OffsetCommitResponse.OffsetCommitResponsePartition] = []
            answers.reserveCapacity(wanted.partitions.count)
            for partition in wanted.partitions {
                let code = topic.refusal(of: partition.partitionIndex) ?? refusal ?? problem(with: partition)
                answers.append(.init(partitionIndex: partition.partitionIndex, errorCode: code ?? .none))
                if code == nil { records.append(record(partition, of: topic, request)) }
            }
            response.topics.append(.init(name: wanted.name, topicID: wanted.topicID, partitions: answers))
        }
        if records.count > 1_000 { records = Self.lastOfEach(records) }
        let reply = GroupReply.offsetCommit(response)
        guard !records.isEmpty else { return context.reply(call, reply) }
        if let code = self.refusal(of: records, for: request.groupID, isTransactional: transaction != nil) {
            return context.reply(call, reply.failed(code))
        }
        if let index = groups.index(forKey: request.groupID) {
            groups.values[index].committed(request.memberID, &context)
        }
        if let transaction {
            return context.write(
                records, in: transaction,
                for: .transactionalCommit(group: request.groupID, transaction.producerID, records, reply, call))
        }
        context.write(records, for: .commit(group: request.groupID, records, reply, call))
    }

    /// A request may name one partition 500,000 times.
    private static func lastOfEach(_ commits: [GroupCoordinatorRecord]) -> [GroupCoordinatorRecord] {
        var seen: Set<TopicPartition> = []
        return commits.reversed().filter {
            guard case .offsetCommit(let key, _) = $0 else { return true }
            return seen.insert(TopicPartition(topic: key.topic, partition: key.partition)).inserted
        }.reversed()
    }

    /// Writes down that a transaction has ended, and lets the offsets count that were written in it if it was committed; answers
    /// later, with `.ended`.
    package mutating func end(_ end: TransactionEnd, _ call: CallToken, at now: CoordinatorTime) {
        context.now = now
        context.write(end, call)
    }

    private func commitRefusal(
        _ request: OffsetCommitRequest, _ version: Int16, _ topics: [CommitTopic], in transaction: TransactionalWriter?
    ) -> ErrorCode? {
        let isTransactional = transaction != nil
        let count = request.topics.reduce(0) { $0 + $1.partitions.count }
        guard !request.groupID.isSlowToHash else { return .invalidGroupId }
        let weight = GroupSettings.weight(of: request.groupID)
        // The end of a transaction, or of a group, takes all that has gathered in one step.
        let ofTransaction = transaction.map { offsetCount(ofTransactionBy: $0.producerID) } ?? 0
        let gathered = weight > 256 ? max(offsets[request.groupID]?.count ?? 0, ofTransaction) : 0
        guard max(count, gathered / 8) * weight <= GroupSettings.maximumRepeatedNameByteCount,
            ofTransaction < 400_000
        else {
            return .invalidCommitOffsetSize
        }
        do throws(KafkaError) {
            if let group = consumerGroups[request.groupID] {
                try check(request, version: version, topics: topics, of: group, isTransactional: isTransactional)
            } else if let group = groups[request.groupID] {
                try group.checkCommit(request, isTransactional: isTransactional)
            } else if request.generationIDOrMemberEpoch >= 0 {
                // Only who is no member may keep offsets under any name.
                return version >= 9 && !isTransactional ? .groupIdNotFound : .illegalGeneration
            }
            return nil
        } catch { return error.code }
    }

    private func problem(with partition: OffsetCommitRequest.OffsetCommitRequestPartition) -> ErrorCode? {
        // Kafka counts as Java does, whatever the config is called.
        let count = partition.committedMetadata?.utf16.count ?? 0
        return count > context.settings.maximumOffsetMetadataByteCount ? .offsetMetadataTooLarge : nil
    }

    private func record(
        _ partition: OffsetCommitRequest.OffsetCommitRequestPartition, of topic: CommitTopic,
        _ request: OffsetCommitRequest
    ) -> GroupCoordinatorRecord {
        var value = OffsetCommitValue(
            offset: partition.committedOffset, leaderEpoch: partition.committedLeaderEpoch,
            metadata: partition.committedMetadata ?? "", commitTimestamp: context.now.wall.milliseconds)
        if request.retentionTimeMs >= 0 {
            // The version that has a time to expire at has no place for the topic's id.
            value.expireTimestamp = (context.now.wall + request.retentionTimeMs).milliseconds
        } else {
            value.topicID = topic.id
        }
        return .offsetCommit(
            OffsetCommitKey(group: request.groupID, topic: topic.name, partition: partition.partitionIndex), value)
    }

    /// A topic as a commit names it.
    package struct CommitTopic: Sendable {
        package var name: String
        package var id: TopicID
        package var partitionCount: Int
        /// Why nothing may be committed for it.
        package var refusal: ErrorCode?

        package init(name: String, id: TopicID, partitionCount: Int, refusal: ErrorCode?) {
            self.name = name
            self.id = id
            self.partitionCount = partitionCount
            self.refusal = refusal
        }

        fileprivate func refusal(of partition: PartitionIndex) -> ErrorCode? {
            if let refusal { return refusal }
            return partition >= 0 && Int(partition) < partitionCount ? nil : .unknownTopicOrPartition
        }
    }

    // MARK: Reading

    /// Shows by a write that this broker still leads; answers later, with `.ended`. No topic has the name in it.
    package mutating func confirm(_ call: CallToken) {
        let nothing = OffsetCommitKey(group: "", topic: "", partition: 0)
        context.write([.offsetCommit(nothing, nil)], for: .removal([], .ended(.none), call))
    }

    /// The partitions for which a transaction that is not decided may change the group's offset.
    package func undecided(of group: String) -> Set<TopicPartition> {
        let known = writers[group] ?? [:]
        return Set(known.keys).union(context.transactionalOffsetsUnderWay(of: group))
    }

    /// Tells whether a partition is among them now, without gathering them all.
    package func isUndecided(in group: String) -> @Sendable (TopicPartition) -> Bool {
        let (known, underWay) = (writers[group], Set(context.transactionalOffsetsUnderWay(of: group)))
        return { known?[$0] != nil || underWay.contains($0) }
    }

    package func committed(_ group: String, _ topic: String, _ partition: PartitionIndex) -> CommittedOffset? {
        offsets[group]?[topic, partition]
    }

    // MARK: Deleting

    /// Forgets offsets of topics that nobody in the group reads; answers later, with `.offsetDelete`.
    ///
    /// - Parameter topics: what is known of the request's topics, in order.
    package mutating func delete(
        _ request: OffsetDeleteRequest, topics: [CommitTopic], _ call: CallToken, at now: CoordinatorTime
    ) {
        context.now = now
        func refuse(_ code: ErrorCode) { context.reply(call, .offsetDelete(OffsetDeleteResponse(errorCode: code))) }
        let (group, consumers) = (groups[request.groupID], consumerGroups[request.groupID])
        guard !request.groupID.isEmpty else { return refuse(.invalidGroupId) }
        guard group != nil || consumers != nil else { return refuse(.groupIdNotFound) }
        guard group.map({ $0.state == .empty || $0.isOfConsumers }) ?? true else { return refuse(.nonEmptyGroup) }
        var response = OffsetDeleteResponse()
        var records: [GroupCoordinatorRecord] = []
        let isUndecided = isUndecided(in: request.groupID)
        let stored = offsets[request.groupID]
        var deleted: Set<TopicPartition> = []
        // The others are refused whoever subscribes to them.
        let existing = zip(request.topics, topics).filter { $1.refusal(of: 0) == nil }.map(\.0.name)
        let unsubscribed = consumers?.unsubscribed(among: existing) ?? []
        for (topic, known) in zip(request.topics, topics) {
            let isSubscribed =
                group.map { $0.state != .empty && $0.isSubscribed(to: topic.name) } ?? !unsubscribed.contains(
                    topic.name)
            var answer = OffsetDeleteResponse.OffsetDeleteResponseTopic(name: topic.name)
            for index in topic.partitions.map(\.partitionIndex) {
                let code = known.refusal(of: index) ?? (isSubscribed ? .groupSubscribedToTopic : .none)
                answer.partitions.append(.init(partitionIndex: index, errorCode: code))
                let partition = TopicPartition(topic: topic.name, partition: index)
                guard code == .none, stored?[topic.name, index] != nil || isUndecided(partition),
                    deleted.insert(partition).inserted
                else { continue }
                records.append(Self.tombstone(request.groupID, topic.name, index))
            }
            response.topics.append(answer)
        }
        guard !records.isEmpty else { return context.reply(call, .offsetDelete(response)) }
        context.write(records, for: .removal(records, .offsetDelete(response), call))
    }

    /// Deletes a group that has no members, with its offsets; answers later, with `.deleteGroup`.
    package mutating func delete(group id: String, _ call: CallToken, at now: CoordinatorTime) {
        context.now = now
        // Each of hundreds would write, and keep, all its tombstones.
        if context.deleting.contains(id) { return context.reply(call, .deleteGroup(.coordinatorLoadInProgress)) }
        // One may have nothing yet but what a transaction will make of it.
        guard consumerGroups[id] != nil || groups[id] != nil || !undecided(of: id).isEmpty else {
            return context.reply(call, .deleteGroup(.groupIdNotFound))
        }
        let isInUse = consumerGroups[id].map { !$0.members.isEmpty || context.isChanging(id) }
        if isInUse ?? (groups[id]?.state ?? .empty != .empty) {
            return context.reply(call, .deleteGroup(.nonEmptyGroup))
        }
        let end = consumerGroups[id]?.tombstones ?? [.groupMetadata(GroupMetadataKey(group: id), nil)]
        let records = tombstones(of: id) + end
        context.write(records, for: .removal(records, .deleteGroup(.none), call))
    }

    package mutating func removed(topics: [String], renewed: Set<String> = [], at now: CoordinatorTime) {
        context.now = now
        let names = Set(topics)
        var records: [GroupCoordinatorRecord] = []
        let hasOffsets = names.contains { offsetCounts[$0] != nil }
        let candidates = hasOffsets ? offsets : [:]
        for id in candidates.lazy.filter({ $0.value.hasAny(of: names) }).map(\.key).sorted(byName: \.self) {
            // The new topic may have offsets already. Those of the old one are told from them by its id, where they have it.
            records += tombstones(of: id, in: names.contains) { !renewed.contains($0) || $1.topicID == .zero }
        }
        let gone = names.subtracting(renewed)
        records += context.offsetsUnderWay().filter { gone.contains($0.topic) }.map { .offsetCommit($0, nil) }
        let written = hasOffsets ? writers.filter { $0.value.keys.contains { gone.contains($0.topic) } } : [:]
        for id in Set(written.keys).union(context.groupsWithTransactionalOffsetsUnderWay).sorted(byName: \.self) {
            records += undecided(of: id).filter { gone.contains($0.topic) }.sorted().map {
                Self.tombstone(id, $0.topic, $0.partition)
            }
        }
        if !records.isEmpty { context.write(records, for: .removal(records, nil, nil)) }
    }

    // MARK: Forgetting

    /// Forgets offsets whose time is over, and groups that have nothing left (KIP-211).
    mutating func forgetExpiredOffsets() {
        var records: [GroupCoordinatorRecord] = []
        let inTransactions = Set(writers.keys).union(context.groupsWithTransactionalOffsetsUnderWay)
        // Behind a commit that is on its way, a tombstone would take what is being renewed.
        func isQuiet(_ id: String) -> Bool { !context.hasCommitUnderWay(of: id) && !inTransactions.contains(id) }
        for (id, group) in groups.sorted(byName: \.key) where isQuiet(id) {
            guard group.pendingCount == 0 else { continue }
            let expired = tombstones(of: id) { isExpired($1, of: $0, in: group) }
            records += expired
            if group.state == .empty, expired.count == offsets[id]?.count ?? 0 {
                records.append(.groupMetadata(GroupMetadataKey(group: id), nil))
            }
        }
        for (id, group) in consumerGroups.sorted(byName: \.key) where isQuiet(id) && !context.isChanging(id) {
            let expired = expiredOffsets(of: group)
            records += expired
            if group.members.isEmpty, expired.count == offsets[id]?.count ?? 0 { records += group.tombstones }
        }
        if !records.isEmpty { context.write(records, for: .removal(records, nil, nil)) }
    }

    /// Nobody reads the topics any more, and nobody has committed for as long.
    private func expiredOffsets(of group: ConsumerGroup) -> [GroupCoordinatorRecord] {
        guard let known = offsets[group.id] else { return [] }
        let retention = context.settings.offsetsRetention
        // Some clients commit only what has changed: an old offset was in use until the last member went.
        if let since = group.emptiedAt, context.now.monotonic - since < retention { return [] }
        let unsubscribed = group.unsubscribed(among: known.topicNames)
        return tombstones(of: group.id, in: unsubscribed.contains) {
            if let expiry = $1.expireTimestamp { return context.now.wall >= expiry }
            return context.now.wall - $1.commitTimestamp >= retention
        }
    }

    private func isExpired(_ offset: CommittedOffset, of topic: String, in group: ClassicGroup) -> Bool {
        let now = context.now.wall
        let isUnread = group.state == .stable && group.isOfConsumers && !group.isSubscribed(to: topic)
        guard group.protocolType == nil || group.state == .empty || isUnread else { return false }
        var since = offset.commitTimestamp
        // Whoever commits to a group without members uses it, however long it has had none.
        if group.protocolType != nil, group.state == .empty { since = max(since, group.stateTimestamp) }
        if let expiry = offset.expireTimestamp { return now >= expiry }
        return now - since >= context.settings.offsetsRetention
    }

    /// For the committed offsets that go, of some topics or of all.
    private func tombstones(
        of id: String, in isAmong: (String) -> Bool = { _ in true }, where goes: (String, CommittedOffset) -> Bool
    ) -> [GroupCoordinatorRecord] {
        guard let known = offsets[id] else { return [] }
        return known.topicNames.filter(isAmong).flatMap { topic in
            known.partitions(of: topic).filter { goes(topic, $0.offset) }.map {
                Self.tombstone(id, topic, $0.partition)
            }
        }
    }

    /// For all that the group has committed, and for what is on its way.
    private func tombstones(of id: String) -> [GroupCoordinatorRecord] {
        tombstones(of: id) { _, _ in true } + context.offsetsUnderWay(of: id).map { .offsetCommit($0, nil) }
            + undecided(of: id).sorted().map { Self.tombstone(id, $0.topic, $0.partition) }
    }

    private static func tombstone(
        _ group: String, _ topic: String, _ partition: PartitionIndex
    ) -> GroupCoordinatorRecord {
        .offsetCommit(OffsetCommitKey(group: group, topic: topic, partition: partition), nil)
    }
}
