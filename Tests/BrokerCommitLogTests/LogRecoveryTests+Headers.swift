import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import NIOCore
import Testing

@testable import BrokerCommitLog

/// No checksum covers a batch's offset, length, epoch and format.
extension LogRecoveryTests {
    @Test(arguments: [true, false]) func `a last batch whose offset was raised is a gap`(clean: Bool) throws {
        _ = try written(closed: clean)
        let file = storage.file(path(12, .log))
        try file.write(ByteBuffer(integer: Int64(16 + 256)), at: file.size() / 3 * 2)
        #expect(try reopen(clean: clean).gap == 16)
    }

    @Test func `a cut forgets nothing of producers behind damage that nobody has met`() throws {
        let log = try open(storage, LogConfiguration())
        for sequence in 0..<6 as Range<Int32> {
            try log.append(batch(1, value: 5000, producer: 5, producerEpoch: 0, sequence: sequence))
        }
        try damage(0, at: 16)
        try log.truncate(to: 5, now: 0)
        #expect(log.activeProducers.map(\.lastSequence) == [4])
    }

    @Test func `what lies behind a length that passes for a torn end is set aside`() throws {
        _ = try written(closed: false)
        let size = try storage.file(path(12, .log)).size()
        try storage.file(path(12, .log)).write(ByteBuffer(integer: Int8(1)), at: 9)
        let crashed = storage.reopened()
        #expect(try open(crashed, facts: LogRecoveryFacts(wasClean: false, recoveryPoint: 12)).logEndOffset == 12)
        #expect(try crashed.file(path(14, .log, ".stray")).size() == size / 3 * 2)
    }

    @Test(arguments: [4, 256]) func `the cleaner believes no offset that is out of order`(offset: Offset) throws {
        let log = try written(closed: false)
        try storage.file(path(0, .log)).write(ByteBuffer(integer: offset), at: 0)
        #expect(throws: LogError.self) { try log.visitBatches(ofSegments: [0]) { _ in true } }
    }

    @Test(arguments: [0, 1, 66]) func `a hole that was copied is no gap`(recoveryPoint: Offset) throws {
        let log = try open(storage)
        for offset: Offset in [0, 65] { _ = try log.appendReplicated(batch(offset: offset, epoch: 1), now: 0) }
        #expect(try reopen(clean: false, recoveryPoint: recoveryPoint).gap == nil)
    }

    @Test func `F: an index that points into a batch is not taken for damage`() throws {
        _ = try written()
        var entries = ByteBuffer()
        for number: Int32 in [1, 7] { entries.writeInteger(number) }
        try storage.file(path(0, .offsetIndex)).overwrite(with: entries)
        #expect(try reopen(clean: true).header(from: 3)?.baseOffset == 2)
    }

    @Test(arguments: [[10, 20, 30], [10, 30, 20]] as [[Timestamp]], [true, false])
    func `F: an index that has lost its end makes no record older`(times: [Timestamp], isZeroed: Bool) throws {
        // Of one that was cut off only the last batches can tell.
        guard isZeroed || times.last == 30 else { return }
        var configuration = LogConfiguration()
        configuration.indexIntervalBytes = 0
        let log = try open(storage, configuration)
        for time in [1] + times { try log.append(batch(timestamp: time)) }
        try log.roll(now: 0)
        try log.close(now: 0)
        var index = try #require(try storage.readWhole(path(0, .timeIndex)))
        index.moveWriterIndex(to: 12)
        if isZeroed { index.writeRepeatingByte(0, count: 24) }
        try storage.file(path(0, .timeIndex)).overwrite(with: index)
        #expect(try reopen(clean: true, recoveryPoint: 4).segments().first?.largestTimestamp == 30)
    }

    @Test func `F: an index that points too far hides no record`() throws {
        _ = try written()
        let size = try Int32(reopen(clean: true).segments()[0].size / 3)
        var entries = ByteBuffer()
        for number in [1, size, 5, 2 * size] { entries.writeInteger(number) }
        try storage.file(path(0, .offsetIndex)).write(entries, at: 0)
        #expect(try reopen(clean: true).header(from: 1)?.baseOffset == 0)
    }
}
