import BrokerPluginAPI
import BrokerPluginTesting
import BrokerTestKit
import MemoryStorage
import NIOCore
import Testing

struct MemoryStorageTests {
    @Test func `keeps what every storage backend promises`() {
        #expect(StorageExam(MemoryStorageBackend()).violations == [])
    }

    @Test func `the crash storage for tests keeps it too`() {
        #expect(StorageExam(CrashStorage()).violations == [])
    }

    @Test func `a closed handle finds the file that has taken its file's place`() throws {
        let storage = MemoryStorageBackend()
        let file = storage.file("a")
        try file.write(ByteBuffer(string: "old"), at: 0)
        try storage.file("b").write(ByteBuffer(string: "new"), at: 0)
        try storage.rename("b", to: "a")
        file.close()
        #expect(try String(buffer: file.read(at: 0, count: 3)) == "new")
    }

    @Test func `more than the capacity does not fit, and removing makes room`() throws {
        let storage = MemoryStorageBackend(capacity: 1000)
        try storage.file("a").write(ByteBuffer(repeating: 1, count: 900), at: 0)
        #expect(throws: StorageError.self) { try storage.file("b").write(ByteBuffer(repeating: 1, count: 200), at: 0) }
        #expect(try storage.space() == StorageSpace(total: 1000, usable: 100))
        try storage.remove("a")
        try storage.file("b").write(ByteBuffer(repeating: 1, count: 200), at: 0)
        #expect(try storage.space().usable == 800)
    }

    @Test(arguments: [(Int.max, 1 << 30), (512 << 20, 256 << 20)])
    func `it leaves half of the memory to the rest of the broker`(memory: Int, capacity: Int) throws {
        var context = PluginContext()
        context.memoryByteCount = memory
        #expect(try MemoryStorage(in: context).open("").space().total == Int64(capacity))
    }

    @Test func `neither a handle nor what was read keeps a file that is removed`() throws {
        let storage = MemoryStorageBackend()
        let file = storage.file("a")
        try file.write(ByteBuffer(repeating: 1, count: 1 << 20), at: 0)
        #expect(try file.read(at: 0, count: 20_000).storageCapacity < 40_000)
        try storage.remove("a")
        #expect(try file.size() == 0)
        #expect(throws: StorageError.self) { try file.read(at: 0, count: 1) }
    }

    @Test func `tiny files use up the capacity, too`() throws {
        let storage = MemoryStorageBackend(capacity: 1 << 20)
        let written = (0..<5000).prefix { (try? storage.file("a/\($0)").write(ByteBuffer(string: "x"), at: 0)) != nil }
        #expect((2000..<2100).contains(written.count))
        try storage.remove("a")
        #expect(try storage.space().usable == 1 << 20)
    }

    @Test func `a slice read earlier does not change with the file`() throws {
        let file = MemoryStorageBackend().file("a")
        try file.write(ByteBuffer(repeating: 1, count: 3 << 20), at: 0)
        let before = try file.read(at: 100, count: 1000)
        try file.write(ByteBuffer(repeating: 2, count: 3 << 20), at: 0)
        #expect(before == ByteBuffer(repeating: 1, count: 1000))
    }
}
