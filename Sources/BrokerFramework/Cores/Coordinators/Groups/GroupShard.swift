package import BrokerModel
package import BrokerPrimitives
package import BrokerWire
internal import OrderedCollections

/// The groups whose ids fall to one partition of `__consumer_offsets`, and their offsets: a pure value.
///
/// Source: Kafka's group coordinator as seen from outside (KIP-345, KIP-394 and others where the rule stands).
package struct GroupShard: CoordinatorShard {
    package typealias Record = GroupCoordinatorRecord
    package typealias Reply = GroupReply

    package private(set) var groups: [String: ClassicGroup] = [:]
    /// Groups of the newer protocol (KIP-848). An id is in one of both at most.
    package internal(set) var consumerGroups: [String: ConsumerGroup] = [:]
    package private(set) var offsets: [String: GroupOffsets] = [:]
    /// Offsets that clients have written in transactions that are still open.
    private var undecided: [ProducerID: [UndecidedOffset: (value: OffsetCommitValue, order: Int)]] = [:]
    /// Which transactions may change an offset, by group.
    private(set) var writers: [String: [TopicPartition: OffsetWriters]] = [:]
    private var undecidedCount = 0
    private(set) var isLoaded = false
    var context: GroupContext
    /// How many of the offsets, undecided ones too, are each topic's: not every topic that is deleted has all groups looked at.
    var offsetCounts: [String: Int] = [:]
    package var memory: MemoryShare
    /// How much of it is each group's.
    var rooms: [String: Int] = [:]

    let assignors: GroupAssignors
    let stopwatch: @Sendable () -> Int64

    /// - Parameter stopwatch: tells how long work takes, in nanoseconds. It decides where a step ends, and never an answer.
    package init(
        settings: GroupSettings, assignors: GroupAssignors = GroupAssignors(), memory: MemoryShare = MemoryShare(),
        stopwatch: @escaping @Sendable () -> Int64 = { 0 }
    ) {
        context = GroupContext(settings: settings)
        self.memory = memory
        self.assignors = assignors
        self.stopwatch = stopwatch
    }

    package var nextDeadline: Int64? { context.timers.nextDeadline }

    package func checkSpelling(of key: String) throws(KafkaError) {
        if offsets.keys.hasOtherSpelling(of: key) || writers.keys.hasOtherSpelling(of: key)
            || groups.keys.hasOtherSpelling(of: key) || consumerGroups.keys.hasOtherSpelling(of: key)
            || context.writesOtherSpelling(of: key)
        {
            throw KafkaError(.invalidGroupId, "Another group's id differs only in how Unicode spells it.")
        }
    }

    package mutating func takeEffects() -> [CoordinatorEffect<GroupShard>] {
        exchange(&context.effects, with: [])
    }

    /// The versions that Kafka 4.3 writes. A time to expire at exists only in version 1.
    package static func valueVersion(of record: GroupCoordinatorRecord) -> Int16 {
        switch record {
        case .offsetCommit(_, let value): (value?.expireTimestamp ?? -1) == -1 ? 4 : 1
        case .groupMetadata: 3
        default: 0
        }
    }

    // MARK: Replaying

    package mutating func replay(_ record: GroupCoordinatorRecord) {
        switch record {
        case .offsetCommit(let key, let value):
            if !writers.isEmpty { outdate(UndecidedOffset(key), before: .max) }
            store(key, value)
        case .groupMetadata(let key, let value?):
            // What a group wrote before it became one of the newer protocol is void. One that nobody is in may have been given up.
            guard consumerGroups[key.group]?.members.isEmpty ?? true else { break }
            consumerGroups[key.group] = nil
            groups[key.group] = ClassicGroup(id: key.group, value)
            measure(key.group)
        case .groupMetadata(let key, nil): forget(key.group)
        case .consumerGroupMetadata(let key, nil):
            consumerGroups[key.groupID] = nil
            measure(key.groupID)
        case .consumerGroupMetadata(let key, _): replay(record, of: key.groupID)
        case .consumerGroupMemberMetadata(let key, _): replay(record, of: key.groupID)
        // The group goes with it, and a classic one may have taken its id while that was written.
        case .consumerGroupTargetAssignmentMetadata(_, nil): break
        case .consumerGroupTargetAssignmentMetadata(let key, _): replay(record, of: key.groupID)
        case .consumerGroupTargetAssignmentMember(let key, _): replay(record, of: key.groupID)
        case .consumerGroupCurrentMemberAssignment(let key, _): replay(record, of: key.groupID)
        // Patterns are looked up anew; offsets in the format before 0.9 are not kept by any broker since; other kinds of groups are
        // not served.
        case .consumerGroupRegularExpression, .unknown: break
        }
    }

    package mutating func replay(_ record: GroupCoordinatorRecord, ofTransactionBy producer: ProducerID) {
        guard case .offsetCommit(let key, let value?) = record else { return }
        var offset = UndecidedOffset(key)
        // Each record that is loaded brings a copy of the name, which may be long.
        if let index = writers.index(forKey: offset.group) { offset.group = writers.keys[index] }
        // The commit may make a group, and cannot be refused.
        if writers[offset.group] == nil { memory.add(ClassicGroup(id: offset.group).byteCount, for: offset.group) }
        undecidedCount += 1
        let before = undecided[producer, default: [:]].updateValue((value, undecidedCount), forKey: offset)
        account(key, from: before?.value.metadata, to: value.metadata)
        writers[offset.group, default: [:]][offset.partition, default: OffsetWriters()].add(producer, undecidedCount)
        if before != nil { releaseWriter(of: offset) }
    }

    /// How many offsets a producer's open transaction has written.
    func offsetCount(ofTransactionBy producer: ProducerID) -> Int { undecided[producer]?.count ?? 0 }

    package mutating func replayEnd(ofTransactionBy producer: ProducerID, commits: Bool) {
        guard let decided = undecided.removeValue(forKey: producer) else { return }
        for offset in decided.keys { releaseWriter(of: offset) }
        // Last, so that it is still known whose the offsets are that stay.
        defer { for (offset, entry) in decided { account(offset.key, from: entry.value.metadata, to: nil) } }
        guard commits else { return }
        for (offset, entry) in decided {
            outdate(offset, before: entry.order)
            store(offset.key, entry.value)
        }
    }

    /// What open transactions have written before something else is older than that, whenever they end.
    private mutating func outdate(_ offset: UndecidedOffset, before order: Int) {
        while let older = writers[offset.group]?[offset.partition]?.writes.first, older.order < order {
            writers[offset.group]?[offset.partition]?.writes.removeFirst()
            guard undecided[older.producer]?[offset]?.order == older.order else { continue }
            account(offset.key, from: undecided[older.producer]?.removeValue(forKey: offset)?.value.metadata, to: nil)
            undecided[older.producer]?.trim()
            releaseWriter(of: offset)
        }
    }

    /// One write of an offset is undecided no more.
    private mutating func releaseWriter(of offset: UndecidedOffset) {
        let (group, partition) = (offset.group, offset.partition)
        writers[group]?[partition]?.openCount -= 1
        guard let known = writers[group]?[partition], 2 * known.openCount <= known.writes.endIndex else { return }
        let left: Array = known.writes.filter { undecided[$0.producer]?[offset]?.order == $0.order }
        writers[group]?[partition] = left.isEmpty ? nil : OffsetWriters(writes: left[...], openCount: left.count)
        writers[group]?.trim()
        guard writers[group]?.isEmpty == true else { return }
        writers[group] = nil
        memory.add(-ClassicGroup(id: group).byteCount, for: group)
    }

    private mutating func replay(_ record: GroupCoordinatorRecord, of group: String) {
        consumerGroups[group, default: ConsumerGroup(id: group)].apply(record)
        consumerGroups[group]?.forgetUnusedPatterns()
        groups[group] = nil
    }

    private mutating func forget(_ id: String) {
        guard isLoaded else { return groups[id] = nil }
        // Somebody may have joined while this was on its way to the log: the members found another group, as it were.
        guard let group = groups[id], group.memberCount == 0 else { return }
        groups[id] = ClassicGroup(id: id, pendingMembers: group.pendingMembers)
        forgetIfTrivial(id)
    }

    /// A group without members has been written down. If it was deleted before that, this is what is left of it.
    private mutating func emptied(_ id: String, _ record: GroupCoordinatorRecord) {
        guard groups[id]?.isBlank ?? true else { return }
        let pending = groups[id]?.pendingMembers ?? []
        replay(record)
        for member in pending { with(id) { group, _ in group.addPending(member) } }
    }

    private mutating func store(_ key: OffsetCommitKey, _ value: OffsetCommitValue?) {
        account(key, from: committed(key.group, key.topic, key.partition)?.metadata, to: value?.metadata)
        guard let value else {
            offsets[key.group]?[key.topic, key.partition] = nil
            if offsets[key.group]?.isEmpty == true { offsets[key.group] = nil }
            return
        }
        offsets[key.group, default: GroupOffsets()][key.topic, key.partition] = CommittedOffset(
            offset: value.offset, leaderEpoch: value.leaderEpoch, metadata: value.metadata,
            commitTimestamp: Timestamp(value.commitTimestamp),
            expireTimestamp: value.expireTimestamp == -1 ? nil : Timestamp(value.expireTimestamp),
            topicID: value.topicID)
        if isLoaded { makeGroup(key.group) }
    }

    /// Offsets without a group would be seen by nobody, and kept for ever.
    private mutating func makeGroup(_ id: String) {
        guard groups[id] == nil, consumerGroups[id] == nil else { return }
        groups[id] = ClassicGroup(id: id)
        measure(id)
    }

    package mutating func loaded(at now: CoordinatorTime) {
        context.now = now
        isLoaded = true
        for id in offsets.keys { makeGroup(id) }
        for id in groups.keys {
            beginClassic(id)
            measure(id)
        }
        for (id, group) in consumerGroups {
            measure(id)
            if group.members.isEmpty { consumerGroups[id]?.emptiedAt = now.monotonic }
            for member in group.members.values {
                keepAlive(member, of: id)
                if member.state == .unrevoked { awaitRevocation(by: member, of: id) }
            }
        }
        memory.loaded()
        context.set(.retention, of: "", in: context.settings.retentionCheckInterval)
    }

    // MARK: Time and writes

    package mutating func passed(to now: CoordinatorTime, isAwaited: (String, Int64) -> Bool = { _, _ in false }) {
        context.now = now
        context.servingNanoseconds = 0
        var missing: OrderedDictionary<String, OrderedSet<String>> = [:]
        // A timer can cost as much as its group is large. After one group and a megabyte the rest stay due, and others have their turns.
        var (touched, byteCount) = (Set<String>(), 0)
        while byteCount < 1 << 20, let key = context.timers.popDue(now.monotonic, unless: { isAwaited($0.group, $1) }) {
            if touched.insert(key.group).inserted, touched.count > 1 { byteCount += rooms[key.group] ?? 0 }
            switch key.purpose {
            case .join: with(key.group) { $0.joinTimeIsOver(&$1) }
            case .sync: with(key.group) { $0.syncTimeIsOver(&$1) }
            case .member(let id):
                with(key.group) { $0.sessionEnded(id, &$1) }
                forgetIfTrivial(key.group)
            case .consumer(let id), .revocation(let id):
                guard consumerGroups[key.group]?.members[id] != nil else { continue }
                // Until it is written down that the member is gone, that is still to be done.
                context.set(key.purpose, of: key.group, in: 100)
                missing[key.group, default: []].append(id)
            case .retention:
                context.effects.append(.resume(Self.upkeep))
                context.set(.retention, of: "", in: context.settings.retentionCheckInterval)
            }
        }
        for (group, members) in missing { dismiss(members.elements, of: group) }
        trim()
    }

    private mutating func trim() {
        _ = (groups.trim(), consumerGroups.trim(), offsets.trim(), rooms.trim(), undecided.trim(), writers.trim())
        context.trim()
    }

    package mutating func written(_ token: WriteToken, _ failure: ErrorCode?, at now: CoordinatorTime) {
        context.now = now
        guard let write = context.finish(token) else { return }
        defer { trim() }
        switch write {
        case .commit(_, let records, _, _), .removal(let records, _, _):
            if failure == nil { for record in records { replay(record) } }
        case .change(let group, let changes):
            if failure == nil {
                for change in changes where !change.records.isEmpty {
                    changed(group, by: change.records, for: change.heartbeat)
                }
            } else {
                consumerGroups[group]?.checkedVersion = -1
            }
        case .transactionalCommit(_, let producer, let records, _, _):
            if failure == nil { for record in records { replay(record, ofTransactionBy: producer) } }
        case .end(let producer, let commits, _):
            if failure == nil { replayEnd(ofTransactionBy: producer, commits: commits) }
        case .assignment(let group, let generation):
            with(group) { $0.assigned(generation: generation, failure: failure?.ofCoordinator(), &$1) }
        case .replacement(let group, let memberID, let previous, let join):
            with(group) { $0.replaced(memberID, previous: previous, join, failure: failure?.ofCoordinator(), &$1) }
        case .empty(let group, let record):
            if failure == nil { emptied(group, record) }
        }
        context.answerCalls(of: write, failure)
        if case .change(let group, _) = write { goOn(with: group) }
    }

    package mutating func resigned(with code: ErrorCode) {
        for group in groups.values { group.refuseAll(code, &context) }
        context.abandonWrites(with: code)
    }

    // MARK: Membership

    /// Answers later, with `.join`.
    package mutating func join(_ join: GroupJoin, at now: CoordinatorTime) {
        context.now = now
        let id = join.request.groupID
        func refuse(_ code: ErrorCode) { context.reply(join.call, join.refusal(code)) }
        guard !id.isEmpty else { return refuse(.invalidGroupId) }
        guard context.settings.sessionTimeouts.contains(join.request.sessionTimeoutMs) else {
            return refuse(.invalidSessionTimeout)
        }
        guard !context.isChanging(id) else {
            return join.isLarge
                ? refuse(.coordinatorLoadInProgress) : context.wait(for: id, .join(join), of: memory.owner)
        }
        if let group = consumerGroups[id], !group.members.isEmpty { return self.join(join, group) }
        guard groups[id] != nil || join.request.memberID.isEmpty else { return refuse(.unknownMemberId) }
        if let code = refusal(of: (groups[id] ?? ClassicGroup(id: id)).byteCount(after: join), for: id) {
            return refuse(code)
        }
        if groups[id] == nil {
            if let group = consumerGroups.removeValue(forKey: id) {
                // Nobody is left who speaks the newer protocol.
                context.write(group.tombstones, for: .removal([], nil, nil))
            }
            groups[id] = ClassicGroup(id: id)
        }
        with(id) { $0.join(join, &$1) }
        forgetIfTrivial(id)
    }

    /// Answers later, with `.sync`.
    package mutating func sync(
        _ request: SyncGroupRequest, _ call: CallToken, topics: SubscribableTopics = .none, at now: CoordinatorTime
    ) {
        context.now = now
        let id = request.groupID
        if let group = consumerGroups[id] { return sync(request, call, topics, group) }
        func refuse(_ code: ErrorCode) { context.reply(call, .sync(.init(errorCode: code))) }
        guard !context.isChanging(id) else { return refuse(.rebalanceInProgress) }
        guard !id.isEmpty else { return refuse(.invalidGroupId) }
        guard groups[id] != nil else { return refuse(.unknownMemberId) }
        if let byteCount = groups[id]?.byteCount(after: request), let code = refusal(of: byteCount, for: id) {
            return refuse(code)
        }
        with(id) { $0.sync(request, call, &$1) }
    }

    package mutating func heartbeat(_ request: HeartbeatRequest, at now: CoordinatorTime) -> ErrorCode {
        context.now = now
        guard !request.groupID.isEmpty else { return .invalidGroupId }
        if let group = consumerGroups[request.groupID] { return heartbeat(request, group) }
        // Not by `with`: a heartbeat changes no size, and measuring would make it dearer by an eighth.
        guard let index = groups.index(forKey: request.groupID) else { return .unknownMemberId }
        return groups.values[index].heartbeat(request, &context)
    }

    /// One answer for each member, in order.
    package mutating func leave(
        _ groupID: String, _ members: [LeaveGroupRequest.MemberIdentity], at now: CoordinatorTime
    ) -> [LeaveGroupResponse.MemberResponse] {
        context.now = now
        defer { forgetIfTrivial(groupID) }
        guard let index = groups.index(forKey: groupID) else { return members.map { $0.answer(.unknownMemberId) } }
        return members.map { member in
            member.answer(groups.values[index].leave(member.memberID, instanceID: member.groupInstanceID, &context))
        }
    }

    // MARK: Reaching a group

    /// Lets a group decide, where it lies.
    mutating func with(_ id: String, _ body: (inout ClassicGroup, inout GroupContext) -> Void) {
        guard let index = groups.index(forKey: id) else { return }
        let before = groups.values[index].byteCount
        body(&groups.values[index], &context)
        if groups.values[index].byteCount != before { measure(id) }
    }

    /// A group that somebody asked to join and never did is not kept.
    private mutating func forgetIfTrivial(_ id: String) {
        if groups[id]?.isTrivial == true, offsets[id] == nil { groups[id] = nil }
        measure(id)
    }
}

/// The transactions that have written an offset.
struct OffsetWriters {
    /// In their order. Those that are over stay until they are the most, so that the end of one of thousands costs little.
    var writes: ArraySlice<(producer: ProducerID, order: Int)> = []
    var openCount = 0

    mutating func add(_ producer: ProducerID, _ order: Int) {
        writes.append((producer, order))
        openCount += 1
    }
}

/// What a transaction that is not decided may change.
struct UndecidedOffset: Hashable, Sendable {
    var group: String
    var partition: TopicPartition

    init(_ key: OffsetCommitKey) {
        group = key.group
        partition = TopicPartition(topic: key.topic, partition: key.partition)
    }

    var key: OffsetCommitKey {
        OffsetCommitKey(group: group, topic: partition.topic, partition: partition.partition)
    }
}

extension GroupReply {
    /// The same answer for a write that failed: nothing of it was done.
    func failed(_ code: ErrorCode) -> GroupReply {
        switch self {
        case .offsetCommit(var response):
            let code = code.ofCoordinator(tooLarge: .invalidCommitOffsetSize)
            for topic in response.topics.indices {
                for partition in response.topics[topic].partitions.indices
                where response.topics[topic].partitions[partition].errorCode == .none {
                    response.topics[topic].partitions[partition].errorCode = code
                }
            }
            return .offsetCommit(response)
        case .offsetDelete: return .offsetDelete(OffsetDeleteResponse(errorCode: code.ofCoordinator()))
        case .deleteGroup: return .deleteGroup(code.ofCoordinator())
        case .ended: return .ended(code)
        case .heartbeat: return .heartbeat(.init(KafkaError(code.ofCoordinator())))
        case .left(var answers):
            for index in answers.indices { answers[index].errorCode = code.ofCoordinator() }
            return .left(answers)
        // In version 0 nothing may be null, which suits every other.
        case .join(let response):
            return .join(.failure(code.ofCoordinator(), memberID: response.memberID, version: 0))
        case .sync: return self
        }
    }
}
