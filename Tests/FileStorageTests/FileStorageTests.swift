import BrokerPluginAPI
import BrokerPluginTesting
import FileStorage
import NIOCore
import Testing

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

struct FileStorageTests {
    /// A directory of its own, removed afterwards.
    private func withStorage(maximumOpenFiles: Int? = nil, _ body: (FileStorageBackend) throws -> Void) throws {
        var template = Array("/tmp/broker-files-XXXXXX".utf8CString)
        let path = template.withUnsafeMutableBufferPointer { buffer in
            buffer.baseAddress.flatMap { mkdtemp($0) }.map { String(cString: $0) }
        }
        let root = try #require(path)
        let storage = FileStorageBackend(root: root, maximumOpenFiles: maximumOpenFiles)
        defer {
            for entry in (try? storage.list("")) ?? [] { try? storage.remove(entry.name) }
            rmdir(root)
        }
        try body(storage)
    }

    @Test func `keeps what every storage backend promises`() throws {
        try withStorage { #expect(StorageExam($0).violations == []) }
        try withStorage(maximumOpenFiles: 1) { #expect(StorageExam($0).violations == []) }
    }

    @Test func `everything is made durable at once only where all of it is on one file system`() throws {
        try withStorage { storage in
            #expect(!storage.canSynchronizeAll, "errors of before the lock would go unnoticed")
            let lock = try storage.lock(".lock")
            defer { lock.release() }
            try storage.file("t-0/a.log").write(ByteBuffer(string: "abc"), at: 0)
            // Some file systems never can.
            guard storage.canSynchronizeAll else { return }
            try storage.synchronizeAll()
            #expect(symlink("/proc", storage.root + "/t-1") == 0)
            #expect(!storage.canSynchronizeAll)
        }
    }

    @Test func `what a symbolic link leads to is what is there, and survives the link's removal`() throws {
        try withStorage { storage in
            try storage.file("elsewhere/a.log").write(ByteBuffer(string: "abc"), at: 0)
            #expect(symlink("elsewhere", storage.root + "/t-0") == 0)
            #expect(symlink("a.log", storage.root + "/elsewhere/b.log") == 0)
            #expect(try storage.list("").map(\.isDirectory) == [true, true])
            #expect(try storage.list("t-0").map(\.size) == [3, 3])
            #expect(try storage.file("t-0/b.log").size() == 3)
            try storage.remove("t-0")
            #expect(try storage.list("elsewhere").count == 2)
            // A disk that is not there yet is no empty log.
            #expect(symlink("nowhere", storage.root + "/elsewhere/t-1") == 0)
            #expect(throws: StorageError.self) { try storage.list("elsewhere") }
            try storage.remove("elsewhere")
            #expect(try storage.list("").isEmpty)
        }
    }

    @Test func `a directory that is moved away is not made again`() throws {
        try withStorage { storage in
            try storage.file("t-0/0.log").write(ByteBuffer(string: "a"), at: 0)
            let moved = storage.root + "-moved"
            #expect(rename(storage.root, moved) == 0)
            #expect(throws: StorageError.self) { try storage.file("t-0/1.log").write(ByteBuffer(string: "b"), at: 0) }
            #expect(mkdir(storage.root, 0o755) == 0)
            #expect(throws: StorageError.self) { try storage.file("t-0/1.log").write(ByteBuffer(string: "b"), at: 0) }
            #expect(rmdir(storage.root) == 0)
            #expect(rename(moved, storage.root) == 0)
            try storage.file("t-0/1.log").write(ByteBuffer(string: "b"), at: 0)
        }
    }

    @Test func `no more descriptors stay open than allowed, and evicted files open anew`() throws {
        try withStorage(maximumOpenFiles: 4) { storage in
            let files = (0..<50).map { storage.file("f\($0)") }
            for round in 0..<3 {
                for (index, file) in files.enumerated() {
                    try file.write(ByteBuffer(integer: UInt32(index)), at: Int64(round * 4))
                    #expect(storage.openFileCount <= 4)
                }
            }
            for (index, file) in files.enumerated() {
                #expect(try file.read(at: 8, count: 4) == ByteBuffer(integer: UInt32(index)))
            }
        }
    }

    @Test func `a region keeps its descriptor open when the file is evicted, closed or removed`() throws {
        try withStorage(maximumOpenFiles: 1) { storage in
            let file = storage.file("a")
            try file.write(ByteBuffer(string: "abc"), at: 0)
            let region = try #require(try file.region(at: 1, count: 2))
            try storage.file("b").write(ByteBuffer(string: "b"), at: 0)
            file.close()
            try storage.remove("a")
            var bytes: [UInt8] = [0, 0]
            #expect(pread(region.descriptor.number, &bytes, 2, off_t(region.offset)) == 2)
            #expect(bytes == Array("bc".utf8))
        }
    }

    @Test func `regions hold no more descriptors than allowed, and there are some again when those end`() throws {
        try withStorage(maximumOpenFiles: 4) { storage in
            let files = (0..<20).map { storage.file("f\($0)") }
            for file in files { try file.write(ByteBuffer(string: "x"), at: 0) }
            var regions = try files.compactMap { try $0.region(at: 0, count: 1) }
            #expect((1...4).contains(regions.count))
            regions.removeAll()
            #expect(try files[0].region(at: 0, count: 1) != nil)
        }
    }

    @Test func `descriptors close with their last handle`() throws {
        try withStorage { storage in
            for index in 0..<100 { try storage.file("f\(index)").write(ByteBuffer(string: "x"), at: 0) }
            #expect(storage.openFileCount == 0)
        }
    }

    @Test func `reserved room is no size, and is given back by truncating`() throws {
        try withStorage { storage in
            let file = storage.file("reserved")
            try file.write(ByteBuffer(string: "x"), at: 0)
            try file.reserve(upTo: 1 << 20)
            #expect(try file.size() == 1)
            try file.truncate(to: 1)
            var information = stat()
            #expect(stat(storage.root + "/reserved", &information) == 0)
            #expect(information.st_blocks * 512 <= 8192)
        }
    }

    @Test func `many threads may use one file`() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            let storage = FileStorageBackend(root: "/tmp/broker-files-\(getpid())", maximumOpenFiles: 2)
            let files = (0..<6).map { storage.file("f\($0)") }
            for file in files { try file.write(ByteBuffer(repeating: 1, count: 100), at: 0) }
            for _ in 0..<4 {
                group.addTask {
                    for round in 0..<400 {
                        let bytes = try files[round % 6].read(at: 0, count: 100)
                        #expect(bytes.readableBytes == 100)
                    }
                }
            }
            try await group.waitForAll()
            for entry in try storage.list("") { try storage.remove(entry.name) }
            rmdir(storage.root)
        }
    }
}
