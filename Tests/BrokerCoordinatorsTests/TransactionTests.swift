import BrokerCoordinators
import BrokerModel
import BrokerPrimitives
import Testing

@Suite struct TransactionTests {
    private func state(_ bench: TransactionBench, _ id: String = "a") -> Transaction.State? {
        bench.shard.transactions[id]?.state
    }

    @Test(arguments: [true, false])
    func `a fenced producer is not given the epoch of a successor that keeps it`(commits: Bool) throws {
        let bench = TransactionBench()
        let (old, new) = (try #require(bench.producer(bench.begin())), try #require(bench.producer(bench.begin())))
        bench.add([0], new)
        bench.end(commits: commits, new, version: 3)
        bench.deliver()
        #expect(bench.code(bench.end(commits: commits, old)) == .producerFenced)
    }

    @Test func `a transaction that was begun by a clock which was ahead times out all the same`() throws {
        let bench = TransactionBench()
        bench.add([0], try #require(bench.producer(bench.begin(timeout: 1000))))
        bench.now.wall += -86_400_000
        try bench.crash()
        bench.advance(10_000)
        #expect(state(bench) == .prepareAbort)
    }

    @Test func `the markers of a transaction that took too long wait in their owner's turn`() throws {
        let bench = TransactionBench()
        bench.shard.memory.owner = "alice"
        bench.add([0], try #require(bench.producer(bench.begin(timeout: 1000))))
        bench.shard.memory.owner = ""
        bench.advance(10_000)
        #expect(bench.markers.map(\.owner) == ["alice"])
    }

    @Test func `transactions that are over together are aborted a few at a time`() throws {
        let bench = TransactionBench()
        for id in (0..<30).map({ "t\($0)" }) {
            bench.add(Array(0..<100), try #require(bench.producer(bench.begin(id, timeout: 1000))), to: id)
        }
        bench.now.monotonic += 10_000
        bench.shard.passed(to: bench.now)
        #expect(bench.shard.nextDeadline ?? .max <= bench.now.monotonic)
        bench.advance(1)
        #expect(bench.markers.count == 30)
    }

    @Test func `a transaction is decided, its partitions get their markers, and the next one has another epoch`() throws
    {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin()))
        #expect(producer.epoch == 0)
        #expect(bench.code(bench.add([0, 1], producer)) == ErrorCode.none)
        let next = try #require(bench.next(bench.end(producer)))
        #expect(next == (producer.id, 1))
        #expect(state(bench) == .prepareCommit)
        let markers = try #require(bench.markers.first)
        #expect(markers.commits && markers.epoch == 1 && markers.partitions.count == 2)
        let early = bench.add([2], next)
        #expect(bench.code(early) == nil, "the next transaction waits for the end of this one")
        bench.deliver()
        #expect(bench.code(early) == ErrorCode.none)
        #expect(state(bench) == .ongoing)
    }

    @Test(arguments: [0, 1] as [ProducerEpoch])
    func `a coordinator that was deposed ends no producer that has gone on at the next`(ahead: ProducerEpoch) throws {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin()))
        bench.holdsWrites = true
        let call = bench.end((producer.id, producer.epoch + ahead))
        bench.decide(.notLeaderOrFollower)
        #expect(bench.code(call) == .notCoordinator)
    }

    @Test(arguments: ["a", "begun at the next"])
    func `nor one whose write it is asked about, unless a write of its own shows that it leads`(id: String) throws {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin()))
        bench.add([0], producer)
        bench.holdsWrites = true
        let first = bench.add([1], producer, to: id, verifyOnly: true)
        #expect(bench.code(bench.add([0], producer, verifyOnly: true)) == ErrorCode.none)
        bench.decide(.notLeaderOrFollower)
        #expect(bench.code(first) == .notCoordinator)
        let second = bench.add([1], producer, to: id, verifyOnly: true)
        bench.decide()
        #expect(bench.code(second) == (id == "a" ? .transactionAbortable : .invalidProducerIdMapping))
        #expect(bench.shard.transactions.keys.sorted() == ["a"])
    }

    @Test func `a client of transaction version 1 keeps its epoch, and may repeat how it ended`() throws {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin()))
        bench.add([0], producer)
        #expect(bench.code(bench.end(producer, version: 3)) == ErrorCode.none)
        #expect(bench.markers.first?.epoch == 0)
        bench.deliver()
        #expect(bench.code(bench.end(producer, version: 3)) == ErrorCode.none)
        #expect(bench.code(bench.end(commits: false, producer, version: 3)) == .invalidTxnState)
        #expect(bench.code(bench.add([0], producer)) == ErrorCode.none)
    }

    @Test func `who has not heard the answer asks again, and a late end never touches the next transaction`() throws {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin()))
        bench.add([0], producer)
        let next = try #require(bench.next(bench.end(producer)))
        bench.deliver()
        #expect(bench.next(bench.end(producer)) ?? (0, 0) == next)
        #expect(bench.code(bench.end(commits: false, producer)) == .invalidTxnState)
        bench.add([0], next)
        #expect(bench.code(bench.end(producer)) == .producerFenced)
        #expect(state(bench) == .ongoing)
    }

    @Test func `another producer of the same id ends the transaction of the first and shuts it out`() throws {
        let bench = TransactionBench()
        let first = try #require(bench.producer(bench.begin()))
        bench.add([0], first)
        let call = bench.begin()
        #expect(bench.code(call) == nil)
        #expect(bench.markers.first?.commits == false)
        bench.deliver()
        let second = try #require(bench.producer(call))
        #expect(second.id == first.id && second.epoch > first.epoch)
        #expect(bench.code(bench.add([0], first)) == .producerFenced)
        #expect(bench.code(bench.end(first)) == .producerFenced)
        #expect(bench.code(bench.begin(as: first)) == .producerFenced)
        #expect(bench.code(bench.add([0], second)) == ErrorCode.none)
    }

    @Test func `a producer that was shut out does not end the transaction of who came after`() throws {
        let bench = TransactionBench()
        let first = try #require(bench.producer(bench.begin()))
        let second = try #require(bench.producer(bench.begin()))
        bench.add([0], second)
        #expect(bench.code(bench.begin(as: first)) == .producerFenced)
        #expect(state(bench) == .ongoing)
    }

    @Test func `a transaction that takes too long is aborted`() throws {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin(timeout: 5_000)))
        bench.add([0], producer)
        bench.advance(6_999)
        #expect(state(bench) == .ongoing)
        // Who takes over gives it another moment.
        try bench.crash()
        bench.advance(9_999)
        #expect(state(bench) == .ongoing)
        bench.advance(1)
        #expect(state(bench) == .prepareAbort)
        bench.deliver()
        #expect(bench.code(bench.end(producer)) == .producerFenced)
        #expect(bench.code(bench.add([0], producer)) == .producerFenced)
        let next = try #require(bench.producer(bench.begin(as: producer)))
        #expect(bench.code(bench.add([0], next)) == ErrorCode.none)
    }

    @Test func `whoever loads the log sends the markers that are missing`() throws {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin()))
        bench.add([0, 1, 2], producer)
        bench.end(producer)
        let markers = bench.markers
        try bench.crash()
        #expect(bench.markers == markers)
        bench.deliver()
        #expect(state(bench) == .completeCommit)
    }

    @Test func `when the epochs are used up another producer goes on`() throws {
        let bench = TransactionBench()
        var producer = try #require(bench.producer(bench.begin()))
        let first = producer.id
        while producer.id == first {
            bench.add([0], producer)
            let before = producer
            producer = try #require(bench.next(bench.end(producer)))
            bench.deliver()
            #expect(bench.next(bench.end(before)) ?? (0, 0) == producer)
            #expect(producer.id != first || producer.epoch == before.epoch + 1)
        }
        #expect(producer.epoch == 0)
        #expect(bench.code(bench.add([0], producer)) == ErrorCode.none)
    }

    @Test(arguments: [true, false])
    func `nobody writes in the epoch that shut out a producer at the end of its epochs`(byAbort: Bool) throws {
        let bench = TransactionBench()
        var producer = try #require(bench.producer(bench.begin()))
        while producer.epoch < .max - 1 {
            bench.add([0], producer)
            producer = try #require(bench.next(bench.end(producer)))
            bench.deliver()
        }
        bench.add([0], producer)
        bench.advance(70_000)
        bench.deliver()
        #expect(bench.code(bench.add([0], (producer.id, .max))) == .producerFenced)
        // It took too long, and its client goes on.
        let next =
            byAbort
            ? try #require(bench.next(bench.end(commits: false, producer)))
            : try #require(bench.producer(bench.begin(as: producer)))
        #expect(next.id != producer.id && next.epoch == 0)
        #expect(bench.code(bench.add([0], next)) == ErrorCode.none)
    }

    @Test func `a made-up epoch gets nobody in`() throws {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin()))
        bench.add([0], producer)
        _ = bench.end(producer)
        bench.deliver()
        #expect(bench.producer(bench.begin(as: (producer.id, .max - 1))) == nil)
    }

    @Test func `nothing counts that was not written down`() throws {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin()))
        bench.holdsWrites = true
        let added = bench.add([0], producer)
        let ended = bench.end(producer)
        #expect(bench.code(added) == nil && bench.code(ended) == nil)
        bench.decide(.notEnoughReplicas)
        #expect(bench.code(added) == .coordinatorNotAvailable)
        #expect(state(bench) == .empty)
        #expect(bench.code(ended) == .coordinatorNotAvailable)
    }

    @Test func `a call waits for a second at most`() throws {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin()))
        bench.add([0], producer)
        let next = try #require(bench.next(bench.end(producer)))
        let call = bench.add([0], next)
        bench.advance(999)
        #expect(bench.code(call) == nil)
        bench.advance(1)
        #expect(bench.code(call) == .concurrentTransactions)
        #expect(bench.code(bench.add([0], next)) == .concurrentTransactions, "nobody waits for it again")
    }

    @Test func `a hundred calls wait for one id, and more are told to come again`() throws {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin()))
        bench.add([0], producer)
        let next = try #require(bench.next(bench.end(producer)))
        let calls = (0...100).map { _ in bench.add([0], next) }
        #expect(bench.code(calls[99]) == nil)
        #expect(bench.code(calls[100]) == .concurrentTransactions)
    }

    @Test func `an id that nobody uses is forgotten, but not one with an open transaction`() throws {
        let bench = TransactionBench {
            $0.expiration = 10_000
            $0.expirationInterval = 1_000
            $0.maximumTimeout = .max
        }
        bench.begin("idle")
        let busy = try #require(bench.producer(bench.begin("busy", timeout: .max)))
        bench.add([0], busy, to: "busy")
        bench.advance(12_000)
        #expect(bench.shard.transactions.keys.sorted() == ["busy"])
        try bench.crash()
        #expect(bench.shard.transactions.keys.sorted() == ["busy"])
    }

    @Test func `what cannot be is refused`() throws {
        let bench = TransactionBench()
        #expect(bench.code(bench.begin(timeout: 0)) == .invalidTransactionTimeout)
        #expect(bench.code(bench.begin(timeout: 900_001)) == .invalidTransactionTimeout)
        #expect(bench.code(bench.add([0], (1, 0))) == .invalidProducerIdMapping)
        #expect(bench.code(bench.end((1, 0))) == .invalidProducerIdMapping)
        let producer = try #require(bench.producer(bench.begin()))
        #expect(bench.code(bench.end(producer)) == .invalidTxnState, "there is nothing to commit")
        #expect(bench.code(bench.add([0], (producer.id + 1, 0))) == .invalidProducerIdMapping)
        #expect(bench.code(bench.add([0], (producer.id, 1))) == .producerFenced)
        let aborted = try #require(bench.next(bench.end(commits: false, producer)), "an abort is always allowed")
        #expect(aborted.epoch == 1 && bench.markers.isEmpty)
    }

    @Test(arguments: 0..<40)
    func `whatever happens, a transaction has one outcome, and that is what its producer was told`(seed: UInt64) throws
    {
        try TransactionSimulation(seed: seed).run(steps: 1_500)
    }

    @Test func `who waits for an abort that cannot be written down is told so`() throws {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin()))
        bench.add([0], producer)
        bench.holdsWrites = true
        let call = bench.begin()
        bench.decide(.notEnoughReplicas)
        #expect(bench.code(call) == .coordinatorNotAvailable)
        #expect(bench.held.isEmpty)
    }

    @Test func `a time-out that cannot be written down is tried again, though the clocks differ`() throws {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin(timeout: 5_000)))
        bench.add([0], producer)
        bench.holdsWrites = true
        bench.now.monotonic += 1
        bench.advance(6_999)
        bench.decide(.notEnoughReplicas)
        bench.holdsWrites = false
        bench.advance(100)
        #expect(state(bench) == .prepareAbort)
    }

    @Test func `who has not heard its new epoch asks the next coordinator again`() throws {
        let bench = TransactionBench()
        let producer = try #require(bench.producer(bench.begin()))
        bench.begin(as: producer)
        try bench.crash()
        #expect(bench.producer(bench.begin(as: producer))?.epoch == 1)
    }

    @Test func `who was shut out in the last epoch does not become its successor`() throws {
        let bench = TransactionBench()
        let first = try #require(bench.producer(bench.begin()))
        for _ in 0..<Int16.max { bench.begin() }
        #expect(bench.shard.transactions["a"]?.epoch == 0)
        #expect(bench.code(bench.begin(as: (first.id, .max - 1))) == .producerFenced)
    }

    @Test func `a producer whose epochs are used up may miss the answer more than once`() throws {
        let bench = TransactionBench()
        var old = try #require(bench.producer(bench.begin()))
        while old.epoch < .max - 1 { old = try #require(bench.producer(bench.begin(as: old))) }
        let ids = (0..<3).map { _ in bench.producer(bench.begin(as: old))?.id }
        #expect(Set(ids).count == 1 && ids[0] != nil && ids[0] != old.id)
    }
}
