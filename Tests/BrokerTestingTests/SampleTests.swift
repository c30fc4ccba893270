import BrokerTesting
import Testing

/// What the documentation shows.
@Suite(.timeLimit(.minutes(2)))
struct SampleTests {
    @Test func `orders arrive`() async throws {
        try await withTestBroker(topics: ["orders"]) { broker in
            // Your code, or any Kafka client, connects to broker.bootstrapServers.
            let producer = try broker.producer()
            _ = try await producer.send(ProducerRecord(topic: "orders", key: "alice", value: "two pizzas"))

            let stored = try broker.records(in: "orders")
            #expect(stored.map(\.text) == ["two pizzas"])
        }
    }

    @Test func `a leader that moves loses nothing`() async throws {
        try await withTestBroker(topics: ["orders"]) { broker in
            broker.faults.fail(.produce, with: .notLeaderOrFollower, topic: "orders", times: 3)
            broker.faults.dropConnection(on: .produce, .afterHandling, times: 1)
            let producer = try broker.producer()
            _ = try await producer.send(ProducerRecord(topic: "orders", value: "once"))

            #expect(try broker.records(in: "orders").count == 1)
            #expect(broker.requests.count(of: .produce) == 5)
        }
    }

    @Test func `orders arrive while a broker is gone`() async throws {
        try await withTestBroker(nodes: 3, topics: ["orders"]) { broker in
            let producer = try broker.producer()
            _ = try await producer.send(ProducerRecord(topic: "orders", value: "before"))
            await broker.nodes[1].stop()
            _ = try await producer.send(ProducerRecord(topic: "orders", value: "without it"))
            try await broker.nodes[1].start()
            // broker.nodes[2].isolate() cuts one off from the others, and reconnect() ends that.
        }
    }

    @Test func `old orders are forgotten`() async throws {
        let topic = TestTopic("orders", configs: ["retention.ms": "3600000"])
        try await withTestBroker(topics: [topic], clock: .virtual) { broker in
            try broker.produce("yesterday's", to: "orders")
            await broker.clock.advance(by: .seconds(2 * 3600))
            #expect(try broker.records(in: "orders").isEmpty)
        }
    }
}

@Test func `a rule of your own holds when its time has come`() async throws {
    // Everything goes an hour after it was written.
    let forget = PluginRegistration.cleanupPolicy("forget") { log in
        func isOld(_ segment: CleanupSegment) -> Bool { log.now - segment.largestTimestamp > 3_600_000 }
        let old = log.segments.prefix(while: isOld)
        return CleanupPlan(deleteBelow: old.last?.nextOffset, sealsActive: log.active.map(isOld) ?? false)
    }
    let topic = TestTopic("visits", configs: ["cleanup.policy": "forget"])
    try await withTestBroker(topics: [topic], clock: .virtual, plugins: [Use(forget)]) { broker in
        try broker.produce("Ada was here", to: "visits")
        await broker.clock.advance(by: .seconds(2 * 3600))
        #expect(try broker.records(in: "visits").isEmpty)
    }
}
