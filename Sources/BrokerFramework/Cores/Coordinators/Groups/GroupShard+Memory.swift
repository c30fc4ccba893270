internal import BrokerPrimitives
internal import BrokerWire
internal import NIOCore
internal import OrderedCollections

/// How much memory groups take. One keeps the most that it has had until it is empty, so that its members can come back and rebalance
/// however full the broker has become.
extension GroupShard {
    /// Why a group may not come to take so many bytes, its offsets apart; nil if it may.
    func refusal(of byteCount: Int, for id: String) -> ErrorCode? {
        // A small request can write a whole classic group, and be answered before that is committed. Were such writes to pile
        // up, they would take memory, and the commits of all other groups would wait behind them.
        if context.writeCount * max(byteCount, rooms[id, default: 0]) > 4 << 20, context.isBeingWritten(id) {
            return .coordinatorLoadInProgress
        }
        let more = byteCount - rooms[id, default: 0]
        // One that has offsets is no new one, though its only consumer has just started again.
        if offsets[id] != nil, memory.hasRoom(for: more, .atWork) { return nil }
        return refusal(of: more, for: id, keeping: byteCount)
    }

    /// One that is at work grows without asking for it: with its topics, and when it was loaded without all that it had. It gets more
    /// room than others, and never the error that ends a consumer.
    private func refusal(of more: Int, for id: String, keeping byteCount: Int) -> ErrorCode? {
        if hasMembers(id) { return memory.hasRoom(for: more, .atWork) ? nil : .coordinatorLoadInProgress }
        return memory.hasRoom(for: more, byteCount > MemoryShare.smallByteCount ? .large : .small)
            ? nil : .groupMaxSizeReached
    }

    private func hasMembers(_ id: String) -> Bool {
        (groups[id]?.isEmpty ?? consumerGroups[id]?.members.isEmpty) == false
    }

    /// Takes the room for what a group becomes when that is written down.
    mutating func reserve(_ byteCount: Int, for id: String) throws(KafkaError) {
        guard byteCount > rooms[id, default: 0] else { return }
        if let code = refusal(of: byteCount, for: id) {
            throw KafkaError(
                code,
                "The groups of this broker would take too much memory. "
                    + "Subscribe to less, delete other groups, or raise coordinator.memory.max.bytes.")
        }
        setRoom(byteCount, of: id)
    }

    /// Notes what a group has become, or that it is gone.
    mutating func measure(_ id: String) {
        guard isLoaded else { return }
        let byteCount = groups[id]?.byteCount ?? consumerGroups[id]?.byteCount
        setRoom(byteCount.map { hasMembers(id) ? max($0, rooms[id, default: 0]) : $0 }, of: id)
    }

    private mutating func setRoom(_ byteCount: Int?, of id: String) {
        memory.add((byteCount ?? 0) - (exchange(&rooms[id], with: byteCount) ?? 0), for: id)
    }

    /// An offset comes, changes or goes: the metadata before and after, nil where there is no offset.
    mutating func account(_ key: OffsetCommitKey, from old: String?, to new: String?) {
        memory.add((new.map(key.byteCount) ?? 0) - (old.map(key.byteCount) ?? 0), for: key.group)
        // Its topic has one more, or one less.
        guard (old == nil) != (new == nil) else { return }
        offsetCounts.add(new == nil ? -1 : 1, to: key.topic)
        offsetCounts.trim()
    }

    /// Offsets that take the place of others as large always have room.
    func refusal(of commits: [GroupCoordinatorRecord], for id: String, isTransactional: Bool) -> ErrorCode? {
        var more = groups[id] == nil && consumerGroups[id] == nil ? ClassicGroup(id: id).byteCount : 0
        for case .offsetCommit(let key, let value?) in commits { more += key.byteCount(metadata: value.metadata) }
        if isTransactional, !memory.hasRoom(for: more, .atWork) { return .coordinatorLoadInProgress }
        if memory.hasRoom(for: more, .large) { return nil }
        var replaced: Set<UndecidedOffset> = []
        for case .offsetCommit(let key, _) in commits where replaced.insert(UndecidedOffset(key)).inserted {
            more -= committed(id, key.topic, key.partition).map { key.byteCount(metadata: $0.metadata) } ?? 0
        }
        return refusal(of: more, for: id, keeping: more + (offsets[id]?.count ?? 0) * OffsetCommitKey.byteCount)
    }
}

/// What a group or a member takes beside what clients say of it.
private let overhead = 1_000

extension String {
    /// What a long name counts beyond its bytes, so that all of them together fit into one answer that lists them.
    var listingByteCount: Int { 7 * max(0, GroupSettings.weight(of: self) - 32) }

    /// What a member's id counts: its records and timers repeat it.
    fileprivate var repeatedByteCount: Int { utf8.count + 7 * max(0, utf8.count - 256) }
}

extension OffsetCommitKey {
    fileprivate static let byteCount = 150

    /// Of an offset under this key. A long id counts though memory has it once: each tombstone repeats it, and all may come in one step.
    func byteCount(metadata: String) -> Int {
        max(Self.byteCount, GroupSettings.weight(of: group)) + topic.utf8.count + metadata.utf8.count
    }
}

extension ClassicGroup {
    var byteCount: Int {
        // Its name is part of each timer.
        overhead + id.utf8.count * (1 + memberCount + pendingCount) + (protocolType?.utf8.count ?? 0) + memberByteCount
            + id.listingByteCount + (protocolType?.listingByteCount ?? 0)
    }

    /// Of an id that was given out.
    static func byteCount(ofPending id: String) -> Int { overhead / 4 + id.utf8.count }

    /// The most that it takes once it has let somebody join.
    func byteCount(after join: GroupJoin) -> Int {
        let request = join.request
        let known = members[request.groupInstanceID.flatMap { staticMembers[$0] } ?? request.memberID]
        var member = ClassicMember(
            id: known?.id ?? join.newMemberID, instanceID: request.groupInstanceID, client: join.client,
            rebalanceTimeout: 0, sessionTimeout: 0, protocols: [])
        member.assignment = known?.assignment ?? ByteBuffer()
        return byteCount + member.byteCount + join.metadataByteCount + request.protocols.lazy.map(\.metadata).overhead
            - (known?.byteCount ?? (isPending(request.memberID) ? Self.byteCount(ofPending: request.memberID) : 0))
    }

    /// The most that it takes once it has its leader's assignment; nil for any other request.
    func byteCount(after sync: SyncGroupRequest) -> Int? {
        guard state == .completingRebalance, sync.memberID == leader else { return nil }
        return byteCount + sync.assignments.reduce(0) { $0 + $1.assignment.readableBytes }
            - members.values.reduce(0) { $0 + $1.assignment.readableBytes }
    }
}

extension ClassicMember {
    var byteCount: Int {
        overhead + id.repeatedByteCount + (instanceID?.utf8.count ?? 0) + client.id.utf8.count + metadataByteCount
            + protocols.lazy.map(\.metadata).overhead + assignment.readableBytes
    }
}

extension Collection<ByteBuffer> {
    /// What a member's protocols take beside their bytes: its group comes to keep the topics of one, if they are subscriptions.
    fileprivate var overhead: Int {
        let topicCounts = lazy.map { metadata -> Int in
            let count = Int(metadata.getInteger(at: metadata.readerIndex + 2, as: UInt32.self) ?? 0)
            return count <= metadata.readableBytes / 2 ? count : 0
        }
        return 100 * count + 50 * (topicCounts.max() ?? 0)
    }
}

extension ConsumerGroup {
    var byteCount: Int {
        overhead + id.utf8.count * (1 + members.count) + partitionCount * 150 + nameByteCount + id.listingByteCount
            + members.values.reduce(0) { $0 + $1.byteCount } + patterns.values.reduce(0) { $0 + $1.byteCount }
    }
}

extension ConsumerMember {
    fileprivate var byteCount: Int {
        let texts = [instanceID, rack, clientID, pattern].reduce(id.repeatedByteCount) { $0 + ($1?.utf8.count ?? 0) }
        return overhead + texts
            + (classic?.supportedProtocols ?? []).reduce(0) {
                $0 + 100 + $1.name.utf8.count + $1.metadata.readableBytes
            }
    }
}
