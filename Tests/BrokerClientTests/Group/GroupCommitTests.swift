import BrokerModel
import BrokerPrimitives
import BrokerTesting
import NIOCore
import Partitioners
import Testing

@testable import BrokerClient

@Suite struct GroupCommitTests {
    @Test func `a late commit does not count for a topic that was made anew`() async throws {
        try await GroupBroker.with(partitions: 1) { bench in
            try await bench.fill(0..<4, partitions: 1)
            let consumer = bench.consumer { $0.autoCommitIntervalMilliseconds = nil }
            await consumer.assign([partition()])
            try await poll([consumer]) { $0.count == 4 }
            try await bench.makeAnew(with: 10..<20, partitions: 1)
            let error = await #expect(throws: ClientError.self) {
                try await consumer.commit([partition(): CommittedOffset(4)])
            }
            #expect(error?.code == .topicDeleted)
            #expect(try await bench.admin.listGroupOffsets("g").isEmpty)
            let read = try await poll([consumer]) { $0.contains(19) }
            #expect(read == Array(10..<20))
            try await consumer.commit()
            #expect(try await bench.admin.listGroupOffsets("g")[partition()]?.offset == 10)
            await consumer.close()
        }
    }

    @Test func `nor does one in a transaction`() async throws {
        try await GroupBroker.with(partitions: 1) { bench in
            try await bench.fill(0..<4, partitions: 1)
            let consumer = bench.consumer { $0.autoCommitIntervalMilliseconds = nil }
            await consumer.assign([partition()])
            var writing = ProducerConfiguration()
            writing.transactionalID = "late"
            let producer = try Producer(
                cluster: bench.cluster, configuration: writing, partitioner: KeyHashPartitioner())
            let error = await #expect(throws: ClientError.self) {
                try await producer.process(consumer, timeoutMilliseconds: 60_000) { _, _ in
                    try await bench.makeAnew(with: 10..<20, partitions: 1)
                }
            }
            #expect(error?.code == .topicDeleted)
            #expect(try await bench.admin.listGroupOffsets("g").isEmpty)
            let read = try await poll([consumer]) { $0.contains(19) }
            #expect(read == Array(10..<20))
            await consumer.close()
            await producer.close()
        }
    }

    @Test func `a commit waits for a coordinator that has not heard of the topic yet`() async throws {
        try await GroupBroker.with(partitions: 1) { bench in
            try await bench.fill(0..<4, partitions: 1)
            let consumer = bench.consumer { $0.autoCommitIntervalMilliseconds = nil }
            await consumer.assign([partition()])
            try await poll([consumer]) { $0.count == 4 }
            bench.broker.faults.fail(.offsetCommit, with: .unknownTopicId, times: 3)
            try await consumer.commit()
            #expect(try await bench.admin.listGroupOffsets("g")[partition()]?.offset == 4)
            await consumer.close()
        }
    }

    @Test func `a partition that was paused while its topic was made anew skips nothing`() async throws {
        try await GroupBroker.with(partitions: 2) { bench in
            try await bench.fill(0..<4, partitions: 2)
            let consumer = bench.consumer()
            await consumer.assign([partition(0), partition(1)])
            try await poll([consumer]) { $0.count == 4 }
            await consumer.pause([partition(1)])
            try await bench.makeAnew(with: 0..<0, partitions: 2)
            try await poll([consumer]) { _ in await consumer.position(partition(0)) == 0 }
            await consumer.resume([partition(1)])
            let producer = try Producer(cluster: bench.cluster, partitioner: KeyHashPartitioner())
            _ = await producer.send(
                contentsOf: (10..<15).map {
                    ProducerRecord(topic: "t", partition: 1, value: ByteBuffer(string: "\($0)"))
                })
            let read = try await poll([consumer]) { $0.contains(14) }
            #expect(read == Array(10..<15))
            await consumer.close()
            await producer.close()
        }
    }

    @Test func `automatic commits do not pile up while the coordinator does not answer`() async throws {
        try await GroupBroker.with(partitions: 1) { bench in
            let consumer = bench.consumer {
                $0.autoCommitIntervalMilliseconds = 1
                // The commit that is held holds the heartbeats up behind it.
                $0.sessionTimeoutMilliseconds = 120_000
            }
            try await consumer.subscribe(["t"])
            bench.broker.faults.hold(.offsetCommit)
            for round in 0..<8 {
                try await bench.fill(round..<round + 1, partitions: 1)
                try await poll([consumer]) { $0 == [round] }
            }
            bench.broker.faults.removeAll()
            await consumer.close()
            #expect(try await bench.admin.listGroupOffsets("g")[partition()]?.offset == 8)
            // The one that was held, and that of the end; one may come between them.
            #expect(bench.broker.requests.count(of: .offsetCommit) <= 3)
        }
    }

    @Test func `a row of commits that cannot be delivered takes no longer than one`() async throws {
        try await GroupBroker.with(partitions: 1) { bench in
            bench.broker.faults.fail(.offsetCommit, with: .coordinatorLoadInProgress)
            var configuration = bench.cluster.configuration
            configuration.operationTimeoutMilliseconds = 500
            let cluster = Cluster(configuration)
            var reading = ConsumerConfiguration()
            reading.group = GroupConfiguration(groupID: "g")
            let consumer = Consumer(cluster: cluster, configuration: reading)
            await consumer.assign([partition()])
            await withTaskGroup(of: Void.self) { tasks in
                for offset in 0..<30 {
                    tasks.addTask {
                        await #expect(throws: ClientError.self) {
                            try await consumer.commit([partition(): CommittedOffset(Offset(offset))])
                        }
                    }
                }
            }
            // Each is tried once, and the first again while there is time. With time of their own, all would be tried again.
            #expect(bench.broker.requests.count(of: .offsetCommit) < 100)
            await consumer.close()
            await cluster.close()
        }
    }

    @Test func `partitions assigned by hand are committed automatically, too`() async throws {
        try await GroupBroker.with(partitions: 2) { bench in
            try await bench.fill(0..<8, partitions: 2)
            let consumer = bench.consumer {
                $0.autoCommitIntervalMilliseconds = 1
                // The commit that is held holds the heartbeats up behind it.
                $0.sessionTimeoutMilliseconds = 120_000
            }
            await consumer.assign([partition(0)])
            try await poll([consumer]) { $0.count == 4 }
            try await poll([consumer]) { _ in
                try await bench.admin.listGroupOffsets("g")[partition(0)]?.offset == 4
            }
            await consumer.close()
            let last = bench.consumer { $0.autoCommitIntervalMilliseconds = 300_000 }
            await last.assign([partition(1)])
            try await poll([last]) { $0.count == 4 }
            await last.close()
            #expect(try await bench.admin.listGroupOffsets("g")[partition(1)]?.offset == 4)
        }
    }

    @Test func `going back is committed, though a commit of more is still under way`() async throws {
        try await GroupBroker.with(partitions: 1) { bench in
            try await bench.fill(0..<4, partitions: 1)
            let consumer = bench.consumer { $0.autoCommitIntervalMilliseconds = nil }
            await consumer.assign([partition()])
            try await poll([consumer]) { $0.count == 4 }
            try await consumer.commit([partition(): CommittedOffset(1)])
            bench.broker.faults.hold(.offsetCommit)
            try await consumer.enqueueCommit()
            try await consumer.seek(partition(), to: .offset(1))
            try await consumer.enqueueCommit()
            bench.broker.faults.removeAll()
            // After those before it.
            try await consumer.commit([:])
            #expect(try await bench.admin.listGroupOffsets("g")[partition()]?.offset == 1)
            await consumer.close()
        }
    }
}
