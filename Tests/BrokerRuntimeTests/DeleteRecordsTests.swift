import BrokerTestKit
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import NIOCore
import Testing

@testable import BrokerRuntime

/// What becomes of records that somebody deletes.
@Suite(.timeLimit(.minutes(2)))
struct DeleteRecordsTests {
    private let storage = WatchedStorage()
    private var brokers: TestBroker { TestBroker(storage: storage) }
    private static let checkpoint = "log-start-offset-checkpoint"

    @Test func `what is told to be deleted is noted on the disk, and nothing else is`() async throws {
        let broker = try await brokers.start()
        let client = try await TestClient(broker)
        try await client.create("t")
        _ = try await client.produce(producerBatch(4).build(), to: "t")
        func notes() -> Int { storage.replaced.count { $0 == Self.checkpoint } }
        let before = notes()
        #expect(try await client.call(DeleteRecordsRequest(topics: [], timeoutMs: 1000), version: 2).topics.isEmpty)
        #expect(try await client.deleteRecords("t", before: 5).errorCode == .offsetOutOfRange)
        #expect(try await client.deleteRecords("x", before: 1).errorCode == .unknownTopicOrPartition)
        #expect(notes() == before)
        #expect(try await client.deleteRecords("t", before: 3).lowWatermark == 3)
        #expect(notes() == before + 1)
        await broker.stop()
    }

    @Test func `what could not be noted on the disk is not told to be deleted`() async throws {
        let broker = try await brokers.start()
        let client = try await TestClient(broker)
        try await client.create("t")
        _ = try await client.produce(producerBatch(4).build(), to: "t")
        storage.refuse([Self.checkpoint])
        for _ in 0..<2 {
            let refused = try await client.deleteRecords("t", before: 3)
            #expect(refused.errorCode == .kafkaStorageError && refused.lowWatermark == -1)
        }
        storage.refuse([])
        let deleted = try await client.deleteRecords("t", before: 3)
        #expect(deleted.errorCode == .none && deleted.lowWatermark == 3)
        await broker.stop()
    }

    @Test func `a deletion does not wait for the checkpoints that have a line for every log`() async throws {
        let broker = try await brokers.start()
        let client = try await TestClient(broker)
        try await client.create("t")
        _ = try await client.produce(producerBatch(4).build(), to: "t")
        storage.refuse(["recovery-point-offset-checkpoint", "replication-offset-checkpoint"])
        #expect(try await client.deleteRecords("t", before: 3).lowWatermark == 3)
        storage.refuse([])
        await broker.stop()
    }

    @Test func `a former leader has noted on its disk what the next one tells to be deleted`() async throws {
        let cluster = try await TestCluster()
        async let starting = cluster.start(2)
        let brokers = try await [cluster.start(1), starting]
        let (client, disk) = (try await TestClient(brokers[0]), try #require(cluster.storages[1]))
        try await brokers.create("t", on: [1, 2])
        _ = try await client.produce(producerBatch(4).build(), to: "t", acks: -1)
        // As far as a request comes that loses its leader.
        _ = try brokers[0].partitions.leading("t", 0).deleteRecords(before: 3)
        let move = AlterPartitionReassignmentsRequest(topics: [.init(name: "t", partitions: [.init(replicas: [2, 1])])])
        _ = try await client.call(move, version: 1)
        _ = try await client.call(ElectLeadersRequest(topicPartitions: nil), version: 2)
        let next = try await TestClient(brokers[1])
        while try await next.deleteRecords("t", before: 3).errorCode != .none { try Task.checkCancellation() }
        #expect(try disk.file(Self.checkpoint).size() == "0\n1\nt 0 3\n".utf8.count)
        for broker in brokers { await broker.stop() }
    }

    @Test func `internal topics keep their records`() async throws {
        let broker = try await brokers.start()
        let client = try await TestClient(broker)
        try await client.create(TopicName.consumerOffsets, configs: [("cleanup.policy", "delete")])
        #expect(
            try await client.deleteRecords(TopicName.consumerOffsets, before: 0).errorCode == .invalidTopicException)
        await broker.stop()
    }

    @Test(arguments: ["", "delete"])
    func `segments below the log's start go, whatever else stays`(policy: String) async throws {
        let broker = try await brokers.start()
        let client = try await TestClient(broker)
        try await client.create(
            "t", configs: [("cleanup.policy", policy), ("segment.bytes", "1048576"), ("retention.ms", "-1")])
        var builder = RecordBatchBuilder()
        builder.append(timestamp: 1000, key: nil, value: ByteBuffer(repeating: 7, count: 600_000))
        let batch = builder.build()
        for _ in 0..<4 { _ = try await client.produce(batch, to: "t") }
        #expect(try await client.deleteRecords("t", before: 3).lowWatermark == 3)
        await broker.applyRetention()
        #expect(try await client.sizes() == ["t": [Int64(batch.readableBytes)]])
        await broker.stop()
    }
}
