import BrokerCommitLog
import BrokerController
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import BrokerWire
import NIOEmbedded
import Synchronization
import Testing

@testable import BrokerConsensus
@testable import BrokerRuntime

struct QuorumTests {
    @Test func `a new cluster begins with its metadata version, once`() throws {
        let simulation = try QuorumSimulation(nodeCount: 1, seed: 1)
        try simulation.start(1)
        #expect(simulation.active == 1)
        let offset = try #require(simulation.lives[1]?.offset)
        simulation.kill(1, cutsPower: true)
        try simulation.start(1)
        // Another life adds the record that its epoch begins with, and nothing else.
        #expect(simulation.lives[1]?.offset == offset + 1)
    }

    @Test func `a cluster whose first leader ended too soon gets its metadata version all the same`() throws {
        let simulation = try QuorumSimulation(nodeCount: 1, seed: 1)
        try simulation.start(1) { log in
            try log.append(LeaderChange(offset: 0, epoch: 1, leaderID: 1, voters: [], grantingVoters: []), now: 0)
            _ = try log.log.flush(now: 0)
        }
        simulation.addTopic(1)
        #expect(simulation.run(seconds: 1) { simulation.acknowledged.count == 1 })
    }

    @Test func `a transaction that a former leader has left open is aborted`() throws {
        let simulation = try QuorumSimulation(nodeCount: 1, seed: 1)
        try simulation.start(1)
        simulation.kill(1, cutsPower: false)
        try simulation.start(1) { log in
            let half = MetadataRecord.topic(.init(name: "half", topicID: id(7)))
            _ = try log.append([.beginTransaction(.init()), half], epoch: 1, metadataVersion: 13, now: 0)
        }
        simulation.addTopic(1)
        #expect(simulation.run(seconds: 1) { simulation.acknowledged.count == 1 })
        #expect(simulation.lives[1]?.topics == Set(simulation.acknowledged.keys))
    }

    @Test func `no other node can hear of new voters that a power cut would take from the leader`() throws {
        let simulation = try QuorumSimulation(nodeCount: 1, seed: 1)
        var log: MetadataLog?
        try simulation.start(1) { log = $0 }
        let quorum = try #require(simulation.lives[1]?.quorum)
        let second = Voter(
            key: ReplicaKey(id: 2, directoryID: id(2)), endpoints: [.init(name: "CONTROLLER", host: "b", port: 1)])
        let end = try quorum.change(to: VoterSet(quorum.voters.voters + [second]))
        #expect(log?.log.recoveryPoint == end)
    }

    @Test func `an owner changes the metadata no faster than a far node copies them`() throws {
        let simulation = try QuorumSimulation(nodeCount: 3, seed: 1)
        for node in simulation.nodes { try simulation.start(node) }
        _ = simulation.run(seconds: 10) { false }
        let leader = try #require(simulation.active.flatMap { simulation.lives[$0] })
        let far = try #require(simulation.lives[leader.node % 3 + 1])
        simulation.far = far.node
        simulation.addTopic(leader.node)
        func changes(_ number: Int, by user: String) -> Bool {
            let isDone = Atomic(false)
            let value = String(repeating: "0", count: 30_000) + "\(number)"
            var context = ControllerRequestContext.broker
            context.client = RequestContext(principal: "User:\(user)", host: "", listener: "", clientID: nil)
            let request = IncrementalAlterConfigsRequest(resources: [
                .init(resourceType: 2, resourceName: "topic-1", configs: [.init(name: "retention.ms", value: value)])
            ])
            leader.controller?.submit(request, for: context) {
                isDone.store((try? $0.get()) != nil, ordering: .relaxed)
            }
            simulation.loop.advanceTime(by: .milliseconds(10))
            return isDone.load(ordering: .relaxed)
        }
        #expect((9...18).contains((1...40).count { changes($0, by: "greedy") }))
        #expect(changes(41, by: "modest"))
        // One that has gone is not waited for.
        simulation.kill(far.node, cutsPower: false)
        _ = simulation.run(seconds: 3) { false }
        #expect((1...40).allSatisfy { changes($0, by: "greedy") })
    }

    @Test func `the last snapshot but one stays, with the records behind it`() throws {
        let simulation = try QuorumSimulation(nodeCount: 1, seed: 1)
        var kept: MetadataLog?
        try simulation.start(1) { kept = $0 }
        _ = simulation.run(seconds: 30) {
            simulation.addTopic(1)
            return false
        }
        let (log, snapshots) = try (#require(kept).log, #require(kept).snapshots.list())
        #expect(snapshots.count == 2)
        #expect(log.logStartOffset == snapshots.first?.offset)
    }

    @Test(arguments: [(nil, 4), (3, 2)] as [(NodeID?, Offset)])
    func `a large change is a transaction only if all nodes can take one`(older: NodeID?, records: Offset) throws {
        let simulation = try QuorumSimulation(nodeCount: 3, seed: 1)
        (simulation.splitsChanges, simulation.older) = (true, older)
        for node in simulation.nodes { try simulation.start(node) }
        _ = simulation.run(seconds: 6) { false }
        for _ in 0..<2 {
            simulation.addTopic(try #require(simulation.active))
            _ = simulation.run(seconds: 3) { false }
        }
        let offsets = simulation.acknowledged.values.sorted()
        #expect(offsets.count == 2 && offsets[1] - offsets[0] == records)
    }

    @Test func `a node that has learned the voters from the log keeps them in its snapshots`() throws {
        let simulation = try QuorumSimulation(nodeCount: 3, seed: 1, unaware: 3)
        for node: NodeID in [1, 2] { try simulation.start(node) }
        #expect(simulation.run(seconds: 30) { simulation.active != nil })
        try simulation.start(3)
        _ = simulation.run(seconds: 20) {
            if let active = simulation.active { simulation.addTopic(active) }
            return false
        }
        #expect(simulation.lives[3]?.controller?.kraftVersion == 1)
        simulation.kill(3, cutsPower: false)
        var voters: VoterSet?
        try simulation.start(3) { log in
            if let newest = try log.snapshots.list().last { voters = try log.snapshots.voters(in: newest) }
        }
        #expect(voters?.ids == [1, 2, 3])
    }

    /// For a minute nodes end, disks fail and messages get lost; then all is well, and work must get done.
    @Test(arguments: 0..<150)
    func `what the quorum acknowledged, every node has for ever, whatever happens`(seed: UInt64) throws {
        let simulation = try QuorumSimulation(nodeCount: 3, seed: seed)
        simulation.splitsChanges = seed >= 100
        for node in simulation.nodes { try simulation.start(node) }
        simulation.lossPercent = simulation.random.number(0...10)
        let troublePercent = simulation.random.number(5...50)
        for _ in 0..<300 {
            let node = simulation.nodes[simulation.random.number(0...2)]
            simulation.addTopic(simulation.chance(80) ? simulation.active ?? node : node)
            if simulation.chance(troublePercent) { try Self.trouble(node, in: simulation) }
            _ = simulation.run(seconds: 1) { simulation.chance(50) }
            #expect(simulation.violation == nil)
            if simulation.violation != nil { return }
        }
        simulation.blocked = []
        simulation.lossPercent = 0
        let count = simulation.acknowledged.count
        let isWell = simulation.run(seconds: 60) {
            for node in simulation.nodes { try? simulation.start(node) }
            // Record by record, one that is behind would copy no faster than topics come.
            if let active = simulation.active, !simulation.splitsChanges || simulation.acknowledged.count <= count + 2 {
                simulation.addTopic(active)
            }
            let newest = simulation.acknowledged.values.max() ?? .max
            return simulation.acknowledged.count > count + 2
                && simulation.nodes.allSatisfy { simulation.lives[$0]?.offset ?? -1 >= newest - 2 }
        }
        #expect(isWell && simulation.violation == nil, "\(simulation.violation ?? simulation.description)")
    }

    private static func trouble(_ node: NodeID, in simulation: QuorumSimulation) throws {
        switch simulation.random.number(0...5) {
        case 0, 1:
            simulation.kill(node, cutsPower: simulation.chance(50))
            // One that is back at once may be asked again for what it has given away.
            if simulation.chance(50) { try simulation.start(node) }
        case 2:
            simulation.disks[node]?.inject(.fail(at: simulation.random.number(1...10), .failed))
        case 3:
            for other in simulation.nodes where other != node {
                simulation.blocked.insert(.init(from: node, to: other))
                if simulation.chance(70) { simulation.blocked.insert(.init(from: other, to: node)) }
            }
        case 4: simulation.blocked = []
        default: for node in simulation.nodes { try simulation.start(node) }
        }
    }
}
