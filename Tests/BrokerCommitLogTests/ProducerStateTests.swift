import BrokerModel
import BrokerPluginAPI
import BrokerTestKit
import MemoryStorage
import NIOCore
import Testing

@testable import BrokerCommitLog
import BrokerPrimitives

struct ProducerStateTests {
    private func idempotent(
        _ sequence: Int32, count: Int = 1, epoch: ProducerEpoch = 0, producer: ProducerID = 7,
        transactional: Bool = false
    ) -> ByteBuffer {
        batch(
            count, producer: producer, producerEpoch: epoch, sequence: sequence,
            attributes: transactional ? .transactional : [], tag: UInt64(truncatingIfNeeded: sequence))
    }

    @Test func `a few small batches do not write what is known of many producers again and again`() throws {
        let log = try open(MemoryStorageBackend(), LogConfiguration())
        for producer in 0..<1_000 { try log.append(idempotent(0, producer: ProducerID(producer))) }
        for month in 1...40 as ClosedRange<Int64> {
            try log.append(batch(timestamp: Timestamp(month * 2_600_000_000)))
            try log.flush(now: 0)
        }
        #expect(try log.segments().count == 2)
    }

    @Test(arguments: [(1, 17), (1_000, 2)])
    func `few rolls that clients bring about wait for the disk, and one with many producers`(
        producers: Int, segments: Int
    ) throws {
        let log = try open(MemoryStorageBackend(), LogConfiguration())
        for producer in 0..<producers { try log.append(idempotent(0, producer: ProducerID(producer))) }
        for month in 1...40 as ClosedRange<Int64> { try log.append(batch(timestamp: Timestamp(month * 2_600_000_000))) }
        #expect(try log.segments().count == segments)
    }

    @Test
    func `what a router brings is new however many elections have been since its last, and known when it is repeated`()
        throws
    {
        let log = try open(MemoryStorageBackend())
        func isRepeat(_ step: (sequence: Int, epoch: LeaderEpoch)) throws -> Bool {
            let producer = RouterProducerID.of(399_999, at: Offset(step.sequence), in: step.epoch)
            #expect(RouterProducerID.source(of: producer) == 399_999)
            let bytes = idempotent(Int32(step.sequence), epoch: ProducerEpoch(step.epoch & 0x7FFF), producer: producer)
            return try log.append(bytes, origin: .router).isDuplicate
        }
        let steps = [0, 16_600, 32_767, 32_768, 70_000].enumerated().map { (sequence: $0, epoch: LeaderEpoch($1)) }
        #expect(try !steps.contains(where: isRepeat))
        #expect(try steps.allSatisfy(isRepeat))
    }

    @Test func `a repeat of one of the last five batches gets its first offsets, an older one is refused`() throws {
        let log = try open(MemoryStorageBackend())
        for sequence in 0..<7 { try log.append(idempotent(Int32(sequence))) }
        for sequence in 2..<7 {
            let result = try log.append(idempotent(Int32(sequence)))
            #expect(result.isDuplicate)
            #expect(result.baseOffset == Offset(sequence))
            #expect(result.logAppendTime == 1000)
        }
        #expect(log.logEndOffset == 7)
        #expect(throws: LogError.outOfOrderSequence(7, expected: 7, got: 1)) { try log.append(idempotent(1)) }
    }

    @Test func `a gap in the sequence is refused and changes nothing`() throws {
        let log = try open(MemoryStorageBackend())
        try log.append(idempotent(0, count: 3))
        #expect(throws: LogError.outOfOrderSequence(7, expected: 3, got: 4)) { try log.append(idempotent(4)) }
        #expect(try log.append(idempotent(3)).baseOffset == 3)
    }

    @Test func `an unknown producer may begin anywhere, a new epoch only at 0`() throws {
        let log = try open(MemoryStorageBackend())
        try log.append(batch(1))
        try log.append(idempotent(41))
        #expect(throws: LogError.outOfOrderSequence(7, expected: 0, got: 42)) {
            try log.append(idempotent(42, epoch: 1))
        }
        try log.append(idempotent(0, epoch: 1))
        #expect(throws: LogError.invalidProducerEpoch(7, current: 1, got: 0)) { try log.append(idempotent(42)) }
    }

    @Test func `a producer of which only a marker is left goes on from where it is, unless its epoch begins`() throws {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.verifiesTransactions = true })
        for producer: ProducerID in [7, 8] { try log.append(marker(producer, commits: true), origin: .coordinator) }
        let kept = log.startVerification(7, epoch: 0, sequence: 41, now: 0)
        try log.append(idempotent(41, transactional: true), origin: .client(kept))
        let raised = log.startVerification(8, epoch: 0, raisesEpoch: true, sequence: 41, now: 0)
        #expect(throws: LogError.outOfOrderSequence(8, expected: 0, got: 41)) {
            try log.append(idempotent(41, producer: 8, transactional: true), origin: .client(raised))
        }
    }

    @Test func `a snapshot tells a producer of which only a marker is left from one whose epoch begins`() throws {
        let storage = MemoryStorageBackend()
        let first = try open(storage)
        try first.append(idempotent(0, producer: 8, transactional: true))
        try first.append(marker(7, commits: true), origin: .coordinator)
        try first.append(marker(8, epoch: 1, commits: false), origin: .coordinator)
        try first.close(now: 0)
        let log = try open(storage, facts: LogRecoveryFacts(wasClean: true, recoveryPoint: 3))
        #expect(!log.knowsSequence(of: 7) && log.knowsSequence(of: 8))
    }

    @Test func `after 2147483647 the sequence goes on with 0, also within a batch`() throws {
        let log = try open(MemoryStorageBackend())
        try log.append(batch(1))
        try log.append(idempotent(.max))
        try log.append(idempotent(0))
        let other = try open(MemoryStorageBackend())
        try other.append(batch(1))
        try other.append(idempotent(.max - 1, count: 4))
        #expect(other.activeProducers.first?.lastSequence == 1)
        #expect(try other.append(idempotent(.max - 1, count: 4)).isDuplicate)
        try other.append(idempotent(2))
    }

    @Test func `an open transaction holds the last stable offset until its marker is below the high watermark`() throws
    {
        let log = try open(MemoryStorageBackend())
        try log.append(batch())
        try log.append(idempotent(0, transactional: true))
        #expect(log.activeProducers.first?.transactionStart == 1)
        try log.append(batch())
        #expect(log.lastStableOffset(highWatermark: 3) == 1)
        #expect(log.lastStableOffset(highWatermark: 1) == 1)
        #expect(throws: LogError.invalidTransactionState(7)) { try log.append(idempotent(1)) }
        try log.append(marker(7, commits: false), origin: .coordinator)
        #expect(log.lastStableOffset(highWatermark: 3) == 1)
        #expect(log.lastStableOffset(highWatermark: 4) == 4)
        let aborted = AbortedTransaction(producerID: 7, firstOffset: 1, lastOffset: 3, lastStableOffset: 4)
        #expect(try log.abortedTransactions(in: 0..<4) == [aborted])
        #expect(try log.abortedTransactions(in: 0..<1) == [])
        #expect(try log.abortedTransactions(in: 3..<4) == [aborted])
        #expect(try log.abortedTransactions(in: 4..<9) == [])
    }

    @Test(arguments: 0..<20)
    func `the oldest open transaction is known in whatever order they end, and after a start`(seed: UInt64) throws {
        let storage = MemoryStorageBackend()
        var (log, chance, starts) = (try open(storage), SeededChance(seed: seed), [ProducerID: Offset]())
        for step in 1...400 {
            // The first ones stay open for long.
            let producer = ProducerID(chance.number(step % 40 == 1 ? 0...2 : 3...6))
            if starts.removeValue(forKey: producer) != nil {
                let end = try log.append(marker(producer, epoch: Int16(step), commits: false), origin: .coordinator)
                let aborted = try log.abortedTransactions(in: end.lastOffset..<log.logEndOffset).last
                #expect(aborted?.lastStableOffset == starts.values.min() ?? log.logEndOffset)
            } else {
                let first = idempotent(0, epoch: Int16(step), producer: producer, transactional: true)
                starts[producer] = try log.append(first).baseOffset
            }
            if step % 150 == 0 {
                try log.close(now: 0)
                log = try open(storage, facts: LogRecoveryFacts(wasClean: true, recoveryPoint: log.logEndOffset))
            }
            #expect(log.lastStableOffset(highWatermark: log.logEndOffset) == starts.values.min() ?? log.logEndOffset)
        }
    }

    @Test func `a commit leaves no aborted transaction, and a marker without transaction neither`() throws {
        let log = try open(MemoryStorageBackend())
        try log.append(idempotent(0, transactional: true))
        try log.append(marker(7, commits: true), origin: .coordinator)
        try log.append(marker(7, commits: false), origin: .coordinator)
        #expect(try log.abortedTransactions(in: 0..<9).isEmpty)
        #expect(log.lastStableOffset(highWatermark: 3) == 3)
    }

    @Test func `a batch with the numbers of an aborted one is refused, and not taken for a repeat`() throws {
        let log = try open(MemoryStorageBackend())
        try log.append(idempotent(0, transactional: true))
        #expect(try log.append(idempotent(0, transactional: true)).isDuplicate)
        try log.append(marker(7, commits: false), origin: .coordinator)
        #expect(throws: LogError.sequenceOfEndedTransaction(7)) { try log.append(idempotent(0, transactional: true)) }
        try log.append(idempotent(1, transactional: true))
        #expect(throws: LogError.sequenceOfEndedTransaction(7)) { try log.append(idempotent(0, transactional: true)) }
        #expect(try log.append(idempotent(1, transactional: true)).isDuplicate)
    }

    @Test func `a marker of an older coordinator or an older producer epoch is refused`() throws {
        let log = try open(MemoryStorageBackend())
        try log.append(marker(7, epoch: 2, commits: true, coordinator: 5), origin: .coordinator)
        #expect(throws: LogError.coordinatorFenced(7, current: 5, got: 4)) {
            try log.append(marker(7, epoch: 2, commits: true, coordinator: 4), origin: .coordinator)
        }
        #expect(throws: LogError.invalidProducerEpoch(7, current: 2, got: 1)) {
            try log.append(marker(7, epoch: 1, commits: true, coordinator: 5), origin: .coordinator)
        }
    }

    @Test func `a transaction begins only with a guard when verification is on, and an abort makes it void`() throws {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.verifiesTransactions = true })
        #expect(throws: LogError.unverifiedTransaction(7)) { try log.append(idempotent(0, transactional: true)) }
        let early = log.startVerification(7, epoch: 0, sequence: 0, now: 0)
        try log.append(marker(7, commits: false), origin: .coordinator)
        #expect(throws: LogError.unverifiedTransaction(7)) {
            try log.append(idempotent(0, transactional: true), origin: .client(early))
        }
        let fresh = log.startVerification(7, epoch: 0, sequence: 0, now: 0)
        try log.append(idempotent(0, transactional: true), origin: .client(fresh))
        #expect(log.startVerification(7, epoch: 0, sequence: 1, now: 0) == nil)
        try log.append(idempotent(1, transactional: true))
    }

    @Test func `a batch of an older epoch holds up no successor, within its transaction or at its beginning`() throws {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.verifiesTransactions = true })
        let first = log.startVerification(7, epoch: 1, sequence: 0, now: 0)
        try log.append(idempotent(0, epoch: 1, transactional: true), origin: .client(first))
        _ = log.startVerification(7, epoch: 0, sequence: 0, now: 0)
        try log.append(idempotent(1, epoch: 1, transactional: true))
        try log.append(marker(7, epoch: 1, commits: true), origin: .coordinator)
        let next = log.startVerification(7, epoch: 1, sequence: 2, now: 0)
        _ = log.startVerification(7, epoch: 0, sequence: 0, now: 0)
        try log.append(idempotent(2, epoch: 1, transactional: true), origin: .client(next))
    }

    @Test func `a producer may ask for its next transaction before the marker of the last has come`() throws {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.verifiesTransactions = true })
        let first = log.startVerification(7, epoch: 0, raisesEpoch: true, sequence: 0, now: 0)
        try log.append(idempotent(0, transactional: true), origin: .client(first))
        // Begun while the marker, which has its epoch, is on its way.
        let next = log.startVerification(7, epoch: 1, raisesEpoch: true, sequence: 0, now: 0)
        try log.append(marker(7, epoch: 1, commits: true), origin: .marker(raisesEpoch: true))
        try log.append(idempotent(0, epoch: 1, transactional: true), origin: .client(next))
        // What was late for the transaction that ended is not let in by its old guard.
        let late = log.startVerification(8, epoch: 0, raisesEpoch: true, sequence: 0, now: 0)
        try log.append(marker(8, epoch: 1, commits: false), origin: .marker(raisesEpoch: true))
        #expect(throws: (any Error).self) {
            try log.append(idempotent(0, producer: 8, transactional: true), origin: .client(late))
        }
    }

    @Test func `what is late for an aborted transaction stays out when its producer is forgotten`() throws {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.verifiesTransactions = true })
        let late = log.startVerification(7, epoch: 0, raisesEpoch: true, sequence: 0, now: 0)
        _ = log.startVerification(7, epoch: 1, raisesEpoch: true, sequence: 0, now: 0)
        try log.append(marker(7, epoch: 1, commits: false), origin: .marker(raisesEpoch: true))
        for other: ProducerID in 10..<20 { try log.append(idempotent(0, producer: other)) }
        #expect(PartitionLog.limitProducers(of: [log], to: 8) != nil)
        #expect(throws: LogError.self) { try log.append(idempotent(0, transactional: true), origin: .client(late)) }
    }

    @Test func `a table that is made anew gives out other guards`() {
        var (old, new) = (ProducerStateTable(), ProducerStateTable())
        let held = old.startVerification(7, epoch: 0, raisesEpoch: false, sequence: 0, now: 1000)
        #expect(new.startVerification(7, epoch: 0, raisesEpoch: false, sequence: 0, now: 1001) != held)
    }

    @Test func `a marker in the epoch of its transaction spoils the guard of a producer that should raise it`() throws {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.verifiesTransactions = true })
        let late = log.startVerification(7, epoch: 0, raisesEpoch: true, sequence: 0, now: 0)
        try log.append(marker(7, epoch: 0, commits: false), origin: .marker(raisesEpoch: false))
        #expect(throws: LogError.unverifiedTransaction(7)) {
            try log.append(idempotent(0, transactional: true), origin: .client(late))
        }
    }

    @Test(arguments: [true, false])
    func `producers, open and aborted transactions survive a restart`(clean: Bool) throws {
        let storage = CrashStorage()
        let log = try open(storage)
        for index in 0..<20 {
            let producer = ProducerID(index % 3)
            try log.append(
                idempotent(Int32(index / 3), producer: producer, transactional: true))
            if index % 5 == 4 {
                try log.append(marker(producer, commits: index % 2 == 0), origin: .coordinator)
            }
            try log.append(batch(2, value: 100))
        }
        let aborted = try log.abortedTransactions(in: 0..<log.logEndOffset)
        #expect(aborted.count == 2)
        let stable = log.lastStableOffset(highWatermark: log.logEndOffset)
        let producers = log.activeProducers
        if clean { try log.close(now: 5) }
        let again = try open(
            storage.reopened(), facts: LogRecoveryFacts(wasClean: clean, recoveryPoint: clean ? log.logEndOffset : 0))
        // A reader that may load little gets there in several calls.
        let steps = try [0, 1, 1].map { try again.abortedTransactions(in: 0..<again.logEndOffset, loading: $0) }
        #expect(steps[0] == (clean ? nil : aborted) && steps[2] == aborted)
        #expect(again.lastStableOffset(highWatermark: again.logEndOffset) == stable)
        #expect(again.activeProducers.map(\.lastSequence) == producers.map(\.lastSequence))
        #expect(again.activeProducers.map(\.transactionStart) == producers.map(\.transactionStart))
        // A retry of the last batch is still known.
        #expect(try again.append(idempotent(6, producer: 0, transactional: true)).isDuplicate)
    }

    @Test func `after a start a reader of committed records opens no file of the segments that abort nothing`() throws {
        let storage = CrashStorage()
        let log = try open(storage)
        try log.append(idempotent(0, transactional: true))
        for _ in 0..<200 { try log.append(batch(2, value: 100)) }
        try log.close(now: 5)
        let disk = storage.reopened()
        let again = try open(disk, facts: LogRecoveryFacts(wasClean: true, recoveryPoint: log.logEndOffset))
        disk.inject(.failLooking(at: 1, .failed))
        #expect(try again.abortedTransactions(in: 0..<1).isEmpty)
        #expect(!disk.hasFailed)
    }

    /// A start that ends early can leave segments without indexes, whose snapshots are gone.
    @Test func `a transaction that began in an earlier segment stays aborted where the indexes are made again`() throws
    {
        let storage = CrashStorage()
        let log = try open(storage)
        for sequence in 0..<3 { try log.append(idempotent(Int32(sequence), transactional: true)) }
        // Several to a segment.
        for _ in 0..<20 { try log.append(batch(2, value: 100)) }
        try log.append(marker(7, commits: false), origin: .coordinator)
        for _ in 0..<20 { try log.append(batch(2, value: 100)) }
        let aborted = try log.abortedTransactions(in: 0..<log.logEndOffset)
        #expect(aborted.count == 1)
        try log.close(now: 5)
        let directory = partition.description
        let files = try storage.list(directory).map(\.name).sorted()
        for file in files where file.hasSuffix("index") { try storage.remove(directory + "/" + file) }
        for file in files.filter({ $0.hasSuffix(".snapshot") }).dropLast() {
            try storage.remove(directory + "/" + file)
        }
        let again = try open(
            storage.reopened(), facts: LogRecoveryFacts(wasClean: true, recoveryPoint: log.logEndOffset))
        #expect(try again.abortedTransactions(in: 0..<again.logEndOffset) == aborted)
    }

    @Test func `idle producers are forgotten, those with an open transaction are not`() throws {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.producerExpirationMilliseconds = 100 })
        // The records are of 1000; what counts is when they came.
        try log.append(idempotent(0, producer: 1), now: 5000)
        try log.append(idempotent(0, producer: 2, transactional: true), now: 5000)
        log.removeExpiredProducers(now: 5099)
        #expect(log.activeProducers.count == 2)
        log.removeExpiredProducers(now: 5100)
        #expect(log.activeProducers.map(\.producerID) == [2])
    }

    @Test(arguments: [1, 2] as [Offset])
    func `behind old records and a hole a producer goes on with any later number, and its repeats are known`(
        next: Offset
    )
        throws
    {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.producerExpirationMilliseconds = 100 })
        var other = batch(1)
        other.setInteger(next, at: other.readerIndex)
        for bytes in [idempotent(0), other] { _ = try log.appendReplicated(bytes, now: 5000) }
        log.removeExpiredProducers(now: 5001)
        var table = ProducerStateTable()
        for producer in log.activeProducers { table.restore(producer) }
        let restored = ProducerSnapshot.decode(ProducerSnapshot.encode(table))?[7]
        #expect(restored?.maySkipAhead == (next == 2) && restored?.lastOffset == 0)
        #expect(try log.append(idempotent(0), now: 5001).isDuplicate)
        #expect(throws: LogError.self) { try log.append(idempotent(.max - 9), now: 5001) }
        #expect(((try? log.append(idempotent(9), now: 5001)) != nil) == (next == 2))
    }

    @Test func `a follower keeps its producers when its clock is set right`() throws {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.producerExpirationMilliseconds = 100 })
        _ = try log.appendReplicated(idempotent(0), now: 0)
        log.removeExpiredProducers(now: 1001)
        #expect(log.activeProducers.count == 1)
    }

    @Test func `a replica that begins at a snapshot's batch knows its producers, also after a crash`() throws {
        let (leader, storage) = (try open(MemoryStorageBackend()), MemoryStorageBackend())
        let sent = [idempotent(0), idempotent(0, producer: 8), idempotent(1)]
        for bytes in sent.prefix(2) { try leader.append(bytes) }
        let snapshot = try #require(ProducerSnapshot.batch(of: leader.activeProducers, at: 0))
        try leader.append(sent[2])
        try leader.append(snapshot, origin: .router)
        let replica = try open(storage)
        try replica.truncateFullyAndStart(at: 2, now: 0)
        for batch in try leader.everything(from: 2) { _ = try replica.appendReplicated(batch.buffer, now: 0) }
        #expect(replica.activeBaseOffset == 3, "what is before it can be deleted")
        for log in [replica, try open(storage)] {
            let offsets = try sent.map { try log.append($0).baseOffset }
            #expect(offsets == [0, 1, 2])
            #expect(throws: LogError.self) { try log.append(idempotent(2, producer: 8)) }
        }
    }

    @Test func `truncation does not make a producer as old as its records`() throws {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.producerExpirationMilliseconds = 100 })
        try log.append(idempotent(0, producer: 1), now: 5000)
        try log.append(idempotent(0, producer: 2), now: 5000)
        try log.truncate(to: 1, now: 5000)
        log.removeExpiredProducers(now: 5099)
        #expect(log.activeProducers.map(\.producerID) == [1])
    }

    @Test func `truncation takes producers back to what the log still says`() throws {
        let log = try open(CrashStorage())
        for sequence in 0..<30 { try log.append(idempotent(Int32(sequence), transactional: true)) }
        try log.append(marker(7, commits: false), origin: .coordinator)
        try log.truncate(to: 20, now: 0)
        #expect(log.activeProducers.first?.lastSequence == 19)
        #expect(log.lastStableOffset(highWatermark: 20) == 0)
        #expect(try log.abortedTransactions(in: 0..<20).isEmpty)
        try log.append(idempotent(20, transactional: true))
    }

    @Test(.timeLimit(.minutes(1))) func `a follower takes the batches of very many producers at once`() throws {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.segmentBytes = 1 << 30 })
        let count: Int64 = 30_000
        var bytes = ByteBuffer()
        for offset in 0..<2 * count {
            bytes.writeImmutableBuffer(
                batch(offset: offset, producer: offset % count, producerEpoch: 0, sequence: Int32(offset / count)))
        }
        _ = try log.appendReplicated(bytes, now: 0)
        #expect(try log.append(idempotent(0)).baseOffset == 7)
        #expect(try log.append(idempotent(1)).baseOffset == count + 7)
    }

    @Test(arguments: ["nothing", "leaving", "following", "a crash"])
    func `only who has led since a producer's last batch vouches that it has not been elsewhere`(since: String) throws {
        let storage = MemoryStorageBackend()
        var log = try open(storage)
        var many = batch(producer: 5, producerEpoch: 0, sequence: 0)
        // Its last offset delta, and its checksum.
        many.setInteger(Int32(1 << 21) - 1, at: 23)
        many.setInteger(
            many.withUnsafeReadableBytes { CRC32C.checksum(UnsafeRawBufferPointer(rebasing: $0[21...])) }, at: 17)
        try log.append(many)
        if since == "leaving" { try open(MemoryStorageBackend()).takeOver(5, from: log) }
        if since == "following" { _ = log.beginsFollowing(in: 1) }
        if since == "a crash" { log = try open(storage) }
        let next = try RecordBatch(batch(producer: 5, producerEpoch: 0, sequence: 1 << 21)).header
        #expect(log.hasLongServed(next) == (since == "nothing"))
    }
}
