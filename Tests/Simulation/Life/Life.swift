import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import BrokerTesting
import BrokerWire
import BrokerWorld
import DefaultPlugins
import Logging
import NIOCore
import NIOPosix
import Synchronization

import BrokerRuntime

/// Lives the life of a broker's directory: a real broker on a simulated disk, in virtual time, through a real client.
///
/// After each step the broker comes to rest before the next begins, so that a life is the same each time it is lived.
final class Life {
    /// Something was lost, falsified, or not served.
    struct Violation: Error, CustomStringConvertible {
        var description: String
    }

    /// Chance, and time as the broker's process sees it.
    final class Fate: Sendable {
        let clock: VirtualClock
        private let random: Mutex<SeededChance>
        /// How often the clock may be looked at before the process is suspended; nil for never.
        let looksLeft = Mutex<Int?>(nil)

        init(seed: UInt64, late: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton) {
            clock = VirtualClock(start: 1_700_000_000_000, late: late)
            random = Mutex(SeededChance(seed: seed))
        }

        func number() -> UInt64 { random.withLock { $0.next() } }

        var world: World {
            let time = clock.world
            return World(
                monotonicNanoseconds: { [self] in
                    if isSuspended() { clock.suspend(for: .seconds(11)) }
                    return time.monotonicNanoseconds()
                }, wallTime: time.wallTime, random: number)
        }

        /// What a broker does several times a second it does once: nobody in a life waits for it, and each time costs.
        var slowTimers: Timers {
            let timers = clock.timers
            return Timers(now: timers.now, schedule: timers.schedule(at:_:)) { interval, work in
                timers.every(milliseconds: max(interval, 1000), work)
            }
        }

        private func isSuspended() -> Bool {
            looksLeft.withLock { left in
                guard let count = left else { return false }
                left = count > 1 ? count - 1 : nil
                return count == 1
            }
        }
    }

    let fate: Fate
    var clock: VirtualClock { fate.clock }
    var storage = CrashStorage()
    var broker: Broker?
    var client: TestClient?
    var topics: [LifeModel.Topic?] = Array(repeating: nil, count: LifeStep.slotCount)
    /// The topic that places records itself, once there is one.
    var routing: LifeRouting?
    var producers: [String: Producer] = [:]
    var nextNumber = 0
    /// Something on the disk has failed, which may leave logs offline until the next start.
    var hasFailed = false
    var isTroubled: Bool { hasFailed || storage.isFull }
    /// Since when the broker has run without a fault.
    var quietSince: Timestamp = 0
    /// The configs of topics of which it is not known whether they were made or deleted.
    var uncertain: [Int: [String: String]] = [:]
    /// The power was cut, and not all partitions were looked at since.
    var lostUnflushed: Set<String> = []
    /// The files of the metadata log when the broker last ended in order.
    var oldMetadata: [String: ByteBuffer] = [:]

    /// Partitions of which a power cut may have taken sequence numbers.
    var lostSequences: Set<String> = []
    var givenIDs: Set<ProducerID> = []

    struct Producer {
        var id: ProducerID
        var epoch: ProducerEpoch
        var sequence: Int32 = 0
        /// What it was not answered for, which it must send again.
        var pending: [LifeModel.Sent] = []
    }

    private let eventLoop = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    init(seed: UInt64) { fate = Fate(seed: seed) }

    deinit { eventLoop.shutdownGracefully { _ in } }

    /// - Throws: `Violation` at the first that is found.
    static func live(_ steps: [LifeStep], seed: UInt64, telling tell: (String) -> Void = { _ in }) async throws {
        let life = Life(seed: seed)
        do {
            for step in steps + [
                .endFault, .pass(seconds: 45), .verify, .end(.kill, startFault: nil), .end(.stop, startFault: nil),
            ] {
                tell("\(step)")
                try await life.take(step)
            }
        } catch {
            await life.leave()
            throw error
        }
        await life.leave()
    }

    func take(_ step: LifeStep) async throws {
        if broker == nil {
            // What is injected into a life's first start meets a directory that is being formatted.
            if case .end(_, let fault?) = step { try await start(fault) }
            if broker == nil { try await start(nil) }
        }
        try await perform(step)
        await broker?.settle()
        // The machine or the process has stopped within the step.
        if storage.hasStopped { try await end(.kill, nil) }
    }

    func perform(_ step: LifeStep) async throws {
        switch step {
        case .createTopic(let slot, let partitions, let configs): try await create(slot, partitions, configs)
        case .deleteTopic(let slot): try await delete(slot)
        case .configure(let slot, let name, let value): try await configure(slot, name, value)
        case .addPartition(let slot): try await addPartition(slot)
        case .produce(let slot, let records): try await produce(slot, records)
        case .route(let partitioner, let records): try await route(records, by: partitioner)
        case .deleteRecords(let slot, let partition, let percent): try await deleteRecords(slot, partition, percent)
        case .commitOffset(let slot, let partition): try await commit(slot, partition)
        case .pass(let seconds):
            await clock.advance(by: .seconds(seconds))
            age()
        case .suspend(let looks): fate.looksLeft.withLock { $0 = looks }
        case .beginFault(let fault):
            quietSince = .max
            storage.inject(fault)
            // A disk that has room again needs no restart.
            hasFailed = hasFailed || !storage.isFull
        case .endFault:
            storage.inject(nil)
            quietSince = hasFailed ? .max : clock.now
        case .end(let ending, let fault): try await end(ending, fault)
        case .restoreMetadata: try await restoreMetadata()
        case .verify: if !isTroubled { try await verify() }
        }
    }

    // MARK: Ending and starting

    func end(_ ending: LifeStep.Ending, _ fault: CrashStorage.Fault?) async throws {
        let isInOrder = ending == .stop && !isTroubled
        if ending != .stop { storage.inject(.stop(at: 1)) }
        await leave()
        if isInOrder { makeDurable() }
        if ending == .powerCut {
            storage = storage.crash(seed: fate.number())
            lostUnflushed = Set(topics.compactMap { $0?.name } + [LifeRouting.topic])
        } else {
            storage = storage.reopened()
        }
        hasFailed = false
        if isInOrder { oldMetadata = try metadata() }
        if let fault { try await start(fault) }
        // Whatever came of that, without a fault it must start.
        if broker == nil { try await start(nil) }
        try await verify()
    }

    func leave() async {
        client = nil
        await broker?.stop()
        broker = nil
        clock.removeTimers()
    }

    func start(_ fault: CrashStorage.Fault?) async throws {
        storage.inject(fault)
        do { broker = try await startBroker() } catch {
            guard fault != nil else { throw Violation(description: "does not start: \(error)") }
        }
        quietSince = clock.now
        clock.attach { [weak broker] in await broker?.settle() }
        if let broker { client = try await TestClient(port: broker.listeners[0].port) }
        guard fault != nil else { return }
        // What a start leaves to do afterwards may still meet the fault.
        await broker?.settle()
        if broker != nil, !storage.hasFailed, !storage.isFull { return storage.inject(nil) }
        // What failed for want of a descriptor is tried again, and served soon.
        if broker != nil, case .failLooking(let number, .tooManyOpenFiles) = fault, number % 2 == 0 {
            storage.inject(nil)
            return await clock.advance(by: .seconds(11))
        }
        // It has failed, or goes on with logs that it could not open: that is for the next start.
        if !storage.hasStopped { storage.inject(nil) }
        await leave()
        storage = storage.reopened()
    }

    func startBroker() async throws -> Broker {
        var hooks = BrokerHooks()
        hooks.timers = fate.slowTimers
        hooks.eventLoop = eventLoop
        return try await Broker.start(
            config: try Self.config.get(), plugins: BrokerPlugins(Self.config.get(), on: storage),
            isEphemeral: false, formatsEmptyDirectories: true, world: fate.world, hooks: hooks,
            logger: Logger(label: "life") { _ in SwiftLogNoOpLogHandler() })
    }

    /// Everything often and soon, so that a minute is a life.
    static let config = Result {
        try BrokerConfig(
            layers: [settings],
            plugins: PluginSet {
                DefaultPlugins()
                Use(DropFifths.self)
            })
    }
    static let settings = [
        "listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": "memory", "http.listener": "off",
        "log.index.interval.bytes": "100", "log.retention.check.interval.ms": "3000", "log.cleaner.backoff.ms": "2000",
        "log.flush.offset.checkpoint.interval.ms": "10000", "offsets.topic.num.partitions": "1",
        "offsets.topic.replication.factor": "1", "metadata.log.segment.ms": "6000",
        "metadata.log.max.record.bytes.between.snapshots": "1500", "metadata.max.retention.bytes": "6000",
        "connections.max.idle.ms": "-1", "controller.quorum.fetch.max.bytes": "200",
    ]

    /// Starting with older metadata than the logs must be refused; with the newest again it goes on.
    func restoreMetadata() async throws {
        guard !oldMetadata.isEmpty, !isTroubled else { return }
        let old = oldMetadata
        await leave()
        makeDurable()
        storage = storage.reopened()
        let newest = try metadata()
        if old != newest {
            try replaceMetadata(with: old)
            if let broker = try? await startBroker() {
                await broker.stop()
                throw Violation(description: "starts with older metadata")
            }
            try replaceMetadata(with: newest)
            storage = storage.reopened()
        }
        oldMetadata = newest
        try await start(nil)
    }

    func metadata() throws -> [String: ByteBuffer] {
        var files: [String: ByteBuffer] = [:]
        for entry in try storage.list(MetadataLog.directory) {
            files[entry.name] = try storage.file(MetadataLog.directory + "/" + entry.name).read(at: 0, count: 1 << 30)
        }
        return files
    }

    func replaceMetadata(with files: [String: ByteBuffer]) throws {
        try storage.remove(MetadataLog.directory)
        for (name, bytes) in files {
            let file = storage.file(MetadataLog.directory + "/" + name)
            try file.truncate(to: 0)
            try file.write(bytes, at: 0)
        }
    }

    // MARK: Asking

    /// Nil if there was no answer, or one that came after the machine had stopped.
    func ask<Request: WireRequest>(_ request: Request, version: Int16) async throws -> Request.Response? {
        guard let client, !storage.hasStopped else { return nil }
        let response = try await client.call(request, version: version)
        return storage.hasStopped ? nil : response
    }

    func allowFailure(_ code: ErrorCode?, _ what: String, isLossy: Bool = false) throws {
        guard !isTroubled, !isLossy, !storage.hasStopped else { return }
        throw Violation(description: "cannot \(what): \(code.map { "\($0)" } ?? "no answer")")
    }

    func age() {
        for slot in topics.indices { topics[slot]?.age(to: clock.now) }
    }

    /// Everything that was acknowledged is on the disk for good.
    func makeDurable() {
        for slot in topics.indices { topics[slot]?.makeDurable() }
        for number in routing?.sent.keys.sorted() ?? [] { routing?.sent[number]?.isDurable = true }
    }
}

extension BrokerPlugins {
    /// With everything on one simulated disk, and the broker's own policies.
    init(_ config: BrokerConfig, on disk: any StorageBackend) throws {
        try self.init(config)
        (storage, topicStorages, policies) = ({ _ throws(StorageError) in disk }, StorageProviders(), BrokerPolicies())
    }
}
