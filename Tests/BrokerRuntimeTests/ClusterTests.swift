import BrokerCommitLog
import BrokerConsensus
import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import BrokerWire
import BrokerWorld
import MemoryStorage
import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import BrokerRuntime

/// Three nodes of one cluster in this process, over real sockets.
struct TestCluster {
    let nodes: [NodeID] = [1, 2, 3]
    let storages: [NodeID: HeldStorage]
    private let voters: [NodeID: String]

    init() async throws {
        var voters: [NodeID: String] = [:]
        var storages: [NodeID: HeldStorage] = [:]
        var random = SeededChance(seed: 1)
        for node in nodes {
            voters[node] = "127.0.0.1:\(await FreePort.next())"
            let storage = HeldStorage()
            _ = try LogDirectoryFormat.write(
                storage, clusterID: "cluster", nodeID: node, voters: .configured, generator: &random, now: 0)
            storages[node] = storage
        }
        (self.voters, self.storages) = (voters, storages)
    }

    func start(_ node: NodeID) async throws -> Broker {
        try await TestBroker(storage: storages[node] ?? HeldStorage()).start(
            Self.timing.merging([
                "node.id": "\(node)", "listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://\(voters[node] ?? "")",
                "controller.quorum.voters": nodes.map { "\($0)@\(voters[$0] ?? "")" }.joined(separator: ","),
            ]) { $1 })
    }

    /// Nodes that end here say so: nobody needs to be missed sooner than usual.
    static let timing = ["controller.quorum.election.timeout.ms": "200", "broker.heartbeat.interval.ms": "500"]

    /// Starts a broker that has no controller, and knows only where there are some.
    func startBroker(_ node: NodeID, on storage: HeldStorage = .init(), world: World = .system) async throws -> Broker {
        var random = SeededChance(seed: UInt64(node))
        _ = try LogDirectoryFormat.write(
            storage, clusterID: "cluster", nodeID: node, voters: .unknown, generator: &random, now: 0)
        return try await TestBroker(storage: storage).start(
            Self.timing.merging([
                "node.id": "\(node)", "process.roles": "broker",
                "controller.quorum.bootstrap.servers": nodes.compactMap { voters[$0] }.joined(separator: ","),
            ]) { $1 }, world: world)
    }

    /// Starts all of them; none can without another.
    func start() async throws -> [Broker] {
        try await withThrowingTaskGroup(of: Broker.self) { group in
            for node in nodes { group.addTask { try await start(node) } }
            var brokers: [Broker] = []
            for try await broker in group { brokers.append(broker) }
            return brokers.sorted { $0.nodeID < $1.nodeID }
        }
    }
}

extension [Broker] {
    /// Makes a topic of one partition, and returns when all know of it: as in Kafka, the controller answers before they do.
    func create(_ topic: String, on replicas: [NodeID], configs: [(String, String)] = []) async throws {
        try await until { image in replicas.allSatisfy(image.liveBrokers.map(\.id).contains) }
        let wanted = CreateTopicsRequest.CreatableTopic(
            name: topic, numPartitions: -1, replicationFactor: -1,
            assignments: [.init(partitionIndex: 0, brokerIDs: replicas)],
            configs: configs.map { .init(name: $0.0, value: $0.1) })
        let response = try await TestClient(self[0]).call(CreateTopicsRequest(topics: [wanted]), version: 7)
        let made = try #require(response.topics.first)
        try #require(made.errorCode == .none)
        try await until { $0.topics[made.topicID] != nil }
    }

    /// Returns when that holds for the metadata of each, and each has done what follows from it.
    func until(_ holds: (MetadataImage) -> Bool) async throws {
        for broker in self {
            while !holds(broker.metadata.image) {
                try Task.checkCancellation()
                await Task.yield()
            }
            // The controller's thread shows an image before it tells the partitions.
            await withCheckedContinuation { done in broker.controller.describeQuorum { _ in done.resume() } }
        }
    }
}

/// One after the other: nodes that get no processor for too long are taken for dead by the others.
@Suite(.serialized, .timeLimit(.minutes(2)))
struct ClusterTests {
    @Test func `three nodes are one cluster, whichever of them is asked`() async throws {
        let brokers = try await TestCluster().start()
        #expect(brokers.filter { $0.controller.standing == .active }.count == 1)
        for broker in brokers {
            try await TestClient(broker).create("by-\(broker.nodeID)", partitions: 6)
        }
        for broker in brokers {
            while broker.metadata.image.topics.names.count < 3 { await Task.yield() }
            #expect(broker.metadata.image.liveBrokers.map(\.id) == [1, 2, 3])
            let leaders = broker.metadata.image.topics["by-1"]?.partitions.map(\.leader) ?? []
            #expect(Set(leaders) == [1, 2, 3])
        }
        for broker in brokers { await broker.stop() }
    }

    @Test func `an envelope tells by which listener its client came`() throws {
        let client = RequestContext(principal: "User:alice", host: "192.0.2.7", listener: "OUTSIDE", clientID: nil)
        let envelope = try EnvelopeRequest(DeleteTopicsRequest(topicNames: ["t"]), version: 5, client: client)
        var body = envelope.requestData
        guard case .supported(_, let header) = try RequestPreamble.decode(consuming: &body) else {
            Issue.record("There is no request in it.")
            return
        }
        let found = try envelope.client(of: header, listener: "CONTROLLER")
        #expect([found.principal, found.host, found.listener] == ["User:alice", "192.0.2.7", "OUTSIDE"])
    }

    @Test func `an envelope that comes after its repeat is not decided`() async throws {
        let broker = try await start(1, at: [1: await FreePort.next()])
        let client = RequestContext(principal: "User:alice", host: "192.0.2.7", listener: "OUTSIDE", clientID: nil)
        var envelope = try EnvelopeRequest(DeleteTopicsRequest(topicNames: ["t"]), version: 5, client: client)
        let connection = try await OutboundConnection.open(
            host: "127.0.0.1", port: broker.controllerListener?.port ?? 0,
            configuration: .init(clientID: "test", softwareName: "test", softwareVersion: "1"))
        for (lostCount, code) in [(1, .none), (0, .notController)] as [(Int64, ErrorCode)] {
            (envelope.senderID, envelope.lostCount) = (7, lostCount)
            let answer = try await connection.send(envelope)
            #expect(answer.errorCode == code)
        }
        await broker.stop()
    }

    /// A node of a quorum whose voters are in the log; node 1 is its first.
    private func start(
        _ node: NodeID, at ports: [NodeID: Int], roles: String = "broker,controller", joins: Bool = true
    ) async throws -> Broker {
        let storage = MemoryStorageBackend()
        var random = SeededChance(seed: UInt64(node))
        let listener = Endpoint(name: "CONTROLLER", host: "127.0.0.1", port: ports[node] ?? 0)
        _ = try LogDirectoryFormat.write(
            storage, clusterID: "cluster", nodeID: node, voters: node == 1 ? .standalone(listener) : .unknown,
            generator: &random, now: 0)
        let clients = roles.contains("broker") ? "PLAINTEXT://127.0.0.1:0," : ""
        return try await TestBroker(storage: storage).start(
            TestCluster.timing.merging([
                "node.id": "\(node)", "listeners": "\(clients)\(listener)", "process.roles": roles,
                "controller.quorum.bootstrap.servers": "127.0.0.1:\(ports[1] ?? 0)",
                "controller.quorum.auto.join.enable": "\(joins)",
            ]) { $1 })
    }

    @Test func `nobody becomes a voter who cannot be reached, and no stranger is looked for`() async throws {
        let ports: [NodeID: Int] = [1: await FreePort.next(), 2: await FreePort.next()]
        let (first, second) = (try await start(1, at: ports), try await start(2, at: ports, joins: false))
        func refusal(of node: NodeID = 2, port: Int?) async -> String {
            let newcomer = AddRaftVoterRequest(
                clusterID: "cluster", voterID: node,
                voterDirectoryID: first.metadata.image.brokers[2]?.onlyDirectory ?? .zero,
                listeners: [.init(name: "CONTROLLER", host: "127.0.0.1", port: UInt16(port ?? 0))])
            do { _ = try await first.controller.submit(newcomer) } catch { return "\(error)" }
            return ""
        }
        #expect(await refusal(of: 3, port: FreePort.next()).contains("does not follow"))
        #expect(await refusal(port: FreePort.next()).contains("does not answer"))
        #expect(await refusal(port: ports[1]).contains("does not answer"), "another node answers there")
        #expect(await refusal(port: ports[2]) == "")
        for broker in [second, first] { await broker.stop() }
    }

    @Test func `what was decided stays when the node of the active controller goes`() async throws {
        let cluster = try await TestCluster()
        var brokers = try await cluster.start()
        let active = try #require(brokers.firstIndex { $0.controller.standing == .active })
        try await TestClient(brokers[active]).create("before")
        let gone = brokers.remove(at: active)
        await gone.stop()
        try await TestClient(brokers[0]).create("after", partitions: 2)
        // A broker that has forwarded a change hears of it with the metadata.
        while brokers[0].metadata.image.topics["after"] == nil { await Task.yield() }
        #expect(brokers[0].metadata.image.topics.names.sorted() == ["after", "before"])
        while brokers.contains(where: { $0.metadata.image.liveBrokers.count != 2 }) { await Task.yield() }

        let back = try await cluster.start(gone.nodeID)
        #expect(back.metadata.image.topics.names.sorted() == ["after", "before"])
        for broker in brokers + [back] { await broker.stop() }
    }

    @Test func `a broker without a controller joins, and is missed when it ends`() async throws {
        let cluster = try await TestCluster()
        var brokers = try await cluster.start()
        let joined = try await cluster.startBroker(4)
        brokers.append(joined)
        try await TestClient(joined).create("t", partitions: 4)
        while joined.metadata.image.topics["t"] == nil { await Task.yield() }
        #expect(Set(joined.metadata.image.topics["t"]?.partitions.map(\.leader) ?? []) == [1, 2, 3, 4])
        for broker in brokers { while broker.metadata.image.liveBrokers.count < 4 { await Task.yield() } }
        await joined.stop()
        brokers.removeLast()
        for broker in brokers { while broker.metadata.image.liveBrokers.count > 3 { await Task.yield() } }
        for broker in brokers { await broker.stop() }
    }

    @Test func `a broker gives way for a long flush only once a call of its disk has lasted ten seconds`() async throws
    {
        let (cluster, storage, clock) = (try await TestCluster(), HeldStorage(), TestWorld())
        let others = try await cluster.start()
        let broker = try await cluster.startBroker(4, on: storage, world: clock.world)
        try await (others + [broker]).create("t", on: [4, 1], configs: [("flush.messages", "2")])
        let partition = try broker.partitions.leading("t", 0)
        storage.hold("t-0/000")
        // Two segments, so that their flush is several calls.
        _ = try partition.append(producerBatch(1).build(), from: .client)
        try partition.log.roll(now: 0)
        _ = try partition.append(producerBatch(1).build(), from: .client)
        for (milliseconds, expected) in [(9000, false), (9000, false), (10_000, true)] as [(Int64, Bool)] {
            while storage.heldCount == 0, !Task.isCancelled { await Task.yield() }
            clock.advance(milliseconds)
            #expect(broker.partitions.holdsUpOthers == expected)
            storage.release(holdsNext: !expected)
        }
        for broker in [broker] + others { await broker.stop() }
    }

    @Test func `what all in sync have acknowledged is there when the leader's node is gone`() async throws {
        let cluster = try await TestCluster()
        var brokers = try await cluster.start()
        try await brokers.create("t", on: [2, 3, 1])
        func leader() -> Broker? {
            brokers.first { $0.metadata.image.topics["t"]?.partitions.first?.leader == $0.nodeID }
        }
        var client = try await TestClient(try #require(leader()))
        for number in 0..<20 {
            #expect(try await client.produce(producerBatch(3).build(), to: "t").baseOffset == Int64(number) * 3)
        }
        for broker in brokers {
            let replica = broker.partitions.all.first { $0.topic.topic == "t" }
            #expect(replica?.log.logEndOffset == 60, "every replica in sync has it")
        }

        let gone = try #require(brokers.firstIndex { $0.nodeID == 2 })
        let former = brokers.remove(at: gone)
        await former.stop()
        // Where it had the active controller, too, another one is elected first.
        while brokers.contains(where: { $0.metadata.image.topics["t"]?.partitions.first?.leader == 2 }) {
            await Task.yield()
        }
        client = try await TestClient(try #require(leader()))
        let answer = try await client.produce(producerBatch(1).build(), to: "t")
        #expect(answer.errorCode == .none && answer.baseOffset == 60, "\(answer)")
        #expect(try await client.fetch("t", offset: 0).values.count == 61)

        brokers.append(try await cluster.start(2))
        while brokers[0].metadata.image.topics["t"]?.partitions.first?.isr.count != 3 { await Task.yield() }
        for broker in brokers { await broker.stop() }
    }

    @Test func `a partition that moves takes its records along, and leaves nothing behind`() async throws {
        let brokers = try await TestCluster().start()
        let client = try await TestClient(brokers[0])
        try await brokers.create("t", on: [1])
        func partition(_ broker: Broker) -> PartitionImage? { broker.metadata.image.topics["t"]?.partitions.first }
        for _ in 0..<20 { #expect(try await client.produce(producerBatch(3).build(), to: "t").errorCode == .none) }

        for target: [NodeID] in [[2, 3], [3, 1], [1]] {
            let answer = try await client.call(
                AlterPartitionReassignmentsRequest(topics: [
                    .init(name: "t", partitions: [.init(partitionIndex: 0, replicas: target)])
                ]), version: 1)
            #expect(answer.responses.first?.partitions.first?.errorCode == ErrorCode.none)
            try await brokers.until { $0.topics["t"]?.partitions.first?.replicas == target }
            let leader = try #require(brokers.first { $0.nodeID == target[0] })
            while partition(leader)?.leader != target[0] { await Task.yield() }
            #expect(try await TestClient(leader).fetch("t", offset: 0).values.count == 60)
            for broker in brokers where !target.contains(broker.nodeID) {
                let name = TopicPartition(topic: "t", partition: 0)
                while broker.parts.data.storages.main.logStarts[name] != nil { await Task.yield() }
            }
        }
        for broker in brokers { await broker.stop() }
    }
    @Test func `a single node grows to a cluster that lives without it`() async throws {
        var ports: [NodeID: Int] = [:]
        for node: NodeID in [1, 2, 3] { ports[node] = await FreePort.next() }
        let first = try await start(1, at: ports)
        try await TestClient(first).create("before")
        let others = [try await start(2, at: ports), try await start(3, at: ports, roles: "controller")]
        func voters(_ broker: Broker) async -> [Int32] {
            await withCheckedContinuation { continuation in
                broker.controller.describeQuorum { continuation.resume(returning: $0.voters.ids) }
            }
        }
        for broker in others { while await voters(broker) != [1, 2, 3] { await Task.yield() } }
        await first.stop()
        try await TestClient(others[0]).create("after")
        for broker in others { while broker.metadata.image.topics["after"] == nil { await Task.yield() } }
        #expect(others[1].listeners.isEmpty && others[1].metadata.image.liveBrokers.map(\.id) == [2])
        for broker in others { await broker.stop() }
    }
    @Test func `a partition moves no faster than its throttle lets it`() async throws {
        let brokers = try await TestCluster().start()
        let client = try await TestClient(brokers[0])
        let configs = ["leader", "follower"].map { ("\($0).replication.throttled.replicas", "*") }
        try await brokers.create("t", on: [1], configs: configs)
        let rates: [(String, String?)] = ["leader", "follower"].map { ("\($0).replication.throttled.rate", "1000000") }
        _ = try await client.alter(.broker, "", rates)
        func partition() -> PartitionImage? { brokers[1].metadata.image.topics["t"]?.partitions.first }
        var batch = RecordBatchBuilder()
        batch.append(timestamp: 1, key: nil, value: ByteBuffer(repeating: 7, count: 500_000))
        for _ in 0..<6 { #expect(try await client.produce(batch.build(), to: "t").errorCode == .none) }
        let begun = ContinuousClock.now
        _ = try await client.call(
            AlterPartitionReassignmentsRequest(topics: [
                .init(name: "t", partitions: [.init(partitionIndex: 0, replicas: [2])])
            ]), version: 1)
        while partition()?.replicas != [2] { await Task.yield() }
        // 3 MB at 1 MB a second, the first of which may come at once.
        #expect(begun.duration(to: .now) > .milliseconds(900))
        for broker in brokers { await broker.stop() }
    }
}
