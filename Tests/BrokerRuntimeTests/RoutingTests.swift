import BrokerCommitLog
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import BrokerTesting
import BrokerWire
import BrokerWorld
import DefaultPlugins
import Dispatch
import NIOCore
import Testing

@testable import BrokerRuntime

/// Topics with `partitioner.mode=route`: the partitioner decides, whoever produces.
struct RoutingTests {
    /// Sends records to partition 0, each with a key and the key's number in the list as value.
    private func send(
        _ keys: [String], producer: (id: ProducerID, sequence: Int32)? = nil, _ codec: CompressionType = .none,
        by client: TestClient
    ) async throws -> ProduceResponse.PartitionProduceResponse {
        var builder = RecordBatchBuilder(
            producerID: producer?.id ?? -1, producerEpoch: producer == nil ? -1 : 0,
            baseSequence: producer?.sequence ?? -1)
        for (number, key) in keys.enumerated() {
            let value = codec == .none ? "\(number)" : "packed"
            builder.append(timestamp: 1000, key: ByteBuffer(string: key), value: ByteBuffer(string: value))
        }
        return try await client.produce(builder.build(codec), to: "t")
    }

    /// The values in each partition.
    private func values(in broker: Broker) async throws -> [[String]] {
        var all: [[String]] = []
        for partition in try #require(broker.metadata.image.topics["t"]).partitions.indices {
            let records = try await broker.records(in: "t", partition: PartitionIndex(partition), from: 0)
            all.append(records.map { String(buffer: $0.value ?? ByteBuffer()) })
        }
        return all
    }

    private static let vip = [
        ("partitioner", "vip"), ("partitioner.vip.keys", "acme"), ("partitioner.mode", "route"),
    ]

    @Test func `records end where the topic's partitioner wants them, wherever they were sent`() async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        try await client.create("t", partitions: 4, configs: Self.vip)
        let answer = try await send(["acme", "other", "acme", "third"], by: client)
        #expect(answer.errorCode == .none)
        #expect(answer.baseOffset == -1)
        #expect(try await values(in: broker) == [["0", "2"], ["3"], ["1"], []])
        await broker.stop()
    }

    @Test func `a record of the broker's own process goes there, too, and is told where`() async throws {
        let broker = try await TestBroker().start()
        try await TestClient(broker).create("t", partitions: 4, configs: Self.vip)
        #expect(try await broker.produce(to: "t", partition: 3, key: "acme", value: "0").partition == 0)
        #expect(try await broker.produce(to: "t", key: "acme", value: "1") == .init(partition: 0, offset: 1))
        await broker.stop()
    }

    @Test func `what was decided holds, whatever the partitioner says later`() async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        try await client.create(
            "t", partitions: 2, configs: [("partitioner", "round-robin"), ("partitioner.mode", "route")])
        #expect(try await send(["a", "a", "a", "a"], producer: (7, 0), by: client).errorCode == .none)
        let before = try await values(in: broker)
        #expect(before.map(\.count) == [2, 2])
        // The answer was lost, and the producer sends them again.
        #expect(try await send(["a", "a", "a", "a"], producer: (7, 0), by: client).errorCode == .none)
        #expect(try await values(in: broker) == before)
        await broker.stop()
    }

    private func configure(_ mode: String, by client: TestClient) async throws {
        #expect(try await client.alter(.topic, "t", [("partitioner.mode", mode)]).code == .none)
    }

    @Test func `a producer goes on where it was when the topic changes who chooses`() async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        try await client.create("t", partitions: 1)
        for (number, mode) in ["clients", "route", "clients", "route", "route", "clients"].enumerated() {
            let sequence = Int32(number * 2)
            #expect(try await send(["a", "b"], producer: (7, sequence), by: client).errorCode == .none)
            try await configure(mode, by: client)
            // The answer was lost, and the mode has changed meanwhile, perhaps more than once.
            for lost in [sequence, max(0, sequence - 2)] {
                #expect(try await send(["a", "b"], producer: (7, lost), by: client).errorCode == .none)
            }
        }
        #expect(try await send(["a"], producer: (7, 99), by: client).errorCode == .outOfOrderSequenceNumber)
        #expect(try await values(in: broker) == [(0..<6).flatMap { _ in ["0", "1"] }])
        await broker.stop()
    }

    @Test func `what was brought to its partitions before a restart does not hold up what comes after`() async throws {
        let storage = CrashStorage()
        let configs = [("partitioner", "round-robin"), ("partitioner.mode", "route"), ("max.message.bytes", "14000")]
        let many = Array(repeating: "a", count: 8000)
        var broker = try await TestBroker(storage: storage).start()
        var client = try await TestClient(broker)
        try await client.create("t", partitions: 4, configs: configs)
        // What is written down about them takes more room than the records.
        #expect(try await send(many, .gzip, by: client).errorCode == .none)
        await broker.stop()
        broker = try await TestBroker(storage: storage.reopened()).start()
        client = try await TestClient(broker)
        #expect(try await send(["b"], by: client).errorCode == .none)
        #expect(try await values(in: broker).map(\.count).reduce(0, +) == 8001)
        await broker.stop()
    }

    @Test func `an intake comes, grows and goes with its topic`() async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        try await client.create("t", partitions: 2)
        let topic = try #require(broker.metadata.image.topics["t"])
        let intake = TopicName.intake(of: topic.id)
        #expect(broker.metadata.image.topics[intake] == nil)
        try await configure("route", by: client)
        #expect(broker.metadata.image.topics[intake]?.partitions.count == 2)
        _ = try await client.call(
            CreatePartitionsRequest(topics: [.init(name: "t", count: 5, assignments: nil)]), version: 3)
        #expect(broker.metadata.image.topics[intake]?.partitions.count == 5)

        func delete(_ name: String) async throws -> ErrorCode? {
            try await client.call(DeleteTopicsRequest(topics: [.init(name: name)]), version: 6).responses.first?
                .errorCode
        }
        #expect(try await delete(intake) == .invalidTopicException)
        #expect(try await client.produce(producerBatch(1).build(), to: intake).errorCode == .invalidTopicException)
        #expect(try await delete("t") == ErrorCode.none)
        #expect(broker.metadata.image.topics[intake] == nil)
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(1))) func `a deleted topic leaves no router behind`() async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        try await client.create("t", partitions: 2, configs: Self.vip)
        #expect(try await send(["acme"], by: client).errorCode == .none)
        weak let router = try broker.partitions.leading("t", 0).router()
        while router?.isIdle == false { await Task.yield() }
        _ = broker.partitions.releaseIntakes()
        _ = try await client.call(DeleteTopicsRequest(topics: [.init(name: "t")]), version: 6)
        while router != nil, !Task.isCancelled { await Task.yield() }
        #expect(router == nil)
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(1))) func `many intakes take turns at letting go, and each gets one`() async throws {
        let clock = VirtualClock(start: nil)
        let broker = try await TestBroker().start(world: clock.world, timers: clock.timers)
        let client = try await TestClient(broker)
        try await client.create("t", partitions: 192, configs: Self.vip)
        var builder = RecordBatchBuilder()
        builder.append(timestamp: 1000, key: ByteBuffer(string: "acme"), value: nil)
        let routers = try (0..<192).map { try broker.partitions.leading("t", $0).router() }
        for router in routers {
            _ = try router.intake.append(builder.build(.none), from: .client)
            router.advance()
            while !router.isIdle { await Task.yield() }
        }
        // So that none has to wait for that.
        for partition in broker.partitions.led { try partition.log.flush(now: 1000) }
        var counts = [0]
        for _ in 0..<5 {
            _ = broker.partitions.releaseIntakes()
            counts.append(routers.count { $0.intake.log.logStartOffset > 0 })
        }
        #expect(Set(counts) == [0, 64, 128, 192])
        await broker.stop()
    }

    @Test func `an intake has one router, also if a partition that is gone asks for another`() async throws {
        let broker = try await TestBroker().start()
        try await TestClient(broker).create("t", partitions: 2, configs: Self.vip)
        let partition = try broker.partitions.leading("t", 0)
        let router = try partition.router()
        partition.leave()
        let other = try broker.partitions.makeRouter(from: partition)
        #expect(other === router)
        await broker.stop()
    }

    @Test func `a partition gets a record however many have gone elsewhere since its last`() async throws {
        let broker = try await TestBroker().start()
        try await TestClient(broker).create("t", partitions: 1, configs: Self.vip)
        let partition = try broker.partitions.leading("t", 0)
        let offsets: [Offset] = [0, 3 << 29, 1 << 31, 1 << 32, 1 << 32 + 1]
        // The second time each is known.
        for offset in offsets + offsets {
            var builder = RecordBatchBuilder()
            builder.append(timestamp: 1000, key: nil, value: ByteBuffer(string: "\(offset)"))
            let records = RoutedRecords(batches: [try RecordBatch(builder.build())], records: [])
            let decision = RoutingDecision(offsets: offset..<offset + 1, leaderEpoch: 0, partitions: [0])
            for batch in records.sorted(by: decision, from: 0, partition.settings) {
                _ = try partition.append(batch.bytes, from: .router)
            }
        }
        #expect(try await values(in: broker) == [offsets.map { "\($0)" }])
        await broker.stop()
    }

    @Test func `a large decision waits as an outline, and is read again with who has been served`() async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        try await client.create(
            "t", partitions: 2, configs: [("partitioner", "round-robin"), ("partitioner.mode", "route")])
        #expect(try await send(Array(repeating: "a", count: 3000), by: client).errorCode == .none)
        let router = try broker.partitions.leading("t", 0).router()
        var found: RoutingDecision?
        try router.visit(from: 3000, to: 3001) {
            found = RoutingDecision($0); return false
        }
        let decision = try #require(found)
        var written = Router.Written(decision, end: 3001)
        #expect(decision.runs.count == 3000 && written.decision.runs.count == 2)
        #expect(try router.whole(written) == decision)
        written.decision = written.decision.lacking([1])
        #expect(try router.whole(written) == decision.lacking([1]))
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(1))) func `who sends does not wait for what others have left before a start`()
        async throws
    {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        try await client.create("t", partitions: 2, configs: Self.vip)
        let left = DispatchSemaphore(value: 0)
        for _ in 0..<50 { broker.partitions.routers.run(for: "") { left.wait() } }
        try broker.partitions.leading("t", 0).router().advance()
        #expect(try await send(["acme"], by: client).errorCode == .none)
        #expect(try await values(in: broker) == [["0"], []])
        for _ in 0..<50 { left.signal() }
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(1)))
    func `routers of an owner with plenty under way queue up, until another sends there`()
        async throws
    {
        let broker = try await TestBroker().start()
        let (client, partitions) = (try await TestClient(broker), broker.partitions)
        try await client.create("t", partitions: 2, configs: Self.vip)
        var builder = RecordBatchBuilder()
        builder.append(timestamp: 1000, key: ByteBuffer(string: "acme"), value: ByteBuffer(string: "greedy"))
        let sender = LocalSender(RequestContext(principal: "User:a", host: "", listener: "", clientID: nil))
        let routers = try (0...1).map { try partitions.leading("t", $0).router() }
        partitions.routed.hold(20 << 20, for: .one, of: "greedy")
        let (turns, given) = AsyncStream.makeStream(of: TurnsByName.Turn.self)
        partitions.routerTurns.wait(for: "greedy") { given.yield($0) }
        let turn = await turns.first { _ in true }
        for router in routers { router.advance(of: "greedy") }
        while partitions.routerTurns.count(of: "greedy") < 2 { await Task.yield() }
        var room = Int.max
        _ = try partitions.leading("t", 1)
            .append(ProducedBatch(builder.build(.none), version: 9, acks: .leader, sender: sender), room: &room)
        #expect(try await send(["acme"], by: client).errorCode == .none)
        #expect(try await values(in: broker) == [["0"], []])
        turn?.end()
        while !routers[1].isIdle { await Task.yield() }
        #expect(try await values(in: broker) == [["0", "greedy"], []])
        await broker.stop()
    }

    /// In the last case the codecs alternate.
    @Test(.timeLimit(.minutes(1)), arguments: [(20 << 20, 0, 7), (0, 200_000, 20), (0, 0, 3957)])
    func `who has put much work before the others is sent back, and they are not`(
        byteCount: Int, headerCount: Int, takenCount: Int
    ) async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        try await client.create("t", partitions: 2, configs: Self.vip)
        let left = DispatchSemaphore(value: 0)
        for _ in 0..<50 { broker.partitions.routers.run(for: "") { left.wait() } }
        var builder = RecordBatchBuilder()
        builder.append(
            timestamp: 1000, key: nil, value: ByteBuffer(repeating: 0, count: byteCount),
            headers: Array(repeating: .init(key: "", value: nil), count: headerCount))
        let batches = try [builder.build(.zstd), builder.build(byteCount + headerCount > 0 ? .zstd : .none)]
        let sender = LocalSender(RequestContext(principal: "User:a", host: "", listener: "", clientID: nil))
        func refusal(of number: Int, by partition: PartitionIndex) -> ErrorCode? {
            let bytes = ByteBuffer(bytes: batches[number % 2].readableBytesView)
            var room = Int.max
            do throws(PartitionError) {
                _ = try broker.partitions.leading("t", partition)
                    .append(ProducedBatch(bytes, version: 9, acks: .leader, sender: sender), room: &room)
                return nil
            } catch { return error.code }
        }
        #expect((0...takenCount).first { refusal(of: $0, by: 0) != nil } == takenCount)
        #expect(refusal(of: 0, by: 1) == .notEnoughReplicas)
        #expect(try await send(["acme"], by: client).errorCode == .none)
        for _ in 0..<50 { left.signal() }
        while refusal(of: 0, by: 1) != nil { await Task.yield() }
        await broker.stop()
    }

    @Test func `an intake lets go of what has arrived`() async throws {
        let clock = VirtualClock(start: 1_700_000_000_000)
        let storage = CrashStorage()
        let broker = try await TestBroker(storage: storage).start(world: clock.world, timers: clock.timers)
        let client = try await TestClient(broker)
        try await client.create("t", partitions: 2, configs: Self.vip)
        #expect(try await send(["acme", "other"], by: client).errorCode == .none)
        let topic = try #require(broker.metadata.image.topics["t"])
        let intake = try broker.partitions.leading(TopicName.intake(of: topic.id), 0)
        #expect(intake.log.logStartOffset == 0)
        #expect(intake.settings.plugins.cleanupPolicies.isEmpty, "and of nothing else")
        clock.attach { await broker.settle() }
        await clock.advance(by: .seconds(21))
        #expect(intake.log.logStartOffset == 3, "two records, and what was decided about them")
        await broker.stop()
    }

    @Test(arguments: ["round-robin", "key-hash"])
    func `a partitioner that fails is stood in for, whatever its name`(name: String) async throws {
        let broker = try await TestBroker(plugins: [Remove(.partitioner, name), Use(.partitioner(name) { _ in 99 })])
            .start()
        let client = try await TestClient(broker)
        try await client.create("t", partitions: 4, configs: [("partitioner", name), ("partitioner.mode", "route")])
        #expect(try await send(["a", "b", "c", "d", "e"], by: client).errorCode == .none)
        #expect(try await values(in: broker).flatMap(\.self).sorted() == ["0", "1", "2", "3", "4"])
        await broker.stop()
    }

    @Test func `a client may not take the broker for a producer`() async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        try await client.create("t", partitions: 2)
        #expect(try await send(["a"], producer: (1 << 62, 5), by: client).errorCode == .invalidRecord)
        await broker.stop()
    }
}
