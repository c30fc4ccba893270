import BrokerCoordinators
import BrokerModel
import BrokerPrimitives
import BrokerWire
import NIOCore
import Synchronization
import Testing

/// A shard with a log and a clock of its own: writes are committed at once, or held back and decided by the test.
final class GroupBench {
    var shard: GroupShard
    var now = CoordinatorTime(monotonic: 1_000, wall: 1_700_000_000_000)
    /// Everything that was committed, in order.
    var entries: [Entry] = []
    enum Entry {
        case record(GroupCoordinatorRecord)
        /// Part of a client's transaction.
        case inTransaction(GroupCoordinatorRecord, ProducerID)
        case end(ProducerID, commits: Bool)
    }
    /// What was written outside of transactions.
    var log: [GroupCoordinatorRecord] {
        entries.compactMap { if case .record(let record) = $0 { record } else { nil } }
    }
    /// Replies by their call.
    var replies: [CallToken: GroupReply] = [:]
    /// Calls that were answered more than once.
    var answeredTwice: [CallToken] = []
    /// Calls that a client waits for, or has waited for.
    private(set) var issued: Set<CallToken> = []
    /// Offsets that were forgotten in the log although nobody asked for that and their time was not over.
    private(set) var forgottenTooSoon: [OffsetCommitKey] = []
    /// Whether writes wait for `commit` or `fail`.
    var holdsWrites = false
    var held: [Held] = []
    struct Held {
        var entries: [Entry]
        var token: WriteToken
        /// Whether a client asked for something to be forgotten.
        var isDeletion: Bool
    }

    /// The owners whose turns the shard has asked for.
    private(set) var paused: [String] = []
    private var isDeleting = false
    /// How often the shard was told that its deadline has come.
    private(set) var wakeCount = 0
    let settings: GroupSettings
    /// In bytes.
    private let room: Int
    private var nextCall: UInt64 = 1
    private var nextMember = 1

    /// - Parameter stepMilliseconds: how long it takes to serve one who has waited.
    init(
        assignors: GroupAssignors = GroupAssignors(), room: Int = .max,
        stepMilliseconds: Int64 = 0,
        _ change: (inout GroupSettings) -> Void = { _ in }
    ) {
        self.room = room
        var settings = GroupSettings()
        settings.initialRebalanceDelay = 0
        change(&settings)
        self.settings = settings
        let time = Atomic<Int64>(0)
        shard = GroupShard(settings: settings, assignors: assignors, memory: MemoryShare(limit: room)) {
            time.add(stepMilliseconds * 1_000_000, ordering: .relaxed).newValue
        }
        shard.loaded(at: now)
    }

    // MARK: Requests

    func call() -> CallToken {
        defer { nextCall += 1 }
        issued.insert(CallToken(nextCall))
        return CallToken(nextCall)
    }

    /// The calls that nobody has answered.
    var unanswered: Set<CallToken> { issued.subtracting(replies.keys) }

    /// The broker is gone: writes that were not committed never will be, and nobody waits for an answer any more.
    func crash() throws {
        held = []
        issued = []
        shard = try reloaded()
    }

    /// Sends a JoinGroup; the reply is there if the rebalance ended at once.
    @discardableResult
    func join(
        _ group: String = "g", member: String = "", instance: String? = nil, session: Int32 = 10_000,
        rebalance: Int32 = 30_000, type: String = "consumer", protocols: [(String, String)] = [("range", "t")],
        version: Int16 = 9
    ) -> CallToken {
        let call = call()
        let request = JoinGroupRequest(
            groupID: group, sessionTimeoutMs: session, rebalanceTimeoutMs: rebalance, memberID: member,
            groupInstanceID: instance, protocolType: type,
            protocols: protocols.map { .init(name: $0.0, metadata: subscription(to: $0.1)) })
        shard.join(
            GroupJoin(
                request: request, version: version, client: GroupClient(id: "client", address: "10.0.0.1"), call: call,
                newMemberID: "m\(nextMember)"), at: now)
        nextMember += 1
        settle()
        return call
    }

    /// Joins in both steps; the reply is there if the rebalance ended at once.
    func joinNew(_ group: String = "g", protocols: [(String, String)] = [("range", "t")]) -> CallToken {
        let first = join(group, protocols: protocols)
        return join(group, member: joined(first)?.memberID ?? "", protocols: protocols)
    }

    /// Joins as the only member, and answers its id when the rebalance has ended.
    func joinAlone() throws -> String {
        let call = joinNew()
        advance(1)
        let response = joined(call)
        return try #require(response).memberID
    }

    @discardableResult
    func sync(
        _ group: String = "g", _ member: String, _ generation: Int32, assigning: [String: String] = [:],
        instance: String? = nil
    ) -> CallToken {
        let call = call()
        var request = SyncGroupRequest(
            groupID: group, generationID: generation, memberID: member, groupInstanceID: instance)
        request.assignments = assigning.sorted { $0.key < $1.key }.map {
            .init(memberID: $0.key, assignment: ByteBuffer(string: $0.value))
        }
        shard.sync(request, call, at: now)
        settle()
        return call
    }

    func heartbeat(
        _ group: String = "g", _ member: String, _ generation: Int32, instance: String? = nil
    ) -> ErrorCode {
        let request = HeartbeatRequest(
            groupID: group, generationID: generation, memberID: member, groupInstanceID: instance)
        defer { settle() }
        return shard.heartbeat(request, at: now)
    }

    func leave(_ group: String = "g", _ member: String, instance: String? = nil) -> ErrorCode {
        defer { settle() }
        return shard.leave(group, [.init(memberID: member, groupInstanceID: instance)], at: now).first?.errorCode
            ?? .none
    }

    /// Commits offset `offset` for partition 0 of topic "t"; answers the partition's code once the write is decided.
    @discardableResult
    func commit(
        _ group: String = "g", _ offset: Int64, member: String = "", generation: Int32 = -1, metadata: String = "",
        topic: String = "t", topicID: TopicID = .one, retention: Int64 = -1, version: Int16 = 8,
        by producer: ProducerID? = nil
    ) -> CallToken {
        let call = call()
        var request = OffsetCommitRequest(
            groupID: group, generationIDOrMemberEpoch: generation, memberID: member, retentionTimeMs: retention)
        request.topics = [
            .init(
                name: topic,
                partitions: [.init(partitionIndex: 0, committedOffset: offset, committedMetadata: metadata)])
        ]
        shard.commit(
            request, version: version, in: producer.map { TransactionalWriter(producerID: $0, epoch: 0) },
            topics: [.init(name: topic, id: topicID, partitionCount: 1, refusal: nil)], call, at: now)
        settle()
        return call
    }

    func end(transactionOf producer: ProducerID, commits: Bool) {
        shard.end(
            TransactionEnd(producerID: producer, epoch: 0, commits: commits, coordinatorEpoch: 0, version: 0), call(),
            at: now)
        settle()
    }

    func delete(_ group: String) -> CallToken {
        let call = call()
        isDeleting = true
        defer { isDeleting = false }
        shard.delete(group: group, call, at: now)
        settle()
        return call
    }

    /// Deletes offsets of group "g" in topics of one partition; answers the codes, nil if all is refused or unanswered.
    func deleteOffsets(of names: [String], partitions: [Int32] = [0]) -> [ErrorCode]? {
        let call = call()
        var request = OffsetDeleteRequest(groupID: "g")
        request.topics = names.map { .init(name: $0, partitions: partitions.map { .init(partitionIndex: $0) }) }
        let topics = names.map { GroupShard.CommitTopic(name: $0, id: .zero, partitionCount: 1, refusal: nil) }
        shard.delete(request, topics: topics, call, at: now)
        settle()
        guard case .offsetDelete(let response) = replies[call], response.errorCode == .none else { return nil }
        return response.topics.flatMap(\.partitions).map(\.errorCode)
    }

    // MARK: Replies

    func joined(_ call: CallToken) -> JoinGroupResponse? {
        if case .join(let response) = replies[call] { response } else { nil }
    }

    func synced(_ call: CallToken) -> SyncGroupResponse? {
        if case .sync(let response) = replies[call] { response } else { nil }
    }

    func committed(_ call: CallToken) -> ErrorCode? {
        if case .offsetCommit(let response) = replies[call] {
            response.topics.first?.partitions.first?.errorCode
        } else {
            nil
        }
    }

    func deleted(_ call: CallToken) -> ErrorCode? {
        if case .deleteGroup(let code) = replies[call] { code } else { nil }
    }

    func state(_ group: String = "g") -> ClassicGroup.State? { shard.groups[group]?.state }

    // MARK: Time and writes

    /// Lets time pass, deadline by deadline.
    func advance(_ milliseconds: Int64) {
        let end = now.monotonic + milliseconds
        while let deadline = shard.nextDeadline, deadline <= end {
            move(to: max(deadline, now.monotonic))
            wakeCount += 1
            shard.passed(to: now)
            settle()
        }
        move(to: end)
    }

    /// It is the next owner's turn.
    func resume() {
        shard.resume(for: paused.removeFirst(), at: now)
        settle()
    }

    private func move(to monotonic: Int64) {
        now.wall += monotonic - now.monotonic
        now.monotonic = monotonic
    }

    func settle() {
        while true {
            let effects = shard.takeEffects()
            if effects.isEmpty { return }
            for effect in effects {
                switch effect {
                case .reply(let call, let reply):
                    if replies.updateValue(reply, forKey: call) != nil { answeredTwice.append(call) }
                case .write(let records, let transaction, let token):
                    hold(
                        records.map { record in
                            transaction.map { .inTransaction(record, $0.producerID) } ?? .record(record)
                        }, token)
                case .resume(GroupShard.upkeep): shard.resume(for: GroupShard.upkeep, at: now)
                case .resume(let owner): paused.append(owner)
                case .end(let end, let token): hold([.end(end.producerID, commits: end.commits)], token)
                }
            }
        }
    }

    private func hold(_ entries: [Entry], _ token: WriteToken) {
        held.append(Held(entries: entries, token: token, isDeletion: isDeleting))
        if !holdsWrites { decide(nil) }
    }

    /// Commits the oldest held write, or fails it.
    func decide(_ failure: ErrorCode?) {
        guard !held.isEmpty else {
            Issue.record("No write is under way.")
            return
        }
        let write = held.removeFirst()
        if failure == nil {
            if !write.isDeletion {
                judge(write.entries.compactMap { if case .record(let record) = $0 { record } else { nil } })
            }
            entries += write.entries
        }
        shard.written(write.token, failure, at: now)
        settle()
    }

    /// Looks for offsets that `records` would forget before their time.
    private func judge(_ records: [GroupCoordinatorRecord]) {
        for case .offsetCommit(let key, nil) in records {
            var newest: OffsetCommitValue?
            for case .offsetCommit(key, let value) in log { newest = value }
            if let newest, Timestamp(newest.commitTimestamp) > now.wall - settings.offsetsRetention {
                forgottenTooSoon.append(key)
            }
        }
    }

    /// What another broker would know that has the log and nothing else.
    func reloaded() throws -> GroupShard {
        var other = GroupShard(settings: settings, memory: MemoryShare(limit: room))
        for entry in entries {
            switch entry {
            case .record(let record): other.replay(try throughBytes(record))
            case .inTransaction(let record, let producer):
                other.replay(try throughBytes(record), ofTransactionBy: producer)
            case .end(let producer, let commits): other.replayEnd(ofTransactionBy: producer, commits: commits)
            }
        }
        other.loaded(at: now)
        return other
    }

    /// As it would come back from the disk.
    private func throughBytes(_ record: GroupCoordinatorRecord) throws -> GroupCoordinatorRecord {
        try GroupCoordinatorRecord(
            key: record.encodedKey(), value: record.encodedValue(version: GroupShard.valueVersion(of: record)))
    }
}

/// A consumer's subscription to one topic, or to several with blanks between them.
func subscription(to topic: String) -> ByteBuffer {
    let topics = topic.split(separator: " ").map(String.init)
    return (try? ConsumerProtocol.encode(ConsumerProtocolSubscription(topics: topics), version: 0)) ?? ByteBuffer()
}
