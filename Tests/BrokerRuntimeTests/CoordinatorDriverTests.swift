import BrokerCommitLog
import BrokerCoordinators
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerReplication
import BrokerTestKit
import BrokerTesting
import BrokerWire
import BrokerWorld
import Logging
import NIOCore
import Synchronization
import Testing

@testable import BrokerMetadata
@testable import BrokerRuntime

/// Coordinators that keep their transactions in the topic `t`, and do everything on the test's thread.
@Suite(.timeLimit(.minutes(2)))
struct CoordinatorDriverTests {
    private let clock = VirtualClock(start: 1_700_000_000_000)
    private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    private func load(
        _ broker: Broker, timers: Timers? = nil, memory: CoordinatorMemory? = nil,
        threads: any WorkThreads = BorrowedThreads(execute: { $0() }),
        workers: any WorkThreads = BorrowedThreads(execute: { $0() }),
        perform: @escaping @Sendable (CoordinatorErrand<TransactionShard>) -> Void = { _ in }
    ) -> TransactionCoordinator {
        let coordinator = TransactionCoordinator(
            topic: "t", partitions: broker.partitions,
            threads: threads, workers: workers, world: clock.world,
            timers: timers ?? clock.timers, logger: logger,
            perform: perform,
            makeShard: { TransactionShard(settings: .init(), memory: memory?.makeShare() ?? MemoryShare()) })
        coordinator.start()
        return coordinator
    }

    private func start() async throws -> Broker {
        let broker = try await TestBroker().start(world: clock.world, timers: clock.timers)
        try await TestClient(broker).create("t")
        await broker.settle()
        return broker
    }

    private func begin(_ id: String, timeout: Int32 = 60_000, at coordinator: TransactionCoordinator) throws {
        let request = InitProducerIdRequest(transactionalID: id, transactionTimeoutMs: timeout)
        try coordinator.ask(id) { shard, now in shard.begin(request, fresh: 7, CallToken(0), at: now) }
    }

    private func openTransaction(_ id: String, at coordinator: TransactionCoordinator) throws {
        let change = TransactionChange(
            transactionalID: id, producerID: 7, epoch: 0, partitions: [TopicPartition(topic: "u", partition: 0)],
            version: 0)
        try coordinator.ask(id) { shard, now in shard.add(change, CallToken(0), at: now) }
    }

    @Test func `loading takes none of the workers, which followers need`() async throws {
        let broker = try await start()
        for id in ["x", "y"] {
            let coordinator = load(broker, workers: BorrowedThreads(execute: { _ in }))
            try begin(id, at: coordinator)
            coordinator.stop()
        }
        await broker.stop()
    }

    @Test func `what is not served is told with what to do`() async throws {
        let broker = try await start()
        let sound = load(broker)
        try begin("x", at: sound)
        #expect(sound.health("ids").isOK)
        let loading = load(broker, threads: BorrowedThreads(execute: { _ in })).health("ids")
        #expect(!loading.isOK && loading.detail.hasPrefix("1 partitions of t are being read"))
        var builder = RecordBatchBuilder()
        builder.append(timestamp: 0, key: nil, value: nil)
        let junk = builder.build(payload: ByteBuffer(string: "no gzip"), compression: .gzip)
        _ = try broker.partitions.leading("t", 0).append(junk, from: .coordinator)
        let failed = load(broker).health("ids")
        #expect(!failed.isOK && failed.detail.contains("cannot be read") && failed.detail.contains("start it"))
        await broker.stop()
    }

    @Test func `a load that takes long is waited for only once, for a second`() async throws {
        let broker = try await start()
        let before = load(broker)
        try begin("x", at: before)
        before.stop()
        let coordinator = load(broker, threads: BorrowedThreads(execute: { _ in }))
        let told = Mutex(0)
        coordinator.whenReady("x") { told.withLock { $0 += 1 } }
        #expect(told.withLock { $0 } == 0)
        await clock.advance(by: .seconds(1))
        coordinator.whenReady("x") { told.withLock { $0 += 1 } }
        #expect(told.withLock { $0 } == 2)
        coordinator.stop()
        await broker.stop()
    }

    @Test func `topics that are deleted while a shard is busy cost it one step`() async throws {
        let broker = try await start()
        let threads = BorrowedThreads(execute: { $0() })
        let coordinator = load(broker, threads: threads)
        coordinator.inTurn(of: "x", for: nil) {
            var delta = MetadataDelta()
            delta.removed(TopicImage(name: "u", id: .one, partitions: []))
            for _ in 0..<10 { coordinator.metadataChanged(delta, broker.metadata.image) }
        }
        // The busy step; and the one for all ten, which waits for its turn, and then for the lane.
        #expect(threads.begunCount == 3)
        coordinator.stop()
        await broker.stop()
    }

    @Test func `the step of a client that has left is not taken, unless it is kept: then as its owner's`() async throws
    {
        let broker = try await start()
        let coordinator = load(broker)
        let owner = Mutex("")
        coordinator.submit("x", for: Owner(owner: "gone", isAbandoned: true), isKept: true) { shard, _, _ in
            owner.withLock { [name = shard.memory.owner] in $0 = name }
        } answer: { _ in
        } refusal: { _ in
        }
        #expect(owner.withLock { $0 } == "gone")
        await confirmation { refused in
            coordinator.submit("x", for: Owner(owner: "gone", isAbandoned: true)) { _, _, _ in
                Issue.record("it is taken")
            } answer: { _ in
            } refusal: { _ in
                refused()
            }
        }
        coordinator.stop()
        await broker.stop()
    }

    /// Does the work at once, on a clock that the work moves.
    private final class SlowThreads: WorkThreads {
        let nanoseconds = Atomic<Int64>(0)
        let begunCount = 0

        func run(_ work: @escaping @Sendable () -> Void) { work() }
        @Sendable func now() -> Int64 { nanoseconds.load(ordering: .relaxed) }
        func idle() {}
        func stop() {}
    }

    @Test func `owners of long steps rest together, while others take as many steps as they like`() async throws {
        let (broker, threads) = (try await start(), SlowThreads())
        let due = Mutex<[@Sendable () -> Void]>([])
        let order = Mutex("")
        let timers = Timers(now: threads.now) { _, work in
            due.withLock { $0.append(work) }
            return Timers.Timer {}
        }
        let coordinator = load(broker, timers: timers, threads: threads)
        func step(_ name: String, milliseconds: Int64 = 0) {
            coordinator.inTurn(of: "x", for: Owner(owner: String(name.prefix(1)))) {
                threads.nanoseconds.add(milliseconds * 1_000_000, ordering: .relaxed)
                order.withLock { $0 += name + " " }
            }
        }
        step("a1", milliseconds: 2_000)
        step("b1", milliseconds: 2_000)
        for name in ["a2", "a3", "b2", "c1", "c2"] { step(name) }
        step("c3", milliseconds: 500)
        #expect(order.withLock { $0 } == "a1 b1 c1 c2 c3 ")
        for work in due.withLock({ exchange(&$0, with: []) }) { work() }
        #expect(order.withLock { $0 } == "a1 b1 c1 c2 c3 a2 a3 b2 ")
        // A minute later they are like anybody.
        step("c4", milliseconds: 60_000)
        step("a4")
        #expect(order.withLock { $0.hasSuffix("c4 a4 ") })
        coordinator.stop()
        await broker.stop()
    }

    @Test func `ever earlier deadlines leave one timer`() async throws {
        let broker = try await start()
        let set = Atomic(0)
        let cancelled = Atomic(0)
        let timers = Timers(now: clock.timers.now) { _, _ in
            set.add(1, ordering: .relaxed)
            return Timers.Timer { cancelled.add(1, ordering: .relaxed) }
        }
        let coordinator = load(broker, timers: timers)
        for number in Int32(0)..<20 {
            try begin("\(number)", timeout: 60_000 - number, at: coordinator)
            try openTransaction("\(number)", at: coordinator)
        }
        let counts = (set.load(ordering: .relaxed), cancelled.load(ordering: .relaxed))
        #expect(counts.0 >= 20 && counts.0 - counts.1 == 1)
        coordinator.stop()
        await broker.stop()
    }

    @Test func `who takes over more than its bound lets transactions begin, and no new producer`() async throws {
        let broker = try await start()
        let former = load(broker)
        for number in 0..<400 { try begin("\(number)", at: former) }
        former.stop()
        let config = try BrokerConfig(layers: [["coordinator.memory.max.bytes": "20000"]])
        let memory = CoordinatorMemory(of: "ids", config, logger: logger)
        let coordinator = load(broker, memory: memory)
        #expect(memory.ratio > 2)
        let log = try broker.partitions.leading("t", 0).log
        let end = log.logEndOffset
        try begin("new", at: coordinator)
        #expect(log.logEndOffset == end)
        try openTransaction("0", at: coordinator)
        #expect(log.logEndOffset == end + 1)
        coordinator.stop()
        await broker.stop()
    }

    @Test func `who loads a decision sends no markers before it is committed`() async throws {
        let broker = try await TestBroker().start(world: clock.world, timers: clock.timers)
        try await TestClient(broker).create("t")
        await broker.settle()
        let first = load(broker)
        try begin("x", at: first)
        let change = TransactionChange(
            transactionalID: "x", producerID: 7, epoch: 0, partitions: [TopicPartition(topic: "u", partition: 0)],
            version: 0)
        try first.ask("x") { shard, now in shard.add(change, CallToken(0), at: now) }
        let partition = try broker.partitions.leading("t", 0)
        let end = partition.log.logEndOffset + 1
        // The next record waits for a flush that nobody has asked for.
        partition.tell { $0.appended(to: end, mustFlush: true) }
        let commit = EndTxnRequest(transactionalID: "x", producerID: 7, producerEpoch: 0, committed: true)
        try first.ask("x") { shard, now in shard.end(commit, version: 3, fresh: 8, CallToken(0), at: now) }
        first.stop()

        let sent = Mutex(0)
        let second = load(broker) { _ in sent.withLock { $0 += 1 } }
        let before = sent.withLock { $0 }
        partition.flushed(to: end, succeeded: true)
        let after = sent.withLock { $0 }
        #expect(before == 0 && after == 1)
        second.stop()
        await broker.stop()
    }

    @Test func `markers that are sent again have the epoch that their shard has come to`() async throws {
        let broker = try await start()
        let sent = Mutex<CoordinatorErrand<TransactionShard>?>(nil)
        let coordinator = load(broker) { errand in sent.withLock { $0 = errand } }
        try begin("x", at: coordinator)
        try openTransaction("x", at: coordinator)
        let commit = EndTxnRequest(transactionalID: "x", producerID: 7, producerEpoch: 0, committed: true)
        try coordinator.ask("x") { shard, now in shard.end(commit, version: 3, fresh: 8, CallToken(0), at: now) }
        let first = sent.withLock { $0 }
        let errand = try #require(first)

        // This broker hears in one piece that another has led, and that it leads again.
        var image = try #require(broker.metadata.image.topics["t"]).partitions[0]
        image.leaderEpoch += 2
        image.partitionEpoch += 2
        try broker.partitions.leading("t", 0).assigned(image)
        let renewed = errand.renewed?.epoch
        #expect(renewed == image.leaderEpoch)
        coordinator.stop()
        let isWanted = errand.renewed != nil
        #expect(!isWanted)
        await broker.stop()
    }

    @Test func `after a write that failed midway a shard knows what its log has`() async throws {
        let storage = CrashStorage()
        let broker = try await TestBroker(storage: storage).start(world: clock.world, timers: clock.timers)
        try await TestClient(broker).create("t", configs: [("max.message.bytes", "200")])
        let first = load(broker)
        for number in 0..<100 { try begin("\(number)", at: first) }
        await broker.settle()
        storage.inject(.full(from: 5))
        // All of them expire, which takes a dozen batches.
        let weeks: Int64 = 2_000_000_000
        try first.ask("") { shard, now in
            shard.passed(to: CoordinatorTime(monotonic: now.monotonic + weeks, wall: now.wall + weeks))
        }
        storage.inject(nil)
        let known = try first.ask("") { shard, _ in shard.transactions.count }
        let loaded = try load(broker).ask("") { shard, _ in shard.transactions.count }
        #expect(known == loaded)
        #expect(loaded > 0 && loaded < 100)
        await broker.stop()
    }

    @Test(arguments: 0..<4)
    func `after a flush that lacked a descriptor a shard knows what its log has`(call: Int) async throws {
        let storage = CrashStorage()
        let broker = try await TestBroker(storage: storage).start(world: clock.world, timers: clock.timers)
        try await TestClient(broker).create("t", configs: [("flush.messages", "1")])
        let first = load(broker)
        func settle() async {
            await broker.partitions.finishFlushes()
            await broker.settle()
        }
        try begin("one", at: first)
        await settle()
        storage.inject(.fail(at: call, .tooManyOpenFiles))
        try begin("two", at: first)
        await settle()
        storage.inject(nil)
        await settle()
        let known = try first.ask("") { shard, _ in shard.transactions.count }
        #expect(try load(broker).ask("") { shard, _ in shard.transactions.count } == known)
        await broker.stop()
    }

    @Test func `what has waited for a write is its owner's, whoever is committed with that`() async throws {
        let broker = try await TestBroker().start(world: clock.world, timers: clock.timers)
        try await TestClient(broker).create("u", configs: [("flush.messages", "1")])
        let shard = TransactionShard(settings: .init())
        let slot = CoordinatorSlot(
            log: CoordinatorLog(partition: try broker.partitions.leading("u", 0), compression: .none),
            lane: SideLane(BorrowedThreads(execute: { $0() })), blank: shard, totals: .init())
        let now = CoordinatorTime(monotonic: 0, wall: 0)
        _ = slot.activate(shard, at: now)
        var end: Offset = 0
        for id in ["a", "a", "b"] {
            let followUp = try slot.submit(about: id, at: now, answer: { _ in }) { shard, call, now in
                shard.memory.owner = id
                shard.begin(
                    InitProducerIdRequest(transactionalID: id, transactionTimeoutMs: 1), fresh: 7, call, at: now)
            }
            end = followUp.awaited?.end ?? end
        }
        #expect(slot.committed(below: end, nil, at: now).awaited?.owner == "a")
        await broker.stop()
    }
}

/// A client whose steps cost nothing.
struct Owner: Payer {
    let owner: String
    var isAbandoned = false

    func pay(for work: () -> Void) { work() }
}
