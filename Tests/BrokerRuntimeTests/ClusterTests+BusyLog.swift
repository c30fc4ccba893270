import BrokerCommitLog
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import BrokerWire
import NIOCore
import Testing

@testable import BrokerRuntime

/// A cluster in which one replica of the topic `t`, on brokers 1 and 2, stands in a write of megabytes.
private struct BusyLog {
    let brokers: [Broker]
    let busy: Broker
    let storage: HeldStorage
    let client: TestClient
    private let log: PartitionLog

    init(on held: NodeID) async throws {
        let cluster = try await TestCluster()
        brokers = try await cluster.start()
        (storage, busy) = (try #require(cluster.storages[held]), brokers[Int(held) - 1])
        client = try await TestClient(brokers[2])
        try await brokers.create("t", on: [1, 2], configs: [("max.message.bytes", "9000000")])
        storage.hold("t-0/000", [.write])
        var batch = RecordBatchBuilder()
        batch.append(timestamp: 1, key: nil, value: ByteBuffer(repeating: 7, count: 5 << 20))
        try await TestClient(brokers[0]).send(TestClient.produceRequest(batch.build(), "t", acks: 1), version: 12)
        while storage.heldCount == 0 { await Task.yield() }
        log = try #require(busy.partitions.all.first).log
    }

    /// Returns when the busy broker knows that much of the partition. Only a log that is closed gets its piece written meanwhile.
    func until(_ holds: (PartitionImage?) -> Bool) async {
        while !holds(busy.metadata.image.topics["t"]?.partitions.first), !Task.isCancelled {
            if log.isClosed { storage.release(holdsNext: true) }
            await Task.yield()
        }
    }

    func move(to replicas: [NodeID]) async throws {
        let wanted = AlterPartitionReassignmentsRequest.ReassignablePartition(partitionIndex: 0, replicas: replicas)
        _ = try await client.call(
            AlterPartitionReassignmentsRequest(topics: [.init(name: "t", partitions: [wanted])]), version: 1)
        await until { $0?.replicas == replicas }
    }
}

extension ClusterTests {
    @Test func `a follower that is elected while it writes megabytes serves when they are written`() async throws {
        let log = try await BusyLog(on: 2)
        try await log.move(to: [2])
        let (producer, batch) = (try await TestClient(log.busy), producerBatch(1).build())
        let call = try await producer.send(TestClient.produceRequest(batch, "t", acks: 1), version: 12)
        guard case .elsewhere(_, let lane, _) = try log.busy.partitions.place(of: "t", 0) else {
            Issue.record("A network thread would wait.")
            return log.storage.release()
        }
        while !lane.isInUse, !Task.isCancelled { await Task.yield() }
        log.storage.release()
        let answer = try await producer.receive(ProduceResponse.self, version: 12, id: call)
        #expect(answer.responses.first?.partitionResponses.first?.errorCode == ErrorCode.none)
        for broker in log.brokers { await broker.stop() }
    }

    @Test(arguments: [1, 2] as [NodeID])
    func `a log that is being given megabytes is moved, deleted and made anew, and nobody waits`(held: NodeID)
        async throws
    {
        let log = try await BusyLog(on: held)
        try await log.move(to: [1])
        _ = try await log.client.call(DeleteTopicsRequest(topics: [.init(name: "t")], timeoutMs: 10_000), version: 6)
        await log.until { $0 == nil }
        try await [log.brokers[2]].create("t", on: [held])
        await log.until { $0 != nil }
        log.storage.release()
        let producer = try await TestClient(log.busy)
        #expect(try await producer.produce(producerBatch(1).build(), to: "t").errorCode == .none)
        #expect(try await producer.fetch("t", offset: 0).values.count == 1)
        for broker in log.brokers { await broker.stop() }
    }

    @Test(arguments: [1, 2] as [NodeID])
    func `a replica that goes and comes back during one write is copied anew`(held: NodeID) async throws {
        let log = try await BusyLog(on: held)
        let other = 3 - held
        if held == 1 {
            try await log.move(to: [2, 1])
            _ = try await log.client.call(ElectLeadersRequest(topicPartitions: nil), version: 2)
            await log.until { $0?.leader == 2 }
        }
        try await log.move(to: [other])
        try await log.move(to: [other, held])
        log.storage.release()
        await log.until { $0?.isr.count == 2 }
        let leader = try await TestClient(log.brokers[Int(other) - 1])
        let offset = try await leader.produce(producerBatch(1).build(), to: "t").baseOffset
        try await log.move(to: [held])
        #expect(try await TestClient(log.busy).fetch("t", offset: offset).values.count == 1)
        for broker in log.brokers { await broker.stop() }
    }
}
