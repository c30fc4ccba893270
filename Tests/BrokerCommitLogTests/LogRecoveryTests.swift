import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import NIOCore
import Testing

@testable import BrokerCommitLog

/// One test for each row of `LogRecoveryRow`, named by its letter.
struct LogRecoveryTests {
    let storage = CrashStorage()
    let directory = "orders-0"

    /// Nine batches of two records in three segments at 0, 6 and 12, flushed up to `flushed`.
    func written(closed: Bool = true) throws -> PartitionLog {
        let log = try open(storage)
        for index in 0..<9 {
            if index > 0 && index % 3 == 0 { try log.roll(now: 0) }
            try log.append(batch(2, value: 100, tag: UInt64(index)), epoch: Int32(index / 4))
        }
        if closed { try log.close(now: 0) } else { try log.flush(now: 0) }
        return log
    }

    func reopen(clean: Bool, recoveryPoint: Offset = 18, start: Offset = 0) throws -> PartitionLog {
        try open(
            storage.reopened(),
            facts: LogRecoveryFacts(wasClean: clean, recoveryPoint: recoveryPoint, logStartOffset: start))
    }

    func path(_ base: Offset, _ kind: LogFileName.Kind, _ ending: String = "") -> String {
        directory + "/" + LogFileName.segment(base, kind) + ending
    }

    private func put(_ path: String, _ bytes: ByteBuffer = ByteBuffer(string: "x")) throws {
        try storage.file(path).write(bytes, at: 0)
    }

    func damage(_ base: Offset, at position: Int64) throws {
        try storage.file(path(base, .log)).write(ByteBuffer(repeating: 0xAB, count: 4), at: position)
    }

    private func offsets(_ log: PartitionLog) throws -> [Offset] { try log.everything().map(\.header.baseOffset) }

    @Test func `an epoch that a power cut has altered is copied anew, though no checksum tells of it`() throws {
        _ = try written(closed: false)
        try storage.file(path(6, .log)).write(ByteBuffer(integer: Int32(64)), at: 12)
        #expect(try reopen(clean: false, recoveryPoint: 0).gap == 6)
    }

    @Test(arguments: 0..<8 as Range<UInt64>)
    func `what an fsync has failed to write is on the disk when the next process acknowledges it`(seed: UInt64) throws {
        var configuration = LogConfiguration()
        configuration.flushMessages = 1
        let log = try open(storage, configuration)
        for number in 0..<8 {
            try log.append(batch(1, value: 3000))
            if number < 5 { try log.flush(now: 0) }
        }
        storage.inject(.fail(at: 1, .failed))
        #expect(throws: LogError.self) { try log.flush(now: 0) }
        let facts = LogRecoveryFacts(wasClean: false, recoveryPoint: 5)
        #expect(try open(storage, configuration, facts: facts).flush(now: 0) == 8)
        #expect(try offsets(open(storage.crash(seed: seed), configuration, facts: facts)) == Array(0..<8))
    }

    @Test func `a log that is outdated says so at each start, until it is copied anew`() throws {
        try written().note(isOutdated: true)
        for _ in 0..<2 { #expect(try reopen(clean: false).recovery.wasOutdated) }
        try open(storage, facts: LogRecoveryFacts(wasClean: true, recoveryPoint: 18)).settleGap()
        #expect(try !reopen(clean: false).recovery.wasOutdated)
    }

    @Test(arguments: [0, 12]) func `F: an index does not make records older than they are`(base: Offset) throws {
        _ = try written()
        let times = try reopen(clean: true).segments().map(\.largestTimestamp)
        try put(path(base, .timeIndex), ByteBuffer(integer: Int64(1)))
        #expect(try reopen(clean: true).segments().map(\.largestTimestamp) == times)
    }

    @Test func `A: nothing stored, so the log is empty at its checkpointed start`() throws {
        let log = try reopen(clean: false, recoveryPoint: 0, start: 42)
        #expect(log.recovery.rows == [.nothingStored])
        #expect(log.logStartOffset == 42)
        #expect(log.logEndOffset == 42)
    }

    @Test(arguments: [true, false]) func `A: a directory whose records are elsewhere is no empty log`(clean: Bool)
        throws
    {
        _ = try written()
        try storage.remove(directory)
        try put(directory + "/partition.metadata")
        #expect(throws: LogError.self) { try reopen(clean: clean) }
        #expect(try reopen(clean: clean, recoveryPoint: 0).logEndOffset == 0)
    }

    @Test func `B: leftovers are removed`() throws {
        _ = try written()
        let names = [path(3, .log, ".deleted"), path(4, .log, ".cleaned"), directory + "/leader-epoch-checkpoint.tmp"]
        for name in names { try put(name) }
        let crashed = storage.reopened()
        let log = try open(crashed, facts: LogRecoveryFacts(wasClean: true, recoveryPoint: 18))
        #expect(log.recovery.rows == [.leftovers])
        #expect(try offsets(log).count == 9)
        let left = try crashed.list(directory).map { directory + "/" + $0.name }
        #expect(names.allSatisfy { !left.contains($0) })
    }

    @Test func `C: a swap file at or above a cleaned one is an unfinished replacement`() throws {
        _ = try written()
        try put(path(6, .log, ".swap"))
        try put(path(6, .log, ".cleaned"))
        let log = try reopen(clean: false)
        #expect(log.recovery.rows.isSuperset(of: [.leftovers, .unfinishedSwap]))
        #expect(!log.recovery.rows.contains(.finishedSwap))
        #expect(try offsets(log).count == 9)
    }

    @Test func `D: a finished swap takes the place of the segments it covers`() throws {
        _ = try written()
        // Cleaning left one batch of each of the first two segments.
        var cleaned = batch(2, value: 100, offset: 2, epoch: 0, tag: 77)
        cleaned.writeImmutableBuffer(batch(2, value: 100, offset: 10, epoch: 1, tag: 78))
        try put(path(0, .log, ".swap"), cleaned)
        let log = try reopen(clean: true)
        #expect(log.recovery.rows.contains(.finishedSwap))
        #expect(try offsets(log) == [2, 10, 12, 14, 16])
        #expect(try log.segments().map(\.baseOffset) == [0, 12])
    }

    @Test func `E: an index without its log is removed`() throws {
        _ = try written()
        try put(path(3, .offsetIndex))
        let log = try reopen(clean: true)
        #expect(log.recovery.rows == [.orphanIndex])
        #expect(try offsets(log).count == 9)
    }

    @Test(arguments: [Offset(0), 6, 12]) func `F: an index that cannot be right is rebuilt`(base: Offset) throws {
        _ = try written()
        try put(path(base, .offsetIndex), ByteBuffer(repeating: 0x7F, count: 16))
        try storage.remove(path(base, .timeIndex))
        let again = try reopen(clean: true)
        #expect(again.recovery.rows.contains(.wrongIndex) == (base == 12))
        for offset in 0..<Offset(18) {
            let slice = try again.read(from: offset, maxBytes: 1, upperBound: .max)
            #expect(try slice.batches().first?.header.baseOffset == offset & ~1)
        }
        #expect(try again.offset(atOrAfter: 1001) { _ in nil }?.offset == 1)
    }

    @Test func `G: after an unclean stop, segments above the recovery point are read`() throws {
        _ = try written(closed: false)
        let log = try reopen(clean: false, recoveryPoint: 6)
        #expect(log.recovery.rows == [.uncleanSegment])
        let sizes = try log.segments().map(\.size)
        #expect(log.recovery.bytesRead == sizes[1] + sizes[2])
        #expect(log.recoveryPoint == 6)
        #expect(log.latestEpoch == 2)
        #expect(log.epoch(for: 9) == 1)
    }

    @Test func `H: a broken batch above the recovery point is cut, and later segments stay`() throws {
        let log = try written(closed: false)
        let size = try log.segments()[1].size / 3
        try damage(6, at: size * 2 + 70)
        let again = try reopen(clean: false, recoveryPoint: 6)
        #expect(again.recovery.rows.contains(.brokenTail))
        #expect(try offsets(again) == [0, 2, 4, 6, 8, 12, 14, 16])
        #expect(again.recovery.damage.isEmpty)
        #expect(try again.read(from: 10, maxBytes: 1, upperBound: .max).batches().first?.header.baseOffset == 12)
        #expect(try again.append(batch()).baseOffset == 18)
    }

    @Test func `H: at the very end the log goes on where the broken batch began`() throws {
        let log = try written(closed: false)
        let size = try log.segments()[2].size / 3
        try damage(12, at: size * 2 + 70)
        let again = try reopen(clean: false, recoveryPoint: 6)
        #expect(again.recovery.rows.contains(.brokenTail))
        #expect(try offsets(again) == [0, 2, 4, 6, 8, 10, 12, 14])
        #expect(again.logEndOffset == 16)
        #expect(again.endOffset(for: 1).endOffset == 16)
    }

    @Test(arguments: [UInt8(0), 1]) func `H: a broken batch that could be of an old format is broken`(magic: UInt8)
        throws
    {
        _ = try written(closed: false)
        try storage.file(path(12, .log)).write(ByteBuffer(bytes: [magic]), at: 16)
        let again = try reopen(clean: false, recoveryPoint: 6)
        #expect(try offsets(again) == [0, 2, 4, 6, 8, 10, 14, 16])
    }

    @Test func `H: what was cut does not come back after a power cut`() throws {
        let log = try written(closed: false)
        let size = try log.segments()[2].size / 3
        try damage(12, at: size * 2 + 70)
        let reopened = storage.reopened()
        _ = try open(reopened, facts: LogRecoveryFacts(wasClean: false, recoveryPoint: 6))
        for seed in UInt64(0)..<10 { #expect(try reopened.crash(seed: seed).file(path(12, .log)).size() == size * 2) }
    }

    @Test(arguments: [true, false]) func `R: what is sound behind a broken batch gets a segment of its own`(
        crashes: Bool
    ) throws {
        let log = try written(closed: false)
        for (base, number) in [(Offset(6), 1), (12, 0)] {
            try damage(base, at: try log.segments()[Int(base) / 6].size / 3 * Int64(number) + 70)
        }
        if crashes {
            // Whatever call is the last one of a recovery, the next one finds the same.
            for call in 1...12 {
                let first = storage.reopened(fault: .stop(at: call))
                _ = try? open(first, facts: LogRecoveryFacts(wasClean: false, recoveryPoint: 6))
                let again = try open(
                    first.crash(seed: UInt64(call)), facts: LogRecoveryFacts(wasClean: false, recoveryPoint: 6))
                #expect(try offsets(again) == [0, 2, 4, 6, 10, 14, 16], "call \(call)")
            }
            return
        }
        let again = try reopen(clean: false, recoveryPoint: 6)
        #expect(again.recovery.rows.contains(.rescued))
        #expect(try offsets(again) == [0, 2, 4, 6, 10, 14, 16])
        #expect(try again.segments().map(\.baseOffset) == [0, 6, 10, 12, 14])
        #expect(again.logEndOffset == 18)
        #expect((10..<18).map { again.epoch(for: $0) } == [1, 1, 1, 1, 1, 1, 2, 2])
    }

    @Test(arguments: [(1, 0, [0]), (1, 0xAB, [0, 4]), (2, 0, [0]), (2, 0xAB, [0, 4])] as [(Int64, UInt8, [Offset])])
    func `S: what lies behind a header that was never written is set aside`(
        flushMessages: Int64, byte: UInt8, kept: [Offset]
    ) throws {
        let log = try open(storage, LogConfiguration())
        for index in 0..<3 { try log.append(batch(2, value: 1000, tag: UInt64(index))) }
        let size = try log.segments()[0].size / 3
        try storage.file(path(0, .log)).write(ByteBuffer(repeating: byte, count: 512 - Int(size) % 512), at: size)
        var configuration = LogConfiguration()
        configuration.flushMessages = flushMessages
        let disk = storage.reopened()
        let again = try open(disk, configuration)
        #expect(try offsets(again) == kept)
        #expect(try disk.file(path(4, .log, ".stray")).size() == (kept == [0] ? size : 0))
    }

    @Test(arguments: [(1, [0]), (2, [0, 4])] as [(Int64, [Offset])])
    func `S: what a header leads to behind records that were never written stays, unless it waited for their flush`(
        flushMessages: Int64, kept: [Offset]
    ) throws {
        let log = try open(storage, LogConfiguration())
        for index in 0..<3 { try log.append(batch(2, value: 1000, tag: UInt64(index))) }
        let size = try log.segments()[0].size / 3
        try storage.file(path(0, .log)).write(ByteBuffer(repeating: 0, count: 512), at: (size / 512 + 2) * 512)
        var configuration = LogConfiguration()
        configuration.flushMessages = flushMessages
        #expect(try offsets(try open(storage.reopened(), configuration)) == kept)
    }

    @Test
    func
        `where each append waits for its flush, no power cut leaves a later segment without the end of the one before`()
        throws
    {
        let configuration = smallSegments { $0.flushMessages = 1 }
        let log = try open(storage, configuration)
        try log.append(batch(2, value: 100))
        try log.flush(now: 0)
        while try log.segments().count < 3 { try log.append(batch(2, value: 100)) }
        for seed in 0..<50 as Range<UInt64> {
            let found = try offsets(try open(storage.crash(seed: seed), configuration))
            #expect(found == found.indices.map { Offset(2 * $0) })
        }
    }

    @Test func `where each append waits for its flush, only a full segment is sealed before that`() throws {
        let log = try open(storage, smallSegments { ($0.flushMessages, $0.segmentMilliseconds) = (1, 1) })
        for time in 0..<5 as Range<Int64> { try log.append(batch(timestamp: Timestamp(time * 1000))) }
        #expect(try log.segments().count == 1)
        try log.flush(now: 0)
        try log.append(batch(timestamp: 9000))
        #expect(try log.segments().count == 2)
    }

    @Test func `an election is told where a log's uncommitted records begin, however many leaders wrote them`() throws {
        let log = try open(storage, LogConfiguration())
        for epoch in 1...50 as ClosedRange<LeaderEpoch> { try log.append(batch(2), epoch: epoch) }
        log.highWatermark = 2
        let ends = log.ends(upTo: 100)
        #expect(ends.count == 33 && ends.last == LogEnd(epoch: 1, offset: 2))
    }

    @Test func `S: changes of the metadata that shared a flush with one that was never written are set aside`() throws {
        let log = try open(storage, LogConfiguration())
        for index in 0..<3 { try log.append(batch(2, value: 1000, tag: UInt64(index))) }
        try storage.file(path(0, .log)).write(ByteBuffer(repeating: 0, count: 512), at: try log.segments()[0].size / 3)
        var facts = LogRecoveryFacts(wasClean: false)
        facts.isAlwaysFlushed = true
        let again = try open(storage.reopened(), LogConfiguration(), facts: facts)
        #expect(try offsets(again) == [0] && again.recovery.damage.isEmpty)
    }

    /// - Parameter byte: in its records, or in its offset or length, which no checksum covers.
    @Test(arguments: [70, 0, 2, 4, 5, 9] as [Int64])
    func `I: a broken batch below the recovery point is kept, reported, and served as an error`(byte: Int64) throws {
        let log = try written(closed: false)
        let size = try log.segments()[2].size / 3
        try damage(12, at: size + byte)
        let again = try reopen(clean: false, recoveryPoint: 18)
        #expect(again.recovery.rows.contains(.damage))
        #expect(again.recovery.damage.map(\.offsets) == [14..<16])
        #expect(again.logEndOffset == 18)
        #expect(try again.read(from: 12, maxBytes: 1 << 20, upperBound: .max).batches().count == 1)
        #expect(try again.read(from: 16, maxBytes: 1 << 20, upperBound: .max).batches().count == 1)
        do {
            _ = try again.read(from: 15, maxBytes: 1, upperBound: .max)
            Issue.record("damage was served")
        } catch { #expect(error.code == .kafkaStorageError) }
        #expect(try again.append(batch()).baseOffset == 18)
    }

    @Test func `I: damage in a sealed segment is an error of the reads that touch it, not the log's end`() throws {
        let log = try written(closed: false)
        let size = try log.segments()[1].size / 3
        // The length field: the walk cannot go on.
        try storage.file(path(6, .log)).write(ByteBuffer(integer: Int32(-5)), at: size + 8)
        let again = try reopen(clean: false, recoveryPoint: 18)
        #expect(again.logEndOffset == 18)
        #expect(throws: LogError.self) { try again.read(from: 9, maxBytes: 1 << 20, upperBound: .max) }
        #expect(try again.read(from: 12, maxBytes: 1, upperBound: .max).batches().count == 1)
    }

    @Test func `I: a log that is cut behind damage at a segment's beginning goes on behind that`() throws {
        _ = try written(closed: false)
        try damage(12, at: 70)
        let again = try reopen(clean: false, recoveryPoint: 18)
        #expect(try again.truncate(to: 14, now: 0) == 14)
        #expect(try again.append(batch()).baseOffset == 14)
    }

    @Test func `J: damage up to the end is sealed in, and the log goes on at the recovery point`() throws {
        let log = try written(closed: false)
        let size = try log.segments()[2].size / 3
        try damage(12, at: size + 70)
        try damage(12, at: 2 * size + 70)
        let again = try reopen(clean: false, recoveryPoint: 18)
        #expect(again.recovery.rows.contains(.damageToTheEnd))
        #expect(again.recovery.damage.map(\.offsets) == [14..<18])
        #expect(try again.append(batch()).baseOffset == 18)
        #expect(throws: LogError.self) { try again.read(from: 14, maxBytes: 1, upperBound: .max) }
        #expect(try again.read(from: 18, maxBytes: 1, upperBound: .max).batches().count == 1)
    }

    @Test func `K: a cut brings back no transaction from a snapshot below the log's start`() throws {
        let before = try open(storage)
        try before.append(batch(producer: 5, producerEpoch: 0, sequence: 0, attributes: .transactional))
        try before.roll(now: 0)
        try before.flush(now: 0)
        let log = try open(storage.reopened(), facts: LogRecoveryFacts(wasClean: false, logStartOffset: 30))
        for _ in 0..<2 { try log.append(batch()) }
        try log.truncate(to: 31, now: 0)
        #expect(log.lastStableOffset(highWatermark: 31) == 31)
    }

    @Test func `K: the segments of a log that ends below its start are set aside`() throws {
        _ = try written()
        let crashed = storage.reopened()
        let before = try crashed.list(directory).filter { $0.name.hasSuffix(".log") }.map {
            [$0.name + ".stray", "\($0.size)"]
        }
        let log = try open(
            crashed, facts: LogRecoveryFacts(wasClean: false, recoveryPoint: 0, logStartOffset: 30))
        #expect(log.recovery.rows.contains(.endsBelowStart))
        #expect(log.logStartOffset == 30)
        #expect(try log.append(batch()).baseOffset == 30)
        let aside = try crashed.list(directory).filter { $0.name.hasSuffix(".stray") }.map { [$0.name, "\($0.size)"] }
        #expect(aside == before && aside.count == 3)
        // Nothing takes them for part of the log later.
        let again = try open(crashed.reopened(), facts: LogRecoveryFacts(wasClean: false, logStartOffset: 30))
        #expect(try offsets(again) == [30] && again.logEndOffset == 31)
    }

    @Test(arguments: [true, false]) func `L: lost epochs are rebuilt from the batches`(missing: Bool) throws {
        _ = try written()
        let path = directory + "/leader-epoch-checkpoint"
        if missing { try storage.remove(path) } else { try put(path, ByteBuffer(string: "7\n")) }
        let log = try reopen(clean: true)
        #expect(log.recovery.rows == [.lostEpochs])
        #expect((0..<18).map { log.epoch(for: $0) } == (0..<18).map { Int32($0 / 8) })
    }

    @Test func `M: a damaged producer snapshot is removed and an older one used`() throws {
        let log = try open(storage)
        for sequence in 0..<6 {
            if sequence == 3 { try log.roll(now: 0) }
            try log.append(batch(1, producer: 5, producerEpoch: 0, sequence: Int32(sequence)))
        }
        try log.close(now: 0)
        try put(path(6, .snapshot))
        let crashed = storage.reopened()
        let again = try open(crashed, facts: LogRecoveryFacts(wasClean: true, recoveryPoint: 6))
        #expect(again.recovery.rows == [.badSnapshot])
        #expect(again.activeProducers.map(\.lastSequence) == [5])
        #expect(try crashed.file(path(6, .snapshot)).size() == 0)
    }

    @Test func `N: without any snapshot a clean log knows no producer and reads nothing`() throws {
        let log = try open(storage)
        try log.append(batch(1, producer: 5, producerEpoch: 0, sequence: 0))
        try log.close(now: 0)
        try storage.remove(path(1, .snapshot))
        let again = try reopen(clean: true, recoveryPoint: 1)
        #expect(again.recovery.rows == [.noSnapshot])
        #expect(again.activeProducers.isEmpty)
    }

    @Test(arguments: [Int8(0), 1], [false, true])
    func `O: records of an old format keep the log from opening`(magic: Int8, areBehindNew: Bool) throws {
        if areBehindNew { _ = try written() }
        var bytes = try storage.readWhole(path(0, .log)) ?? ByteBuffer()
        // The CRC-32 of the magic and 25 zeros.
        bytes.writeMultipleIntegers(Int64(0), Int32(30), magic == 0 ? UInt32(0xAFECBE32) : 0x48F118A5, magic)
        bytes.writeRepeatingByte(0, count: 30 - 5)
        try put(path(0, .log), bytes)
        #expect(throws: LogError.unsupportedFormat(magic)) { try reopen(clean: false, recoveryPoint: 0) }
        #expect(try storage.readWhole(path(0, .log)) == bytes)
    }

    @Test func `P: metadata that cannot be read leaves the topic id to the caller`() throws {
        _ = try written()
        try put(directory + "/partition.metadata")
        let log = try reopen(clean: true)
        #expect(log.recovery.rows == [.badMetadata])
    }

    /// Puts what a failed write may leave behind a segment's end: a whole batch that was not acknowledged, and half of one.
    private func leaveRemains(behind base: Offset, from offset: Offset) throws {
        var remains = batch(2, value: 100, offset: offset, epoch: 9, tag: 66)
        remains.writeImmutableBuffer(
            batch(2, value: 100, offset: offset + 2, epoch: 9, tag: 67).getSlice(at: 0, length: 90)!)
        let file = storage.file(path(base, .log))
        try file.write(remains, at: try file.size())
    }

    @Test(arguments: [true, false], [Offset(0), 6, 12])
    func `Q: what a failed write left behind a sealed segment is no damage`(
        clean: Bool, recoveryPoint: Offset
    ) throws {
        _ = try written(closed: clean)
        try leaveRemains(behind: 0, from: 6)
        try leaveRemains(behind: 6, from: 12)
        let again = try reopen(clean: clean, recoveryPoint: recoveryPoint)
        #expect(again.recovery.rows.contains(.remains) == (!clean && recoveryPoint < 12))
        #expect(try offsets(again) == [0, 2, 4, 6, 8, 10, 12, 14, 16])
        #expect(again.recovery.damage.isEmpty)
        #expect(again.logEndOffset == 18 && again.latestEpoch == 2)
        #expect(try again.offset(atOrAfter: 1002) { _ in nil } == nil)
        var seen = 0
        try again.visitBatches(ofSegments: [0, 6]) { _ in
            seen += 1; return true
        }
        #expect(seen == 6)
    }

    @Test(arguments: [true, false]) func `what a record holds is no batch, though it looks like one`(isLast: Bool)
        throws
    {
        // Its base offset is not covered by its checksum: whoever writes the record chooses it.
        let log = try written(closed: false)
        let ghost = batch(2, value: 100, offset: 1_000_000, epoch: 3, tag: 13)
        var builder = RecordBatchBuilder()
        builder.append(timestamp: 1, key: nil, value: ghost)
        builder.append(timestamp: 1, key: nil, value: ByteBuffer(repeating: 1, count: 400))
        let begin = try storage.file(path(12, .log)).size()
        try log.append(builder.build())
        let file = storage.file(path(12, .log))
        if isLast {
            try file.truncate(to: file.size() - 50)
        } else {
            try file.write(ByteBuffer(string: "!!!!"), at: begin + 500)
        }
        let again = try reopen(clean: false, recoveryPoint: 12)
        #expect(again.logEndOffset == 18)
        #expect(try offsets(again).count == 9)
    }

    @Test func `a segment that lost its end takes no later one with it`() throws {
        let log = try written(closed: false)
        let size = try log.segments()[1].size / 3
        try storage.file(path(6, .log)).truncate(to: size * 2)
        let again = try reopen(clean: false, recoveryPoint: 6)
        #expect(again.logEndOffset == 18)
        #expect(try offsets(again) == [0, 2, 4, 6, 8, 12, 14, 16])
    }

    @Test func `every row of the table has a letter of its own`() {
        #expect(Set(LogRecoveryRow.allCases.map(\.rawValue)) == Set("ABCDEFGHIJKLMNOPQRS"))
    }
}
