import BrokerCommitLog
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import BrokerWire
import BrokerWorld
import Dispatch
import Logging
import MemoryStorage
import NIOCore
import Synchronization
import Testing

@testable import BrokerRuntime

/// Logs that are opened, deleted and closed by several threads at once.
@Suite(.timeLimit(.minutes(2)))
struct DirectoryLogsTests {
    private let storage = WatchedStorage()
    private let workers = SideThreads(count: 4)
    private static let topic = TopicImage(
        name: "t", id: id(1),
        partitions: Array(repeating: PartitionImage(replicas: [1], leader: 1, directories: []), count: 3))

    private func open() throws -> DirectoryLogs { try open(storage, Self.topic) }

    private func open(_ storage: any StorageBackend, _ topic: TopicImage, world: World = TestWorld().world) throws
        -> DirectoryLogs
    {
        let logs = DirectoryLogs(
            opened: try LogDirectory.open(storage), world: world,
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        var (image, delta) = (MetadataImage(), MetadataDelta())
        for record in topic.records { try image.apply(record, to: &delta) }
        logs.sweep(image) { _, _ in true }
        return logs
    }

    private func name(_ partition: PartitionIndex) -> TopicPartition {
        TopicPartition(topic: "t", partition: partition)
    }

    private func log(_ logs: DirectoryLogs, _ partition: PartitionIndex, _ topic: UInt64 = 1) throws -> PartitionLog {
        try logs.log(of: name(partition), topicID: id(topic), configuration: LogConfiguration())
    }

    /// Three logs with records, closed in order.
    private func fill() async throws {
        let logs = try open()
        for partition in 0..<3 as Range<PartitionIndex> {
            var batch = producerBatch(2).build()
            _ = try log(logs, partition).append(&batch, leaderEpoch: 0, origin: .client, now: 0)
        }
        await logs.close(brokerEpoch: 1, threads: workers)
    }

    /// Where threads meet: each waits for the others, 10 s at most.
    private final class Meeting: Sendable {
        private let size: Int
        private let arrived = Mutex(0)
        private let door = DispatchSemaphore(value: 0)
        private let missed = Mutex(0)

        init(_ size: Int) { self.size = size }

        func arrive() {
            let isLast = arrived.withLock { arrived in
                arrived += 1
                return arrived == size
            }
            if isLast { for _ in 0..<size { door.signal() } }
            if door.wait(timeout: .now() + 10) == .timedOut { missed.withLock { $0 += 1 } }
        }

        var isComplete: Bool { missed.withLock { $0 } == 0 && arrived.withLock { $0 } >= size }
    }

    @Test func `a log that has moved away waits for no disk, and is gone with the checkpoints that it asks for`() throws
    {
        let disk = CrashStorage()
        let logs = try open(disk, Self.topic)
        var batch = producerBatch(2).build()
        _ = try log(logs, 0).append(&batch, leaderEpoch: 0, origin: .client, now: 0)
        try logs.checkpoint()
        let before = disk.callCount
        logs.delete([Self.topic], only: [0])
        #expect(disk.callCount == before + 1)
        try logs.checkpointIfNeeded()
        for seed in 0..<20 as Range<UInt64> {
            #expect(try !disk.crash(seed: seed).list("").contains { $0.name == "t-0" })
        }
    }

    @Test(arguments: [false, true])
    func `on a slow volume a deletion leaves the rest for later, and a new log begins empty`(stops: Bool) async throws {
        let disk = CrashStorage()
        var world = TestWorld().world
        world.monotonicNanoseconds = { Int64(disk.callCount) * 1_000_000_000 }
        let logs = try open(disk, Self.topic, world: world)
        for partition in 0..<3 as Range<PartitionIndex> {
            var batch = producerBatch(2).build()
            _ = try log(logs, partition).append(&batch, leaderEpoch: 0, origin: .client, now: 0)
        }
        func left() throws -> [String] { try disk.list("").map(\.name).filter { $0.count == 3 }.sorted() }
        logs.delete([Self.topic])
        #expect(try left() == ["t-1", "t-2"])
        var batch = producerBatch(2).build()
        #expect(try log(logs, 1, 2).append(&batch, leaderEpoch: 0, origin: .client, now: 0).baseOffset == 0)
        if stops { await logs.close(brokerEpoch: 1, threads: workers) } else { logs.removeDeleted() }
        #expect(try left() == ["t-1"])
    }

    @Test func `logs that move away one after the other have one time to be cleared in`() throws {
        let (disk, clock) = (CrashStorage(), TestWorld())
        var world = clock.world
        world.monotonicNanoseconds = { Int64(disk.callCount) * 1_000_000_000 + clock.world.monotonicNanoseconds() }
        let logs = try open(disk, Self.topic, world: world)
        for partition in 0..<3 as Range<PartitionIndex> {
            var batch = producerBatch(2).build()
            _ = try log(logs, partition).append(&batch, leaderEpoch: 0, origin: .client, now: 0)
        }
        logs.delete([Self.topic], only: [0])
        logs.delete([Self.topic], only: [1])
        clock.advance(100)
        logs.delete([Self.topic], only: [2])
        #expect(try disk.list("").map(\.name).filter(["t-0", "t-1", "t-2"].contains) == ["t-1"])
    }

    @Test func `a topic's delay keeps what is deleted only while there is room`() throws {
        let disk = MemoryStorageBackend(capacity: 10 << 20)
        let clock = TestWorld()
        var configuration = LogConfiguration()
        configuration.fileDeleteDelayMilliseconds = .max
        let logs = try open(disk, Self.topic, world: clock.world)
        try logs.log(of: name(0), topicID: id(1), configuration: configuration).makeDirectory()
        logs.delete([Self.topic])
        func isKept() throws -> Bool {
            clock.advance(2000)
            logs.removeDeleted()
            return try disk.list("").contains { $0.name.hasSuffix("-delete") }
        }
        #expect(try isKept())
        try disk.file("ballast").write(ByteBuffer(repeating: 0, count: 10_100_000), at: 0)
        #expect(try !isKept())
    }

    @Test func `files that wait to be unlinked do not keep a deleted log in memory`() throws {
        let logs = try open()
        weak var deleted: PartitionLog?
        do {
            let log = try log(logs, 0)
            logs.unlinkLater(try log.deleteSegments(below: 0), of: log)
            deleted = log
        }
        #expect(deleted != nil)
        logs.delete([Self.topic])
        #expect(deleted == nil)
    }

    @Test func `what a start takes for flushed without recovery points is on the disk`() throws {
        let disk = CrashStorage()
        try LogDirectory.open(disk).directory.write(.highWatermark, [name(0): 1])
        let killed = disk.reopened()
        try killed.file("t-0/records").write(ByteBuffer(string: "cached"), at: 0)
        #expect(try LogDirectory.open(killed).facts(for: name(0)).recoveryPoint == 1)
        for seed: UInt64 in 0..<20 { #expect(try killed.crash(seed: seed).file("t-0/records").size() == 6) }
    }

    @Test func `checkpoints that were begun after somebody asked for them will do, whatever others need by then`()
        throws
    {
        let ticks = Mutex<Int64>(0)
        let meanwhile = Mutex<DirectoryLogs?>(nil)
        var world = TestWorld().world
        world.monotonicNanoseconds = {
            let now = ticks.withLock { exchange(&$0, with: $0 + 1) }
            if let logs = meanwhile.withLock({ $0.take() }) {
                try? logs.checkpointIfNeeded()
                logs.needCheckpoint()
            }
            return now
        }
        let logs = try open(storage, Self.topic, world: world)
        func writtenCount() throws -> Int {
            let before = storage.replaced.count
            try logs.checkpointIfNeeded()
            return storage.replaced.dropFirst(before).count { $0 == "recovery-point-offset-checkpoint" }
        }
        logs.needCheckpoint()
        meanwhile.withLock { $0 = logs }
        #expect(try [writtenCount(), writtenCount(), writtenCount()] == [1, 1, 0])
    }

    @Test func `checkpoints tell a cut beforehand, until it has come or is called off`() throws {
        let logs = try open()
        func noted() throws -> Offset? {
            try storage.readWhole("recovery-point-offset-checkpoint").flatMap(CheckpointText.decodeOffsets)?[name(0)]
        }
        var batch = producerBatch(3).build()
        _ = try log(logs, 0).append(&batch, leaderEpoch: 0, origin: .client, now: 0)
        _ = try log(logs, 0).flush(now: 0)
        logs.expectCut(of: name(0), at: 2)
        storage.refuse(["recovery-point-offset-checkpoint"])
        #expect(throws: StorageError.self) { try logs.checkpoint() }
        #expect(!logs.isCutNoted(of: name(0), at: 2))
        storage.refuse([])
        try logs.checkpoint()
        #expect(try noted() == 2 && logs.isCutNoted(of: name(0), at: 2) && !logs.isCutNoted(of: name(0), at: 1))
        logs.expectCut(of: name(0), at: nil)
        try logs.checkpointIfNeeded()
        #expect(try noted() == 3 && !logs.isCutNoted(of: name(0), at: 2))
    }

    @Test func `logs without records have no lines in the checkpoints, which do not pass for lost`() throws {
        let logs = try open()
        func noted(_ file: String) throws -> [TopicPartition: Offset]? {
            try storage.readWhole("\(file)-offset-checkpoint").flatMap(CheckpointText.decodeOffsets)
        }
        for partition in 0..<3 as Range<PartitionIndex> { _ = try log(logs, partition) }
        try logs.checkpoint()
        #expect(try noted("recovery-point") == [name(0): 0])
        var batch = producerBatch(2).build()
        _ = try log(logs, 2).append(&batch, leaderEpoch: 0, origin: .client, now: 0)
        try log(logs, 2).highWatermark = 2
        try logs.checkpointHighWatermarks()
        // Without its line the start would take the high watermark for flushed.
        #expect(try noted("recovery-point") == [name(2): 0])
        #expect(try noted("replication") == [name(2): 2])
    }

    @Test func `what the metadata quorum has not committed is not missed by the next start`() throws {
        let logs = try open()
        let metadata = try log(logs, 0)
        var batch = producerBatch(3).build()
        _ = try metadata.append(&batch, leaderEpoch: 0, origin: .client, now: 0)
        _ = try metadata.flush(now: 0)
        metadata.highWatermark = 1
        logs.watch(metadataLog: metadata)
        try logs.checkpoint()
        let noted = try storage.file("recovery-point-offset-checkpoint").read(at: 0, count: 1000)
        #expect(String(buffer: noted).contains("\(MetadataLog.partition.topic) 0 1\n"))
    }

    @Test func `logs of different partitions are opened at a time`() async throws {
        try await fill()
        let logs = try open()
        let meeting = Meeting(3)
        let met = Mutex<Set<String>>([])
        storage.onList { directory in
            let isFirst = met.withLock { directory.hasPrefix("t-") && $0.insert(directory).inserted }
            if isFirst { meeting.arrive() }
        }
        await workers.forEach([0, 1, 2]) { partition in _ = try? log(logs, partition) }
        #expect(meeting.isComplete)
        #expect(Set(logs.all.map(\.partition)) == [name(0), name(1), name(2)])
        #expect(logs.all.allSatisfy { $0.logEndOffset == 2 })
        await workers.stop()
    }

    @Test func `a log that is deleted while it is recovered stays deleted`() async throws {
        try await fill()
        let logs = try open()
        storage.onList { if $0 == "t-0" { logs.delete([Self.topic], only: [0]) } }
        var (image, delta) = (MetadataImage(), MetadataDelta())
        for record in Self.topic.records { try image.apply(record, to: &delta) }
        _ = await logs.recover(
            image, of: 1, isCurrent: false, threads: workers, progress: StartProgress(), isCompacted: { _ in false },
            configuration: { _ in LogConfiguration() })
        #expect(Set(logs.logStarts.keys) == [name(1), name(2)])
        await workers.stop()
    }

    @Test func `a topic that is deleted while the directory is swept leaves its name free`() async throws {
        try await fill()
        let logs = DirectoryLogs(
            opened: try LogDirectory.open(storage), world: TestWorld().world,
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        var (image, delta) = (MetadataImage(), MetadataDelta())
        for record in Self.topic.records { try image.apply(record, to: &delta) }
        logs.delete([Self.topic])
        logs.sweep(image) { _, _ in true }
        #expect(try log(logs, 0, 2).logEndOffset == 0)
        await workers.stop()
    }

    @Test func `one partition's log is opened once, whoever asks`() async throws {
        try await fill()
        let logs = try open()
        let found = Mutex<Set<ObjectIdentifier>>([])
        let meeting = Meeting(4)
        await workers.forEach([0, 1, 2, 3]) { _ in
            meeting.arrive()
            guard let log = try? log(logs, 0) else { return }
            found.withLock { _ = $0.insert(ObjectIdentifier(log)) }
        }
        #expect(found.withLock { $0.count } == 1 && logs.all.count == 1)
        await workers.stop()
    }

    @Test func `a deletion waits for the log that is being opened, and takes it along`() async throws {
        try await fill()
        let logs = try open()
        let opening = DispatchSemaphore(value: 0)
        let isFirst = Mutex(true)
        storage.onList { directory in
            guard directory == "t-0",
                isFirst.withLock({ first in
                    defer { first = false }; return first
                })
            else { return }
            opening.signal()
        }
        await workers.forEach([true, false]) { opens in
            if opens {
                _ = try? log(logs, 0)
            } else {
                opening.wait()
                logs.delete([Self.topic])
            }
        }
        #expect(logs.all.isEmpty)
        let names = try storage.list("").map(\.name).filter { $0.hasPrefix("t-") || $0.contains("-delete") }
        #expect(names.count == 3 && names.allSatisfy { $0.hasSuffix("-delete") })
        #expect(throws: LogError.closed) { try log(logs, 0) }
        #expect(try log(logs, 0, 2).logEndOffset == 0, "another topic of that name begins anew")
        await workers.stop()
    }

    @Test func `a topic of the same name waits until the one before is deleted`() async throws {
        try await fill()
        let logs = try open()
        #expect(throws: LogError.closed) { try log(logs, 0, 2) }
        #expect(try log(logs, 1).logEndOffset == 2)
        #expect(throws: LogError.closed) { try log(logs, 1, 2) }
        logs.delete([Self.topic])
        for partition in [0, 1] as [PartitionIndex] { #expect(try log(logs, partition, 2).logEndOffset == 0) }
        await workers.stop()
    }

    @Test func `a deleted topic is remembered for long, but not for good`() throws {
        let logs = try open()
        logs.delete([Self.topic])
        for round in 1...2 as ClosedRange<UInt64> {
            #expect(throws: LogError.closed) { try log(logs, 0) }
            logs.delete((2 - round..<200_000).map { TopicImage(name: "o", id: id(round << 32 | $0), partitions: []) })
        }
        #expect(throws: LogError.closed) { try log(logs, 0) }
        logs.delete([TopicImage(name: "o", id: id(2), partitions: [])])
        #expect(try log(logs, 0).logEndOffset == 0)
    }

    @Test func `topics that go together share one flush`() throws {
        let storage = CrashStorage()
        let logs = try open(storage, Self.topic)
        let topics = (2...4 as ClosedRange<UInt64>).map {
            TopicImage(name: "t\($0)", id: id($0), partitions: Self.topic.partitions)
        }
        for topic in topics {
            var batch = producerBatch(2).build()
            let partition = TopicPartition(topic: topic.name, partition: 0)
            _ = try logs.log(of: partition, topicID: topic.id, configuration: LogConfiguration())
                .append(&batch, leaderEpoch: 0, origin: .client, now: 0)
        }
        func calls(deleting topics: ArraySlice<TopicImage>) -> Int {
            let before = storage.callCount
            logs.delete(Array(topics))
            return storage.callCount - before
        }
        let one = calls(deleting: topics[..<1])
        #expect(calls(deleting: topics[1...]) == 2 * one - 1)
    }

    @Test func `what a policy is to judge anew is not taken for judged by the next start`() throws {
        let storage = CrashStorage()
        let logs = try open(storage, Self.topic)
        var batch = producerBatch(2).build()
        _ = try log(logs, 0).append(&batch, leaderEpoch: 0, origin: .client, now: 0)
        for policy in ["compact", "forget"] { logs.cleaned(try log(logs, 0), below: 2, by: policy) }
        try logs.checkpoint()
        logs.judgeAnew(Self.topic, exceptBy: ["compact"])
        try logs.checkpointIfNeeded()
        let opened = try LogDirectory.open(storage.crash(seed: 1))
        #expect(opened.cleanerOffsets["compact"] == [name(0): 2])
        #expect(opened.cleanerOffsets["forget"]?.isEmpty == true)
    }

    @Test func `nothing is opened any more once the logs are closed`() async throws {
        try await fill()
        let logs = try open()
        _ = try log(logs, 0)
        await logs.close(brokerEpoch: 1, threads: workers)
        #expect(throws: LogError.closed) { try log(logs, 1) }
        await workers.stop()
    }

    @Test func `many logs are closed together, and are whole after a power cut if the directory says so`() async throws
    {
        let topic = TopicImage(
            name: "t", id: id(1),
            partitions: Array(repeating: PartitionImage(replicas: [1], leader: 1, directories: []), count: 110))
        var callCount = 0
        for cut in 0..<25 {
            let storage = CrashStorage()
            let logs = try open(storage, topic)
            for partition in topic.partitions.indices {
                var batch = producerBatch(2).build()
                let log = try log(logs, PartitionIndex(partition))
                _ = try log.append(&batch, leaderEpoch: 0, origin: .client, now: 0)
            }
            storage.inject(cut == 0 ? nil : .stop(at: callCount + 1 - cut))
            await logs.close(brokerEpoch: 1, threads: workers)
            if cut == 0 { callCount = storage.callCount }
            let after = storage.crash(seed: UInt64(cut))
            let wasClean = try LogDirectory.open(after.reopened()).wasClean
            #expect(wasClean || cut > 0)
            let again = try open(after, topic)
            guard wasClean else { continue }
            let ends = try topic.partitions.indices.map { try log(again, PartitionIndex($0)).logEndOffset }
            #expect(ends.allSatisfy { $0 == 2 }, "power was cut \(cut) calls before the end")
        }
        #expect(callCount < 110 * 12, "no log is brought to the disk by itself")
        await workers.stop()
    }
}

extension TopicImage {
    /// What makes it, led by node 1.
    fileprivate var records: [MetadataRecord] {
        [.topic(TopicRecord(name: name, topicID: id))]
            + partitions.indices.map { number in
                .partition(
                    PartitionRecord(
                        partitionID: Int32(number), topicID: id, replicas: [1], isr: [1], leader: 1, leaderEpoch: 0,
                        partitionEpoch: 0, directories: [.one]))
            }
    }
}
