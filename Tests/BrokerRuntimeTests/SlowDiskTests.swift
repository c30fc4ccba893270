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
import NIOPosix
import Synchronization
import Testing

@testable import BrokerRuntime

/// What a broker does when its network threads wait for a disk.
struct SlowDiskTests {
    @Test(.timeLimit(.minutes(2)), arguments: [1, 4])
    func `flushes that nobody waits for, or of many segments, leave workers to the others`(segments: Int) async throws {
        let storage = HeldStorage()
        // The periodic flush would take a lane for a log that another lane flushes.
        let clock = segments > 1 ? VirtualClock(start: nil) : nil
        let broker = try await TestBroker(storage: storage).start(
            ["background.threads": "6"], world: clock?.world ?? .system, timers: clock?.timers)
        let client = try await TestClient(broker)
        try await client.create("many", partitions: 20)
        try await client.create("safe", configs: [("flush.messages", "1")])
        storage.hold("many-")
        for number in 0..<20 as Range<PartitionIndex> {
            let partition = try broker.partitions.leading("many", number)
            for _ in 0..<segments {
                _ = try await broker.produce(to: "many", partition: number, key: "k", value: "v")
                try partition.log.roll(now: 0)
            }
            if segments > 1 { partition.flusher.flush(partition, upTo: Offset(segments)) }
        }
        while storage.heldCount < 4, !Task.isCancelled { await Task.yield() }
        _ = try await broker.produce(to: "safe", partition: 0, key: "k", value: "v")
        #expect(storage.heldCount == 4)
        storage.release()
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(2)), arguments: [false, true])
    func `topics take turns at being flushed, and so do owners`(hasManyTopics: Bool) async throws {
        let broker = try await TestBroker().start(["background.threads": "1"])
        let client = try await TestClient(broker)
        var all: [Partition] = []
        let wide: [(String, Int32)] = hasManyTopics ? (0..<20).map { ("wide\($0)", 1) } : [("wide0", 20)]
        for (topic, count) in wide + [("narrow", 1)] {
            try await client.create(topic, partitions: count)
            for number in 0..<count {
                _ = try await broker.produce(to: topic, partition: number, key: "k", value: "v")
                all.append(try broker.partitions.leading(topic, number))
            }
        }
        let (workers, hold) = (broker.parts.threads.workers, DispatchSemaphore(value: 0))
        workers.run(for: "w") { [queued = workers.now()] in
            // Until this owner's turn is used up.
            let end = 2 * workers.now() - queued
            hold.wait()
            while workers.now() <= end {}
        }
        for partition in all {
            partition.flusher.flush(partition, upTo: 1, for: hasManyTopics ? "\(partition.topic.topic.prefix(1))" : nil)
        }
        let flushed = await withCheckedContinuation { [all] continuation in
            workers.run { continuation.resume(returning: all.filter { $0.log.recoveryPoint == 1 }.map(\.topic.topic)) }
            hold.signal()
        }
        #expect(flushed == (hasManyTopics ? ["narrow"] : ["wide0", "narrow"]))
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(2))) func `the controller decides while a snapshot waits for the disk`() async throws {
        let storage = HeldStorage()
        let broker = try await TestBroker(storage: storage).start([
            "metadata.log.max.record.bytes.between.snapshots": "10000"
        ])
        let client = try await TestClient(broker)
        storage.hold(".checkpoint.part")
        try await client.create("many", partitions: 200)
        while storage.heldCount == 0, !Task.isCancelled { await Task.yield() }
        try await client.create("meanwhile")
        let snapshots = MetadataSnapshots(storage: storage, directory: MetadataLog.directory)
        let before = try snapshots.list()
        storage.release()
        while try snapshots.list() == before, !Task.isCancelled { await Task.yield() }
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(2))) func `offsets are flushed while all workers have clients' work`() async throws {
        let broker = try await TestBroker().start(["background.threads": "1", "log.flush.interval.messages": "1"])
        let (client, hold) = (try await TestClient(broker), DispatchSemaphore(value: 0))
        try await client.create("t")
        _ = try await client.call(FindCoordinatorRequest(key: "g"), version: 3)
        await broker.settle()
        broker.parts.threads.workers.run { hold.wait() }
        let commit = OffsetCommitRequest(groupID: "g", topics: [.init(name: "t", partitions: [.init()])])
        #expect(try await client.call(commit, version: 8).topics[0].partitions[0].errorCode == .none)
        hold.signal()
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(2))) func `a flush that waits for its turn hangs only while no other gets one`()
        async throws
    {
        let (storage, clock) = (HeldStorage(), TestWorld())
        let brokers = TestBroker(storage: storage, composition: try PluginSet { DefaultPlugins() })
        let broker = try await brokers.start(["background.threads": "1"], world: clock.world)
        let client = try await TestClient(broker)
        var all: [Partition] = []
        for name in ["a", "b", "c"] {
            try await client.create(name, configs: [("flush.messages", "1")])
            all.append(try broker.partitions.leading(name, 0))
        }
        try await client.create("elsewhere", configs: [("flush.messages", "1"), ("storage", "memory")])
        let hold = DispatchSemaphore(value: 0)
        broker.parts.threads.workers.run { hold.wait() }
        storage.hold("b-0/000")
        for partition in all { _ = try partition.append(producerBatch(1).build(), from: .client) }
        func hanging() -> [Bool] { all.map { $0.flusher.hangs($0, for: 15_000) } }
        clock.advance(16_000)
        #expect(hanging() == [true, true, true])
        hold.signal()
        while storage.heldCount == 0, !Task.isCancelled { await Task.yield() }
        #expect(hanging() == [false, false, false])
        clock.advance(16_000)
        #expect(hanging() == [false, true, true])
        _ = try await broker.produce(to: "elsewhere", partition: 0, key: "k", value: "v")
        #expect(hanging() == [false, true, true], "another storage says nothing of this disk")
        storage.release()
        await broker.stop()
    }

    /// Begins an append of so many bytes on a thread of its own, and returns when the storage holds it.
    private func hold(
        _ byteCount: Int, in log: PartitionLog, _ storage: HeldStorage,
        epoch: @escaping @Sendable () -> LeaderEpoch? = { 0 }
    ) async -> AsyncStream<Offset?> {
        let (ends, end) = AsyncStream<Offset?>.makeStream()
        storage.hold("t-0/000", [.write])
        DispatchQueue(label: "writer").async {
            var builder = RecordBatchBuilder()
            builder.append(timestamp: 0, key: nil, value: ByteBuffer(repeating: 0, count: byteCount))
            var batch = builder.build()
            end.yield(try? log.append(&batch, leaderEpoch: epoch(), origin: .raftLeader, now: 0).baseOffset)
        }
        while storage.heldCount == 0 { await Task.yield() }
        return ends
    }

    @Test(.timeLimit(.minutes(2))) func `the metadata go on while a log that gets new configs is written to`()
        async throws
    {
        let storage = HeldStorage()
        let broker = try await TestBroker(storage: storage).start()
        let client = try await TestClient(broker)
        try await client.create("t")
        let log = try broker.partitions.leading("t", 0).log
        _ = await hold(1, in: log, storage)
        for size in ["20000000", "30000000"] {
            #expect(try await client.alter(.topic, "t", [("segment.bytes", size)]).code == .none)
        }
        storage.release()
        while log.configuration.segmentBytes != 30_000_000, !Task.isCancelled { await Task.yield() }
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(2))) func `a log that is given megabytes is read meanwhile, and holds no network thread`()
        async throws
    {
        let storage = HeldStorage()
        let broker = try await TestBroker(storage: storage).start(["num.network.threads": "1"])
        let (producer, reader) = (try await TestClient(broker), try await TestClient(broker))
        try await reader.create("t")
        _ = try await producer.produce(producerBatch(1).build(), to: "t")
        let partition = try broker.partitions.leading("t", 0)
        _ = await hold(5 << 20, in: partition.log, storage)
        let call = try await producer.send(
            TestClient.produceRequest(producerBatch(1).build(), "t", acks: 1), version: 12)
        while !partition.lane.isInUse, !Task.isCancelled { await Task.yield() }
        #expect(try await reader.fetch("t", offset: 0).values.count == 1)
        storage.release()
        let answer = try await producer.receive(ProduceResponse.self, version: 12, id: call)
        #expect(answer.responses.first?.partitionResponses.first?.baseOffset == 2)
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(2)), arguments: [false, true])
    func `a log that waits for the disk to open holds no network thread`(isMadeAnew: Bool) async throws {
        let (storage, config) = (HeldStorage(), ["num.network.threads": "1"])
        let brokers = TestBroker(storage: storage)
        var broker = try await brokers.start(config)
        for name in ["t", "other"] {
            try await TestClient(broker).create(name)
            _ = try await broker.produce(to: name, value: "v")
        }
        await broker.stop()
        broker = try await brokers.start(config)
        let (producer, other) = (try await TestClient(broker), try await TestClient(broker))
        if isMadeAnew {
            storage.hold("recovery-point")
            _ = try await other.call(DeleteTopicsRequest(topicNames: ["t"]), version: 5)
            try await other.create("t")
        } else {
            storage.hold("t-0/", [.read])
        }
        let request = TestClient.produceRequest(producerBatch(1).build(), "t", acks: 1)
        let calls = [try await producer.send(request, version: 12), try await producer.send(request, version: 12)]
        while storage.heldCount == 0, !Task.isCancelled { await Task.yield() }
        #expect(try await other.produce(producerBatch(1).build(), to: "other").baseOffset == 1)
        storage.release()
        for (offset, call) in zip((isMadeAnew ? 0 : 1 as Offset)..., calls) {
            let answer = try await producer.receive(ProduceResponse.self, version: 12, id: call)
            #expect(answer.responses.first?.partitionResponses.first?.baseOffset == offset)
        }
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(2)), arguments: [APIKey.fetch, .offsetForLeaderEpoch, .produce])
    func `a look into a log that brings no records holds no network thread`(key: APIKey) async throws {
        let storage = HeldStorage()
        let broker = try await TestBroker(storage: storage).start(["num.network.threads": "1"])
        let (asker, other) = (try await TestClient(broker), try await TestClient(broker))
        try await asker.create("t")
        _ = try await asker.call(ApiVersionsRequest(clientSoftwareName: "kgo", clientSoftwareVersion: "1"), version: 3)
        var batch = RecordBatchBuilder(producerID: 7, producerEpoch: 0, baseSequence: 0)
        batch.append(timestamp: 1, key: nil, value: ByteBuffer(string: "v"))
        _ = try await asker.produce(batch.build(), to: "t")
        for epoch: LeaderEpoch in [1, 2] {
            var later = producerBatch(1).build()
            _ = try broker.partitions.leading("t", 0).log.append(
                &later, leaderEpoch: epoch, origin: .raftLeader, now: 0)
        }
        storage.hold("t-0/", [.read])
        var fetch = TestClient.fetchRequest("t", offset: 3)
        fetch.topics[0].partitions[0].lastFetchedEpoch = 1
        let end = OffsetForLeaderEpochRequest(topics: [.init(topic: "t", partitions: [.init(leaderEpoch: 1)])])
        switch key {
        case .fetch: try await asker.send(fetch, version: 12)
        case .produce: try await asker.send(TestClient.produceRequest(batch.build(), "t", acks: 1), version: 12)
        default: try await asker.send(end, version: 4)
        }
        while storage.heldCount == 0, !Task.isCancelled { await Task.yield() }
        #expect(try await other.call(ApiVersionsRequest(), version: 2).errorCode == .none)
        storage.release()
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(2))) func `a marker that waits for its partition holds up no other transaction`()
        async throws
    {
        let storage = HeldStorage()
        let broker = try await TestBroker(storage: storage).start(["transaction.state.log.num.partitions": "1"])
        let client = try await TestClient(broker)
        try await client.create("t")
        _ = try await client.produce(producerBatch(1).build(), to: "t")
        _ = try await client.call(FindCoordinatorRequest(key: "x", keyType: 1), version: 3)
        await broker.settle()
        func begin(_ id: String) async throws -> InitProducerIdResponse {
            try await client.call(InitProducerIdRequest(transactionalID: id, transactionTimeoutMs: 60_000), version: 4)
        }
        let id = try await begin("x").producerID
        let addition = AddPartitionsToTxnRequest(
            v3AndBelowTransactionalID: "x", v3AndBelowProducerID: id,
            v3AndBelowTopics: [.init(name: "t", partitions: [0])])
        _ = try await client.call(addition, version: 3)
        storage.hold("t-0/000", [.write])
        let end = try await client.call(EndTxnRequest(transactionalID: "x", producerID: id), version: 3)
        try #require(end.errorCode == .none)
        while storage.heldCount == 0, !Task.isCancelled { await Task.yield() }
        #expect(try await begin("y").errorCode == .none)
        storage.release()
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(2)), arguments: [nil, 1] as [LeaderEpoch?])
    func `megabytes do not count, and leave nothing behind, if the lead changes while they are written`(
        next: LeaderEpoch?
    ) async throws {
        let storage = HeldStorage()
        let broker = try await TestBroker(storage: storage).start()
        try await TestClient(broker).create("t")
        let log = try broker.partitions.leading("t", 0).log
        let epoch = Mutex<LeaderEpoch?>(0)
        let ends = await hold(5 << 20, in: log, storage) { epoch.withLock { $0 } }
        epoch.withLock { $0 = next }
        storage.release()
        #expect(await ends.first { _ in true } == .some(nil))
        #expect(try log.logEndOffset == 0 && storage.file("t-0/00000000000000000000.log").size() == 0)
        #expect(try await TestClient(broker).produce(producerBatch(1).build(), to: "t").baseOffset == 0)
        await broker.stop()
    }

    @Test(.timeLimit(.minutes(2))) func `a follower takes up a partition while all its workers wait`() async throws {
        let cluster = try await TestCluster()
        async let starting = cluster.start(2)
        let brokers = try await [cluster.start(1), starting]
        let hold = DispatchSemaphore(value: 0)
        try await brokers.until { $0.liveBrokers.count == 2 }
        brokers[1].parts.threads.workers.run { hold.wait() }
        try await brokers.create("t", on: [1, 2])
        while brokers[1].partitions.all.isEmpty, !Task.isCancelled { await Task.yield() }
        hold.signal()
        for broker in brokers { await broker.stop() }
    }

    @Test(.timeLimit(.minutes(2))) func `a follower that is elected while it drops its log goes on serving others`()
        async throws
    {
        let cluster = try await TestCluster()
        async let starting = cluster.start(2)
        let brokers = try await [cluster.start(1), starting]
        try await brokers.create("t", on: [1, 2])
        _ = try await brokers[0].produce(to: "t", partition: 0, key: "k", value: "v")
        let (replica, disk) = (try #require(brokers[1].partitions.all.first), try #require(cluster.storages[2]))
        let asked = try #require(replica.followedEnd)
        disk.hold("t-0/leader-epoch")
        DispatchQueue.global().async { try? replica.restart(at: 9, in: 0, askedAt: asked) }
        while disk.heldCount == 0, !Task.isCancelled { await Task.yield() }
        let move = AlterPartitionReassignmentsRequest(topics: [.init(name: "t", partitions: [.init(replicas: [2])])])
        _ = try await TestClient(brokers[0]).call(move, version: 1)
        try await brokers.until { $0.topics["t"]?.partitions[0].leader == 2 }
        try await brokers.create("u", on: [2])
        #expect(try await TestClient(brokers[1]).produce(producerBatch(1).build(), to: "u").baseOffset == 0)
        disk.release()
        #expect(try await TestClient(brokers[1]).produce(producerBatch(1).build(), to: "t").baseOffset == 9)
        for broker in brokers { await broker.stop() }
    }

    /// Begins to move a topic of one record from the first broker to the second, and returns when that one's disk holds a flush.
    private func move(
        _ config: (String, String), holding path: String, isDeleted: Bool = false
    ) async throws -> ([Broker], HeldStorage) {
        let cluster = try await TestCluster()
        async let starting = cluster.start(2)
        let brokers = try await [cluster.start(1), starting]
        let (client, disk) = (try await TestClient(brokers[0]), try #require(cluster.storages[2]))
        try await brokers.until { $0.liveBrokers.count == 2 }
        try await brokers.create("t", on: [1], configs: [config])
        _ = try await brokers[0].produce(to: "t", partition: 0, key: "k", value: "v")
        if isDeleted { _ = try brokers[0].partitions.leading("t", 0).deleteRecords(before: 1) }
        disk.hold(path)
        let move = AlterPartitionReassignmentsRequest(topics: [.init(name: "t", partitions: [.init(replicas: [2])])])
        _ = try await client.call(move, version: 1)
        while disk.heldCount == 0, !Task.isCancelled { await Task.yield() }
        return (brokers, disk)
    }

    @Test(.timeLimit(.minutes(1))) func `a new replica without records is on the disk before it counts`() async throws {
        let (brokers, disk) = try await move(
            ("flush.messages", "1"), holding: "t-0/partition.metadata", isDeleted: true)
        #expect(brokers[0].metadata.image.topics["t"]?.partitions[0].isr == [1])
        disk.release()
        for broker in brokers { await broker.stop() }
    }

    @Test(.timeLimit(.minutes(2)), arguments: [("flush.messages", "1"), ("cleanup.policy", "compact")])
    func `a new replica that is taken up again waits for its flush, whatever is committed`(key: String, value: String)
        async throws
    {
        let (brokers, disk) = try await move((key, value), holding: "t-0/000")
        let (replicas, topic) = (brokers[1].partitions, try #require(brokers[1].metadata.image.topics["t"]))
        let again = try replicas.makePartition(.init(topic: topic.id, partition: 0), topic, topic.partitions[0])
        #expect(again.highWatermark == 1 && again.unflushedEnd == 1)
        disk.release()
        for broker in brokers { await broker.stop() }
    }

    @Test func `a fetch that takes long is answered with what it has`() async throws {
        let clock = TestWorld()
        let isSlow = Atomic(false)
        var world = clock.world
        world.monotonicNanoseconds = {
            if isSlow.load(ordering: .relaxed) { clock.advance(60) }
            return clock.world.monotonicNanoseconds()
        }
        let broker = try await TestBroker().start(world: world)
        let client = try await TestClient(broker)
        try await client.create("t", partitions: 20)
        var request = TestClient.fetchRequest("t", offset: 0)
        request.topics[0].partitions = (0..<20).map { .init(partition: $0, partitionMaxBytes: 1000) }
        for partition in 0..<20 as Range<PartitionIndex> {
            _ = try await broker.produce(to: "t", partition: partition, key: "k", value: "v")
        }
        func count() async throws -> Int {
            try await client.call(request, version: 12).responses[0].partitions.flatMap { try $0.values }.count
        }
        #expect(try await count() == 20)
        isSlow.store(true, ordering: .relaxed)
        #expect((1...2).contains(try await count()))
        await broker.stop()
    }

    @Test func `the lead is in doubt while any loop stands still, and for a while after it`() async throws {
        let (clock, standstill) = (VirtualClock(start: 0), Standstill())
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 2)
        let loops = Array(group.makeIterator())
        func doubts(after seconds: Int, running: [any EventLoop]) async -> Bool {
            clock.attach { for loop in running { try? await loop.submit {}.get() } }
            await clock.advance(by: .seconds(seconds))
            return standstill.doubts(at: clock.timers.now())
        }
        _ = standstill.watch(loops, clock.timers, isCutOff: { false }, isInformed: { true }, while: { true })
        #expect(await !doubts(after: 5, running: loops))
        let disk = DispatchSemaphore(value: 0)
        loops[1].execute { disk.wait() }
        #expect(await !doubts(after: 1, running: [loops[0]]))
        #expect(await doubts(after: 20, running: [loops[0]]))
        disk.signal()
        #expect(await doubts(after: 2, running: loops))
        #expect(await !doubts(after: 2, running: loops))
        try await group.shutdownGracefully()
    }

    @Test func `a loop that stands since the broker was alone is found overdue`() async throws {
        let (clock, standstill) = (VirtualClock(start: 0), Standstill())
        let hasCompany = Atomic(false)
        let (group, disk) = (MultiThreadedEventLoopGroup(numberOfThreads: 1), DispatchSemaphore(value: 0))
        func countOverdue() async -> Int64 {
            for _ in 0..<4 {
                await clock.advance(by: .seconds(2))
                _ = standstill.countOverdue(at: clock.timers.now())
            }
            return standstill.countOverdue(at: clock.timers.now())
        }
        _ = standstill.watch(
            [group.next()], clock.timers, isCutOff: { false }, isInformed: { true },
            while: { hasCompany.load(ordering: .relaxed) })
        group.next().execute { disk.wait() }
        #expect(await countOverdue() <= 2)
        hasCompany.store(true, ordering: .relaxed)
        #expect(await countOverdue() >= 5)
        disk.signal()
        try await group.shutdownGracefully()
    }

    @Test func `a broker that has lost the controller holds its offsets back, but not for good`() async {
        let (clock, standstill) = (VirtualClock(start: 0), Standstill())
        let isCutOff = Atomic(false)
        _ = standstill.watch(
            [], clock.timers, isCutOff: { isCutOff.load(ordering: .relaxed) }, isInformed: { true }, while: { true })
        for (cut, seconds, expected) in [(false, 5, false), (true, 3, true), (false, 2, false), (true, 15, false)] {
            isCutOff.store(cut, ordering: .relaxed)
            await clock.advance(by: .seconds(seconds))
            #expect(standstill.mayBeOutdated(at: clock.timers.now()) == expected)
        }
    }
}
