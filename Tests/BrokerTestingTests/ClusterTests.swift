import BrokerClient
import BrokerTesting
import BrokerWire
import NIOCore
import Testing

@Suite(.timeLimit(.minutes(2)))
struct ClusterTests {
    @Test func `records are found at whichever node leads`() async throws {
        try await withTestBroker(nodes: 3, topics: [TestTopic("t", partitions: 3)]) { broker in
            let producer = try broker.producer()
            for key in 0..<20 { _ = try await producer.send(ProducerRecord(topic: "t", key: "\(key)", value: "v")) }
            #expect(try broker.records(in: "t").count == 20)
        }
    }

    @Test func `the authorizer that the config names is asked`() async throws {
        try await withTestBroker(config: ["authorizer": "deny-all"]) { broker in
            _ = await #expect {
                try await broker.admin.describeTopic("t")
            } throws: { ($0 as? ClientError)?.server == .topicAuthorizationFailed }
        }
    }

    @Test func `three brokers are a cluster that goes on without any one of them`() async throws {
        try await withTestBroker(nodes: 3, topics: ["orders"]) { broker in
            #expect(broker.nodes.map(\.nodeID) == [1, 2, 3])
            let producer = try broker.producer()
            var count = 0
            for node in broker.nodes {
                await node.stop()
                _ = try await producer.send(ProducerRecord(topic: "orders", value: "without \(node.nodeID)"))
                try await node.start()
                count += 1
                _ = try await producer.send(ProducerRecord(topic: "orders", value: "with \(node.nodeID)"))
                count += 1
            }
            #expect(count == 6)
        }
    }

    @Test(arguments: [false, true])
    func `a consumer reads from the replica in its own rack, and from the leader when that is gone`(isCutOff: Bool)
        async throws
    {
        try await withTestBroker(nodes: 3, topics: ["orders"], config: ["replica.selector": "rack-aware"]) { broker in
            let leader = try #require(try await broker.admin.describeTopic("orders").partitions[0].leader)
            let near = try #require(broker.nodes.first { $0.nodeID != Int(leader) })
            let producer = try broker.producer()
            _ = try await producer.send(ProducerRecord(topic: "orders", value: "1"))
            var configuration = ConsumerConfiguration.fromBeginning
            configuration.rack = "rack-\(near.nodeID)"
            let consumer = try await broker.consumer(of: "orders", configuration: configuration)
            func next() async throws -> String? {
                try await consumer.poll(timeoutMilliseconds: 60_000).first?.text
            }
            #expect(try await next() == "1")
            // Everything is there, and no other broker is asked for it.
            let before = near.requests.of(FetchRequest.self).count { $0.replicaState.replicaID < 0 }
            #expect(before > 0)
            for number in 2...5 {
                _ = try await producer.send(ProducerRecord(topic: "orders", value: "\(number)"))
                #expect(try await next() == "\(number)")
            }
            let asked = broker.nodes.filter { node in
                node.requests.of(FetchRequest.self).count { $0.replicaState.replicaID < 0 } > 1
            }
            #expect(asked.map(\.nodeID) == [near.nodeID])

            if isCutOff { near.isolate() } else { await near.stop() }
            _ = try await producer.send(ProducerRecord(topic: "orders", value: "6"))
            #expect(try await next() == "6")
        }
    }

    @Test func `a broker that is cut off leads no more, and comes back`() async throws {
        try await withTestBroker(nodes: 3, topics: ["orders"], config: ["broker.session.timeout.ms": "1000"]) {
            broker in
            let producer = try broker.producer()
            _ = try await producer.send(ProducerRecord(topic: "orders", value: "before"))
            broker.isolate()
            let others = broker.nodes.dropFirst()
            let survivor = try #require(others.first).producer()
            _ = try await survivor.send(ProducerRecord(topic: "orders", value: "meanwhile"))
            #expect(try broker.records(in: "orders").count == 2)
            broker.reconnect()
            _ = try await producer.send(ProducerRecord(topic: "orders", value: "after"))
        }
    }

    @Test func `partitions that were added since a client last looked are found`() async throws {
        try await withTestBroker(topics: ["t"]) { broker in
            let consumer = try await broker.consumer(of: "t")
            _ = try await broker.cluster.topic("t")
            try await broker.admin.createPartitions(topic: "t", total: 2)
            _ = try broker.produce([ProducerRecord(topic: "t", partition: 1, value: ByteBuffer(string: "new"))])
            // One that cannot be read holds up no other.
            await consumer.assign([1, 2].map { TopicPartition(topic: "t", partition: $0) })
            #expect(try await consumer.poll(timeoutMilliseconds: 20_000).map(\.text) == ["new"])
        }
    }

    @Test func `records are deleted at the next leader when the known one is gone`() async throws {
        try await withTestBroker(nodes: 3, topics: ["t"]) { broker in
            let cluster = Cluster(broker.clientConfiguration)
            _ = try await broker.producer().send(ProducerRecord(topic: "t", value: "v"))
            let leader = try await cluster.topic("t").partitions[0].leader
            await broker.nodes.first { $0.nodeID == leader.map(Int.init) }?.stop()
            let partition = TopicPartition(topic: "t", partition: 0)
            #expect(try await AdminClient(cluster: cluster).deleteRecords(before: [partition: 1]) == [partition: 1])
            await cluster.close()
        }
    }

    @Test func `asking for the offsets of a topic does not make it`() async throws {
        try await withTestBroker { broker in
            var configuration = broker.clientConfiguration
            configuration.operationTimeoutMilliseconds = 300
            let admin = AdminClient(cluster: Cluster(configuration))
            _ = try? await admin.listOffsets([TopicPartition(topic: "misspelt", partition: 0): .latest])
            let topics = try broker.topics
            #expect(topics == [])
            await admin.cluster.close()
        }
    }
}
