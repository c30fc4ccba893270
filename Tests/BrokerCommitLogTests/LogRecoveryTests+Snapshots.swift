import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import NIOCore
import Testing

@testable import BrokerCommitLog

extension LogRecoveryTests {
    @Test func `a producer whose batches were deleted is known after a crash, however old the recovery point`() throws {
        let log = try open(storage)
        try log.append(batch(1, producer: 5, producerEpoch: 0, sequence: 0))
        for _ in 0..<3 {
            try log.roll(now: 0)
            try log.append(batch(1))
        }
        try log.flush(now: 0)
        log.highWatermark = log.logEndOffset
        try log.removeOldSnapshots()
        _ = try log.deleteSegments(below: 1)
        let again = try reopen(clean: false, recoveryPoint: 0)
        #expect(again.logStartOffset == 1)
        #expect(try again.append(batch(1, producer: 5, producerEpoch: 0, sequence: 0)).isDuplicate)
    }

    @Test(arguments: [true, false])
    func `on a full disk a producer is forgotten only to make room`(makesRoom: Bool) throws {
        let log = try open(storage)
        try log.append(batch(1, producer: 5, producerEpoch: 0, sequence: 0))
        try log.roll(now: 0)
        try log.append(batch(1))
        storage.inject(.full(from: 1))
        try log.flush(now: 0)
        #expect(try log.deleteSegments(below: 1, makesRoom: makesRoom).isEmpty != makesRoom)
        let again = try reopen(clean: false, recoveryPoint: 0)
        #expect(try again.append(batch(1, producer: 5, producerEpoch: 0, sequence: 0)).isDuplicate != makesRoom)
    }

    @Test(arguments: 1...20)
    func `no producer is forgotten for want of a descriptor`(failingCall: Int) throws {
        let log = try open(storage)
        try log.append(batch(1, producer: 5, producerEpoch: 0, sequence: 0))
        try log.roll(now: 0)
        try log.append(batch(1))
        storage.inject(.fail(at: failingCall, .tooManyOpenFiles))
        _ = try? log.flush(now: 0)
        storage.inject(nil)
        _ = try log.deleteSegments(below: 1)
        let again = try reopen(clean: false, recoveryPoint: 0)
        #expect(try again.append(batch(1, producer: 5, producerEpoch: 0, sequence: 0)).isDuplicate)
    }

    @Test(arguments: 0...2)
    func `an epoch that was copied behind a hole begins before that after a crash, too`(flushCount: Int) throws {
        let log = try open(storage)
        for (index, bytes) in [batch(epoch: 1), batch(offset: 9, epoch: 2)].enumerated() {
            _ = try log.appendReplicated(bytes, now: 0)
            if index < flushCount { try log.flush(now: 0) }
        }
        let again = try reopen(clean: false, recoveryPoint: 0)
        #expect(again.logEndOffset == 10 && again.endOffset(for: 1).endOffset == 1)
    }

    @Test func `what is set aside does not replace what was before`() throws {
        try open(storage).append(batch())
        try storage.replaceWhole(path(0, .log, ".stray"), with: ByteBuffer(string: "earlier"))
        let crashed = storage.reopened()
        _ = try open(crashed, facts: LogRecoveryFacts(wasClean: false, recoveryPoint: 0, logStartOffset: 30))
        #expect(try crashed.list(directory).count { $0.name.hasSuffix(".stray") } == 2)
    }

    @Test func `each segment keeps its snapshot, so that none before it has to be read`() throws {
        let log = try open(storage)
        for sequence in 0..<6 as Range<Int32> {
            try log.append(batch(1, producer: 5, producerEpoch: 0, sequence: sequence))
            try log.roll(now: 0)
            try log.flush(now: 0)
        }
        _ = try log.deleteSegments(below: 2)
        try log.removeOldSnapshots()
        let names = try storage.list(log.partition.description).map(\.name).sorted()
        #expect(names.filter { $0.hasSuffix(".snapshot") }.map { Int($0.prefix(20)) } == [2, 3, 4, 5, 6])
    }

    @Test func `no snapshot opens a transaction again whose marker was cleaned away`() throws {
        let log = try open(storage)
        let batches = [
            batch(1, producer: 5, producerEpoch: 0, sequence: 0, attributes: .transactional), marker(5, commits: true),
        ]
        for batch in batches {
            try log.append(batch, origin: .coordinator)
            try log.roll(now: 0)
        }
        try log.append(batch(1))
        try log.flush(now: 0)
        for base: Offset in [0, 1] { _ = try log.rewriteSegments([base], now: 0) { _ in nil } }
        try storage.remove(path(2, .snapshot))
        #expect(try reopen(clean: false, recoveryPoint: 3).lastStableOffset(highWatermark: 3) == 3)
    }
}
