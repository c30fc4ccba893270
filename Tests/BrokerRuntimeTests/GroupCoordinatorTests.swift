import BrokerCommitLog
import BrokerTestKit
import BrokerCoordinators
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import Dispatch
import NIOCore
import Testing

@testable import BrokerRuntime

/// Groups of a whole broker in this process, asked over a socket.
@Suite(.timeLimit(.minutes(2)))
struct GroupCoordinatorTests {
    private let brokers = TestBroker()
    private let quick = ["group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "5"]

    private func commitRequest(_ offset: Int64, of topic: String = "t", group: String = "g") -> OffsetCommitRequest {
        var request = OffsetCommitRequest(groupID: group, generationIDOrMemberEpoch: -1)
        request.topics = [.init(name: topic, partitions: [.init(partitionIndex: 0, committedOffset: offset)])]
        return request
    }

    private func commit(
        _ offset: Int64, of topic: String = "t", group: String = "g", _ client: TestClient
    ) async throws -> ErrorCode {
        let response = try await client.call(commitRequest(offset, of: topic, group: group), version: 8)
        return try #require(response.topics.first?.partitions.first).errorCode
    }

    /// The group's offset; `nil` while its coordinator is not ready.
    private func committed(_ topic: String, group: String = "g", _ client: TestClient) async throws -> Int64? {
        var request = OffsetFetchRequest()
        request.groups = [.init(groupID: group, topics: [.init(name: topic, partitionIndexes: [0])])]
        let response = try await client.call(request, version: 8)
        return response.groups.first?.topics.first?.partitions.first?.committedOffset
    }

    private func find(_ group: String = "g", client: TestClient) async throws -> FindCoordinatorResponse {
        try await client.call(FindCoordinatorRequest(key: group), version: 3)
    }

    private func member(of group: String, _ client: TestClient) async throws -> JoinGroupResponse {
        var request = JoinGroupRequest(
            groupID: group, sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000, protocolType: "consumer",
            protocols: [.init(name: "range")])
        request.memberID = try await client.call(request, version: 9).memberID
        return try await client.call(request, version: 9)
    }

    @Test func `the first who asks for a coordinator can use it at once`() async throws {
        let broker = try await brokers.start(quick, isEphemeral: true)
        let client = try await TestClient(broker)
        #expect(try await commit(1, client) == .coordinatorNotAvailable, "Nobody has asked for one yet.")
        let found = try await find(client: client)
        #expect(found.errorCode == .none && found.nodeID == broker.nodeID)
        #expect(Int(found.port) == broker.listeners[0].port)
        try await client.create("t")
        #expect(try await commit(1, client) == .none)
        let joined = try await member(of: "other", client)
        #expect(joined.errorCode == .none && joined.generationID == 1 && joined.leader == joined.memberID)
        #expect(joined.memberID.hasPrefix("test-") && joined.memberID.utf8.count == 41)
        await broker.stop()
    }

    @Test func `offsets and groups are there after a restart, and members keep their sessions`() async throws {
        var broker = try await brokers.start(quick)
        var client = try await TestClient(broker)
        try await client.create("t")
        _ = try await find(client: client)
        #expect(try await commit(42, client) == .none)
        let joined = try await member(of: "members", client)
        var sync = SyncGroupRequest(
            groupID: "members", generationID: joined.generationID, memberID: joined.memberID, protocolType: "consumer",
            protocolName: "range")
        sync.assignments = [.init(memberID: joined.memberID, assignment: ByteBuffer(string: "mine"))]
        #expect(try await client.call(sync, version: 5).errorCode == .none)
        await broker.stop()

        broker = try await brokers.start(quick)
        client = try await TestClient(broker)
        var offset: Int64?
        while offset == nil { offset = try await committed("t", client) }
        #expect(offset == 42)
        // That group is in another partition, which is loaded by itself.
        while try await committed("t", group: "members", client) == nil {}
        let heartbeat = HeartbeatRequest(
            groupID: "members", generationID: joined.generationID, memberID: joined.memberID)
        #expect(try await client.call(heartbeat, version: 4).errorCode == .none)
        #expect(String(buffer: try await client.call(sync, version: 5).assignment) == "mine")
        await broker.stop()
    }

    @Test func `a commit waits for the disk where the topic wants that`() async throws {
        let storage = HeldStorage()
        let broker = try await TestBroker(storage: storage).start(
            quick.merging(["log.flush.interval.messages": "1", "background.threads": "2"]) { $1 })
        let (client, other) = (try await TestClient(broker), try await TestClient(broker))
        try await client.create("t")
        _ = try await find(client: client)
        #expect(try await commit(1, client) == .none)
        storage.hold("__consumer_offsets")
        let call = try await client.send(commitRequest(2), version: 8)
        while storage.heldCount == 0 { await Task.yield() }
        #expect(try await committed("t", other) == 1, "It does not count before it is on the disk.")
        storage.release()
        let answer = try await client.receive(OffsetCommitResponse.self, version: 8, id: call)
        #expect(answer.topics.first?.partitions.first?.errorCode == ErrorCode.none)
        #expect(try await committed("t", other) == 2)
        await broker.stop()
    }

    @Test func `who has megabytes of commits under way is told to come again`() async throws {
        let storage = HeldStorage()
        let broker = try await TestBroker(storage: storage).start(
            quick.merging(["log.flush.interval.messages": "1", "background.threads": "2"]) { $1 })
        let client = try await TestClient(broker)
        try await client.create("t", partitions: 200)
        _ = try await find(client: client)
        #expect(try await commit(1, client) == .none)
        let log = try broker.partitions.leading(
            "__consumer_offsets", CoordinatorPartitioning.partition(of: "g", count: 5)
        ).log
        var large = commitRequest(2)
        large.topics[0].partitions = (0..<200).map {
            .init(partitionIndex: $0, committedOffset: 2, committedMetadata: String(repeating: "x", count: 4000))
        }
        storage.hold("__consumer_offsets")
        var others: [TestClient] = []
        while log.byteCount < 8_500_000, !Task.isCancelled {
            let end = log.logEndOffset
            others.append(try await TestClient(broker))
            try await others.last?.send(large, version: 8)
            while log.logEndOffset < end + 200, !Task.isCancelled { await Task.yield() }
        }
        #expect(try await commit(3, client) == .coordinatorLoadInProgress)
        storage.release()
        for other in others { _ = try await other.receive(OffsetCommitResponse.self, version: 8, id: 1) }
        #expect(try await commit(3, client) == .none)
        await broker.stop()
    }

    @Test func `a partition that cannot be read keeps its own groups from being served, and no others`() async throws {
        let settings = quick.merging(["http.listener": "127.0.0.1:0"]) { $1 }
        var broker = try await brokers.start(settings)
        var client = try await TestClient(broker)
        try await client.create("t")
        _ = try await find(client: client)
        for group in ["a", "b"] { #expect(try await commit(1, group: group, client) == .none) }
        await broker.stop()

        let partition = CoordinatorPartitioning.partition(of: "a", count: 5)
        #expect(partition != CoordinatorPartitioning.partition(of: "b", count: 5))
        let log = brokers.storage.file("__consumer_offsets-\(partition)/00000000000000000000.log")
        // It claims to be compressed, and its checksum agrees.
        try log.write(ByteBuffer(integer: Int16(1)), at: 21)
        let covered = try log.read(at: 21, count: Int(try log.size()) - 21)
        try log.write(ByteBuffer(integer: covered.withUnsafeReadableBytes { CRC32C.checksum($0) }), at: 17)
        broker = try await brokers.start(settings)
        client = try await TestClient(broker)
        func list() async throws -> ListGroupsResponse { try await client.call(ListGroupsRequest(), version: 4) }
        while try await list().errorCode == .coordinatorLoadInProgress {}
        let listed = try await list()
        #expect(listed.errorCode == .none && listed.groups.map(\.groupID) == ["b"])
        #expect(try await commit(2, group: "a", client) == .coordinatorNotAvailable)
        #expect(try await commit(2, group: "b", client) == .none)
        let ready = try await get("/readyz", of: broker)
        #expect(ready.hasPrefix("HTTP/1.1 503 ") && ready.contains("1 partitions of __consumer_offsets cannot be read"))
        let metrics = try await get("/metrics", of: broker)
        #expect(metrics.contains("\nbroker_coordinator_partitions_failed 1"))
        #expect(metrics.contains("\nkafka_coordinator_group_groupmetadatamanager_numgroups 1"))
        await broker.stop()
    }

    @Test func `the metrics bear whatever number is committed`() async throws {
        let broker = try await brokers.start(quick.merging(["http.listener": "127.0.0.1:0"]) { $1 })
        let client = try await TestClient(broker)
        try await client.create("t")
        #expect(try await client.produce(producerBatch(1).build(), to: "t").errorCode == .none)
        _ = try await find(client: client)
        #expect(try await commit(.min, group: "lowest", client) == .none)
        #expect(try await commit(.max, group: "highest", client) == .none)
        let metrics = try await get("/metrics", of: broker)
        #expect(metrics.contains("\"highest\"") && !metrics.contains("\"lowest\""))
        await broker.stop()
    }

    /// Allows everything but what concerns other topics than these.
    private struct Allowing: Authorizer {
        var topics: Set<String>

        func authorize(_ actions: [AuthorizableAction], for context: RequestContext) -> [AuthorizationResult] {
            actions.map { $0.resource != .topic || topics.contains($0.name) ? .allowed : .denied }
        }
    }

    @Test func `a fetch that continues a session reads what its client may read, and lists are what it may see`()
        async throws
    {
        let broker = try await TestBroker(authorizer: Allowing(topics: ["t"])).start(quick, isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("t")
        var request = TestClient.fetchRequest("t", offset: 0)
        request.sessionEpoch = 0
        let begun = try await client.call(request, version: 12)
        #expect(begun.sessionID > 0)
        #expect(begun.responses.first?.partitions.first?.errorCode == ErrorCode.none)
        let produced = try await client.produce(producerBatch(1).build(), to: "t")
        #expect(produced.errorCode == .none)
        request.topics = []
        request.sessionID = begun.sessionID
        request.sessionEpoch = 1
        let next = try await client.call(request, version: 12)
        #expect(next.errorCode == .none)
        let partition = try #require(next.responses.first?.partitions.first)
        #expect(partition.errorCode == .none)
        #expect(try partition.values == ["value 0"])
        // Who asks in the oldest version for no topics means all.
        let all = try await client.call(MetadataRequest(topics: []), version: 0)
        #expect(all.topics.map(\.name) == ["t"])
        await broker.stop()
    }

    @Test func `a pattern finds topics that come later, but none that its client may not see`() async throws {
        let broker = try await TestBroker(authorizer: Allowing(topics: ["t1", "t2"])).start(quick, isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("t1")
        _ = try await find(client: client)
        var request = ConsumerGroupHeartbeatRequest(groupID: "g", memberID: "m", rebalanceTimeoutMs: 10_000)
        request.subscribedTopicRegex = "t.*"
        request.topicPartitions = []
        let joined = try await client.call(request, version: 1)
        #expect(joined.errorCode == .none && joined.assignment?.topicPartitions.count == 1)
        for topic in ["t2", "t3"] { _ = try await broker.createTopic(topic, partitions: 1) }
        // As clients do who have told everything already.
        var next = ConsumerGroupHeartbeatRequest(groupID: "g", memberID: "m", memberEpoch: joined.memberEpoch)
        next.topicPartitions = joined.assignment?.topicPartitions.map {
            .init(topicID: $0.topicID, partitions: $0.partitions)
        }
        let told = try await client.call(next, version: 1)
        #expect(told.errorCode == .none && told.assignment?.topicPartitions.count == 2)
        await broker.stop()
    }

    @Test func `a member is described with the partitions that it has yet to let go of`() async throws {
        let broker = try await brokers.start(quick, isEphemeral: true)
        let client = try await TestClient(broker)
        _ = try await broker.createTopic("t", partitions: 2)
        _ = try await find(client: client)
        func join(_ member: String) async throws -> ConsumerGroupHeartbeatResponse {
            var request = ConsumerGroupHeartbeatRequest(groupID: "g", memberID: member, memberEpoch: 0)
            request.rebalanceTimeoutMs = 60_000
            request.subscribedTopicNames = ["t"]
            request.topicPartitions = []
            return try await client.call(request, version: 1)
        }
        let first = try await join("a")
        _ = try await join("b")
        let told = try await client.call(
            ConsumerGroupHeartbeatRequest(groupID: "g", memberID: "a", memberEpoch: first.memberEpoch), version: 1)
        #expect(told.assignment?.topicPartitions.first?.partitions.count == 1)
        let described = try await client.call(ConsumerGroupDescribeRequest(groupIDs: ["g"]), version: 1)
        let member = try #require(described.groups.first?.members.first)
        #expect(member.assignment.topicPartitions.first?.partitions.count == 2)
        #expect(member.targetAssignment.topicPartitions.first?.partitions.count == 1)
        _ = try await client.call(DeleteTopicsRequest(topicNames: ["t"], timeoutMs: 10_000), version: 5)
        let later = try await client.call(ConsumerGroupDescribeRequest(groupIDs: ["g"]), version: 1)
        #expect(later.groups.first?.members.first?.assignment.topicPartitions.count == 0, "but none of a deleted topic")
        await broker.stop()
    }

    @Test func `the offsets of a deleted topic are gone, also for a new topic of its name`() async throws {
        let broker = try await brokers.start(quick, isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("t")
        try await client.create("kept")
        _ = try await find(client: client)
        #expect(try await commit(7, client) == .none)
        #expect(try await commit(8, of: "kept", client) == .none)
        let deleted = try await client.call(DeleteTopicsRequest(topicNames: ["t"], timeoutMs: 1000), version: 5)
        #expect(deleted.responses.map(\.errorCode) == [.none])
        try await client.create("t")
        #expect(try await committed("t", client) == -1)
        #expect(try await committed("kept", client) == 8)
        await broker.stop()
    }

    @Test func `when the groups' topic is deleted, who waits is told, and the next who asks gets a new one`()
        async throws
    {
        let broker = try await brokers.start(["group.initial.rebalance.delay.ms": "60000"], isEphemeral: true)
        let client = try await TestClient(broker)
        _ = try await find(client: client)
        let request = JoinGroupRequest(
            groupID: "g", sessionTimeoutMs: 10_000, protocolType: "consumer", protocols: [.init(name: "range")])
        let waiting = try await client.send(request, version: 3)
        // Requests of one connection are begun in order: the join is taken in first.
        let deletion = try await client.send(
            DeleteTopicsRequest(topicNames: ["__consumer_offsets"], timeoutMs: 1000), version: 5)
        let refused = try await client.receive(JoinGroupResponse.self, version: 3, id: waiting)
        #expect(refused.errorCode == .notCoordinator)
        _ = try await client.receive(DeleteTopicsResponse.self, version: 5, id: deletion)
        #expect(try await find(client: client).errorCode == .none)
        await broker.stop()
    }

    @Test func `a shard that takes its time holds up only those who ask it, and answers them in order`() async throws {
        let broker = try await brokers.start(quick.merging(["num.network.threads": "1"]) { $1 }, isEphemeral: true)
        let (client, other) = (try await TestClient(broker), try await TestClient(broker))
        try await client.create("t")
        _ = try await find(client: client)
        let member = try await member(of: "g", client)
        let door = DispatchSemaphore(value: 0)
        await holdShard(of: "g", broker, door)

        let beat = HeartbeatRequest(groupID: "g", generationID: member.generationID, memberID: member.memberID)
        let first = try await client.send(beat, version: 4)
        let leave = LeaveGroupRequest(groupID: "g", members: [.init(memberID: member.memberID)])
        let left = try await client.send(leave, version: 4)
        let second = try await client.send(beat, version: 4)
        let committing = try await client.send(commitRequest(7), version: 8)
        let asker = try await TestClient(broker)
        async let known = committed("t", asker)
        #expect(try await find(client: other).errorCode == .none)
        #expect(try await commit(1, group: "h", other) == .none)
        #expect(try await committed("t", group: "h", other) == 1)

        door.signal()
        #expect(try await client.receive(HeartbeatResponse.self, version: 4, id: first).errorCode == .none)
        #expect(try await client.receive(LeaveGroupResponse.self, version: 4, id: left).errorCode == .none)
        #expect(try await client.receive(HeartbeatResponse.self, version: 4, id: second).errorCode == .unknownMemberId)
        _ = try await client.receive(OffsetCommitResponse.self, version: 8, id: committing)
        #expect(try await known != nil)
        #expect(try await committed("t", client) == 7)
        await broker.stop()
    }

    @Test func `what waits for a shard is refused when its partition is no longer led here`() async throws {
        let broker = try await brokers.start(quick, isEphemeral: true)
        let (client, other) = (try await TestClient(broker), try await TestClient(broker))
        _ = try await find(client: client)
        let door = DispatchSemaphore(value: 0)
        await holdShard(of: "g", broker, door)
        let waiting = try await client.send(
            LeaveGroupRequest(groupID: "g", members: [.init(memberID: "m")]), version: 4)
        // Requests of one connection are begun in order.
        _ = try await client.send(DeleteTopicsRequest(topicNames: ["__consumer_offsets"], timeoutMs: 1000), version: 5)
        while try await commit(1, group: "h", other) != .coordinatorNotAvailable { await Task.yield() }
        #expect(try await find(client: other).errorCode == .none)
        door.signal()
        #expect(try await client.receive(LeaveGroupResponse.self, version: 4, id: waiting).errorCode == .notCoordinator)
        await broker.stop()
    }

    @Test func `share groups are refused in words, not in silence`() async throws {
        let broker = try await brokers.start(quick, isEphemeral: true)
        let client = try await TestClient(broker)
        let found = try await client.call(
            FindCoordinatorRequest(key: "g:AAAAAAAAAAAAAAAAAAAAAQ:0", keyType: 2), version: 3)
        #expect(found.errorCode == .invalidRequest)
        #expect(found.errorMessage?.contains("Share groups are not served") == true)
        await broker.stop()
    }
}
