import BrokerModel
import BrokerPluginAPI
import BrokerTestKit
import NIOCore
import Testing

@testable import BrokerCommitLog

struct RewriteTests {
    private func written(_ storage: CrashStorage) throws -> PartitionLog {
        let log = try open(storage)
        for index in 0..<12 {
            if index > 0 && index % 3 == 0 { try log.roll(now: 0) }
            try log.append(batch(2, value: 100, tag: UInt64(index)))
        }
        try log.flush(now: 0)
        return log
    }

    /// Keeps every second batch.
    private func half(_ batch: RecordBatch) -> ByteBuffer? { batch.header.baseOffset % 4 == 0 ? batch.buffer : nil }

    @Test func `rewriting keeps what it is told to, and readers go on`() throws {
        let storage = CrashStorage()
        let log = try written(storage)
        let early = try log.read(from: 2, maxBytes: 1000, upperBound: .max)
        let files = try log.rewriteSegments([0, 6], now: 0, keep: half)
        #expect(throws: StorageError.self) { try early.read() }
        #expect(try log.everything().map(\.header.baseOffset) == [0, 4, 8, 12, 14, 16, 18, 20, 22])
        #expect(try log.segments().map(\.baseOffset) == [0, 12, 18])
        #expect(try log.read(from: 5, maxBytes: 1, upperBound: .max).batches().first?.header.baseOffset == 4)
        #expect(try log.read(from: 10, maxBytes: 1, upperBound: .max).batches().first?.header.baseOffset == 12)
        #expect(!files.isEmpty)
        try log.unlink(files)
        try log.close(now: 0)
        let again = try open(storage, facts: LogRecoveryFacts(wasClean: true, recoveryPoint: 24))
        #expect(again.recovery.rows.isEmpty)
        #expect(try again.everything().count == 9)
    }

    @Test func `a log is cleaned by one at a time`() throws {
        let log = try written(CrashStorage())
        var cleaned: [Int] = []
        for number in 1...2 {
            log.clean {
                cleaned.append(number)
                log.clean { cleaned.append(-number) }
            }
        }
        #expect(cleaned == [1, 2])
    }

    @Test func `a rewriting whose log is deleted meanwhile touches nothing of the next log of that name`() throws {
        let storage = CrashStorage()
        let log = try written(storage)
        let next = ByteBuffer(string: "of another log")
        #expect(throws: LogError.closed) {
            try log.rewriteSegments([0, 6], now: 0) { batch in
                if log.failure == nil {
                    log.abandon()
                    try? storage.remove("orders-0")
                    try? storage.file("orders-0/00000000000000000000.log.cleaned").write(next, at: 0)
                }
                return batch.buffer
            }
        }
        #expect(try storage.list("orders-0").map(\.name) == ["00000000000000000000.log.cleaned"])
        #expect(try storage.file("orders-0/00000000000000000000.log.cleaned").read(at: 0, count: 100) == next)
    }

    @Test func `a log that is cut while it is rewritten stays usable`() throws {
        let log = try written(CrashStorage())
        let files = try log.rewriteSegments([0, 6], now: 0) { batch in
            _ = try? log.truncate(to: 4, now: 0)
            return batch.buffer
        }
        #expect(files.isEmpty)
        #expect(log.failure == nil)
        #expect(try log.everything().map(\.header.baseOffset) == [0, 2])
    }

    @Test func `a copy of a compacted log vouches for no epoch beyond the last batch that it has of it`() throws {
        let log = try open(CrashStorage())
        _ = try log.appendReplicated(batch(offset: 0, epoch: 0), now: 0)
        _ = try log.appendReplicated(batch(offset: 5, epoch: 2), now: 0)
        #expect(log.endOffset(for: 0).endOffset == 1)
        #expect(log.epoch(for: 5) == 2)
    }

    @Test func `a copy that was emptied takes records that lie further on than a segment can count`() throws {
        let storage = CrashStorage()
        let log = try open(storage)
        try log.truncateFullyAndStart(at: 3, now: 0)
        _ = try log.appendReplicated(batch(offset: 1 << 33, epoch: 0), now: 0)
        let facts = LogRecoveryFacts(wasClean: false, recoveryPoint: try log.flush(now: 0))
        #expect(try open(storage.reopened(), facts: facts).everything().map(\.header.baseOffset) == [1 << 33])
    }

    @Test func `the active segment is never rewritten, and damage stops a rewriting`() throws {
        let storage = CrashStorage()
        let log = try written(storage)
        #expect(try log.rewriteSegments([12, 18], now: 0, keep: half).isEmpty)
        #expect(try log.rewriteSegments([0, 12], now: 0, keep: half).isEmpty)
        try storage.file("orders-0/00000000000000000000.log").write(ByteBuffer(string: "!"), at: 90)
        #expect(throws: LogError.self) { try log.rewriteSegments([0, 6], now: 0, keep: half) }
        #expect(try log.segments().map(\.baseOffset) == [0, 6, 12, 18])
    }

    @Test func `a crash at any call leaves the old segments or the new one`() throws {
        for call in 1...60 {
            for seed in 0..<4 {
                let storage = CrashStorage()
                let log = try written(storage)
                storage.inject(.stop(at: call))
                _ = try? log.rewriteSegments([0, 6], now: 0, keep: half)
                let crashed = storage.crash(seed: UInt64(seed * 100 + call))
                let again = try open(
                    crashed, facts: LogRecoveryFacts(wasClean: false, recoveryPoint: 24))
                let found = try again.everything().map(\.header.baseOffset)
                let tail: [Offset] = [12, 14, 16, 18, 20, 22]
                #expect(
                    found == [0, 2, 4, 6, 8, 10] + tail || found == [0, 4, 8] + tail,
                    "call \(call), seed \(seed): \(found)")
            }
        }
    }

    @Test(arguments: [StorageError.Code.tooManyOpenFiles, .noSpace])
    func `a rewriting that fails takes nothing of a later one at the next start`(code: StorageError.Code) throws {
        for call in 1...30 {
            let storage = CrashStorage()
            let log = try written(storage)
            storage.inject(.fail(at: call, code))
            _ = try? log.rewriteSegments([0, 6], now: 0, keep: half)
            storage.inject(nil)
            guard log.failure == nil, try log.segments().count == 4 else { continue }
            _ = try log.deleteSegments(below: 6)
            _ = try log.rewriteSegments([6, 12], now: 0) { $0.buffer }
            let again = try open(storage.reopened(), facts: LogRecoveryFacts(wasClean: false, recoveryPoint: 24))
            #expect(
                try again.everything().map(\.header.baseOffset).suffix(6) == [12, 14, 16, 18, 20, 22], "call \(call)")
        }
    }

    @Test func `after a kill, what is old goes though nobody appends, and its producers stay known`() throws {
        let storage = CrashStorage()
        let log = try open(storage)
        try log.append(batch(1, producer: 5, producerEpoch: 0, sequence: 0))
        try log.roll(now: 0)
        let killed = storage.reopened()
        let again = try open(killed)
        #expect(try again.deleteSegments(below: 1).isEmpty, "nothing else tells of the producer yet")
        #expect(again.hasUnflushedSegments)
        try again.flush(now: 0)
        #expect(try !again.deleteSegments(below: 1).isEmpty)
        let last = try open(killed.reopened(), facts: LogRecoveryFacts(wasClean: false, recoveryPoint: 1))
        #expect(last.logStartOffset == 1 && last.activeProducers.map(\.lastSequence) == [0])
    }

    @Test func `a cleaning during which the log was cut touches nothing that has come since`() throws {
        let log = try written(CrashStorage())
        try log.clean {
            try log.truncate(to: 8, now: 0)
            try log.append(batch(4))
            try log.roll(now: 0)
            _ = try log.rewriteSegments([0, 6], now: 0) { _ in nil }
            _ = try log.deleteSegments(below: 12)
        }
        #expect(try log.everything().map(\.header.baseOffset) == [0, 2, 4, 6, 8])
        #expect(try log.clean { try log.deleteSegments(below: 6).isEmpty } == false)
    }
}
