import BrokerModel
import BrokerPluginAPI
import BrokerTestKit
import NIOCore
import Synchronization
import Testing

@testable import BrokerCommitLog

/// Has a log's old segments deleted just when a flush finds no room for its epochs, or appends to one whenever names change.
private final class MeddlingStorage: StorageBackend {
    let disk = CrashStorage()
    let victim = Mutex<PartitionLog?>(nil)
    let growing = Mutex<PartitionLog?>(nil)
    /// Has its first segments joined when an index is next read.
    let joined = Mutex<PartitionLog?>(nil)
    /// Is closed when a segment is next removed.
    let deleted = Mutex<PartitionLog?>(nil)

    func file(_ path: String) -> any StorageFile {
        if path.hasSuffix(".index"), let log = joined.withLock({ $0.take() }) {
            _ = try? log.rewriteSegments([0, 2, 4], now: 0) { $0.buffer }
        }
        if path.hasSuffix("checkpoint.tmp"), let log = victim.withLock({ $0 }) {
            victim.withLock { $0 = nil }
            _ = try? log.deleteSegments(below: log.logStartOffset)
            disk.inject(.fail(at: 1, .noSpace))
        }
        return disk.file(path)
    }

    func list(_ directory: String) throws(StorageError) -> [StorageEntry] { try disk.list(directory) }
    func rename(_ path: String, to newPath: String) throws(StorageError) {
        _ = try? growing.withLock { $0 }?.append(batch(), epoch: 1)
        try disk.rename(path, to: newPath)
    }
    func remove(_ path: String) throws(StorageError) {
        if path.hasSuffix(".log") { deleted.withLock { $0.take() }?.refuseCalls() }
        try disk.remove(path)
    }
    func synchronizeDirectory(_ directory: String) throws(StorageError) {
        _ = try? growing.withLock { $0 }?.append(batch(), epoch: 1)
        try disk.synchronizeDirectory(directory)
    }
    func lock(_ path: String) throws(StorageError) -> any StorageLock { try disk.lock(path) }
    func space() throws(StorageError) -> StorageSpace { try disk.space() }
}

/// An error that passes leaves nothing on the disk that the log does not know of.
struct HalfDoneTests {
    /// Segments at 0, 6, 12 and 18; epoch 1 begins at 8.
    private func written(_ storage: any StorageBackend) throws -> PartitionLog {
        let log = try open(storage)
        for index in 0..<12 {
            if index > 0 && index % 3 == 0 { try log.roll(now: 0) }
            try log.append(batch(2, value: 100, tag: UInt64(index)), epoch: index < 4 ? 0 : 1)
        }
        try log.flush(now: 0)
        return log
    }

    private func killed(_ log: PartitionLog, on storage: CrashStorage) throws -> PartitionLog {
        try open(storage.reopened(), facts: LogRecoveryFacts(wasClean: false, recoveryPoint: log.recoveryPoint))
    }

    private func cut(_ log: PartitionLog, fully: Bool) throws {
        if fully { return try log.truncateFullyAndStart(at: 40, now: 0) }
        try log.truncate(to: 8, now: 0)
    }

    @Test func `a lookup by time misses no record of segments that are joined meanwhile`() throws {
        let storage = MeddlingStorage()
        let log = try open(storage)
        for time: Timestamp in [100, 200, 300, 400] {
            try log.append(batch(2, timestamp: time))
            try log.roll(now: 0)
        }
        try log.flush(now: 0)
        log.dropIndexes()
        storage.joined.withLock { $0 = log }
        #expect(try log.offset(atOrAfter: 200) { _ in nil }?.offset == 2)
        #expect(try log.segments().map(\.baseOffset) == [0, 6, 8])
    }

    @Test(arguments: [false, true])
    func `a log that ends below its start tells the last epoch of its records or its file, also after another crash`(
        isFileAhead: Bool
    ) throws {
        var storage = CrashStorage()
        let log = try open(storage)
        try log.append(batch(), epoch: 1)
        try log.flush(now: 0)
        try log.append(batch(), epoch: 5)
        if isFileAhead {
            let epochs = ByteBuffer(string: "0\n1\n7 25\n")
            try storage.replaceWhole(log.directory + "/leader-epoch-checkpoint", with: epochs, durably: .content)
        }
        for _ in 0..<2 {
            storage = storage.reopened()
            let again = try open(storage, facts: LogRecoveryFacts(wasClean: false, logStartOffset: 30))
            #expect(again.toldEnds(isNeeded: true).first?.epoch == (isFileAhead ? 7 : 5))
        }
    }

    @Test func `appends do not wait for the disk while a segment is sealed`() throws {
        let storage = MeddlingStorage()
        let log = try written(storage)
        storage.growing.withLock { $0 = log }
        #expect(try log.roll(now: 0) == 24)
        storage.growing.withLock { $0 = nil }
        #expect(try killed(log, on: storage.disk).logEndOffset == 25)
    }

    @Test func `appends do not wait while rewritten segments are exchanged`() throws {
        let storage = MeddlingStorage()
        let log = try written(storage)
        storage.growing.withLock { $0 = log }
        #expect(try !log.rewriteSegments([0, 6], now: 0) { $0.buffer }.isEmpty)
        storage.growing.withLock { $0 = nil }
        #expect(log.logEndOffset > 24)
        #expect(try killed(log, on: storage.disk).everything().map(\.buffer) == log.everything().map(\.buffer))
    }

    @Test(arguments: [false, true])
    func `a cut that fails has changed nothing, or the log is offline`(fully: Bool) throws {
        for call in 1...40 {
            let faults: [CrashStorage.Fault] = [
                .fail(at: call, .noSpace), .fail(at: call, .tooManyOpenFiles),
                .failLooking(at: call, .tooManyOpenFiles), .full(from: call),
            ]
            for fault in faults {
                let storage = CrashStorage()
                let log = try written(storage)
                let before = try log.everything().map(\.buffer)
                storage.inject(fault)
                var isCut = true
                do { try cut(log, fully: fully) } catch { isCut = false }
                let isFull = storage.isFull
                storage.inject(nil)
                guard log.failure == nil else {
                    #expect(!isFull, "a full disk passes: \(fault)")
                    _ = try killed(log, on: storage)
                    continue
                }
                if !isCut {
                    let stored = try killed(log, on: storage).everything().map(\.buffer)
                    let served = try log.everything().map(\.buffer)
                    #expect(stored == before && served == before, "\(fault)")
                    try cut(log, fully: fully)
                }
                try log.append(batch(2, tag: 99), epoch: 0)
                let again = try killed(log, on: storage)
                let stored = try again.everything().map(\.buffer)
                let served = try log.everything().map(\.buffer)
                #expect(stored == served, "\(fault)")
                #expect(again.leaderEpochs == log.leaderEpochs, "\(fault)")
            }
        }
    }

    @Test func `a log that begins anew has no epochs of before, wherever a kill comes`() throws {
        for call in 1...40 {
            let storage = CrashStorage()
            let log = try written(storage)
            storage.inject(.stop(at: call))
            try? cut(log, fully: true)
            let again = try killed(log, on: storage)
            #expect(again.logEndOffset != 40 || again.latestEpoch == nil, "call \(call)")
        }
    }

    @Test func `a rewriting that lacks a descriptor tells of all files that it has taken out`() throws {
        for call in 1...40 {
            let storage = CrashStorage()
            let log = try written(storage)
            storage.inject(.fail(at: call, .tooManyOpenFiles))
            let files = try? log.rewriteSegments([0, 6], now: 0) { $0.buffer }
            storage.inject(nil)
            guard log.failure == nil else { continue }
            if let files { try log.unlink(files) }
            #expect(try storage.list("orders-0").allSatisfy { !$0.name.hasSuffix(".deleted") }, "call \(call)")
        }
    }

    @Test func `a directory that could not be brought to the disk is not taken for merely full`() throws {
        let storage = CrashStorage()
        try storage.replaceWhole("file", with: ByteBuffer(string: "x"))
        let failing = CrashStorage(fault: .fail(at: storage.callCount, .noSpace))
        let error = #expect(throws: StorageError.self) {
            try failing.replaceWhole("file", with: ByteBuffer(string: "x"))
        }
        #expect(error?.code == .failed)
    }

    @Test func `a large file is flushed piece by piece, and is whole after a power cut`() throws {
        let (small, large) = (CrashStorage(), CrashStorage())
        var bytes = ByteBuffer(string: "read already")
        bytes.moveReaderIndex(to: bytes.writerIndex)
        for number in 0..<9 as Range<UInt8> { bytes.writeRepeatingByte(number, count: 1 << 20) }
        try small.replaceWhole("file", with: ByteBuffer(string: "x"))
        try large.replaceWhole("file", with: bytes)
        // Two more pieces, each with a write and a flush.
        #expect(large.callCount == small.callCount + 4)
        let isWhole = try large.crash(seed: 1).readWhole("file") == bytes
        #expect(isWhole)
    }

    @Test(arguments: [false, true])
    func `a cut removes no further segment of a log that is being deleted`(fully: Bool) throws {
        let storage = MeddlingStorage()
        let log = try written(storage)
        storage.deleted.withLock { $0 = log }
        #expect(throws: LogError.self) {
            if fully { try log.truncateFullyAndStart(at: 40, now: 0) } else { try log.truncate(to: 2, now: 0) }
        }
        #expect(try storage.list("orders-0").count { $0.name.hasSuffix(".log") } == 3)
        #expect(log.isClosed)
    }

    @Test func `a cut takes the snapshots with it that a flush wrote before it failed`() throws {
        for call in 1...25 {
            let storage = CrashStorage()
            let log = try open(storage)
            try log.append(batch(1, producer: 5, producerEpoch: 0, sequence: 0))
            try log.append(batch(1, producer: 5, producerEpoch: 0, sequence: 1))
            try log.roll(now: 0)
            storage.inject(.fail(at: call, .tooManyOpenFiles))
            _ = try? log.flush(now: 0)
            storage.inject(nil)
            try log.truncate(to: 1, now: 0)
            let snapshots = try storage.list("orders-0").map(\.name).filter { $0.hasSuffix(".snapshot") }
            #expect(snapshots.isEmpty, "call \(call)")
        }
    }

    @Test func `epochs that found no room are written later, though segments were deleted meanwhile`() throws {
        let storage = MeddlingStorage()
        let log = try written(storage)
        try log.advanceLogStart(to: 6)
        try log.append(batch(), epoch: 2)
        try log.roll(now: 0)
        try log.append(batch(), epoch: 3)
        storage.victim.withLock { $0 = log }
        try log.flush(now: 0)
        #expect(storage.disk.hasFailed)
        let again = try killed(log, on: storage.disk)
        #expect(again.leaderEpochs == log.leaderEpochs)
    }

    @Test func `an epoch without records gives way to more of the one before it, also after a kill`() throws {
        let storage = CrashStorage()
        let log = try open(storage)
        try log.append(batch(), epoch: 1)
        log.assignEpoch(2)
        try log.flush(now: 0)
        try log.append(batch(), epoch: 1)
        let expected = LeaderEpochs([LeaderEpochs.Entry(epoch: 1, startOffset: 0)])
        let again = try killed(log, on: storage)
        #expect(log.leaderEpochs == expected)
        #expect(again.leaderEpochs == expected)
    }
}
