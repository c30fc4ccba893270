import BrokerCommitLog
import BrokerPluginAPI
import MemoryStorage
import NIOCore
import Testing

struct DiskReserveTests {
    private let disk = MemoryStorageBackend(capacity: 16 << 20)
    private let reserve: DiskReserve

    init() {
        reserve = DiskReserve(on: disk, for: "metadata")
        reserve.fill(partitionCount: 0)
    }

    /// Appends pieces until one finds no room, or all are there; answers how many are.
    private func append(_ count: Int = .max, to path: String, of storage: DiskReserve) -> Int {
        let (file, piece) = (storage.file(path), ByteBuffer(repeating: 1, count: 4096))
        return (0..<count).prefix { _ in (try? file.write(piece, at: file.size())) != nil }.count
    }

    @Test func `on a full disk the metadata get all of the reserve and partitions none, through any number of starts`()
    {
        #expect(append(to: "t-0/0.log", of: reserve) > 1_000)
        for _ in 0..<50 {
            let reserve = DiskReserve(on: disk, for: "metadata")
            reserve.makeRoomForStart()
            #expect(append(to: "t-0/0.log", of: reserve) == 0)
            #expect(append(4, to: "metadata/0.log", of: reserve) == 4)
            #expect(append(to: "t-1/partition.metadata.tmp", of: reserve) == 0)
        }
    }

    @Test func `partitions go on when something was deleted`() throws {
        _ = append(to: "t-0/0.log", of: reserve)
        #expect(append(1, to: "metadata/0.log", of: reserve) == 1 && reserve.isFull)
        try reserve.remove("t-0")
        #expect(append(to: "t-1/0.log", of: reserve) > 1_000)
    }

    @Test func `it tells when a third of it is gone`() {
        _ = append(to: "t-0/0.log", of: reserve)
        #expect(append(50, to: "metadata/0.log", of: reserve) == 50 && !reserve.hasUsed(1 / 3))
        #expect(append(200, to: "metadata/0.log", of: reserve) == 200 && reserve.hasUsed(1 / 3))
    }

    @Test func `writes that fail half way, and are cut, do not wear it down`() throws {
        #expect(append(2_700, to: "t-0/0.log", of: reserve) == 2_700)
        for _ in 0..<20 {
            #expect(append(to: "t-1/0.log", of: reserve) > 0)
            #expect(append(1, to: "metadata/0.log", of: reserve) == 1)
            try reserve.file("t-1/0.log").truncate(to: 0)
        }
        #expect(!reserve.isFull)
        #expect(try disk.file("room-for-a-start").size() == 6 * 384 << 10)
    }

    @Test func `it grows for new partitions at once, or says that it cannot`() throws {
        #expect(reserve.grows(for: 10_000))
        #expect(try disk.file("room-for-a-start").size() > 4 << 20)
        #expect(!reserve.grows(for: 20_000), "an eighth of the disk at most")
    }

    @Test func `on a disk that is nearly full it is enough for few partitions`() {
        #expect(append(3_000, to: "t-0/0.log", of: reserve) == 3_000)
        #expect(reserve.grows(for: 5_000) && !reserve.grows(for: 10_000))
    }

    @Test func `what can be made again takes nothing of the reserve`() {
        _ = append(to: "t-0/0.log", of: reserve)
        #expect(append(to: "metadata/0.checkpoint.part", of: reserve) == 0)
    }
}
