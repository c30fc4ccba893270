public import BrokerPluginAPI
internal import NIOCore
internal import Synchronization

/// Keeps logs in memory; they go with the process. Safe on any thread.
public final class MemoryStorageBackend: StorageBackend {
    private let capacity: Int64
    private let now: @Sendable () -> Timestamp
    private let root = Mutex(MemoryFolder())
    private let locks = Mutex<Set<String>>([])
    private let used = Atomic<Int64>(0)
    private let fileCount = Atomic<Int64>(0)

    /// A file takes memory however little is in it, which matters where there are thousands.
    private var taken: Int64 {
        used.load(ordering: .relaxed) + 1024 * max(0, fileCount.load(ordering: .relaxed) - 1000)
    }

    /// - Parameters:
    ///   - capacity: the most bytes to keep, 1 KiB for each file beyond a thousand included; writing more fails as on a full disk.
    ///   - now: the time that files are stamped with.
    public init(capacity: Int64 = 1 << 30, now: @escaping @Sendable () -> Timestamp = { 0 }) {
        self.capacity = capacity
        self.now = now
    }

    public func list(_ directory: String) throws(StorageError) -> [StorageEntry] {
        let folder = root.withLock { $0.at(directory.isEmpty ? "" : "\(directory)/") { folder, _ in folder } }
        let files = folder.files.map { name, node in
            let (size, modified) = node.content.withLock { ($0.size, $0.modified) }
            return StorageEntry(name: String(name), isDirectory: false, size: Int64(size), modified: modified)
        }
        let folders = folder.folders.keys.map {
            StorageEntry(name: String($0), isDirectory: true, size: 0, modified: 0)
        }
        return (files + folders).sorted { $0.name < $1.name }
    }

    public func file(_ path: String) -> any StorageFile { MemoryFile(path: path, backend: self) }

    public func rename(_ path: String, to newPath: String) throws(StorageError) {
        try root.withLock { root throws(StorageError) in
            let moved = root.take(path)
            if moved.isEmpty { throw StorageError(.notFound, "rename of \(path): no such file") }
            for (rest, node) in moved {
                root.at("\(newPath)\(rest)") { $0.files.updateValue(node, forKey: $1) }.map(drop)
            }
        }
    }

    public func remove(_ path: String) throws(StorageError) {
        for (_, node) in root.withLock({ $0.take(path) }) { drop(node) }
    }

    public func synchronizeDirectory(_ directory: String) throws(StorageError) {}

    public func lock(_ path: String) throws(StorageError) -> any StorageLock {
        guard locks.withLock({ $0.insert(path).inserted }) else {
            throw StorageError(.locked, "\(path) is locked already")
        }
        return MemoryLock { [self] in locks.withLock { _ = $0.remove(path) } }
    }

    public func space() throws(StorageError) -> StorageSpace {
        StorageSpace(total: capacity, usable: max(capacity - taken, 0))
    }

    private func drop(_ node: MemoryNode) {
        // A handle that somebody still has must not keep what counts as free.
        let size = node.content.withLock { exchange(&$0, with: .init(modified: 0, isRemoved: true)) }.size
        used.subtract(Int64(size), ordering: .relaxed)
        fileCount.subtract(1, ordering: .relaxed)
    }

    func node(at path: String) -> MemoryNode? { root.withLock { $0.at(path[...]) { $0.files[$1] } } }

    func makeNode(at path: String) -> MemoryNode {
        root.withLock { root in
            if let node = root.at(path[...], { $0.files[$1] }) { return node }
            let node = MemoryNode(modified: now())
            root.at(path[...]) { $0.files[$1] = node }
            fileCount.add(1, ordering: .relaxed)
            return node
        }
    }

    /// Changes a file's content within the capacity.
    func change(
        _ node: MemoryNode, to newSize: Int64, _ body: (inout MemoryNode.Content) -> Void
    ) throws(StorageError) {
        try node.content.withLock { content throws(StorageError) in
            let growth = newSize - Int64(content.size)
            if growth > 0 && taken + growth > capacity {
                throw StorageError(.noSpace, "the memory backend's \(capacity) bytes are used up")
            }
            let before = content.size
            body(&content)
            content.modified = now()
            if !content.isRemoved { used.add(Int64(content.size - before), ordering: .relaxed) }
        }
    }
}

/// A handle on a file in memory; finds its content when first used.
final class MemoryFile: StorageFile {
    private let path: String
    private let backend: MemoryStorageBackend
    private let found = Mutex<MemoryNode?>(nil)

    init(path: String, backend: MemoryStorageBackend) {
        self.path = path
        self.backend = backend
    }

    private func node() -> MemoryNode? {
        found.withLock { found in
            if found == nil { found = backend.node(at: path) }
            return found
        }
    }

    private func nodeForWriting() -> MemoryNode {
        found.withLock { found in
            if let found, !found.content.withLock({ $0.isRemoved }) { return found }
            let node = backend.makeNode(at: path)
            found = node
            return node
        }
    }

    func size() throws(StorageError) -> Int64 { Int64(node()?.content.withLock { $0.size } ?? 0) }

    func read(at offset: Int64, count: Int) throws(StorageError) -> ByteBuffer {
        let bytes = node()?.content.withLock { $0.isRemoved ? nil : $0.read(at: Int(offset), count: count) }
        guard let bytes else { throw StorageError(.notFound, "read of \(path): no such file") }
        return bytes
    }

    func write(_ bytes: ByteBuffer, at offset: Int64) throws(StorageError) {
        let end = offset + Int64(bytes.readableBytes)
        try backend.change(nodeForWriting(), to: end) { $0.write(bytes, at: Int(offset)) }
    }

    func truncate(to size: Int64) throws(StorageError) {
        try backend.change(nodeForWriting(), to: size) { $0.resize(to: Int(size)) }
    }

    func synchronize() throws(StorageError) {
        guard node() != nil else { throw StorageError(.notFound, "synchronize of \(path): no such file") }
    }

    func reserve(upTo size: Int64) throws(StorageError) {}
    func region(at offset: Int64, count: Int) throws(StorageError) -> StorageRegion? { nil }
    func close() { found.withLock { $0 = nil } }
}

final class MemoryLock: StorageLock {
    private let releasing: Mutex<(@Sendable () -> Void)?>

    init(releasing: @escaping @Sendable () -> Void) { self.releasing = Mutex(releasing) }

    deinit { release() }

    func release() { releasing.withLock { $0.take() }?() }
}
