import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import Testing

/// How brokers register, show that they are there, and are missed.
struct BrokerLifeTests {
    private func registration(
        _ broker: NodeID, incarnation: UInt64 = 900, directory: UInt64 = 500, previous: Int64 = -1,
        cluster: String = "own", listeners: [BrokerRegistrationRequest.Listener] = []
    ) -> BrokerRegistrationRequest {
        BrokerRegistrationRequest(
            brokerID: broker, clusterID: cluster, incarnationID: id(incarnation),
            listeners: listeners, rack: nil, logDirs: [id(directory)],
            previousBrokerEpoch: previous)
    }

    private func ask<Command: ControllerCommand>(
        _ command: Command, _ cluster: inout Cluster
    ) throws -> Command.Response {
        try cluster.decide { controller, generator in
            controller.decide(command, for: .broker, using: SeededChance(seed: generator.next()))
        }
    }

    private func beat(
        _ broker: NodeID, epoch: Int64, offset: Int64 = .max, leaves: Bool = false, _ cluster: inout Cluster
    ) throws -> BrokerHeartbeatResponse {
        try ask(
            BrokerHeartbeatRequest(
                brokerID: broker, brokerEpoch: epoch, currentMetadataOffset: offset, wantShutDown: leaves), &cluster)
    }

    @Test func `a broker is let in once it knows of its own registration`() throws {
        var cluster = try Cluster()
        let epoch = try ask(registration(3), &cluster).brokerEpoch
        #expect(cluster.controller.image.brokers[3]?.isFenced == true)
        #expect(try ask(registration(3), &cluster).brokerEpoch == epoch, "the answer was lost")
        let early = try beat(3, epoch: epoch, offset: epoch - 1, &cluster)
        #expect(early.isFenced && !early.isCaughtUp)
        #expect(try !beat(3, epoch: epoch, offset: epoch, &cluster).isFenced)
        #expect(cluster.controller.image.brokers[3]?.isFenced == false)
        #expect(try beat(3, epoch: epoch - 1, &cluster).errorCode == .staleBrokerEpoch)
    }

    @Test func `a broker that has registered before directories were written down tells its own afterwards`() throws {
        var (cluster, old) = (try Cluster(), registration(3))
        old.logDirs = []
        let epoch = try ask(old, &cluster).brokerEpoch
        try cluster.commit([.featureLevel(FeatureLevelRecord(name: "metadata.version", featureLevel: 17))])
        #expect(try ask(registration(3), &cluster).brokerEpoch == epoch)
        #expect(cluster.controller.image.brokers[3]?.onlyDirectory == id(500))
    }

    @Test func `two brokers with one id are told apart by their directories and addresses`() throws {
        var cluster = try Cluster()
        cluster.controller = Controller(
            image: cluster.controller.image,
            settings: {
                var settings = cluster.controller.settings
                settings.clusterID = "own"
                return settings
            }())
        try cluster.add(3, directories: [id(500)])
        #expect(try ask(registration(3, directory: 501), &cluster).errorCode == .duplicateBrokerRegistration)
        let copy = registration(3, directory: 500, listeners: [.init(name: "L", host: "elsewhere", port: 1)])
        #expect(try ask(copy, &cluster).errorCode == .duplicateBrokerRegistration)
        #expect(try ask(registration(3, directory: 500), &cluster).errorCode == .none, "its process has the lock")
        #expect(try ask(registration(4, cluster: "other"), &cluster).errorCode == .inconsistentClusterId)
    }

    @Test func `a broker that is fenced within its session keeps its id against one elsewhere`() throws {
        var cluster = try Cluster()
        try cluster.add(3, directories: [id(500)])
        try cluster.commit(cluster.controller.fence(3))
        let twin = registration(3, directory: 501, listeners: [.init(name: "L", host: "elsewhere", port: 1)])
        cluster.controller.suspects = [3]
        #expect(try ask(twin, &cluster).errorCode == .duplicateBrokerRegistration)
        cluster.controller.suspects = []
        #expect(try ask(twin, &cluster).errorCode == .none)
    }

    @Test func `when a broker goes another one in sync leads, and nobody counts on it`() throws {
        var cluster = try Cluster(brokers: 3)
        _ = try cluster.create(.manual("t", [(0, [1, 2, 3]), (1, [2, 1, 3])]), .manual("alone", [(0, [1])]))
        #expect(try beat(1, epoch: 10, leaves: true, &cluster).shouldShutDown)
        let partitions = try cluster.topic("t").partitions + cluster.topic("alone").partitions
        #expect(partitions.map(\.leader) == [2, 2, 1])
        #expect(partitions.map(\.isr) == [[2, 3], [2, 3], [1]], "alone it stays what it was")
        #expect(partitions.map(\.leaderEpoch) == [1, 0, 0])
    }

    @Test func `who has not stopped in order may lack records, and is in sync no more`() throws {
        for (previous, isr): (Int64, [NodeID]) in [(10, [1, 2]), (-1, [2])] {
            var cluster = try Cluster(brokers: 2)
            _ = try cluster.create(.manual("t", [(0, [1, 2])]), .manual("alone", [(0, [1])]))
            _ = try ask(registration(1, directory: 101, previous: previous), &cluster)
            let partitions = try cluster.topic("t").partitions + cluster.topic("alone").partitions
            #expect(partitions[0].isr == isr && partitions[0].leader == isr[0])
            #expect(partitions[1].leader == 1 && partitions[1].leaderEpoch == (previous == 10 ? 0 : 1))
        }
    }

    @Test func `a silent broker counts as gone, but not for a time in which nobody listened`() {
        var sessions = BrokerSessions([1, 2], timeoutMilliseconds: 800, at: 0)
        func pass(_ times: ClosedRange<Int64>) -> [NodeID] {
            times.filter { $0 % 100 == 0 }.flatMap { sessions.silent(at: $0) }
        }
        #expect(pass(0...800) == [])
        sessions.heard(from: 2, at: 800)
        #expect(pass(900...1000) == [1])
        #expect(sessions.silent(at: 60_000) == [], "the controller was stopped")
        #expect(pass(60_100...61_000) == [2])
        #expect(sessions.nextDeadline == nil)
    }
}
