import BrokerModel
import BrokerTestKit
import MemoryStorage
import Testing

@testable import BrokerCommitLog

/// When a log waits for its disk.
struct FlushTimeTests {
    @Test(arguments: [(1, 1_000_000), (.max, 1_000)] as [(Int64, Int)])
    func `a full segment grows while much of it, or an old backlog, waits for the disk`(flushMessages: Int64, size: Int)
        throws
    {
        let log = try open(
            MemoryStorageBackend(), smallSegments { ($0.segmentBytes, $0.flushMessages) = (1 << 30, flushMessages) })
        for _ in 0..<20 { try log.append(batch(value: size)) }
        log.reconfigure(smallSegments { $0.flushMessages = 1 })
        try log.append(batch())
        #expect(log.activeBaseOffset == 0)
        try log.flush(now: 0)
        try log.append(batch())
        #expect(log.activeBaseOffset == 21)
    }

    @Test func `a clock that is set back does not put a flush off`() throws {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.flushMilliseconds = 1000 }, now: 86_400_000)
        try log.append(batch())
        #expect(log.isFlushDue(now: 0) && !log.isFlushDue(now: 86_400_999))
    }

    @Test func `a marker waits for no fsync`() throws {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.flushMessages = 1 })
        try log.append(batch(value: 1950))
        _ = try log.appendReplicated(marker(5, commits: true, offset: 1, leaderEpoch: 0), now: 0)
        #expect(log.activeBaseOffset == 0)
        try log.append(batch())
        #expect(log.activeBaseOffset == 2)
    }
}
