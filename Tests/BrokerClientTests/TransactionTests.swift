import BrokerModel
import BrokerTesting
import NIOCore
import Partitioners
import Testing

@testable import BrokerClient

@Suite(.timeLimit(.minutes(2)))
struct TransactionTests {
    private struct Refusal: Error {}

    /// A broker with topics `in` and `out`, three partitions each.
    private func with(nodes: Int = 1, _ work: (TestBroker, Cluster) async throws -> Void) async throws {
        let topics = ["in", "out"].map { TestTopic($0, partitions: 3) }
        try await withTestBroker(nodes: nodes, topics: topics) { broker in
            let cluster = Cluster(try ClientConfiguration(bootstrapServers: broker.bootstrapServers))
            try await work(broker, cluster)
            await cluster.close()
        }
    }

    private func producer(
        _ cluster: Cluster, id: String? = "tests", timeout: Int64 = 60_000
    ) throws -> Producer {
        var configuration = ProducerConfiguration()
        configuration.transactionalID = id
        configuration.transactionTimeoutMilliseconds = timeout
        return try Producer(cluster: cluster, configuration: configuration, partitioner: KeyHashPartitioner())
    }

    private func consumer(_ cluster: Cluster, group: String? = nil) -> Consumer {
        var configuration = ConsumerConfiguration()
        configuration.isolation = .readCommitted
        configuration.offsetReset = .earliest
        configuration.group = group.map { GroupConfiguration(groupID: $0) }
        configuration.group?.autoCommitIntervalMilliseconds = nil
        return Consumer(cluster: cluster, configuration: configuration)
    }

    /// What a reader of committed records finds in `out`, by partition, once there are `count`; waits a little for more than that.
    private func committed(_ cluster: Cluster, _ count: Int) async throws -> [PartitionIndex: [String]] {
        let consumer = consumer(cluster)
        await consumer.assign((0..<3).map { TopicPartition(topic: "out", partition: $0) })
        var found: [PartitionIndex: [String]] = [:]
        while true {
            let total = found.values.reduce(0) { $0 + $1.count }
            let records = try await consumer.poll(timeoutMilliseconds: total < count ? 10_000 : 100)
            if records.isEmpty { break }
            for record in records { found[record.partition, default: []].append(String(buffer: record.value!)) }
        }
        await consumer.close()
        return found
    }

    @Test func `of several transactions the committed ones are seen, whole and in order`() async throws {
        try await with { _, cluster in
            let producer = try producer(cluster)
            for number in 0..<20 {
                let records = (0..<50).map { ProducerRecord(topic: "out", key: "\($0)", value: "\(number)") }
                do {
                    try await producer.transaction { transaction in
                        try await transaction.enqueue(contentsOf: records)
                        if number % 3 == 1 { throw Refusal() }
                        if number % 3 == 2 {
                            // Nobody looks at what became of it; without it, the transaction would not be whole.
                            try? await transaction.enqueue(
                                ProducerRecord(topic: "out", value: ByteBuffer(repeating: 0, count: 2_000_000)))
                        }
                    }
                    #expect(number % 3 == 0)
                } catch is Refusal {
                    #expect(number % 3 == 1)
                } catch let error as ClientError {
                    #expect(number % 3 == 2 && error.code == .recordTooLarge)
                }
            }
            // One that has nothing to commit.
            try await producer.transaction { _ in }
            await producer.close()
            let found = try await committed(cluster, 350)
            let all = found.values.flatMap { $0 }
            #expect(
                Dictionary(grouping: all) { $0 }.mapValues(\.count) == [
                    "0": 50, "3": 50, "6": 50, "9": 50, "12": 50, "15": 50, "18": 50,
                ])
            for values in found.values {
                #expect(values.compactMap { Int($0) } == values.compactMap { Int($0) }.sorted())
            }
        }
    }

    @Test func `transactions follow one another at once, though their markers go from node to node`() async throws {
        try await with(nodes: 2) { _, cluster in
            let producers = try (0..<4).map { try producer(cluster, id: "quick \($0)") }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for producer in producers {
                    group.addTask {
                        for number in 0..<100 {
                            let records = (0..<3).map {
                                ProducerRecord(topic: "out", partition: $0, value: ByteBuffer(string: "\(number)"))
                            }
                            try await producer.transaction { try await $0.enqueue(contentsOf: records) }
                        }
                    }
                }
                try await group.waitForAll()
            }
            let found = try await committed(cluster, 1_200)
            for values in found.values { #expect(values.count == 400) }
        }
    }

    @Test func `a producer that another one has followed is told so, and writes nothing more`() async throws {
        try await with { _, cluster in
            let (old, new) = (try producer(cluster), try producer(cluster))
            let record = { ProducerRecord(topic: "out", key: "k", value: $0) }
            try await old.transaction { _ = try await $0.send(record("1")) }
            await #expect {
                try await old.transaction { transaction in
                    _ = try await transaction.send(record("2"))
                    try await new.transaction { _ = try await $0.send(record("3")) }
                }
            } throws: { ($0 as? ClientError)?.server == .producerFenced }
            await #expect {
                try await old.transaction { _ = try await $0.send(record("4")) }
            } throws: { ($0 as? ClientError)?.server == .producerFenced }
            try await new.transaction { _ = try await $0.send(record("5")) }
            #expect(try await committed(cluster, 3).values.flatMap { $0 } == ["1", "3", "5"])
        }
    }

    @Test func `what makes no sense is refused with what to do instead`() async throws {
        try await with { _, cluster in
            let (plain, producer) = (try producer(cluster, id: nil), try producer(cluster))
            let record = ProducerRecord(topic: "out", value: "1")
            await #expect(throws: ClientError.self) { try await plain.transaction { _ in } }
            await #expect { try await producer.send(record) } throws: { "\($0)".contains("transaction { … }") }
            await #expect {
                try await producer.transaction { _ in try await producer.transaction { _ in } }
            } throws: { "\($0)".contains("one follows the other") }
            var configuration = ConsumerConfiguration()
            configuration.group = GroupConfiguration(groupID: "g")
            let consumer = Consumer(cluster: cluster, configuration: configuration)
            await #expect {
                try await producer.process(consumer) { _, _ in }
            } throws: { "\($0)".contains("autoCommitIntervalMilliseconds") }
            // None of it keeps the producer from working.
            try await producer.transaction { _ = try await $0.send(record) }
            #expect(try await committed(cluster, 1).values.flatMap { $0 } == ["1"])
        }
    }

    @Test func `a processor has shut out the one before it by the time it reads its offsets`() async throws {
        try await with { _, cluster in
            let (old, new, consumer) = (try producer(cluster), try producer(cluster), consumer(cluster, group: "g"))
            let record = ProducerRecord(topic: "out", value: "1")
            try await old.transaction { _ = try await $0.send(record) }
            await consumer.assign([TopicPartition(topic: "in", partition: 0)])
            try await new.process(consumer, timeoutMilliseconds: 10) { _, _ in }
            await #expect {
                try await old.transaction { _ = try await $0.send(record) }
            } throws: { ($0 as? ClientError)?.server == .producerFenced }
            await consumer.close()
        }
    }

    @Test func `who has lost its membership commits no progress`() async throws {
        try await with { _, cluster in
            let producer = try producer(cluster)
            try await producer.transaction { _ = try await $0.send(ProducerRecord(topic: "in", value: "1")) }
            let consumer = consumer(cluster, group: "processors")
            try await consumer.subscribe(["in"])
            var records: [ConsumerRecord] = []
            while records.isEmpty { records = try await consumer.poll() }
            let member = try await consumer.progress(over: records).member
            await consumer.step(.commitRefused(member, .unknownMemberId))
            let progress = try await consumer.progress(over: records)
            let session = try #require(producer.transactions)
            await #expect {
                try await session.transaction(hasOffsets: true) { _, transaction in
                    try await consumer.commit(progress, in: transaction)
                }
            } throws: { ($0 as? ClientError)?.server == .unknownMemberId }
            await consumer.close()
        }
    }

    /// Processes `in` until `count` records are through, by ever new clients if one is shut out. Every seventh try fails after sending.
    private func process(_ cluster: Cluster, _ count: Int) async throws {
        let consumer = consumer(cluster, group: "processors")
        try await consumer.subscribe(["in"])
        let producer = try producer(cluster, timeout: 10_000)
        var (done, tries) = (0, 0)
        while done < count {
            tries += 1
            do {
                done += try await producer.process(consumer) { records, transaction in
                    try await transaction.enqueue(
                        contentsOf: records.map {
                            ProducerRecord(topic: "out", partition: $0.partition, key: $0.key, value: $0.value)
                        })
                    if tries % 7 == 0 { throw Refusal() }
                }
            } catch is Refusal {
            } catch let error as ClientError where error.isRetriable {}
        }
        await consumer.close()
        await producer.close()
    }

    @Test func `records are processed once each, in order, though every node starts again meanwhile`() async throws {
        try await with(nodes: 3) { broker, cluster in
            let count = 6_000
            async let processing: Void = process(cluster, count)
            let source = try Producer(cluster: cluster, partitioner: KeyHashPartitioner())
            for part in 0..<6 {
                for number in part * 1_000..<(part + 1) * 1_000 {
                    try await source.enqueue(ProducerRecord(topic: "in", key: "\(number % 97)", value: "\(number)"))
                }
                await source.flush()
                if part % 2 == 1 { try await broker.nodes[part / 2].restart() }
            }
            try await processing
            let found = try await committed(cluster, count)
            #expect(found.values.reduce(0) { $0 + $1.count } == count)
            #expect(Set(found.values.flatMap { $0 }).count == count)
            for values in found.values {
                #expect(values.compactMap { Int($0) } == values.compactMap { Int($0) }.sorted())
            }
            await source.close()
        }
    }

    @Test func `what is processed anew, and aborted, is given out again though the group has its offset`() async throws
    {
        try await with { broker, cluster in
            _ = try broker.produce([ProducerRecord(topic: "in", partition: 0, value: ByteBuffer(string: "a"))])
            let (producer, consumer) = (try producer(cluster), consumer(cluster, group: "g"))
            let partition = TopicPartition(topic: "in", partition: 0)
            await consumer.assign([partition])
            #expect(try await producer.process(consumer, timeoutMilliseconds: 20_000) { _, _ in } == 1)
            try await consumer.seek(partition, to: .offset(0))
            await #expect(throws: Refusal.self) {
                try await producer.process(consumer, timeoutMilliseconds: 20_000) { _, _ in throw Refusal() }
            }
            #expect(try await producer.process(consumer, timeoutMilliseconds: 20_000) { _, _ in } == 1)
        }
    }
}
