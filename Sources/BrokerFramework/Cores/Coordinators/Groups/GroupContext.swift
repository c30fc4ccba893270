internal import BrokerModel
internal import BrokerPrimitives
internal import BrokerWire

/// What all groups of a shard share while they decide: the time, the settings, timers, and what they ask for.
struct GroupContext: Sendable {
    struct TimerKey: Hashable, Sendable {
        var group: String
        var purpose: Purpose

        enum Purpose: Hashable, Sendable {
            /// The rebalance waits for members.
            case join
            /// Members were told the new generation and have not asked for their assignment.
            case sync
            /// A member's session.
            case member(String)
            /// The session of a member of the newer protocol.
            case consumer(String)
            /// The time that such a member has to let go of partitions.
            case revocation(String)
            /// The time to look for offsets to forget; of no group.
            case retention
        }
    }

    /// What a write was for: what happens once it is committed or has failed.
    enum Write: Sendable {
        /// Offsets of a group. They count once they are written down: then the records are replayed.
        case commit(group: String, [GroupCoordinatorRecord], GroupReply, CallToken)
        /// A group of the newer protocol changes. It does so once that is written down: then the records are replayed.
        case change(group: String, [Change])
        /// Offsets in a transaction. They count once that is committed.
        case transactionalCommit(group: String, ProducerID, [GroupCoordinatorRecord], GroupReply, CallToken)
        /// The end of a transaction.
        case end(ProducerID, commits: Bool, CallToken)
        /// Offsets or groups that go, likewise; nobody need have asked for that.
        case removal([GroupCoordinatorRecord], GroupReply?, CallToken?)
        /// The leader's assignment for a generation.
        case assignment(group: String, generation: Int32)
        /// A static member came back under a new id, in place of `previous`.
        case replacement(group: String, memberID: String, previous: ClassicMember, ClassicMember.ParkedJoin)
        /// A group without members. In memory it is so already, unless a deletion came before it in the log.
        case empty(group: String, GroupCoordinatorRecord)

        /// The group that it deletes, if that has offsets.
        fileprivate var deleted: String? {
            guard case .removal(let records, .deleteGroup?, _) = self, case .offsetCommit(let key, _)? = records.first
            else { return nil }
            return key.group
        }
    }

    /// What one request, or time, does to a group of the newer protocol.
    struct Change: Sendable {
        var records: [GroupCoordinatorRecord] = []
        /// What has brought it about, unless members are taken out.
        var heartbeat: ConsumerHeartbeat?
        var answer: (reply: GroupReply, call: CallToken)?
    }

    /// Something that waits until a group of the newer protocol can change again.
    enum Waiting: Sendable {
        case heartbeat(ConsumerHeartbeat, CallToken)
        case join(GroupJoin)
        case leave(LeaveGroupRequest.MemberIdentity, CallToken)
        /// Of members that are missed.
        case dismissal(Set<String>)
    }

    let settings: GroupSettings
    var now = CoordinatorTime(monotonic: 0, wall: 0)
    var timers = TimerQueue<TimerKey>()
    var effects: [CoordinatorEffect<GroupShard>] = []
    private var writes: [WriteToken: Write] = [:]
    /// The groups of the newer protocol that a change is under way for, and who waits for its end.
    private var changing: [String: [(waiting: Waiting, owner: String)]] = [:]
    /// The groups whose waiters go on in a later step, by the owner of the first.
    var paused: [String: [String]] = [:]
    /// How many commits of each group are under way: outside of transactions, and in them.
    private var commitCounts: [String: Int] = [:]
    private var transactionalCommitCounts: [String: Int] = [:]
    /// The groups with offsets whose deletion is under way.
    private(set) var deleting: Set<String> = []
    /// How many rebalances were completed, for the metrics.
    var rebalanceCount = 0
    private var nextWrite: UInt64 = 1
    /// How long it has taken to serve those who had waited, since the last step of the timers or after a pause.
    var servingNanoseconds: Int64 = 0
    var needsPause: Bool { servingNanoseconds > 100_000_000 }

    init(settings: GroupSettings) { self.settings = settings }

    mutating func trim() { _ = (writes.trim(), changing.trim(), commitCounts.trim(), transactionalCommitCounts.trim()) }

    mutating func reply(_ call: CallToken, _ reply: GroupReply) { effects.append(.reply(call, reply)) }

    mutating func write(
        _ records: [GroupCoordinatorRecord], in transaction: TransactionalWriter? = nil, for write: Write
    ) {
        let token = begin(write)
        if case .commit(let group, _, _, _) = write { commitCounts[group, default: 0] += 1 }
        if case .transactionalCommit(let group, _, _, _, _) = write { transactionalCommitCounts.add(1, to: group) }
        if let group = write.deleted { deleting.insert(group) }
        effects.append(.write(records, transaction, token))
    }

    mutating func write(_ end: TransactionEnd, _ call: CallToken) {
        effects.append(.end(end, begin(.end(end.producerID, commits: end.commits, call))))
    }

    mutating func change(_ group: String, by changes: [Change]) {
        changing[group] = []
        write(changes.flatMap(\.records), for: .change(group: group, changes))
    }

    /// Lets a group's requests wait as for a change, until it is the owner's turn.
    mutating func pause(_ group: String, of owner: String) {
        guard !isChanging(group) else { return }
        changing[group] = []
        if paused[owner] == nil { effects.append(.resume(owner)) }
        paused[owner, default: []].append(group)
    }

    mutating func answer(_ changes: [Change], _ failure: ErrorCode?) {
        for (answer, call) in changes.compactMap(\.answer) { reply(call, failure.map(answer.failed) ?? answer) }
    }

    /// Tells whoever has asked for a write what has become of it.
    mutating func answerCalls(of write: Write, _ failure: ErrorCode?) {
        switch write {
        case .commit(_, _, let reply, let call), .transactionalCommit(_, _, _, let reply, let call),
            .removal(_, let reply?, let call?):
            self.reply(call, failure.map { reply.failed($0) } ?? reply)
        case .end(_, _, let call): reply(call, .ended(failure ?? .none))
        case .change(_, let changes): answer(changes, failure)
        case .removal, .assignment, .replacement, .empty: break
        }
    }

    func isChanging(_ group: String) -> Bool { changing[group] != nil }

    /// Each change has all who wait asked anew, so they are not many: the others ask again by themselves.
    mutating func wait(for group: String, _ waiting: Waiting, of owner: String) {
        guard changing[group]?.count ?? 0 < 1_000 else { return refuse(waiting, .coordinatorLoadInProgress) }
        changing[group]?.append((waiting, owner))
    }

    /// It goes before all who wait, or a group that keeps changing would never come to it.
    mutating func dismissNext(_ members: [String], of group: String) {
        if case .dismissal(let known)? = changing[group]?.first?.waiting {
            changing[group]?[0].waiting = .dismissal(known.union(members))
        } else {
            changing[group]?.insert((.dismissal(Set(members)), ""), at: 0)
        }
    }

    mutating func endChange(of group: String) -> [(Waiting, String)] { changing.removeValue(forKey: group) ?? [] }

    private mutating func begin(_ write: Write) -> WriteToken {
        defer { nextWrite += 1 }
        writes[WriteToken(nextWrite)] = write
        return WriteToken(nextWrite)
    }

    /// The write is no longer under way; nil if it was given up.
    mutating func finish(_ token: WriteToken) -> Write? {
        let write = writes.removeValue(forKey: token)
        if case .commit(let group, _, _, _)? = write { commitCounts.add(-1, to: group) }
        if case .transactionalCommit(let group, _, _, _, _)? = write { transactionalCommitCounts.add(-1, to: group) }
        if let group = write?.deleted { deleting.remove(group) }
        return write
    }

    private mutating func refuse(_ waiting: Waiting, _ code: ErrorCode) {
        switch waiting {
        case .dismissal: break
        case .leave(let member, let call): reply(call, .left([member.answer(code)]))
        case .heartbeat(_, let call): reply(call, .heartbeat(.init(KafkaError(code))))
        case .join(let join): reply(join.call, join.refusal(code))
        }
    }

    /// Gives up all writes; their calls are answered with `code`.
    mutating func abandonWrites(with code: ErrorCode) {
        for (waiting, _) in changing.values.joined() { refuse(waiting, .notCoordinator) }
        for write in writes.values { answerCalls(of: write, code) }
        writes = [:]
        (commitCounts, transactionalCommitCounts) = ([:], [:])
        deleting = []
        (changing, paused) = ([:], [:])
    }

    var writeCount: Int { writes.count }

    /// Whether a group of the older protocol is on its way to the log.
    func isBeingWritten(_ group: String) -> Bool {
        writes.values.contains { write in
            switch write {
            case .assignment(let id, _), .replacement(let id, _, _, _), .empty(let id, _): id == group
            default: false
            }
        }
    }

    func writesOtherSpelling(of group: String) -> Bool {
        commitCounts.keys.hasOtherSpelling(of: group) || transactionalCommitCounts.keys.hasOtherSpelling(of: group)
            || changing.keys.hasOtherSpelling(of: group)
    }

    func hasCommitUnderWay(of group: String) -> Bool { commitCounts[group] != nil }

    /// The groups that have offsets on their way to the log in transactions.
    var groupsWithTransactionalOffsetsUnderWay: [String] { Array(transactionalCommitCounts.keys) }

    /// The partitions for which offsets of a group are on their way to the log in transactions.
    func transactionalOffsetsUnderWay(of group: String) -> [TopicPartition] {
        guard transactionalCommitCounts[group] != nil else { return [] }
        var partitions: [TopicPartition] = []
        for case .transactionalCommit(let id, _, let records, _, _) in writes.values where id == group {
            for case .offsetCommit(let key, _) in records {
                partitions.append(TopicPartition(topic: key.topic, partition: key.partition))
            }
        }
        return partitions
    }

    /// Whose offsets are on their way to the log: of a group, or of any.
    func offsetsUnderWay(of group: String? = nil) -> [OffsetCommitKey] {
        if let group, !hasCommitUnderWay(of: group) { return [] }
        var keys: [OffsetCommitKey] = []
        for case .commit(let id, let records, _, _) in writes.values where group == nil || group == id {
            for case .offsetCommit(let key, _) in records { keys.append(key) }
        }
        return keys
    }

    func isSet(_ purpose: TimerKey.Purpose, of group: String) -> Bool {
        timers.isSet(TimerKey(group: group, purpose: purpose))
    }

    /// Sets a timer. What is set in a step is never due in the same step, or a step might never end.
    mutating func set(_ purpose: TimerKey.Purpose, of group: String, in milliseconds: Int64) {
        timers.set(TimerKey(group: group, purpose: purpose), at: now.monotonic.later(by: max(1, milliseconds)))
    }

    mutating func cancel(_ purpose: TimerKey.Purpose, of group: String) {
        timers.cancel(TimerKey(group: group, purpose: purpose))
    }
}
