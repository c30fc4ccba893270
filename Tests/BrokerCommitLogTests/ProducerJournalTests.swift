import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import MemoryStorage
import NIOCore
import Testing

@testable import BrokerCommitLog

struct ProducerJournalTests {
    @Test(arguments: 0..<40 as Range<UInt64>)
    func `a log that was cut knows what one knows that never had those batches`(seed: UInt64) throws {
        var chance = SeededChance(seed: seed)
        let configuration = smallSegments { $0.indexIntervalBytes = 300 }
        let log = try open(MemoryStorageBackend(), configuration)
        _ = PartitionLog.limitProducers(of: [log], to: 100_000)
        var kept: [ByteBuffer] = []
        for _ in 0..<30 {
            for _ in 0..<chance.number(1...12) {
                let (id, offset) = (ProducerID(chance.number(0...4)), log.logEndOffset)
                let epoch = ProducerEpoch(offset / 20)
                let bytes =
                    chance.number(0...3) == 0
                    ? marker(id, epoch: epoch, commits: chance.number(0...1) == 0, offset: offset, leaderEpoch: 0)
                    : batch(
                        timestamp: Timestamp(Int64(chance.number(1...50))), offset: offset, epoch: 0, producer: id,
                        producerEpoch: epoch, sequence: Int32(offset), attributes: id > 0 ? .transactional : [])
                _ = try log.appendReplicated(bytes, now: 0)
                kept.append(bytes)
            }
            log.highWatermark = Offset(chance.number(Int(log.highWatermark)...kept.count))
            _ = log.lastStableOffset(highWatermark: log.highWatermark)
            kept = Array(kept.prefix(chance.number(Int(log.highWatermark)...kept.count)))
            let end = Offset(kept.count)
            #expect(!log.replays(cutAt: end))
            try log.truncate(to: end, now: 0)

            let model = try open(MemoryStorageBackend(), configuration)
            for bytes in kept { _ = try model.appendReplicated(bytes, now: 0) }
            try #require(log.activeProducers == model.activeProducers)
            let stable = [log, model].map { $0.lastStableOffset(highWatermark: log.highWatermark) }
            #expect(stable[0] == stable[1])
            #expect(try log.abortedTransactions(in: 0..<end) == model.abortedTransactions(in: 0..<end))
            let latest = try [log, model].map { try $0.offsetOfMaxTimestamp { _ in nil } }
            #expect(latest[0] == latest[1])
        }
    }

    enum Reason: CaseIterable {
        case committed, tooMany, tooLittleMemory, opened
    }

    @Test(arguments: Reason.allCases)
    func `a cut reads the producers again where the journal does not reach`(reason: Reason) throws {
        let storage = MemoryStorageBackend()
        var log = try open(storage, LogConfiguration())
        _ = PartitionLog.limitProducers(of: [log], to: reason == .tooLittleMemory ? 100 : 100_000)
        if reason == .committed { log.highWatermark = 90 }
        for sequence in 0..<(reason == .tooMany ? 5000 : 100) as Range<Int32> {
            try log.append(batch(producer: 7, producerEpoch: 0, sequence: sequence))
        }
        if reason == .opened { log = try open(storage, LogConfiguration()) }
        #expect(log.replays(cutAt: 10))
        log.highWatermark = try log.truncate(to: 10, now: 0)
        #expect(log.activeProducers.map(\.lastSequence) == [9])
        try log.append(batch(producer: 7, producerEpoch: 0, sequence: 10))
        #expect([9, 10].map(log.replays(cutAt:)) == [true, false])
    }

    @Test func `a cut that would not replay does not come to while it waits`() throws {
        let log = try open(MemoryStorageBackend(), LogConfiguration())
        _ = PartitionLog.limitProducers(of: [log], to: 100_000)
        for id in 0..<100 as Range<ProducerID> { try log.append(batch(producer: id, producerEpoch: 0, sequence: 0)) }
        log.highWatermark = 60
        let before = [59, 60].map(log.replays(cutAt:))
        _ = PartitionLog.limitProducers(of: [log], to: 100)
        #expect(before == [true, false] && [59, 60].map(log.replays(cutAt:)) == before)
    }

    @Test func `a producer's batches are not deleted for a snapshot that a cut may take away`() throws {
        let storage = MemoryStorageBackend()
        let first = try open(storage, LogConfiguration())
        // Rolls that outrun flushes leave the oldest segment without a snapshot.
        for id in [7, 8, 8, 8] as [ProducerID] {
            try first.append(batch(producer: id, producerEpoch: 0, sequence: Int32(first.logEndOffset)))
            try first.roll(now: 0)
        }
        try first.flush(now: 0)
        let log = try open(storage, LogConfiguration(), facts: LogRecoveryFacts(wasClean: false, recoveryPoint: 4))
        log.highWatermark = 2
        _ = try log.deleteSegments(below: 1)
        try log.truncate(to: 2, now: 0)
        #expect(log.activeProducers.map(\.producerID) == [7, 8])
    }

    @Test func `a cut that takes the last snapshot away forgets no producer whose batches are deleted`() throws {
        let storage = MemoryStorageBackend()
        var log = try open(storage, LogConfiguration())
        for id in [7, 8, 8, 8] as [ProducerID] {
            try log.append(batch(producer: id, producerEpoch: 0, sequence: Int32(log.logEndOffset)))
            try log.roll(now: 0)
        }
        try log.flush(now: 0)
        log.highWatermark = 4
        _ = try log.deleteSegments(below: 1)
        try log.truncate(to: 2, now: 0)
        #expect(log.activeProducers.map(\.producerID) == [7, 8])
        try log.flush(now: 0)
        log = try open(storage, LogConfiguration())
        #expect(log.activeProducers.map(\.producerID) == [7, 8])
    }

    enum Meanwhile: CaseIterable {
        case nothing, append, roll, cut, deletion, commit
    }

    @Test(arguments: Meanwhile.allCases, [false, true])
    func `a cut that was prepared leaves the same whatever has happened meanwhile`(meanwhile: Meanwhile, replays: Bool)
        throws
    {
        let logs = try [true, false].map { prepares in
            let log = try open(MemoryStorageBackend(), LogConfiguration())
            func append(_ sequences: Range<Int32>, of id: ProducerID) throws {
                for sequence in sequences { try log.append(batch(producer: id, producerEpoch: 0, sequence: sequence)) }
            }
            func commit() {
                log.highWatermark = log.logEndOffset
                _ = PartitionLog.limitProducers(of: [log], to: 1000)
                log.highWatermark = 0
            }
            _ = PartitionLog.limitProducers(of: [log], to: 1000)
            try append(0..<20, of: 7)
            if replays { commit() }
            let prepared = try prepares ? log.prepareCut(to: 10, now: 0) : nil
            switch meanwhile {
            case .nothing: break
            case .append: try append(0..<5, of: 8)
            case .roll: try log.roll(now: 0)
            case .deletion: try log.advanceLogStart(to: 15)
            case .commit: commit()
            case .cut:
                try log.truncate(to: 5, now: 0)
                try log.append(batch(20, producer: 8, producerEpoch: 0, sequence: 0))
            }
            try log.truncate(to: 10, as: prepared, now: 0)
            return log
        }
        #expect(logs[0].activeProducers == logs[1].activeProducers)
        #expect(logs[0].logStartOffset == logs[1].logStartOffset && logs[0].logEndOffset == logs[1].logEndOffset)
        #expect(try logs[0].everything().map(\.buffer) == logs[1].everything().map(\.buffer))
    }

    @Test func `a cut that was prepared reads no batch again`() throws {
        let storage = MemoryStorageBackend()
        let first = try open(storage, LogConfiguration())
        for sequence in 0..<20 as Range<Int32> {
            try first.append(batch(producer: 7, producerEpoch: 0, sequence: sequence))
        }
        let log = try open(storage, LogConfiguration())
        let prepared = try log.prepareCut(to: 10, now: 0)
        try storage.file(log.files.path(0, .log)).write(ByteBuffer(repeating: 0, count: 500), at: 0)
        try log.truncate(to: 10, as: prepared, now: 0)
        #expect(log.activeProducers.map(\.lastSequence) == [9])
    }
}
