import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerTestKit
import BrokerWire
import BrokerWorld
import Dispatch
import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import BrokerRuntime

/// What a broker does when its network threads wait for a disk.
@Suite(.timeLimit(.minutes(5))) struct SlowDiskTests {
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
        #expect((1...11).contains(try await count()))
        await broker.stop()
    }

    @Test func `no records are taken while any network thread stands still`() async throws {
        let brokers = try await TestCluster().start()
        let (partitions, handover) = (brokers[0].partitions, Handover())
        let loops = MultiThreadedEventLoopGroup(numberOfThreads: 2)
        func wait(untilItHolds holds: Bool, at time: () -> Int64) async {
            while handover.holds(time(), {}) != holds, !Task.isCancelled {
                await partitions.timers.pause(milliseconds: 50)
            }
        }
        handover.watch(partitions, on: loops)
        await wait(untilItHolds: true) { .max - 1 }
        let disk = DispatchSemaphore(value: 0)
        Array(loops.makeIterator())[1].execute { disk.wait() }
        await wait(untilItHolds: true, at: partitions.timers.now)
        disk.signal()
        await wait(untilItHolds: false, at: partitions.timers.now)
        await handover.run(partitions, on: loops) {}
        for broker in brokers { await broker.stop() }
        try await loops.shutdownGracefully()
    }
}
