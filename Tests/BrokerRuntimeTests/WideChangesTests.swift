import BrokerCommitLog
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import BrokerTesting
import BrokerWire
import BrokerWorld
import Dispatch
import NIOCore
import Synchronization
import Testing

@testable import BrokerRuntime

/// Changes of very many topics or partitions at once.
@Suite(.timeLimit(.minutes(5)))
struct WideChangesTests {
    /// Everything goes to one partition. With the second, the 301st is made only when the test lets it.
    private struct Tardy: ExplainablePartitioner, Plugin {
        static let name = "tardy"
        static let summary = "Takes long to make."
        struct Configuration: PluginConfiguration {
            var lane = 0
            static let schema = PluginSchema<Self> { ConfigKey("lane", \.lane, "The partition.", in: 0...1) }
        }
        static let gate = DispatchSemaphore(value: 0)
        static let made = Mutex((count: 0, waitedInVain: false))

        let lane: PartitionIndex
        init(_ configuration: Configuration) {
            lane = PartitionIndex(configuration.lane)
            guard lane == 1, Self.made.withLock({ exchange(&$0.count, with: $0.count + 1) }) == 300 else { return }
            if Self.gate.wait(timeout: .now() + 60) == .timedOut { Self.made.withLock { $0.waitedInVain = true } }
        }
        func partition(for record: PartitionerContext) -> PartitionIndex { lane }
        func explain(_ record: PartitionerContext) -> PartitionRoute { PartitionRoute(lane, because: "it is the lane") }
    }

    @Test func `the controller goes on while new configs reach very many topics, and they reach them all`() async throws
    {
        let broker = try await TestBroker(plugins: [Use(Tardy.self)]).start()
        let client = try await TestClient(broker)
        let names = (0..<600).map { "t\($0)" }
        let configs = [("partitioner", "tardy"), ("partitioner.mode", "reject")]
        let topics = names.map { name in
            CreateTopicsRequest.CreatableTopic(
                name: name, numPartitions: 2, replicationFactor: 1,
                configs: configs.map { .init(name: $0.0, value: $0.1) })
        }
        _ = try await client.call(CreateTopicsRequest(topics: topics), version: 7)
        for name in names { #expect(try await client.produce(producerBatch(1).build(), to: name).errorCode == .none) }

        #expect(try await client.alter(.broker, "", [("partitioner.tardy.lane", "1")]).code == .none)
        try await client.create("another")
        #expect(!Tardy.made.withLock { $0.waitedInVain })
        Tardy.gate.signal()
        for name in names {
            while try await client.produce(producerBatch(1).build(), to: name).errorCode != .invalidRecord {}
        }
        await broker.stop()
    }

    @Test func `a follower's session grows by a part at a time, and no topic waits for another`() async throws {
        let broker = try await TestBroker().start()
        try await TestClient(broker).create("t")
        let partition = try broker.partitions.leading("t", 0)
        let keys = (0..<7_000).map { ReplicaManager.Key(topic: id(1), partition: $0) }
        let (known, small) = (keys.prefix(100), (2...50).map { ReplicaManager.Key(topic: id($0), partition: 0) })
        var state = ReplicaFetcher.State()
        for key in keys + small { state.partitions[key] = partition }
        state.stirred = Set(state.partitions.keys)

        // A leader that keeps no session would never hear of the rest.
        var sessionless = state
        #expect(sessionless.takeStirred().count == 7_049)

        state.session.epoch = 1
        let end = Partition.FollowedEnd(log: .unknown, leaderEpoch: 0, logStartOffset: 0)
        for key in known { state.session.told[key] = end }
        var taken = state.takeStirred()
        #expect(taken.isSuperset(of: known) && taken.isSuperset(of: small) && taken.count < 2_200)
        for _ in 0..<3 { taken.formUnion(state.takeStirred()) }
        #expect(taken.count == 7_049 && state.stirred.isEmpty)
        await broker.stop()
    }
}
