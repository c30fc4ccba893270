import BrokerTestKit
import BrokerModel
import BrokerPrimitives
import BrokerWire
import NIOCore
import Testing

@testable import BrokerRuntime

/// A whole broker in this process, asked over a socket.
@Suite(.timeLimit(.minutes(2)))
struct BrokerTests {
    private let brokers = TestBroker()

    @Test func `an ephemeral broker starts on a free port and takes and gives records`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        #expect(broker.listeners.map(\.name) == ["PLAINTEXT"] && broker.listeners[0].port > 0)
        let client = try await TestClient(broker)
        try await client.create("t")
        let produced = try await client.produce(producerBatch(3).build(), to: "t")
        #expect(produced.errorCode == .none && produced.baseOffset == 0 && produced.logStartOffset == 0)
        #expect(try await client.produce(producerBatch(2).build(.lz4), to: "t").baseOffset == 3)
        let fetched = try await client.fetch("t", offset: 0)
        #expect(fetched.errorCode == .none && fetched.highWatermark == 5 && fetched.lastStableOffset == 5)
        #expect(try fetched.values == ["value 0", "value 1", "value 2", "value 0", "value 1"])
        await broker.stop()
        #expect(await client.ends())
    }

    @Test func `what was acknowledged is there after a restart`() async throws {
        var broker = try await brokers.start()
        let cluster = broker.clusterID
        var client = try await TestClient(broker)
        try await client.create("kept", configs: [("retention.ms", "-1")])
        for _ in 0..<3 { _ = try await client.produce(producerBatch(4).build(.gzip), to: "kept") }
        let before = try await client.fetch("kept", offset: 0)
        await broker.stop()

        broker = try await brokers.start()
        #expect(broker.clusterID == cluster)
        client = try await TestClient(broker)
        let after = try await client.fetch("kept", offset: 0)
        #expect(after.highWatermark == 12)
        #expect(after.records?.buffer == before.records?.buffer, "the bytes are the same, not just the records")
        #expect(try await client.produce(producerBatch(1).build(), to: "kept").baseOffset == 12)
        let described = try await client.call(
            DescribeConfigsRequest(resources: [
                .init(resourceType: 2, resourceName: "kept", configurationKeys: ["retention.ms"])
            ]), version: 4)
        #expect(described.results.first?.configs.first?.value == "-1")
        await broker.stop()
    }

    @Test func `stopping takes less than a second, with a fetch that waits, and answers it`() async throws {
        var shortest = Duration.seconds(60)
        // The machine may be busy with other tests; the broker's own share is in the shortest of a few.
        for _ in 0..<4 where shortest >= .seconds(1) {
            let broker = try await brokers.start(isEphemeral: true)
            let client = try await TestClient(broker)
            try await client.create("t")
            let waiting = try await client.send(TestClient.fetchRequest("t", offset: 0, maxWait: 60_000), version: 12)
            while broker.parts.clients.parked.count == 0 { await Task.yield() }
            let duration = await ContinuousClock().measure { await broker.stop() }
            shortest = min(shortest, duration)
            let response = try await client.receive(FetchResponse.self, version: 12, id: waiting)
            #expect(response.responses.first?.partitions.first?.errorCode == ErrorCode.none)
            #expect(await client.ends())
            await broker.stop()
        }
        #expect(shortest < .seconds(1))
    }

    @Test func `a waiting fetch is answered by the append that it waits for`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let (reader, writer) = (try await TestClient(broker), try await TestClient(broker))
        try await writer.create("t")
        let first = producerBatch(1).build()
        let wanted = Int32(first.readableBytes * 2)
        let id = try await reader.send(
            TestClient.fetchRequest("t", offset: 0, maxWait: 60_000, minBytes: wanted), version: 12)
        _ = try await writer.produce(first, to: "t")
        _ = try await writer.produce(first, to: "t")
        let response = try await reader.receive(FetchResponse.self, version: 12, id: id)
        #expect(try response.responses.first?.partitions.first?.values == ["value 0", "value 0"])
        await broker.stop()
    }

    @Test func `requests sent ahead are answered in order`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("t")
        // acks=0 wants no answer, and its records are there for the fetch behind it.
        try await client.send(TestClient.produceRequest(producerBatch(2).build(), "t", acks: 0), version: 12)
        let produce = try await client.send(
            TestClient.produceRequest(producerBatch(1).build(), "t", acks: 1), version: 12)
        let fetch = try await client.send(TestClient.fetchRequest("t", offset: 0), version: 12)
        let versions = try await client.send(ApiVersionsRequest(), version: 0)
        let produced = try await client.receive(ProduceResponse.self, version: 12, id: produce)
        #expect(produced.responses.first?.partitionResponses.first?.baseOffset == 2)
        let fetched = try await client.receive(FetchResponse.self, version: 12, id: fetch)
        #expect(try fetched.responses.first?.partitions.first?.values == ["value 0", "value 1", "value 0"])
        #expect(try await client.receive(ApiVersionsResponse.self, version: 0, id: versions).errorCode == .none)
        await broker.stop()
    }

    @Test func `refusals carry Kafka's codes`() async throws {
        let broker = try await brokers.start(["auto.create.topics.enable": "false"], isEphemeral: true)
        let client = try await TestClient(broker)
        let good = producerBatch(1).build()
        #expect(try await client.produce(good, to: "t").errorCode == .unknownTopicOrPartition)
        #expect(try await client.fetch("t", offset: 0).errorCode == .unknownTopicOrPartition)
        try await client.create("t")
        #expect(try await client.fetch("t", offset: 1).errorCode == .offsetOutOfRange)
        #expect(try await client.produce(good, to: "t", acks: 5).errorCode == .invalidRequiredAcks)
        #expect(try await client.produce(ByteBuffer(string: "x"), to: "t").errorCode == .invalidRecord)
        let bare = producerBatch(2, hasKey: { $0 == 0 }).build()
        try await client.create("c", configs: [("cleanup.policy", "compact")])
        let refused = try await client.produce(bare, to: "c")
        #expect(refused.errorCode == .invalidRecord && refused.recordErrors.map(\.batchIndex) == [1])
        #expect(try await client.fetch("c", offset: 0).highWatermark == 0)
        await broker.stop()
    }

    @Test func `ApiVersions of a version nobody knows is answered in version 0`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let client = try await TestClient(broker)
        var request = ByteBuffer()
        request.writeInteger(Int32(10))
        request.writeInteger(Int16(18))
        request.writeInteger(Int16(99))
        request.writeInteger(Int32(7))
        request.writeInteger(Int16(-1))
        try await client.sendRaw(request)
        let response = try await client.receive(ApiVersionsResponse.self, version: 0, id: 7)
        #expect(response.errorCode == .unsupportedVersion)
        #expect(response.apiKeys.map(\.apiKey) == [18])
        await broker.stop()
    }

    @Test(
        arguments: [[0, 0, 0, 0], [0, 0, 0, 2, 0, 1], [0, 0, 0, 8, 0, 0, 0, 99, 0, 0, 0, 1], [127, 0, 0, 0]]
            as [[UInt8]])
    func `what cannot be read closes the connection and harms no other`(bytes: [UInt8]) async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let (bad, good) = (try await TestClient(broker), try await TestClient(broker))
        try await bad.sendRaw(ByteBuffer(bytes: bytes))
        #expect(await bad.ends())
        #expect(try await good.call(ApiVersionsRequest(), version: 0).errorCode == .none)
        await broker.stop()
    }

    @Test func `two brokers do not share a directory`() async throws {
        let first = try await brokers.start()
        await #expect(throws: BrokerStartError.self) { _ = try await brokers.start() }
        await first.stop()
        let next = try await brokers.start()
        await next.stop()
    }

    @Test func `an incremental fetch tells what changed and nothing else`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("t", partitions: 3)
        var request = TestClient.fetchRequest("t", offset: 0)
        request.topics[0].partitions = (0..<3).map { .init(partition: $0, fetchOffset: 0, partitionMaxBytes: 1 << 20) }
        request.sessionEpoch = 0
        let begun = try await client.call(request, version: 12)
        #expect(begun.sessionID != 0 && begun.responses.first?.partitions.count == 3)
        request.topics = []
        request.sessionID = begun.sessionID
        request.sessionEpoch = 1
        #expect(try await client.call(request, version: 12).responses.isEmpty)
        _ = try await client.produce(producerBatch(1).build(), to: "t")
        request.sessionEpoch = 2
        let told = try await client.call(request, version: 12)
        #expect(told.responses.flatMap(\.partitions).map(\.partitionIndex) == [0])
        request.sessionEpoch = 2
        #expect(try await client.call(request, version: 12).errorCode == .invalidFetchSessionEpoch)
        await broker.stop()
    }

    @Test(
        arguments: [
            ("SASL_PLAINTEXT://127.0.0.1:0", [:], "asks for GSSAPI"),
            ("SSL://127.0.0.1:0", [:], "Use(TLS.self)"),
            (
                "INSIDE://127.0.0.1:0", ["listener.security.protocol.map": "INSIDE:SASL_PLAINTEXT"],
                "sasl.enabled.mechanisms asks for GSSAPI"
            ),
            ("INSIDE://127.0.0.1:0", ["listener.security.protocol.map": "INSIDE:SASL"], "there are PLAINTEXT, SSL"),
            ("INSIDE://127.0.0.1:0", ["listener.security.protocol.map": "OUTSIDE:SSL"], "add INSIDE:SASL_SSL"),
        ] as [(String, [String: String], String)])
    func `a listener that asks for a login or for TLS is not served without`(
        address: String, others: [String: String], advice: String
    ) async throws {
        let settings = others.merging(["listeners": address]) { $1 }
        let error = await #expect(throws: BrokerStartError.self) { _ = try await brokers.start(settings) }
        #expect(error?.description.contains(advice) == true, "\(String(describing: error))")
    }

    @Test func `the controller's thread does not describe a large topic to who creates another`() async throws {
        let broker = try await brokers.start(isEphemeral: true)
        let client = try await TestClient(broker)
        try await client.create("large", partitions: 1_001)
        let before = broker.parts.threads.side.begunCount
        let request = MetadataRequest(topics: [.init(name: "large"), .init(name: "new")])
        #expect(try await client.call(request, version: 12).topics.map(\.partitions.count) == [1_001, 1])
        // Before the controller is asked, and after that.
        #expect(broker.parts.threads.side.begunCount >= before + 2)
        await broker.stop()
    }

    @Test func `a topic is deleted while its records wait for the disk`() async throws {
        let storage = HeldStorage()
        let broker = try await TestBroker(storage: storage).start(["background.threads": "3"])
        let (producer, admin) = (try await TestClient(broker), try await TestClient(broker))
        try await admin.create("t", configs: [("flush.messages", "1")])
        storage.hold("t-0/0")
        try await producer.send(TestClient.produceRequest(producerBatch(1).build(), "t", acks: -1), version: 9)
        while storage.heldCount == 0 { await Task.yield() }
        _ = try await admin.call(DeleteTopicsRequest(topicNames: ["t"], timeoutMs: 10_000), version: 5)
        try await admin.create("t")
        #expect(try await admin.produce(producerBatch(1).build(), to: "t").baseOffset == 0)
        storage.release()
        await broker.stop()
    }

    @Test func `no flush waits behind those who describe the log directories`() async throws {
        let storage = HeldStorage()
        let broker = try await TestBroker(storage: storage).start(["background.threads": "3"])
        let client = try await TestClient(broker)
        try await client.create("t", configs: [("flush.messages", "1")])
        await broker.settle()
        storage.hold("", [.space])
        var askers: [TestClient] = []
        for _ in 0..<8 {
            let asker = try await TestClient(broker)
            try await asker.send(DescribeLogDirsRequest(topics: nil), version: 5)
            askers.append(asker)
        }
        while storage.heldCount == 0 { await Task.yield() }
        #expect(try await client.produce(producerBatch(1).build(), to: "t").errorCode == .none)
        storage.release()
        for asker in askers { _ = try await asker.receive(DescribeLogDirsResponse.self, version: 5, id: 1) }
        await broker.stop()
    }

    @Test func `a follower does not append to thousands of logs on an event loop`() {
        func response(_ count: Int, _ records: ByteBuffer) -> FetchResponse {
            var response = FetchResponse()
            let answer = FetchResponse.PartitionData(partitionIndex: 0, records: .bytes(records))
            response.responses = [.init(topic: "t", partitions: Array(repeating: answer, count: count))]
            return response
        }
        var batch = producerBatch(1).build()
        #expect(response(8, batch).isQuickToCopy && !response(9, batch).isQuickToCopy)
        batch.setInteger(Int64(1), at: batch.readerIndex)
        #expect(response(500, batch).isQuickToCopy && !response(501, batch).isQuickToCopy)
        #expect(response(5_000, ByteBuffer()).isQuickToCopy)
    }
}
