public import BrokerPluginAPI
internal import NIOCore

/// Whether a storage backend keeps what ``BrokerPluginAPI/StorageBackend`` promises, as far as it can be seen without a crash.
public struct StorageExam {
    private let storage: any StorageBackend

    /// - Parameter storage: an empty one.
    public init(_ storage: any StorageBackend) { self.storage = storage }

    /// What is broken; empty if it passes. Leaves files behind.
    public var violations: [Violation] {
        Findings.of(throwing: "errors come only where they belong") {
            try files()
            try sizes()
            try names()
            try locks()
        }
    }

    private func expectNotFound(_ promise: String, _ body: () throws(StorageError) -> Void) {
        do {
            try body()
            expect(promise, false)
        } catch { expect(promise, error.code == .notFound, "the error is \(error)") }
    }

    private func files() throws(StorageError) {
        expect("the exam begins on an empty backend", try storage.list("").isEmpty)
        let file = storage.file("one/two/file")
        expect("a handle alone makes nothing", try storage.list("one").isEmpty)
        expect("a file that does not exist has size 0", try file.size() == 0)
        expectNotFound("reading a file that does not exist says so") { () throws(StorageError) in
            _ = try file.read(at: 0, count: 1)
        }
        try file.write(ByteBuffer(string: "hello"), at: 0)
        expect("a write extends the file", try file.size() == 5)
        try file.write(ByteBuffer(string: "LL"), at: 2)
        expect("a write replaces bytes", String(buffer: try file.read(at: 0, count: 100)) == "heLLo")
        expect("a read gives the bytes at its offset", String(buffer: try file.read(at: 3, count: 1)) == "L")
        expect("a read at the end gives nothing", try file.read(at: 5, count: 1).readableBytes == 0)
        expect("a read beyond the end gives nothing", try file.read(at: 99, count: 1).readableBytes == 0)
        try file.synchronize()
        file.close()
        expect("a closed handle opens anew", String(buffer: try file.read(at: 0, count: 2)) == "he")
        let again = storage.file("one/two/file")
        expect("another handle sees the same bytes", String(buffer: try again.read(at: 0, count: 5)) == "heLLo")
    }

    private func sizes() throws(StorageError) {
        let file = storage.file("sizes")
        try file.truncate(to: 0)
        expect("truncating makes the file", try storage.list("").contains { $0.name == "sizes" && $0.size == 0 })
        try file.write(ByteBuffer(string: "x"), at: 10)
        let bytes = try file.read(at: 0, count: 11)
        expect(
            "holes are zeros", bytes.readableBytes == 11 && bytes.readableBytesView.dropLast().allSatisfy { $0 == 0 })
        try file.truncate(to: 3)
        try file.truncate(to: 12)
        expect("cut bytes do not come back", try file.read(at: 0, count: 20) == ByteBuffer(repeating: 0, count: 12))
        try file.reserve(upTo: 1 << 20)
        expect("reserving does not change the size", try file.size() == 12)
        let large = ByteBuffer(bytes: (0..<3_000_000).map { UInt8(truncatingIfNeeded: $0 &* 31 >> 3) })
        try file.write(large, at: 7)
        expect("a large write comes back whole", try file.read(at: 7, count: 3_000_000) == large)
        let part = large.getSlice(at: 1_000_000, length: 1_100_000)
        expect("a part of it too", try file.read(at: 1_000_007, count: 1_100_000) == part)
        if let region = try file.region(at: 5, count: 9) {
            expect(
                "a region is what was asked", region.offset == 5 && region.count == 9 && region.descriptor.number >= 0)
        }
    }

    private func names() throws(StorageError) {
        for name in ["d/b", "d/a", "d/sub/c"] { try storage.file(name).write(ByteBuffer(string: name), at: 0) }
        let listed = try storage.list("d")
        expect("a listing is sorted and not deep", listed.map(\.name) == ["a", "b", "sub"])
        expect("a listing tells directories from files", listed.map(\.isDirectory) == [false, false, true])
        expect("a listing tells sizes", listed.first?.size == 3)
        try storage.rename("d/a", to: "d/b")
        expect("a rename replaces the target", String(buffer: try storage.file("d/b").read(at: 0, count: 9)) == "d/a")
        expect("the old name is gone", try storage.list("d").map(\.name) == ["b", "sub"])
        expectNotFound("renaming what does not exist says so") { () throws(StorageError) in
            try storage.rename("d/none", to: "d/x")
        }
        try storage.rename("d", to: "e")
        expect("directories move whole", String(buffer: try storage.file("e/sub/c").read(at: 0, count: 9)) == "d/sub/c")
        expect("the old directory is gone", try storage.list("d").isEmpty)
        try storage.synchronizeDirectory("e")
        try storage.synchronizeDirectory("")
        try storage.remove("e")
        expect("a directory is removed with all in it", try storage.list("e").isEmpty)
        try storage.remove("e")
    }

    private func locks() throws(StorageError) {
        let lock = try storage.lock("some.lock")
        do {
            _ = try storage.lock("some.lock")
            expect("a lock is given once", false)
        } catch { expect("a taken lock says so", error.code == .locked) }
        lock.release()
        lock.release()
        try storage.lock("some.lock").release()
        let space = try storage.space()
        expect("there is room", space.total > 0 && space.usable <= space.total)
    }
}
