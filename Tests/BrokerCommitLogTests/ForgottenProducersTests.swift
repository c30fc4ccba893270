import BrokerModel
import BrokerPluginAPI
import BrokerTestKit
import MemoryStorage
import NIOCore
import Testing

@testable import BrokerCommitLog
import BrokerPrimitives

struct ForgottenProducersTests {
    @Test
    func
        `a producer is forgotten once 50,000 have come after its last batch, a few at a time, but not in a transaction`()
        throws
    {
        let log = try open(MemoryStorageBackend(), smallSegments { $0.segmentBytes = 1 << 30 })
        func append(_ producers: Range<ProducerID>, sequence: Int32 = 0) throws {
            var (bytes, end) = (ByteBuffer(), log.logEndOffset)
            for (offset, id) in zip(end..., producers) {
                bytes.writeImmutableBuffer(
                    batch(
                        offset: offset, producer: id, producerEpoch: 0, sequence: sequence,
                        attributes: id == 0 ? .transactional : []))
            }
            _ = try log.appendReplicated(bytes, now: 0)
        }
        try append(0..<100_010)
        #expect((99_960..<100_010).contains(log.producerCount))
        try append(1..<100, sequence: 1)
        try append(100_010..<126_000)
        #expect(log.activeProducers.map(\.producerID) == Array(0..<100) + Array(50_000..<126_000))
    }

    @Test func `where all logs together have too many producers, the fullest forgets its idlest`() throws {
        let logs = try [Int64(20), 200].map { count in
            let log = try open(MemoryStorageBackend(), smallSegments { $0.segmentBytes = 1 << 30 })
            for id in 0..<count {
                _ = try log.appendReplicated(batch(offset: id, producer: id, producerEpoch: 0, sequence: 0), now: 0)
            }
            return log
        }
        #expect(PartitionLog.limitProducers(of: logs, to: 220) == nil)
        let share = try #require(PartitionLog.limitProducers(of: logs, to: 100))
        #expect((40...55).contains(share))
        #expect(logs[0].activeProducers.count == 20)
        #expect(logs[1].activeProducers.first?.producerID == Int64(200 - share))
    }

    @Test func `producers that were forgotten are not read again after a stop, though nothing was written since`()
        throws
    {
        let storage = MemoryStorageBackend()
        let log = try open(storage, smallSegments { $0.segmentBytes = 1 << 30 })
        for id in Int64(0)..<200 {
            _ = try log.appendReplicated(batch(offset: id, producer: id, producerEpoch: 0, sequence: 0), now: 0)
        }
        try log.flush(upTo: log.roll(now: 0), now: 0)
        let share = try #require(PartitionLog.limitProducers(of: [log], to: 100))
        try log.close(now: 0)
        #expect(try open(storage, facts: .init(wasClean: true, recoveryPoint: 200)).activeProducers.count == share)
    }

    @Test func `a power cut during a stop does not take producers of which only a snapshot is left`() throws {
        let storage = CrashStorage()
        let log = try open(storage, smallSegments { $0.segmentBytes = 1 << 30 })
        for id in Int64(0)..<200 {
            _ = try log.appendReplicated(batch(offset: id, producer: id, producerEpoch: 0, sequence: 0), now: 0)
        }
        try log.flush(upTo: log.roll(now: 0), now: 0)
        try log.unlink(log.deleteSegments(below: 200))
        try storage.synchronizeAll()
        let share = try #require(PartitionLog.limitProducers(of: [log], to: 100))
        try log.close(now: 0, durably: false)
        for seed in 0..<30 as Range<UInt64> {
            let found = try open(storage.crash(seed: seed), facts: .init(wasClean: false, recoveryPoint: 200))
            #expect(found.activeProducers.count >= share, "seed \(seed)")
        }
    }
}
