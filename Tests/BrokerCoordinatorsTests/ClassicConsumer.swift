import BrokerCoordinators
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import NIOCore

/// A consumer of the older protocol as it sees itself: it joins, asks for its partitions, assigns for all if it leads, and shows itself.
struct ClassicConsumer {
    private enum Step {
        case outside
        case joining(CallToken)
        case syncing(CallToken)
        case stable
    }

    /// Whether it keeps what it has through a rebalance.
    let isCooperative: Bool
    var id = ""
    var instance: String?
    /// What it gives everybody beside partitions, if it leads.
    var userData: ByteBuffer?
    private(set) var generation: Int32 = -1
    private(set) var owned: Set<AssignablePartition> = []
    private var step = Step.outside
    private(set) var isStable = false

    init(isCooperative: Bool, instance: String? = nil) {
        self.isCooperative = isCooperative
        self.instance = instance
    }

    private var protocolName: String { isCooperative ? "cooperative-sticky" : "range" }

    /// Does the next thing that such a client does.
    mutating func act(in bench: GroupBench, _ topics: BenchTopics) {
        isStable = false
        switch step {
        case .outside: join(bench, topics)
        case .joining(let call):
            guard let answer = bench.joined(call) else { return }
            switch answer.errorCode {
            case .none:
                (id, generation) = (answer.memberID, answer.generationID)
                sync(bench, topics, answer)
            case .memberIdRequired:
                id = answer.memberID
                join(bench, topics)
            case .unknownMemberId: lose(keepsID: false)
            case .illegalGeneration: lose(keepsID: true)
            default: step = .outside
            }
        case .syncing(let call):
            guard let answer = bench.synced(call) else { return }
            switch answer.errorCode {
            case .none: take(answer.assignment)
            case .unknownMemberId: lose(keepsID: false)
            case .illegalGeneration: lose(keepsID: true)
            default: step = .outside
            }
        case .stable:
            switch bench.heartbeat("g", id, generation, instance: instance) {
            case .none: isStable = true
            case .unknownMemberId: lose(keepsID: false)
            case .illegalGeneration: lose(keepsID: true)
            default: step = .outside
            }
        }
    }

    /// The broker is gone, and with it whatever it was asked.
    mutating func disconnected() { if case .stable = step {} else { step = .outside } }

    private mutating func lose(keepsID: Bool) {
        if !keepsID { id = "" }
        (generation, owned, step) = (-1, [], .outside)
    }

    private mutating func join(_ bench: GroupBench, _ topics: BenchTopics) {
        if !isCooperative { owned = [] }
        var subscription = ConsumerProtocolSubscription()
        subscription.topics = ["t"]
        subscription.ownedPartitions = owned.isEmpty ? [] : [.init(topic: "t", partitions: owned.map(\.partition))]
        subscription.generationID = generation
        let metadata = (try? ConsumerProtocol.encode(subscription, version: 2)) ?? ByteBuffer()
        let request = JoinGroupRequest(
            groupID: "g", sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 8_000, memberID: id, groupInstanceID: instance,
            protocolType: "consumer", protocols: [.init(name: protocolName, metadata: metadata)])
        step = .joining(bench.join(request, topics.now))
    }

    private mutating func sync(_ bench: GroupBench, _ topics: BenchTopics, _ answer: JoinGroupResponse) {
        var request = SyncGroupRequest(
            groupID: "g", generationID: generation, memberID: id, groupInstanceID: instance,
            protocolType: answer.protocolType, protocolName: answer.protocolName)
        if answer.leader == id { request.assignments = assign(answer.members, topics["t"] ?? 0) }
        step = .syncing(bench.sync(request, topics.now))
    }

    /// Everybody in turn; what somebody has and is to give up is given to nobody yet.
    private func assign(
        _ members: [JoinGroupResponse.JoinGroupResponseMember], _ count: Int
    ) -> [SyncGroupRequest.SyncGroupRequestAssignment] {
        var holders: [PartitionIndex: String] = [:]
        for member in members {
            let subscription = try? ConsumerProtocol.decodeSubscription(member.metadata)
            for number in subscription?.ownedPartitions.flatMap(\.partitions) ?? [] {
                holders[number] = member.memberID
            }
        }
        return members.enumerated().map { place, member in
            let numbers = (0..<PartitionIndex(count)).filter { number in
                Int(number) % members.count == place
                    && (!isCooperative || holders[number].map { $0 == member.memberID } ?? true)
            }
            var assignment = ConsumerProtocolAssignment(userData: userData)
            if !numbers.isEmpty { assignment.assignedPartitions = [.init(topic: "t", partitions: numbers)] }
            return .init(
                memberID: member.memberID,
                assignment: (try? ConsumerProtocol.encode(assignment, version: 2)) ?? ByteBuffer())
        }
    }

    private mutating func take(_ bytes: ByteBuffer) {
        let assignment = try? ConsumerProtocol.decodeAssignment(bytes)
        let new = Set(
            (assignment?.assignedPartitions ?? []).flatMap { topic in
                topic.partitions.map { AssignablePartition(topicID: BenchTopics.id(of: topic.topic), partition: $0) }
            })
        let mustTell = isCooperative && !owned.isSubset(of: new)
        owned = new
        step = mustTell ? .outside : .stable
        isStable = !mustTell
    }
}

extension GroupBench {
    func join(_ request: JoinGroupRequest, _ topics: SubscribableTopics) -> CallToken {
        let call = call()
        shard.join(
            GroupJoin(
                request: request, version: 9, client: GroupClient(id: "classic", address: "10.0.0.1"), call: call,
                newMemberID: "classic-\(call.value)", topics: topics), at: now)
        settle()
        return call
    }

    func sync(_ request: SyncGroupRequest, _ topics: SubscribableTopics) -> CallToken {
        let call = call()
        shard.sync(request, call, topics: topics, at: now)
        settle()
        return call
    }

    func leave(_ consumer: ClassicConsumer) {
        let identity = LeaveGroupRequest.MemberIdentity(memberID: consumer.id, groupInstanceID: consumer.instance)
        if shard.consumerGroups["g"] == nil {
            _ = shard.leave("g", [identity], at: now)
        } else {
            shard.remove([identity], from: "g", call(), at: now)
        }
        settle()
    }
}
