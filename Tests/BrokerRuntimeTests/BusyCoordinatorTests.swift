import Authorizers
import BrokerTestKit
import BrokerCoordinators
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTesting
import BrokerWire
import BrokerWorld
import Dispatch
import GroupAssignors
import Logging
import NIOCore
import Synchronization
import Testing

@testable import BrokerRuntime

/// Who does not wait when a coordinator has much to do, and what it is not given to do.
@Suite(.timeLimit(.minutes(2)))
struct BusyCoordinatorTests {
    /// A broker with both coordinators, and the topic `t`.
    private func start(
        _ settings: [String: String] = [:], authorizer: any Authorizer = AllowAll(), clock: VirtualClock? = nil
    ) async throws -> (Broker, TestClient) {
        let broker = try await TestBroker(authorizer: authorizer).start(
            ["offsets.topic.num.partitions": "5", "transaction.state.log.num.partitions": "1"].merging(settings) { $1 },
            isEphemeral: true, world: clock?.world ?? .system, timers: clock?.timers)
        let client = try await TestClient(broker)
        try await client.create("t")
        for type: Int8 in [0, 1] {
            let found = try await client.call(FindCoordinatorRequest(key: "x", keyType: type), version: 3)
            #expect(found.errorCode == .none)
        }
        await broker.settle()
        return (broker, client)
    }

    private func begin(_ client: TestClient) async throws -> InitProducerIdResponse {
        try await client.call(InitProducerIdRequest(transactionalID: "x", transactionTimeoutMs: 60_000), version: 4)
    }

    @Test func `who asks all shards waits for a busy one last`() async throws {
        let (broker, _) = try await start()
        let groups = broker.parts.data.groups
        let (asked, begun) = (DispatchSemaphore(value: 0), AsyncStream.makeStream(of: Void.self))
        let waited = Atomic(false)
        // The shard of this key is the first of five.
        groups.inTurn(of: "d", for: nil) {
            try? groups.ask("d") { _, _ in
                begun.continuation.finish()
                if !(0..<4).allSatisfy({ _ in asked.wait(timeout: .now() + 10) == .success }) {
                    waited.store(true, ordering: .relaxed)
                }
            }
        }
        for await _ in begun.stream {}
        let count = try groups.askAll { _, _ in asked.signal() }.count
        let hasWaited = waited.load(ordering: .relaxed)
        #expect(count == 5 && !hasWaited)
        await broker.stop()
    }

    @Test func `a large batch that begins a transaction is not decompressed where the verdict arrives`() async throws {
        let (broker, client) = try await start()
        let producer = try await begin(client)
        var builder = RecordBatchBuilder(
            producerID: producer.producerID, producerEpoch: producer.producerEpoch, baseSequence: 0,
            attributes: .transactional)
        builder.append(timestamp: 1000, key: nil, value: ByteBuffer(repeating: 0, count: 3 << 20))
        var request = TestClient.produceRequest(try builder.build(.gzip), "t", acks: -1)
        request.transactionalID = "x"
        let before = broker.parts.containment.codecThreads.begunCount
        let response = try await client.call(request, version: 12)
        #expect(response.responses.first?.partitionResponses.first?.errorCode == ErrorCode.none)
        // Before the coordinator is asked, and after that.
        #expect(broker.parts.containment.codecThreads.begunCount >= before + 2)
        await broker.stop()
    }

    /// Counts how often it is asked about the topic `t`.
    private final class Counting: Authorizer {
        let count = Atomic(0)

        func authorize(_ actions: [AuthorizableAction], for context: RequestContext) -> [AuthorizationResult] {
            if actions.contains(.topic(.describe, "t")) { count.add(1, ordering: .relaxed) }
            return actions.map { _ in .allowed }
        }
    }

    @Test func `members that join together with one pattern have its topics looked up once`() async throws {
        let (authorizer, door) = (Counting(), DispatchSemaphore(value: 0))
        let (broker, _) = try await start(authorizer: authorizer)
        let before = authorizer.count.load(ordering: .relaxed)
        await holdShard(of: "g", broker, door)
        var members: [TestClient] = []
        for number in 0..<20 {
            var request = ConsumerGroupHeartbeatRequest(groupID: "g", memberID: "m\(number)")
            request.subscribedTopicRegex = "t.*"
            members.append(try await TestClient(broker))
            try await members[number].send(request, version: 1)
        }
        door.signal()
        for member in members {
            #expect(try await member.receive(ConsumerGroupHeartbeatResponse.self, version: 1, id: 1).errorCode == .none)
        }
        #expect(authorizer.count.load(ordering: .relaxed) == before + 1)
        await broker.stop()
    }

    @Test func `groups that take their time, and who describes them, hold up nothing else`() async throws {
        let (broker, client) = try await start()
        let (groups, door) = (["a", "b", "c", "d"], DispatchSemaphore(value: 0))
        for group in groups { await holdShard(of: group, broker, door) }
        var describers: [TestClient] = []
        for _ in 0..<8 {
            let describer = try await TestClient(broker)
            try await describer.send(DescribeGroupsRequest(groups: groups), version: 5)
            describers.append(describer)
        }
        #expect(try await begin(client).errorCode == .none)
        try await client.create("u")
        for _ in groups { door.signal() }
        for describer in describers {
            #expect(try await describer.receive(DescribeGroupsResponse.self, version: 5, id: 1).groups.count == 4)
        }
        await broker.stop()
    }

    @Test func `who sends a busy shard a hundred requests does not put all of them before another's`() async throws {
        // Where no time passes, a turn is one step.
        let (broker, client) = try await start(clock: VirtualClock(start: 1_700_000_000_000))
        let door = DispatchSemaphore(value: 0)
        await holdShard(of: "g", broker, door)
        func commit(_ offset: Int64) -> OffsetCommitRequest {
            var request = OffsetCommitRequest(groupID: "g", generationIDOrMemberEpoch: -1)
            request.topics = [.init(name: "t", partitions: [.init(partitionIndex: 0, committedOffset: offset)])]
            return request
        }
        var sent: [Int32] = []
        for offset: Int64 in 1...100 { sent.append(try await client.send(commit(offset), version: 8)) }
        // The one event loop has looked at what came before this.
        _ = try await TestClient(broker).call(FindCoordinatorRequest(key: "g"), version: 3)
        let groups = broker.parts.data.groups
        let seen: Int64? = await withCheckedContinuation { continuation in
            groups.inTurn(of: "g", for: nil) {
                let offset = try? groups.ask("g") { shard, _ in shard.committed("g", "t", 0)?.offset }
                continuation.resume(returning: offset)
            }
            door.signal()
        }
        #expect((seen ?? 0) < 10)
        for id in sent { _ = try await client.receive(OffsetCommitResponse.self, version: 8, id: id) }
        let last = try groups.ask("g") { shard, _ in shard.committed("g", "t", 0)?.offset }
        #expect(last == 100)
        await broker.stop()
    }

    @Test func `a classic heartbeat to a group of the newer protocol takes its turn in the lane`() async throws {
        let (broker, client) = try await start()
        let join = ConsumerGroupHeartbeatRequest(groupID: "g", memberID: "m", subscribedTopicNames: ["t"])
        #expect(try await client.call(join, version: 1).errorCode == .none)
        await broker.settle()
        let before = broker.parts.threads.groups.begunCount
        let beat = HeartbeatRequest(groupID: "g", memberID: "other")
        #expect(try await client.call(beat, version: 4).errorCode == .unknownMemberId)
        #expect(broker.parts.threads.groups.begunCount > before)
        await broker.stop()
    }

    @Test func `a connection has one heartbeat of the newer protocol under way`() async throws {
        let (broker, client) = try await start()
        let door = DispatchSemaphore(value: 0)
        await holdShard(of: "g", broker, door)
        let join = ConsumerGroupHeartbeatRequest(groupID: "g", memberID: "m", subscribedTopicNames: ["t"])
        let joining = try await client.send(join, version: 1)
        let writing = try await client.send(
            TestClient.produceRequest(producerBatch(1).build(), "t", acks: 1), version: 12)
        #expect(try await TestClient(broker).fetch("t", offset: 0).highWatermark == 0)
        door.signal()
        _ = try await client.receive(ConsumerGroupHeartbeatResponse.self, version: 1, id: joining)
        _ = try await client.receive(ProduceResponse.self, version: 12, id: writing)
        await broker.stop()
    }

    @Test func `owners take turns at a shard`() async throws {
        let (broker, _) = try await start()
        let (groups, door) = (broker.parts.data.groups, DispatchSemaphore(value: 0))
        let order = Mutex("")
        await holdShard(of: "g", broker, door)
        for name in [String](repeating: "a", count: 1000) + ["b"] {
            groups.inTurn(of: "g", for: Owner(owner: name)) { order.withLock { $0 += name } }
        }
        door.signal()
        await broker.settle()
        #expect(order.withLock { $0.count == 1001 && $0.hasSuffix("aaa") })
        await broker.stop()
    }

    @Test func `who has steps for every shard is not before everybody`() async throws {
        let (broker, _) = try await start(["offsets.topic.num.partitions": "50"])
        let (groups, door) = (broker.parts.data.groups, DispatchSemaphore(value: 0))
        let ids = Dictionary(grouping: (0..<500).map { "g\($0)" }) {
            CoordinatorPartitioning.partition(of: $0, count: 50)
        }
        .sorted { $0.key < $1.key }.map { $0.value[0] }
        for id in ids { groups.inTurn(of: id, for: Owner(owner: "a")) { door.wait() } }
        await withCheckedContinuation { continuation in
            groups.inTurn(of: ids[ids.count - 1], for: Owner(owner: "b")) { continuation.resume() }
        }
        for _ in ids { door.signal() }
        await broker.stop()
    }

    @Test func `an offset of a topic that is made anew outlasts the news that the old one is gone`() async throws {
        let (broker, client) = try await start()
        let (groups, door) = (broker.parts.data.groups, DispatchSemaphore(value: 0))
        for _ in 0..<2 { groups.inTurn(of: "g", for: Owner(owner: "a")) { door.wait() } }
        for _ in 0..<1000 { groups.inTurn(of: "g", for: Owner(owner: "a")) {} }
        var commit = OffsetCommitRequest()
        (commit.groupID, commit.generationIDOrMemberEpoch) = ("g", -1)
        commit.topics = [.init(name: "t", partitions: [.init(partitionIndex: 0, committedOffset: 7)])]
        let early = try await TestClient(broker)
        let outdated = try await early.send(commit, version: 8)
        _ = try await TestClient(broker).call(FindCoordinatorRequest(key: "g"), version: 3)
        _ = try await client.call(DeleteTopicsRequest(topicNames: ["t"], timeoutMs: 60_000), version: 5)
        try await client.create("t")
        let id = try await client.send(commit, version: 8)
        // The one event loop has looked at what came before this.
        _ = try await TestClient(broker).call(FindCoordinatorRequest(key: "g"), version: 3)
        for _ in 0..<2 { door.signal() }
        _ = try await client.receive(OffsetCommitResponse.self, version: 8, id: id)
        let refused = try await early.receive(OffsetCommitResponse.self, version: 8, id: outdated)
        #expect(refused.topics.first?.partitions.first?.errorCode == .unknownTopicOrPartition)
        await broker.settle()
        #expect(try groups.ask("g") { shard, _ in shard.committed("g", "t", 0)?.offset } == 7)
        await broker.stop()
    }

    @Test func `a group's timer does not wait for the steps of another group`() async throws {
        let settings = ["offsets.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "10"]
        let (broker, client) = try await start(settings)
        let groups = broker.parts.data.groups
        let isJoined = Atomic(false)
        // Far more than the test's time limit, unless the member gets in.
        for _ in 0..<20_000 {
            groups.inTurn(of: "other", for: Owner(owner: "a")) {
                let end = ContinuousClock.now + .milliseconds(10)
                while !isJoined.load(ordering: .relaxed), ContinuousClock.now < end {}
            }
        }
        var join = JoinGroupRequest()
        (join.groupID, join.sessionTimeoutMs, join.rebalanceTimeoutMs) = ("g", 30_000, 30_000)
        (join.protocolType, join.protocols) = ("consumer", [.init(name: "range")])
        #expect(try await client.call(join, version: 3).errorCode == .none)
        isJoined.store(true, ordering: .relaxed)
        await broker.stop()
    }

    @Test func `consumer groups of all shards have one bound, which lets very small ones in`() async throws {
        let (broker, client) = try await start(["coordinator.memory.max.bytes": "280000"])
        try await client.create("wide", partitions: 500)
        func beat(_ group: String, _ topic: String, epoch: Int32 = 0) async throws -> ErrorCode {
            var request = ConsumerGroupHeartbeatRequest(groupID: group, memberID: "m", subscribedTopicNames: [topic])
            request.memberEpoch = epoch
            return try await client.call(request, version: 1).errorCode
        }
        #expect(try await beat("a", "wide") == .none)
        #expect(try await beat("b", "wide") == .none)
        #expect(try await beat("c", "wide") == .groupMaxSizeReached)
        for number in 0..<20 { #expect(try await beat("small\(number)", "t") == .none) }
        for number in 0..<20 { #expect(try await beat("small\(number)", "t", epoch: -1) == .none) }
        #expect(try await beat("a", "wide", epoch: -1) == .none)
        #expect(try await beat("c", "wide") == .none)
        await broker.stop()
    }

    /// Takes half a second, on a clock that is otherwise the system's.
    private final class SlowAssignor: GroupAssignor {
        let nanoseconds = Atomic<Int64>(0)

        func assign(_ request: GroupAssignmentRequest) -> [String: Set<AssignablePartition>] {
            nanoseconds.add(500_000_000, ordering: .relaxed)
            return request.uniform()
        }
    }

    @Test func `the time that a group takes over a request counts against its client's quota`() async throws {
        var (test, world) = (TestBroker(), World.system)
        let slow = SlowAssignor()
        test.policies.groupAssignors = [("slow", slow)]
        world.monotonicNanoseconds = { World.system.monotonicNanoseconds() + slow.nanoseconds.load(ordering: .relaxed) }
        let broker = try await test.start(["offsets.topic.num.partitions": "1"], isEphemeral: true, world: world)
        let client = try await TestClient(broker)
        try await client.create("t")
        _ = try await client.call(FindCoordinatorRequest(key: "g"), version: 3)
        let quota = AlterClientQuotasRequest(entries: [
            .init(
                entity: [.init(entityType: "client-id", entityName: nil)],
                ops: [.init(key: "request_percentage", value: 1)])
        ])
        _ = try await client.call(quota, version: 1)
        await broker.settle()
        let join = ConsumerGroupHeartbeatRequest(groupID: "g", memberID: "m", subscribedTopicNames: ["t"])
        #expect(try await client.call(join, version: 1).errorCode == .none)
        await broker.settle()
        #expect(try await client.call(HeartbeatRequest(groupID: "g"), version: 4).throttleTimeMs == 1000)
        await broker.stop()
    }

    @Test func `no member joins whose instance is slow to compare`() async throws {
        let (broker, client) = try await start()
        var join = ConsumerGroupHeartbeatRequest(groupID: "g", memberID: "m", subscribedTopicNames: ["t"])
        for instance in ["a\u{301}\u{316}", String(repeating: "a", count: 513), "Köln-東京"] {
            join.instanceID = instance
            #expect(
                try await client.call(join, version: 1).errorCode == (instance.first == "K" ? .none : .invalidRequest))
        }
        var classic = JoinGroupRequest(groupID: "h", sessionTimeoutMs: 10_000, groupInstanceID: "a\u{301}\u{316}")
        #expect(try await client.call(classic, version: 5).errorCode == .invalidRequest)
        (classic.groupID, classic.memberID, classic.groupInstanceID) = ("g", "a\u{301}\u{316}", nil)
        #expect(try await client.call(classic, version: 5).errorCode == .unknownMemberId)
        await broker.stop()
    }

    @Test func `the id of a member is ASCII, whatever its client is called, and so are patterns and protocols`()
        async throws
    {
        let (broker, client) = try await start(["group.initial.rebalance.delay.ms": "0"])
        let join = ConsumerGroupHeartbeatRequest(groupID: "g", memberID: "東京", subscribedTopicNames: ["t"])
        #expect(try await client.call(join, version: 1).errorCode == .invalidRequest)
        let search = ConsumerGroupHeartbeatRequest(groupID: "g", memberID: "m", subscribedTopicRegex: "東京")
        #expect(try await client.call(search, version: 1).errorCode == .invalidRequest)
        var classic = JoinGroupRequest(
            groupID: "g", sessionTimeoutMs: 10_000, groupInstanceID: "東京", protocolType: "consumer",
            protocols: [.init(name: "range")])
        #expect(try await client.call(classic, version: 5).memberID.hasPrefix("member-"))
        (classic.groupID, classic.protocols) = ("h", [.init(name: "東京")])
        #expect(try await client.call(classic, version: 5).errorCode == .invalidRequest)
        await broker.stop()
    }

    @Test(arguments: [("e\u{301}", "\u{E9}"), ("\u{212A}", "K")])
    func `ids that are one text in two spellings share nothing`(first: String, second: String) async throws {
        let (broker, client) = try await start(["offsets.topic.num.partitions": "1"])
        for (id, isTaken) in [(first, true), (second, false), (first, true)] {
            let commit = OffsetCommitRequest(groupID: id, topics: [.init(name: "t", partitions: [.init()])])
            let committed = try await client.call(commit, version: 8).topics[0].partitions[0]
            #expect(committed.errorCode == (isTaken ? .none : .invalidGroupId))
            let fetched = try await client.call(OffsetFetchRequest(groupID: id, topics: nil), version: 7)
            #expect(fetched.errorCode == committed.errorCode)
            let begin = InitProducerIdRequest(transactionalID: id, transactionTimeoutMs: 60_000)
            #expect(try await client.call(begin, version: 4).errorCode == (isTaken ? .none : .invalidRequest))
        }
        await broker.stop()
    }

    /// Normalized, which is slow, the second instance would come last.
    @Test func `the range assignor orders instances by their bytes, behind members that have none`() {
        let topic = TopicID(high: 1, low: 1)
        let members = [("a", "f"), ("b", "e\u{301}"), ("d", nil), ("c", nil)].map {
            GroupAssignmentMember(id: $0, instanceID: $1, topics: [topic])
        }
        let answer = RangeGroupAssignor().assign(GroupAssignmentRequest(members: members, partitionCounts: [topic: 4]))
        #expect(["c", "d", "b", "a"].map { answer[$0]?.first?.partition } == [0, 1, 2, 3])
    }

    /// Gives the first member everything, and cannot stand one that is called so.
    private struct Touchy: GroupAssignor {
        func assign(_ request: GroupAssignmentRequest) throws(PluginError) -> [String: Set<AssignablePartition>] {
            guard request.members[0].id != "rude" else { throw .fallBack("it is offended") }
            return [request.members[0].id: Set(request.uniform().values.joined())]
        }
    }

    @Test func `an assignor that fails for one group is still asked for the others`() throws {
        let containment = PluginContainment(world: .system, logger: Logger(label: "") { _ in SwiftLogNoOpLogHandler() })
        let assignor = ContainedGroupAssignor(assignor: Touchy(), use: containment.use(.groupAssignor, "t", topic: nil))
        func counts(_ ids: String...) throws -> [Int] {
            let topic = TopicID(high: 1, low: 1)
            let members = ids.map { GroupAssignmentMember(id: $0, topics: [topic]) }
            let answer = try assignor.assign(GroupAssignmentRequest(members: members, partitionCounts: [topic: 4]))
            return ids.map { answer[$0]?.count ?? 0 }
        }
        for _ in 0..<20 { #expect(try counts("rude", "z") == [2, 2]) }
        #expect(try counts("a", "z") == [4, 0])
    }

    @Test func `each name has one turn at a time, which ends when it is let go`() {
        let turns = TurnsByName()
        let held = Mutex<[String: TurnsByName.Turn]>([:])
        for who in ["a1", "a2", "b1", "a3"] {
            _ = turns.wait(for: String(who.prefix(1))) { turn in held.withLock { $0[who] = turn } }
        }
        for (ending, left) in [("", ["a1", "b1"]), ("a1", ["a2", "b1"]), ("b1", ["a2"]), ("a2", ["a3"]), ("a3", [])] {
            _ = held.withLock { $0.removeValue(forKey: ending) }
            #expect(held.withLock { $0.keys.sorted() } == left)
        }
        let taken = (0..<1_500).count { number in
            turns.wait(for: "a", mostWaiting: 1_000) { turn in held.withLock { $0["\(number)"] = turn } }
        }
        #expect(taken == 1_001 && held.withLock { $0.count } == 1)
    }

    @Test func `thousands of groups are deleted some at a time`() async throws {
        let (broker, client) = try await start()
        let names = (0..<2_500).map { "\($0)" }
        let before = broker.parts.threads.side.begunCount
        let response = try await client.call(DeleteGroupsRequest(groupsNames: names), version: 2)
        #expect(response.results.map(\.groupID) == names)
        #expect(response.results.allSatisfy { $0.errorCode == .groupIdNotFound })
        #expect(broker.parts.threads.side.begunCount >= before + 3)
        await broker.stop()
    }
}

/// Keeps the shard of a group at one step, until `door` is signalled.
func holdShard(of group: String, _ broker: Broker, _ door: DispatchSemaphore) async {
    let groups = broker.parts.data.groups
    await withCheckedContinuation { held in
        groups.inTurn(of: group, for: nil) {
            try? groups.ask(group) { _, _ in
                held.resume()
                door.wait()
            }
        }
    }
}
