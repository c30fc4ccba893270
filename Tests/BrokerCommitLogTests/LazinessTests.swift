import NIOCore
import MemoryStorage
import BrokerModel
import BrokerPluginAPI
import BrokerTestKit
import Testing

@testable import BrokerCommitLog

struct LazinessTests {
    @Test func `a lookup by time does not pass over a batch that it cannot read`() throws {
        let log = try open(CrashStorage())
        try log.append(batch(2, timestamp: 1000))
        let plain = try RecordBatch(batch(3, timestamp: 2000))
        var header = plain.header
        header.attributes = header.attributes.with(compression: .gzip)
        try log.append(RecordBatchBuilder.assemble(header: header, payload: plain.payload))
        #expect(try log.offset(atOrAfter: 2001) { _ in nil }?.offset == 2)
    }

    @Test(arguments: 0..<5) func `who asks for times keeps only the latest indexes, or those it often needs`(way: Int)
        throws
    {
        let storage = CrashStorage()
        var log = try open(storage)
        for _ in 0..<5 {
            try log.append(batch())
            try log.roll(now: 0)
        }
        try log.close(now: 0)
        log = try open(storage, facts: .init(wasClean: true))
        switch way {
        case 0: #expect(try log.segments().count { $0.largestTimestamp > 0 } == 5)
        case 1: #expect(try log.offset(atOrAfter: .max) { _ in nil } == nil)
        case 2: #expect(try log.offset(atOrAfter: 0) { _ in nil }?.offset == 0)
        case 3: for _ in 0..<4 { _ = try log.offset(atOrAfter: 0) { _ in nil } }
        default: #expect(try log.offsetOfMaxTimestamp { _ in nil } != nil)
        }
        #expect(try log.knownSegments().dropLast().count { $0.offsetIndex != nil } == (way >= 3 ? 1 : 0))
    }

    @Test func `a partition without records creates nothing`() throws {
        let storage = CrashStorage()
        let log = try open(storage, facts: .nothing)
        log.assignEpoch(3)
        #expect(try log.read(from: 0, maxBytes: 100, upperBound: .max).isEmpty)
        #expect(log.endOffset(for: 3).endOffset == 0)
        try log.roll(now: 1)
        try log.flush(now: 1)
        #expect(try log.offset(atOrAfter: 0) { _ in nil } == nil)
        try log.close(now: 2)
        #expect(storage.callCount == 0)
        #expect(try storage.list("").isEmpty)
    }

    @Test func `opening partitions known to be empty does no input or output`() throws {
        let storage = CrashStorage(fault: .stop(at: 1))
        for _ in 0..<1000 { _ = try open(storage, facts: .nothing) }
        #expect(storage.callCount == 0)
    }

    @Test func `the first record makes directory, metadata and segment, and nothing else`() throws {
        let storage = CrashStorage()
        let log = try open(storage, facts: .nothing)
        try log.append(batch())
        let names = try storage.list("orders-0").map(\.name)
        #expect(names == ["00000000000000000000.log", "partition.metadata"])
    }

    @Test func `reading the end of the log takes no look-up in the file`() throws {
        let storage = CrashStorage()
        let log = try open(storage)
        for index in 0..<100 { try log.append(batch(tag: UInt64(index))) }
        let slice = try log.read(from: 99, maxBytes: 1 << 20, upperBound: .max)
        #expect(try slice.batches().map(\.header.baseOffset) == [99])
    }

    @Test func `a write that found no room long ago says nothing of the next`() throws {
        let storage = CrashStorage()
        let log = try open(storage)
        try log.append(batch(), now: 1000)
        #expect(!log.hasFailed(within: 5000, at: 1000))
        storage.inject(.full(from: 1))
        #expect(throws: LogError.self) { try log.append(batch(), now: 2000) }
        #expect(log.hasFailed(within: 5000, at: 6999))
        #expect(!log.hasFailed(within: 5000, at: 7000))
    }

    @Test func `a lookup does not begin again for ever`() throws {
        let log = try open(MemoryStorageBackend())
        var builder = RecordBatchBuilder()
        builder.append(timestamp: 1, key: nil, value: nil)
        for _ in 0..<20 {
            try log.append(builder.build(payload: ByteBuffer(repeating: 0, count: 1900), compression: .gzip))
        }
        #expect(throws: LogError.self) {
            try log.offset(atOrAfter: 0) { _ in
                _ = try? log.deleteSegments(below: log.logStartOffset + 1)
                return nil
            }
        }
    }
}
