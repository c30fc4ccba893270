import BrokerModel
import BrokerPrimitives
import BrokerWire
import Testing

@testable import BrokerCoordinators

@Suite struct TransactionalOffsetTests {
    private let partition = TopicPartition(topic: "t", partition: 0)

    @Test func `an offset in a transaction counts when that is committed, and is called unstable until then`() throws {
        let bench = GroupBench()
        bench.commit("g", 1)
        let call = bench.commit("g", 5, by: 7)
        #expect(bench.committed(call) == ErrorCode.none)
        #expect(bench.shard.committed("g", "t", 0)?.offset == 1)
        #expect(bench.shard.undecided(of: "g") == [partition])
        #expect(bench.shard.undecided(of: "other").isEmpty)
        bench.end(transactionOf: 7, commits: true)
        #expect(bench.shard.committed("g", "t", 0)?.offset == 5)
        #expect(bench.shard.undecided(of: "g").isEmpty)
    }

    @Test(arguments: [[7, 8], [8, 7]] as [[ProducerID]])
    func `of offsets that transactions write again and again the last counts`(ends: [ProducerID]) {
        let bench = GroupBench()
        for (offset, producer) in zip(Offset(1)..., [7, 7, 8, 8, 7, 7] as [ProducerID]) {
            bench.commit("g", offset, by: producer)
        }
        for producer in ends { bench.end(transactionOf: producer, commits: true) }
        #expect(bench.shard.committed("g", "t", 0)?.offset == 6)
        #expect(bench.shard.undecided(of: "g").isEmpty)
    }

    @Test func `an offset is the last that was written and counts, and unstable while a later one is open`() {
        var (shard, chance) = (GroupBench().shard, SeededChance(seed: 1))
        var (open, committed): ([ProducerID: Offset], Offset) = ([:], -1)
        for offset: Offset in 0..<5_000 {
            let (producer, kind) = (ProducerID.random(in: 0..<12, using: &chance), chance.next() % 20)
            let record = GroupCoordinatorRecord.offsetCommit(
                OffsetCommitKey(group: "g", topic: "t", partition: 0), OffsetCommitValue(offset: offset))
            switch kind {
            case 0:
                shard.replay(record)
                committed = offset
            case 1...10:
                shard.replayEnd(ofTransactionBy: producer, commits: kind < 4)
                if let own = open.removeValue(forKey: producer), kind < 4 { committed = max(committed, own) }
            default:
                shard.replay(record, ofTransactionBy: producer)
                open[producer] = offset
            }
            let laterCount = open.values.count { $0 > committed }
            #expect(shard.committed("g", "t", 0)?.offset ?? -1 == committed)
            #expect(shard.undecided(of: "g").isEmpty == (laterCount == 0))
            #expect(shard.writers["g"]?[partition]?.writes.count ?? 0 <= 2 * laterCount)
        }
    }

    @Test func `of thousands of offsets for one partition only the last is written`() {
        let bench = GroupBench()
        let request = OffsetCommitRequest(
            groupID: "g", topics: [.init(name: "t", partitions: (1...2_000).map { .init(committedOffset: $0) })])
        bench.shard.commit(
            request, version: 8, topics: [.init(name: "t", id: .one, partitionCount: 1, refusal: nil)], bench.call(),
            at: bench.now)
        bench.settle()
        #expect(bench.log.count == 1 && bench.shard.committed("g", "t", 0)?.offset == 2_000)
    }

    @Test func `a wide transaction that has ended leaves no memory to one that is open`() {
        var shard = GroupBench().shard
        for number: PartitionIndex in 0...1000 {
            let key = OffsetCommitKey(group: "g", topic: "t", partition: number)
            shard.replay(.offsetCommit(key, OffsetCommitValue()), ofTransactionBy: number == 0 ? 7 : 8)
        }
        shard.replayEnd(ofTransactionBy: 8, commits: false)
        #expect(shard.writers["g"]?.capacity ?? .max < 10)
    }

    @Test func `an offset that expires does not take along the one that a transaction is writing`() throws {
        let bench = GroupBench { ($0.offsetsRetention, $0.retentionCheckInterval) = (5_000, 1_000) }
        bench.commit("g", 1)
        bench.holdsWrites = true
        bench.commit("g", 5, by: 7)
        bench.advance(7_000)
        while !bench.held.isEmpty { bench.decide(nil) }
        bench.holdsWrites = false
        bench.end(transactionOf: 7, commits: true)
        #expect(bench.shard.committed("g", "t", 0)?.offset == 5)
    }

    @Test func `one whose verification a marker has spoilt is asked for again`() {
        let bench = GroupBench()
        bench.holdsWrites = true
        let call = bench.commit("g", 5, by: 7)
        bench.decide(.invalidTxnState)
        #expect(bench.committed(call) == .coordinatorLoadInProgress)
        #expect(bench.shard.undecided(of: "g").isEmpty)
    }

    @Test func `an aborted one leaves the offset as it was`() throws {
        let bench = GroupBench()
        bench.commit("g", 1)
        bench.commit("g", 5, by: 7)
        bench.end(transactionOf: 7, commits: false)
        #expect(bench.shard.committed("g", "t", 0)?.offset == 1)
        #expect(bench.shard.undecided(of: "g").isEmpty)
    }

    @Test func `what is deleted before its transaction is committed does not come with that`() throws {
        let bench = GroupBench()
        bench.commit("g", 1)
        bench.commit("g", 5, by: 7)
        bench.commit("g", 6, topic: "new", by: 7)
        let codes: [ErrorCode] = [.none, .unknownTopicOrPartition, .none, .unknownTopicOrPartition]
        #expect(bench.deleteOffsets(of: ["t", "new"], partitions: [0, 1]) == codes)
        bench.end(transactionOf: 7, commits: true)
        #expect(bench.shard.committed("g", "t", 0) == nil && bench.shard.committed("g", "new", 0) == nil)
    }

    @Test func `who loads the log knows what is undecided, and ends it`() throws {
        let bench = GroupBench()
        bench.commit("g", 1)
        bench.commit("g", 5, by: 7)
        bench.commit("g", 6, by: 8)
        bench.end(transactionOf: 8, commits: false)
        try bench.crash()
        #expect(bench.shard.committed("g", "t", 0)?.offset == 1)
        #expect(bench.shard.undecided(of: "g") == [partition])
        bench.end(transactionOf: 7, commits: true)
        #expect(bench.shard.committed("g", "t", 0)?.offset == 5)
        try bench.crash()
        #expect(bench.shard.committed("g", "t", 0)?.offset == 5)
    }

    @Test func `the last that was written counts, in whatever order transactions end`() throws {
        let bench = GroupBench()
        bench.commit("g", 5, by: 7)
        bench.commit("g", 10)
        bench.end(transactionOf: 7, commits: true)
        #expect(bench.shard.committed("g", "t", 0)?.offset == 10)
        bench.commit("g", 11, by: 7)
        bench.commit("g", 12, by: 8)
        bench.end(transactionOf: 8, commits: true)
        bench.end(transactionOf: 7, commits: true)
        #expect(bench.shard.committed("g", "t", 0)?.offset == 12)
        bench.commit("g", 13, by: 7)
        bench.commit("g", 14, by: 8)
        bench.end(transactionOf: 7, commits: true)
        bench.end(transactionOf: 8, commits: true)
        #expect(bench.shard.committed("g", "t", 0)?.offset == 14)
        try bench.crash()
        #expect(bench.shard.committed("g", "t", 0)?.offset == 14)
    }

    @Test func `a group that was deleted does not come back with a transaction`() throws {
        let bench = GroupBench()
        bench.commit("g", 5, by: 7)
        #expect(bench.deleted(bench.delete("g")) == ErrorCode.none)
        bench.end(transactionOf: 7, commits: true)
        #expect(bench.shard.committed("g", "t", 0) == nil && bench.shard.list(states: []).isEmpty)
        try bench.crash()
        #expect(bench.shard.committed("g", "t", 0) == nil)
    }

    @Test func `what is on its way to the log is undecided, too`() throws {
        let bench = GroupBench()
        bench.holdsWrites = true
        let call = bench.commit("g", 5, by: 7)
        #expect(bench.shard.undecided(of: "g") == [partition])
        bench.decide(.kafkaStorageError)
        #expect(bench.committed(call) == .notCoordinator)
        #expect(bench.shard.undecided(of: "g").isEmpty)
    }

    @Test func `under KIP-848 only who holds a partition commits it in a transaction`() {
        let bench = GroupBench()
        var consumers = ["a", "b"].map { BenchConsumer(id: $0) }
        bench.reconcile(&consumers, BenchTopics(["t": 1]))
        for consumer in consumers {
            let call = bench.commit(
                "g", 1, member: consumer.id, generation: consumer.epoch, topicID: BenchTopics.id(of: "t"), by: 7)
            #expect(bench.committed(call) == (consumer.owned.isEmpty ? .illegalGeneration : ErrorCode.none))
        }
    }

    @Test func `the offsets of a deleted topic do not come with a transaction`() {
        let bench = GroupBench()
        bench.commit("g", 5, by: 7)
        bench.shard.removed(topics: ["t"], at: bench.now)
        bench.settle()
        bench.end(transactionOf: 7, commits: true)
        #expect(bench.shard.committed("g", "t", 0) == nil)
    }
}
