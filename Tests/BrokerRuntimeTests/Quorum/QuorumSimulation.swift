import BrokerCommitLog
import BrokerConsensus
import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import BrokerWire
import BrokerWorld
import Logging
import NIOCore
import NIOEmbedded

@testable import BrokerRuntime

/// Controllers on simulated disks, with a network between them that loses and delays, in virtual time.
///
/// What any node hears of the metadata is held against what the others heard, and against what was acknowledged.
///
/// `@unchecked Sendable` because all of it runs on the one thread that a test gives it.
final class QuorumSimulation: @unchecked Sendable {
    /// A node from a start to its end.
    final class Life: QuorumPeers, @unchecked Sendable {
        let node: NodeID
        private unowned let simulation: QuorumSimulation
        var controller: ControllerDriver?
        weak var quorum: QuorumDriver?
        var isOver = false
        /// The topics that this node knows by what changed.
        var topics: Set<TopicID> = []
        var offset: Offset = -1

        init(_ node: NodeID, _ simulation: QuorumSimulation) {
            self.node = node
            self.simulation = simulation
        }

        var isActive: Bool { !isOver && controller?.standing == .active }

        func send(_ request: RaftRequest, _ correlation: CorrelationID, to node: NodeID, endpoints: [Endpoint]) {
            simulation.send(request, correlation, from: self, to: node)
        }
    }

    struct Link: Hashable {
        var from: NodeID
        var to: NodeID
    }

    let nodes: [NodeID]
    let loop = EmbeddedEventLoop()
    var random: SeededChance
    var lossPercent = 0
    var splitsChanges = false
    /// A node to which each message takes half a second.
    var far: NodeID?
    /// A node that has registered as one that could not take those.
    var older: NodeID?
    /// How many milliseconds work on other threads takes; nil to leave it to chance.
    var workTime: Int64?
    var blocked: Set<Link> = []
    private(set) var lives: [NodeID: Life] = [:]
    private(set) var disks: [NodeID: CrashStorage] = [:]
    /// What is known at an offset, whoever says so.
    private var history: [Offset: Set<TopicID>] = [:]
    /// The offset by which a topic was there that was acknowledged.
    private(set) var acknowledged: [TopicID: Offset] = [:]
    private var topicCount: UInt64 = 0
    /// The first thing that was wrong.
    private(set) var violation: String?

    /// Whom a node asks whose directory names no voters.
    private var configured = VoterSet([])

    /// - Parameter unaware: a node whose directory names no voters.
    init(nodeCount: Int32, seed: UInt64, unaware: NodeID? = nil) throws {
        nodes = Array(1...nodeCount)
        random = SeededChance(seed: seed)
        // Some take a time of 0 for never.
        loop.advanceTime(by: .hours(1))
        let voters = nodes.map {
            Voter(
                key: ReplicaKey(id: $0, directoryID: id(UInt64($0))),
                endpoints: [Endpoint(name: "CONTROLLER", host: "node-\($0)", port: 9093)])
        }
        if unaware != nil { configured = VoterSet(voters) }
        for node in nodes {
            let disk = CrashStorage()
            try MetadataBootstrap.write(voters: node == unaware ? nil : voters, storage: disk, now: 0)
            try LogDirectory.format(
                disk, MetaProperties(clusterID: "cluster", nodeID: node, directoryID: id(UInt64(node))))
            disks[node] = disk
        }
    }

    func chance(_ percent: Int) -> Bool { random.number(1...100) <= percent }

    // MARK: Nodes

    func isUp(_ node: NodeID) -> Bool {
        guard let life = lives[node] else { return false }
        return !life.isOver && life.controller?.standing != .failed
    }

    var active: NodeID? { nodes.first { lives[$0]?.isActive == true } }

    /// - Parameter before: what is done to the log first.
    func start(_ node: NodeID, before: (MetadataLog) throws -> Void = { _ in }) throws {
        guard !isUp(node), let disk = disks[node]?.reopened() else { return }
        lives[node]?.isOver = true
        disks[node] = disk
        let life = Life(node, self)
        lives[node] = life
        let opened = try LogDirectory.open(disk)
        let log = try MetadataLog(
            storage: disk, configuration: LogConfiguration(), facts: opened.facts(for: MetadataLog.partition), now: 0)
        try before(log)
        let world = world
        let timers = timers(for: life)
        let logger = Logger(label: "quorum") { _ in SwiftLogNoOpLogHandler() }
        var configuration = RaftConfiguration()
        // Each topic is a transaction then, which is copied record by record.
        if splitsChanges { configuration.fetchMaxBytes = 70 }
        let quorum = try QuorumDriver(
            directory: opened.directory, log: log, clusterID: "cluster",
            local: ReplicaKey(id: node, directoryID: id(UInt64(node))), voters: configured,
            configuration: configuration,
            snapshotPolicy: .init(byteCountBetween: 2000, intervalMilliseconds: 0, retentionByteCount: 6000),
            peers: nodes.count == 1 ? nil : life, world: world)
        let containment = PluginContainment(world: world, logger: logger)
        let feature = BrokerFeatures.splitChanges.name
        let driven = QuorumController(
            eventLoop: loop, quorum: quorum,
            metadata: MetadataPublisher(log: log, subscribers: [{ [self] in heard($0, $1, by: life) }]),
            settings: Controller.Settings(config: try Self.config.get()),
            bootstrapRecords: try MetadataBootstrap.records(storage: disk) + [
                .registerBroker(
                    RegisterBrokerRecord(
                        brokerID: 1, incarnationID: id(1), brokerEpoch: 1, features: [.init(name: feature)],
                        fenced: false))
            ]
                + nodes.map {
                    .registerController(.init(controllerID: $0, features: $0 == older ? [] : [.init(name: feature)]))
                },
            policyReview: TopicPolicyReview([], containment: containment, timers: timers, world: world, logger: logger),
            // Much may happen while a snapshot is encoded.
            workers: SlowThreads { [self] work in
                let time = workTime ?? (chance(20) ? Int64(random.number(1...5000)) : 0)
                _ = timers.schedule(afterMilliseconds: time, work)
            },
            world: world, timers: timers, logger: logger)
        let controller = ControllerDriver(driven)
        try controller.start()
        (life.controller, life.quorum) = (controller, quorum)
    }

    private static let config = Result { try BrokerConfig(layers: [], plugins: PluginSet {}) }

    /// Ends a node within whatever it does; with the power cut, its disk loses what was not flushed.
    func kill(_ node: NodeID, cutsPower: Bool) {
        lives[node]?.isOver = true
        if cutsPower { disks[node] = disks[node]?.crash(seed: random.next()) }
    }

    private var world: World {
        World(
            monotonicNanoseconds: { [self] in Int64(loop.now.uptimeNanoseconds) },
            wallTime: { [self] in Timestamp(Int64(loop.now.uptimeNanoseconds) / 1_000_000) },
            random: { [self] in random.next() })
    }

    private func timers(for life: Life) -> Timers {
        Timers(
            now: world.monotonicNanoseconds,
            schedule: { [loop] deadline, work in
                let task = loop.scheduleTask(deadline: .uptimeNanoseconds(UInt64(deadline))) {
                    if !life.isOver { work() }
                }
                return Timers.Timer { task.cancel() }
            })
    }

    // MARK: The network

    private func send(_ request: RaftRequest, _ correlation: CorrelationID, from life: Life, to node: NodeID) {
        travel(Link(from: life.node, to: node)) { [self] in
            guard !life.isOver, let receiver = lives[node], !receiver.isOver else { return }
            receiver.controller?.received(request) { [self] reply in
                guard !receiver.isOver else { return }
                travel(Link(from: node, to: life.node)) {
                    if !life.isOver { life.controller?.answered(correlation, .success(reply)) }
                }
            }
        }
    }

    private func travel(_ link: Link, _ arrive: @escaping @Sendable () -> Void) {
        guard !blocked.contains(link), !chance(lossPercent) else { return }
        let delay = far.map { link.to == $0 ? 500 : 1 } ?? random.number(1...(chance(5) ? 700 : 20))
        loop.scheduleTask(in: .milliseconds(Int64(delay)), arrive)
    }

    // MARK: Topics

    /// Asks a node for another topic.
    func addTopic(_ node: NodeID) {
        guard let life = lives[node], !life.isOver else { return }
        topicCount += 1
        let wanted = CreateTopicsRequest.CreatableTopic(
            name: "topic-\(topicCount)", numPartitions: -1, replicationFactor: -1,
            assignments: [.init(partitionIndex: 0, brokerIDs: [1])])
        life.controller?.submit(CreateTopicsRequest(topics: [wanted])) { [self] result in
            guard case .success(let reply) = result, let created = reply.topics.first else { return }
            guard created.errorCode == .none else {
                return report("node \(node) refuses a topic: \(created.errorCode)")
            }
            let topic = created.topicID
            acknowledged[topic] = life.offset
            if !life.topics.contains(topic) { report("node \(node) acknowledged \(topic) before it heard of it") }
        }
    }

    private func heard(_ delta: MetadataDelta, _ image: MetadataImage, by life: Life) {
        guard !life.isOver else { return }
        let topics = Set(image.topics.all.map(\.id))
        life.topics.subtract(delta.removedTopics.map(\.id))
        life.topics.formUnion(delta.changedTopics)
        if image.topics.partitionCount != topics.count { report("node \(life.node) has half of a change") }
        if life.topics != topics { report("node \(life.node) heard of other topics than there are") }
        if image.offset < life.offset { report("node \(life.node) went back from \(life.offset) to \(image.offset)") }
        life.offset = image.offset
        if let known = history.updateValue(topics, forKey: image.offset), known != topics {
            report("node \(life.node) has other topics at \(image.offset)")
        }
        for (topic, offset) in acknowledged where offset <= image.offset && !topics.contains(topic) {
            report("node \(life.node) has lost \(topic) at \(image.offset), acknowledged at \(offset)")
        }
    }

    private func report(_ what: String) {
        if violation == nil { violation = what }
    }

    /// How the nodes stand.
    var description: String {
        nodes.map { node in
            guard let life = lives[node], let controller = life.controller else { return "\(node) is not there" }
            return "\(node) is \(controller.standing) at \(life.offset)"
        }.joined(separator: ", ")
    }

    // MARK: Time

    /// Lets time pass until `goal` is reached; answers whether it was.
    func run(seconds: Int64, until goal: () -> Bool) -> Bool {
        for _ in 0..<seconds * 10 {
            if goal() { return true }
            loop.advanceTime(by: .milliseconds(100))
        }
        return goal()
    }
}

/// Only what goes first takes no time.
private struct SlowThreads: WorkThreads {
    let begunCount = 0
    let delay: @Sendable (@escaping @Sendable () -> Void) -> Void

    func run(_ work: @escaping @Sendable () -> Void) { delay(work) }
    func runFirst(_ work: @escaping @Sendable () -> Void) { work() }
    func idle() {}
    func stop() {}
}
