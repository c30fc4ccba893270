import BrokerTestKit
import BrokerModel
import BrokerPrimitives
import BrokerRuntime
import BrokerWire
import NIOCore
import Testing

struct SearchRecordsTests {
    private func search(
        _ client: TestClient, from offset: Int64 = 0, _ text: String? = nil, most: Int32 = 100, bytes: Int32 = 100
    ) async throws -> SearchRecordsResponse {
        try await client.call(
            SearchRecordsRequest(
                topicName: "t", partitionIndex: 0, offset: offset, text: text, maxRecords: most, maxValueBytes: bytes),
            version: 0)
    }

    @Test func `records are found by what is in them, and looked through in steps`() async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        try await client.create("t")
        for number in 0..<5 {
            var batch = RecordBatchBuilder()
            batch.append(timestamp: 1000, key: ByteBuffer(string: "key-\(number)"), value: ByteBuffer(string: "first"))
            batch.append(
                timestamp: 2000, key: nil, value: ByteBuffer(string: "second \(number)"),
                headers: [.init(key: "name", value: ByteBuffer(string: "red"))])
            #expect(try await client.produce(batch.build(), to: "t").errorCode == .none)
        }
        let all = try await search(client)
        #expect(all.records.map(\.offset) == Array(0..<10) && all.nextOffset == 10 && all.endOffset == 10)
        #expect(try await search(client, "key-3").records.map(\.offset) == [6])
        #expect(try await search(client, from: 5, "red").records.map(\.offset) == [5, 7, 9])
        #expect(try await search(client, "blue").records.isEmpty)
        // Where it could have begun, it began earlier.
        #expect(try await search(client, "nd 4").records.map(\.offset) == [9])
        for (from, count): (Int64, Int) in [(1000, 5), (2000, 0)] {
            let request = SearchRecordsRequest(topicName: "t", fromTimestamp: from, toTimestamp: 1000, maxRecords: 100)
            #expect(try await client.call(request, version: 0).records.count == count)
        }

        let some = try await search(client, from: 1, "second", most: 2, bytes: 3)
        #expect(some.records.map(\.offset) == [1, 3] && some.nextOffset <= 5)
        #expect(some.records.first?.value == ByteBuffer(string: "sec") && some.records.first?.valueSize == 8)
        #expect(try await search(client, from: some.nextOffset, "second").records.map(\.offset) == [5, 7, 9])
        await broker.stop()
    }

    @Test func `of records that are small only on the disk, few are in memory at once`() async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        try await client.create("t")
        for _ in 0..<5 {
            var batch = RecordBatchBuilder()
            batch.append(timestamp: 1000, key: nil, value: ByteBuffer(repeating: 120, count: 10 << 20))
            #expect(try await client.produce(batch.build(.gzip), to: "t").errorCode == .none)
        }
        #expect(try await broker.records(in: "t", from: 0).map(\.offset) == [0, 1])
        // It answers what it has after a quarter of a second.
        var (found, next) = ([Int64](), Int64(0))
        while next < 5 {
            let some = try await search(client, from: next)
            try #require(some.nextOffset > next)
            next = some.nextOffset
            found += some.records.map(\.offset)
        }
        #expect(found == Array(0..<5))
        await broker.stop()
    }

    @Test func `what is not there is Kafka's error`() async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        #expect(try await search(client).errorCode == .unknownTopicOrPartition)
        try await client.create("t")
        #expect(try await search(client, from: 7).errorCode == .offsetOutOfRange)
        #expect(try await search(client).records.isEmpty)
        await broker.stop()
    }
}
