import BrokerCommitLog
import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import BrokerTesting
import BrokerWire
import BrokerWorld
import Logging
import NIOCore

import BrokerRuntime

/// What only one event loop touches.
final class OnLoop<Value>: @unchecked Sendable {
    var value: Value
    init(_ value: Value) { self.value = value }
}

/// Lives the life of a cluster: real nodes on simulated disks, in virtual time, on one event loop.
final class ClusterLife {
    struct Violation: Error, CustomStringConvertible {
        var description: String
    }

    /// Clients are one node to the network.
    private static let clients: NodeID = 0
    static let topic = "t"
    /// Places what is sent to it itself.
    static let routedTopic = "r"
    /// What the workers make of it.
    static let outputTopic = "o"
    let shape: ClusterShape
    let fate: Life.Fate
    let executor: LoopExecutor
    let wire = NodeNetwork()
    private(set) var nodes: [Node] = []
    private(set) var writers: [ClusterWriter] = []
    private(set) var routedWriters: [ClusterWriter] = []
    private(set) var keyedWriter: ClusterWriter?
    private(set) var deleter: ClusterDeleter?
    private var allWriters: [ClusterWriter] = []
    private let flaws: Flaws
    private var workers: [ClusterWorker] = []
    /// Workers that others have taken the place of.
    private var formerWorkers: [ClusterWorker] = []
    var readers: [ClusterReader] = []
    var history = TransactionHistory()
    private var transactionCount: Int64 = 0
    /// Clients end then.
    private(set) var isOver = false
    private let ping: LoopPing
    /// How many processes that were killed still come to their end, which nobody hears of.
    private let dying = OnLoop(0)
    var view = ClusterView()
    /// The first thing that was found wrong.
    private var violation: (any Error)?
    /// The newest producer epoch that was given out for each transactional id, and to which worker.
    var owners: [String: (member: String, epoch: ProducerEpoch)] = [:]
    /// Whether a disk has lost something that may have only one other copy now.
    private var hasLost = false
    private var lastFailure = ""
    private var hasFailingDisk = false
    /// What a power cut has taken from all others only this one may have.
    private var spared: NodeID?
    var clock: VirtualClock { fate.clock }

    /// What its clients do wrong.
    struct Flaws: Sendable {
        var worker: ClusterWorker.Flaw?
        var reader: ClusterReader.Flaw?
    }

    private init(seed: UInt64, shape: ClusterShape, _ flaws: Flaws, _ executor: LoopExecutor) async throws {
        (self.executor, self.flaws, self.shape) = (executor, flaws, shape)
        fate = Life.Fate(seed: seed, late: executor.group)
        ping = try await LoopPing.make(on: executor.group)
        var random = SeededChance(seed: seed)
        for id in shape.nodes {
            let ports = ClusterPorts(
                clients: await FreePort.next(on: executor.group), controller: await FreePort.next(on: executor.group))
            let node = Node(id, ports)
            wire.note(node.ports.clients, of: id)
            wire.note(node.ports.controller, of: id)
            try node.format(using: &random)
            nodes.append(node)
        }
        clock.attach { [wire, ping, life = OnLoop(self)] in
            // What one node sends another answers.
            var (readCount, roundCount) = (-1, 0)
            while readCount != wire.readCount {
                roundCount += 1
                guard roundCount < 10_000, life.value.violation == nil || roundCount < 20 else {
                    return life.value.fail(Violation(description: "the nodes talk without end, and no time passes"))
                }
                readCount = wire.readCount
                await ping()
                await ping()
                life.value.look()
            }
        }
    }

    /// - Returns: the steps, and each change of a partition, with their times.
    /// - Throws: `Violation` at the first that is found.
    @discardableResult
    static func live(_ scenario: ClusterScenario, flaws: Flaws = Flaws()) async throws -> [String] {
        let executor = LoopExecutor()
        return try await Task(executorPreference: executor) {
            let life = try await ClusterLife(seed: scenario.seed, shape: scenario.shape, flaws, executor)
            do {
                try await life.begin()
                for step in scenario.steps + [.verify] {
                    life.view.note("\(life.clock.elapsed) \(step)")
                    try await life.take(step)
                }
            } catch { life.fail(error) }
            await life.leave()
            if let violation = life.violation { throw violation }
            return life.view.trace
        }.value
    }

    /// Holds the invariants against the cluster as it is now.
    func look() {
        guard violation == nil, !isOver else { return }
        do { try view.look(at: nodes.compactMap(\.broker), clock.elapsed) } catch { fail(error) }
    }

    func fail(_ error: any Error) { if violation == nil, !isOver { violation = error } }

    /// A client was told that a batch is safe: it must be committed by now.
    func acknowledged(in topic: String, _ partition: PartitionIndex, _ isIt: (RecordBatchHeader) -> Bool) {
        look()
        guard view.partitions[TopicPartition(topic: topic, partition: partition)]?.mayHave(isIt) == false else {
            return
        }
        fail(Violation(description: "\(topic)-\(partition) has acknowledged what is not committed"))
    }

    private func leave() async {
        isOver = true
        for node in nodes { node.delays.value = (0, 0) }
        try? await wait("let clients end") {
            (workers + formerWorkers).allSatisfy(\.hasEnded) && readers.allSatisfy(\.hasEnded)
                && deleter?.hasEnded != false
        }
        for node in nodes { await end(node, .kill) }
        try? await wait("end") { dying.value == 0 }
        ping.end()
        clock.attach {}
        clock.removeTimers()
    }

    // MARK: Steps

    private func begin() async throws {
        for node in nodes { start(node) }
        try await wait("start") { isWhole }
        let assignments = (0..<ClusterStep.partitionCount).map { number in
            CreateTopicsRequest.CreatableReplicaAssignment(
                partitionIndex: PartitionIndex(number),
                brokerIDs: (0..<shape.replicaCount).map { shape.brokers[(number + $0) % shape.brokerCount] })
        }
        ask(
            CreateTopicsRequest(topics: [
                .init(
                    name: Self.topic, numPartitions: -1, replicationFactor: -1, assignments: assignments,
                    configs: [
                        .init(name: "min.insync.replicas", value: "2"), .init(name: "segment.ms", value: "5000"),
                    ]),
                .init(
                    name: Self.routedTopic, numPartitions: -1, replicationFactor: -1, assignments: assignments,
                    configs: [
                        .init(name: "min.insync.replicas", value: "2"), .init(name: "partitioner.mode", value: "route"),
                        .init(name: "partitioner", value: "round-robin"),
                    ]),
                .init(
                    name: Self.outputTopic, numPartitions: Int32(ClusterStep.partitionCount),
                    replicationFactor: Int16(shape.replicaCount),
                    configs: [.init(name: "min.insync.replicas", value: "2")]),
            ]))
        try await wait("create topics") { nodes.allSatisfy { $0.image?.topics[Self.outputTopic] != nil } }
        writers = (0..<ClusterStep.partitionCount).map { ClusterWriter(Self.topic, PartitionIndex($0), self) }
        routedWriters = (0..<ClusterStep.partitionCount).map { number in
            ClusterWriter(Self.routedTopic, PartitionIndex(number), from: Int64(number) * Self.numbersOfWriter, self)
        }
        allWriters = writers + routedWriters
        if shape.compacts {
            ask(CreateTopicsRequest(topics: [Compaction.creation(on: assignments[0])]))
            try await wait("create topics") { nodes.allSatisfy { $0.image?.topics[Compaction.topic] != nil } }
            allWriters.append(ClusterWriter(Compaction.topic, 0, self))
            keyedWriter = allWriters.last
        }
        if shape.deletes {
            let own = OnLoop(ClusterDeleter(self))
            ask(CreateTopicsRequest(topics: [own.value.creation(on: assignments[0])]))
            try await wait("create topics") { nodes.allSatisfy { $0.image?.topics[own.value.writer.topic] != nil } }
            deleter = own.value
            allWriters.append(own.value.writer)
            Task(executorPreference: executor) { await own.value.run() }
        }
        workers = (0..<ClusterStep.workerCount).map { hire($0) }
        readers = [hireReader(0, flaw: flaws.reader)]
    }

    private func take(_ step: ClusterStep) async throws {
        switch step {
        case .produce(let partition, let count):
            writers[Int(partition)].write(count)
            routedWriters[Int(partition)].write(count)
            keyedWriter?.write(count)
            deleter?.writer.write(count)
        case .end(let id, let ending):
            // The only copy has to be heard of: the others do not wait for a broker that was fenced before them.
            if id != spared || node(id).broker != nil { await end(node(id), ending) }
        case .blackOut(let id):
            // What is on no disk any more cannot be there again.
            guard
                shape.flushes
                    || isWhole && !hasFailingDisk && partitions[0].values.allSatisfy({ $0.replicas.contains(id) })
            else { break }
            for node in nodes where node.process != nil { kill(node, losing: shape.flushes || node.id != id) }
            if !shape.flushes { (spared, hasLost) = (id, true) }
        case .wipe(let id):
            guard isWhole, !hasFailingDisk, Set(nodes.map(\.image?.offset)).count == 1 else { break }
            guard shape.brokers != [id], !shape.controllers.contains(id) || shape.controllerCount >= 3 else { break }
            hasLost = true
            kill(node(id), losing: false)
            var random = SeededChance(seed: fate.number())
            try node(id).format(using: &random)
        case .start(let id): if node(id).process == nil { start(node(id)) }
        case .setClock(let id, let seconds): node(id).skew.value = seconds * 1000
        case .silence(let id, let sends, let hears):
            if !sends { wire.silence([id], to: nodes.map(\.id)) }
            if !hears { wire.silence(nodes.map(\.id), to: [id]) }
        case .sever(let id, let other): wire.silence([id], to: [other])
        case .heal: wire.heal()
        case .delay(let id, let milliseconds): node(id).delays.value.network = milliseconds
        case .disconnect(let id): node(id).process?.disconnect()
        case .slowDisk(let id, let milliseconds): node(id).delays.value.disk = milliseconds
        case .fillDisk(let id, let call): inject(.full(from: call), into: node(id))
        case .freeze(let id, let milliseconds):
            let everybody = nodes.map(\.id) + [Self.clients]
            wire.silence([id], to: everybody)
            wire.silence(everybody, to: [id])
            node(id).frozen.freeze()
            await pass(milliseconds)
            wire.heal(id)
            node(id).frozen.goOn()
        case .failDisk(let id, let call): inject(.fail(at: call, .failed), into: node(id))
        case .pass(let milliseconds): await pass(milliseconds)
        case .reassign(let partition, let replicas):
            // The one that stays may be the one that has lost something.
            if replicas.count == 1, hasLost { break }
            let target: [NodeID]? = replicas.isEmpty ? nil : replicas
            ask(
                AlterPartitionReassignmentsRequest(
                    topics: [Self.topic, Self.routedTopic, deleter?.writer.topic ?? Compaction.topic].map {
                        .init(name: $0, partitions: [.init(partitionIndex: partition, replicas: target)])
                    }))
        case .lowerMinInSync:
            let one = IncrementalAlterConfigsRequest.AlterableConfig(
                name: "min.insync.replicas", configOperation: 0, value: "1")
            ask(
                IncrementalAlterConfigsRequest(
                    resources: [Self.topic, Self.routedTopic].map {
                        .init(resourceType: 2, resourceName: $0, configs: [one])
                    }))
        case .electPreferred: ask(ElectLeadersRequest(electionType: 0, topicPartitions: nil))
        case .replaceWorker(let number, let isDead):
            workers[number].isReplaced = true
            workers[number].isKilled = isDead
            formerWorkers.append(workers[number])
            workers[number] = hire(number)
        case .verify: try await verify()
        }
        await pass(5)
        if let violation { throw violation }
        if let problem = allWriters.lazy.compactMap(\.problem).first {
            throw Violation(description: problem)
        }
    }

    private func inject(_ fault: CrashStorage.Fault, into node: Node) {
        guard node.process != nil, node.id != spared else { return }
        hasFailingDisk = true
        node.hasFailed = node.hasFailed || node.storage.hasFailed
        node.storage.inject(fault)
    }

    /// Those that clients can ask.
    var brokers: [Node] { nodes.prefix(shape.brokerCount).filter { $0.broker != nil } }

    /// Numbers of routed records tell by whom they were sent.
    static let numbersOfWriter: Int64 = 1_000_000

    func node(_ id: NodeID) -> Node { nodes[Int(id) - 1] }

    /// Ends all faults, and waits until nothing is left of them.
    func heal() async throws {
        for worker in formerWorkers { worker.isKilled = true }
        wire.heal()
        for node in nodes { node.delays.value = (0, 0) }
        for node in nodes where node.storage.hasFailed || node.hasFailed { await end(node, .kill) }
        for node in nodes { node.storage.inject(nil) }
        hasFailingDisk = false
        try await wait("become whole") {
            for node in nodes where node.process == nil { start(node) }
            return isWhole && allWriters.allSatisfy(\.isIdle)
        }
        (spared, hasLost) = (nil, false)
    }

    // MARK: Workers

    private func hire(_ number: Int) -> ClusterWorker {
        let worker = ClusterWorker(number, generation: formerWorkers.count, flaw: flaws.worker, self)
        let own = OnLoop(worker)
        Task(executorPreference: executor) { await own.value.run() }
        return worker
    }

    func nextTransaction() -> Int64 {
        transactionCount += 1
        return transactionCount
    }

    var topicID: TopicID { nodes.lazy.compactMap { $0.image?.topics[Self.topic]?.id }.first ?? .zero }

    func hireReader(_ number: Int, flaw: ClusterReader.Flaw?) -> ClusterReader {
        let reader = ClusterReader(number, flaw: flaw, self)
        let own = OnLoop(reader)
        Task(executorPreference: executor) { await own.value.run() }
        return reader
    }

    /// Asks any broker that is there, and does not wait for the answer.
    private func ask<Request: WireRequest>(_ request: Request) {
        guard let node = brokers.first else { return }
        connect(to: node.id) { result in
            guard let connection = try? result.get(), let version = try? connection.version(of: Request.self) else {
                return
            }
            connection.submit(request, version: version) { _ in }
        }
    }

    func connect(to id: NodeID, then: @escaping @Sendable (Result<OutboundConnection, OutboundError>) -> Void) {
        var configuration = OutboundConfiguration(clientID: "test", softwareName: "test", softwareVersion: "1")
        configuration.group = executor.group
        configuration.timers = clock.timers
        configuration.opened = wire.hook(of: Self.clients)
        OutboundConnection.open(
            host: "127.0.0.1", port: node(id).ports.clients, configuration: configuration, then: then)
    }

    /// Lets time pass, while clients send what they have.
    func pass(_ milliseconds: Int) async {
        var left = milliseconds
        while left > 0 {
            for writer in allWriters { writer.act() }
            let some = min(left, 50)
            await clock.advance(by: .milliseconds(some))
            left -= some
            // Such a process ends by itself.
            for node in nodes where node.broker?.isLost == true { await end(node, .kill) }
            for node in nodes where node.process != nil {
                guard case .failure(let error) = node.outcome.value else { continue }
                lastFailure = "node \(node.id): \(error)"
                node.process?.end()
                node.process = nil
                node.storage = node.storage.reopened()
            }
        }
    }

    func wait(_ what: String, until isSo: () throws -> Bool) async throws {
        for _ in 0..<3600 {
            if let violation, !isOver { throw violation }
            if try isSo() { return }
            await pass(50)
        }
        throw Violation(description: "cannot \(what): \(state)")
    }

    var state: String {
        let nodes = nodes.map { node in
            let partitions = node.image?.topics[Self.topic]?.partitions.map {
                "\($0.leader)/\($0.leaderEpoch) of \($0.replicas) isr \($0.isr) elr \($0.eligibleLeaderReplicas)"
            }
            let other = node.process == nil ? "off" : node.broker == nil ? "starting" : "without the topic"
            return "node \(node.id): \(partitions?.joined(separator: ", ") ?? other)"
        }
        return (nodes + allWriters.map(\.state) + workers.map(\.state) + [lastFailure])
            .joined(separator: "; ")
    }

    // MARK: Nodes

    private func start(_ node: Node) {
        let (process, outcome) = (ClusterProcess(), OnLoop<Result<Broker, any Error>?>(nil))
        (node.process, node.outcome) = (process, outcome)
        var hooks = BrokerHooks()
        let (timers, delays) = (node.frozen.holding(fate.slowTimers), node.delays)
        let upTo: @Sendable (Int) -> Int64 = { [fate] in $0 == 0 ? 0 : Int64(fate.number() % UInt64($0)) }
        hooks.timers = timers
        hooks.beforeWork = { begin in
            guard case let delay = upTo(delays.value.disk), delay > 0 else { return begin() }
            _ = timers.schedule(afterMilliseconds: delay, begin)
        }
        hooks.eventLoop = executor.group
        hooks.opened = { [hook = wire.hook(of: node.id)] channel in
            try process.add(channel)
            try hook(channel)
            try channel.pipeline.syncOperations.addHandler(Delay(timers) { upTo(delays.value.network) })
        }
        let settings = settings(of: node)
        var world = fate.world
        world.wallTime = { [time = world.wallTime, skew = node.skew] in time() + skew.value }
        let storage = node.storage
        let logger = Logger(label: "node \(node.id)") {
            ClusterView.isPrinted
                ? StreamLogHandler.standardOutput(label: $0) as any LogHandler : SwiftLogNoOpLogHandler()
        }
        node.starting = Task(executorPreference: executor) { [hooks, world] in
            do {
                let config = try BrokerConfig(layers: [settings], plugins: ClusterLife.plugins)
                let broker = try await Broker.start(
                    config: config, plugins: BrokerPlugins(config, on: storage),
                    isEphemeral: false, formatsEmptyDirectories: false, world: world, hooks: hooks,
                    logger: logger)
                outcome.value = .success(broker)
            } catch { outcome.value = .failure(error) }
        }
    }

    private func end(_ node: Node, _ ending: LifeStep.Ending) async {
        guard node.process != nil else { return }
        if ending == .stop {
            // As by a signal, a start that waits for others gives up.
            node.starting?.cancel()
            if node.broker == nil { await pass(50) }
            if let broker = node.broker {
                let isDone = stop(broker)
                try? await wait("stop") { isDone.value }
            }
            return halt(node, losing: false)
        }
        // What is committed has two copies, of which one may be lost at any moment.
        let mayLose = shape.flushes || shape.brokerCount > 1 && (!hasLost || isWhole)
        let isCut = ending == .powerCut && mayLose
        if isCut { hasLost = true }
        kill(node, losing: isCut)
    }

    /// - Parameter losing: whether the disk may forget what was not flushed.
    private func kill(_ node: Node, losing: Bool) {
        node.storage.inject(.stop(at: 1))
        node.process?.end()
        if let broker = node.broker { _ = stop(broker) }
        halt(node, losing: losing)
    }

    private func halt(_ node: Node, losing: Bool) {
        node.starting?.cancel()
        node.process?.end()
        (node.process, node.hasFailed) = (nil, false)
        node.storage = losing ? node.storage.crash(seed: fate.number()) : node.storage.reopened()
    }

    /// - Returns: whether it has ended.
    private func stop(_ broker: Broker) -> OnLoop<Bool> {
        dying.value += 1
        let isDone = OnLoop(false)
        Task(executorPreference: executor) { [dying] in
            await broker.stop()
            isDone.value = true
            dying.value -= 1
        }
        return isDone
    }
}
