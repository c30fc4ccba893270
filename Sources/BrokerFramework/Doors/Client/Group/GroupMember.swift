import BrokerModel
import BrokerPrimitives
import BrokerWire

/// One member of a classic consumer group: decides when to find the coordinator, join, sync, beat and leave, and when
/// the application gives up partitions and gets new ones.
///
/// The application's partitions change only while it polls, or leaves: whatever it was given by a poll is its own until
/// the next one. Everything else goes on whether it polls or not, up to the longest time between polls.
struct GroupMember: Sendable {
    enum Phase: Equatable {
        /// Nothing is subscribed to.
        case idle
        /// No member, and one again at the next poll.
        case outside
        /// The application gives these up before the member joins.
        case handingOver([TopicPartition])
        /// Joins as soon as the coordinator is known and the backoff is over.
        case wantsJoin
        case joining
        /// The leader asks how many partitions there are, to share them out.
        case planning
        case syncing
        /// An assignment has come, and takes effect at the next poll.
        case received([TopicPartition])
        /// The application gives up what is not in the assignment.
        case givingUp([TopicPartition], for: [TopicPartition])
        case stable
        /// Another process has this static member's place: nothing goes on.
        case fenced
    }

    enum Coordinator: Equatable {
        /// Not looked for before a time.
        case unknown(notBefore: Int64)
        case lookedFor
        case known
    }

    let group: GroupConfiguration
    /// How often it is looked whether topics have changed.
    let metadataAgeMilliseconds: Int64
    let rack: String?
    let backoff: Backoff
    var phase: Phase = .idle
    var coordinator: Coordinator = .unknown(notBefore: .min)
    /// Empty until the coordinator has given one.
    var memberID = ""
    /// −1 while not a member.
    var generation: Int32 = -1
    var topics: [String] = []
    /// Whether the subscription is a rule that new topics may meet.
    var followsNewTopics = false
    /// What the application holds.
    var owned: [TopicPartition] = []
    /// What was assigned last, and in which generation.
    var previous: (partitions: [TopicPartition], generation: Int32) = ([], -1)
    /// Whether what the application holds belongs to others by now.
    var isLost = false
    var needsRejoin = false
    var rejoinReason: String?
    /// The request whose answer is waited for: a join, then a sync.
    var awaitedRequest: Int?
    var awaitedHeartbeat: Int?
    var nextRequest = 0
    var failures = 0
    var retryAt: Int64 = .min
    var lastPoll: Int64 = 0
    var lastHeartbeat: Int64 = .min
    /// When the coordinator last said that all is well.
    var lastSign: Int64 = 0
    var leadership: Leadership?
    var protocolName = ""
    var nextWatch: Int64 = .min
    var awaitedCount: Int?

    /// The time and the chance of the event that is being handled, and what has come of it so far.
    var now: Int64 = 0
    var random: UInt64 = 0
    var effects: [Effect] = []

    /// What a leader remembers.
    struct Leadership: Sendable {
        var members: [GroupSubscription.Member]
        /// As of the assignment; nil if somebody else made that.
        var counts: [String: PartitionIndex]?

        var topics: [String] { Set(members.flatMap(\.topics)).sorted() }
    }

    /// Who commits.
    struct Identity: Hashable, Sendable {
        var memberID: String
        var generation: Int32
        var instanceID: String?

        static let nobody = Identity(memberID: "", generation: -1)
    }

    var identity: Identity {
        Identity(memberID: memberID, generation: generation, instanceID: group.groupInstanceID)
    }

    /// Whether the group is about to go on with this member in a new generation.
    var isRebalancing: Bool { [.wantsJoin, .joining, .planning, .syncing].contains(phase) }

    mutating func handle(_ event: Event, now: Int64, random: UInt64) -> [Effect] {
        (self.now, self.random) = (now, random)
        switch event {
        case .subscribed(let topics, let followsNew): subscribe(topics, followsNew: followsNew)
        case .polled: polled()
        case .ticked(let isPolling): ticked(isPolling: isPolling)
        case .coordinatorFound: coordinatorFound()
        case .coordinatorLookupFailed(let error): lookupFailed(error)
        case .joined(let request, let result): joined(request, result)
        case .partitionsCounted(let request, let result): counted(request, result)
        case .synced(let request, let result): synced(request, result)
        case .heartbeatAnswered(let request, let result): answered(request, result)
        case .handedOver: handedOver()
        case .commitRefused(let identity, let error): commitRefused(identity, error)
        case .left: leave()
        }
        pursue()
        return exchange(&effects, with: [])
    }

    // MARK: The application

    private mutating func subscribe(_ topics: [String], followsNew: Bool) {
        followsNewTopics = followsNew
        let topics = Set(topics).sorted()
        let isNews = topics != self.topics
        self.topics = topics
        if phase == .idle {
            phase = .outside
            lastPoll = now
        } else if isNews {
            wantRejoin("the subscription has changed")
        }
    }

    mutating func wantRejoin(_ reason: String) {
        needsRejoin = true
        rejoinReason = reason
    }

    private mutating func polled() {
        lastPoll = now
        switch phase {
        case .outside: prepare()
        case .stable where needsRejoin: prepare()
        case .received(let assignment):
            let kept = Set(assignment)
            let gone = owned.filter { !kept.contains($0) }
            if gone.isEmpty { return take(assignment) }
            phase = .givingUp(gone, for: assignment)
            effects.append(.revoke(gone))
        case .fenced:
            if !owned.isEmpty {
                effects.append(.lose(owned))
                owned = []
            }
            effects.append(.fail(Self.explained(.fencedInstanceId, "group '\(group.groupID)'")))
        default: break
        }
    }

    /// Before joining an application gives up everything, or, if the member is cooperative, what it does not want.
    private mutating func prepare() {
        let wanted = Set(topics)
        let isCooperative = group.assignors.allSatisfy(\.isCooperative)
        let gone = isLost || !isCooperative ? owned : owned.filter { !wanted.contains($0.topic) }
        guard !gone.isEmpty else {
            isLost = false
            phase = .wantsJoin
            return
        }
        phase = .handingOver(gone)
        effects.append(isLost ? .lose(gone) : .revoke(gone))
    }

    private mutating func handedOver() {
        switch phase {
        case .handingOver(let gone):
            owned.removeAll(where: Set(gone).contains)
            if isLost, !owned.isEmpty {
                // The rest was lost in the meantime, and goes in another way.
                phase = .outside
            } else {
                isLost = false
                phase = .wantsJoin
            }
        case .givingUp(let gone, for: let assignment):
            owned.removeAll(where: Set(gone).contains)
            take(assignment)
            wantRejoin("gave up partitions that are to go to others")
        default: break
        }
    }

    private mutating func take(_ assignment: [TopicPartition]) {
        let had = Set(owned)
        let new = assignment.filter { !had.contains($0) }
        owned = assignment
        phase = .stable
        nextWatch = now.later(by: watchInterval)
        effects.append(.assign(new))
    }

    /// Topics that are missing are looked for more often.
    var watchInterval: Int64 {
        guard let leadership else { return metadataAgeMilliseconds }
        let isMissing = leadership.counts == nil || leadership.topics.contains { leadership.counts?[$0] == nil }
        return isMissing ? min(metadataAgeMilliseconds, backoff.limitMilliseconds) : metadataAgeMilliseconds
    }

    private mutating func leave() {
        depart("the consumer was closed")
        var fresh = GroupMember(
            group: group, metadataAgeMilliseconds: metadataAgeMilliseconds, rack: rack, backoff: backoff)
        // Late answers must not be taken for those of a new membership.
        fresh.nextRequest = nextRequest
        if coordinator == .known { fresh.coordinator = .known }
        (fresh.now, fresh.effects) = (now, effects)
        self = fresh
    }

    /// Tells the coordinator, unless the member is static and expected back.
    mutating func depart(_ reason: String) {
        guard !memberID.isEmpty, group.groupInstanceID == nil else { return }
        effects.append(
            .leave(
                LeaveGroupRequest(
                    groupID: group.groupID, memberID: memberID, members: [.init(memberID: memberID, reason: reason)])
            ))
    }
}

extension GroupMember.Phase {
    /// Whether the member is one or on its way to be one.
    var isActive: Bool { self != .idle && self != .outside && self != .fenced }
}
