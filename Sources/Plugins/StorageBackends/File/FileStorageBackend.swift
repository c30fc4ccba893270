public import BrokerPluginAPI
internal import CBrokerFile
internal import Synchronization

#if canImport(Glibc)
    internal import Glibc
#else
    internal import Darwin
#endif

/// Keeps logs in a directory of the local file system.
///
/// Descriptors are opened when a file is first used and kept within a limit; whoever holds a `StorageRegion` keeps
/// its descriptor open meanwhile. Safe on any thread.
public final class FileStorageBackend: StorageBackend {
    /// The absolute or relative path all others are relative to.
    public var root: String { directory.path }
    private let directory: RootDirectory
    private let cache: DescriptorCache
    /// The root, open from the lock on: to who has it open, the system tells all that could not be written since.
    private let whole = Mutex<StorageDescriptor?>(nil)

    /// - Parameter maximumOpenFiles: the most descriptors to keep open; by default half of the process's limit.
    public init(root: String, maximumOpenFiles: Int? = nil) {
        var root = root
        while root.count > 1 && root.hasSuffix("/") { root.removeLast() }
        directory = RootDirectory(root)
        cache = DescriptorCache(limit: maximumOpenFiles ?? standardDescriptorLimit)
    }

    /// The descriptors open now, leases on evicted ones not counted.
    public var openFileCount: Int { cache.count }

    public func list(_ directory: String) throws(StorageError) -> [StorageEntry] {
        let path = absolute(directory)
        var entries: [StorageEntry] = []
        for name in try names(in: path) {
            guard let information = try status(path + "/" + name) else {
                // A file that was removed meanwhile is left out. What a link leads to is missed: its disk may not be mounted
                // yet.
                if try status(path + "/" + name, followsLinks: false) == nil { continue }
                throw StorageError(
                    .failed, "\(path)/\(name) is a symbolic link that leads nowhere; mend it, or remove it")
            }
            let isDirectory = information.isDirectory
            entries.append(
                StorageEntry(
                    name: name, isDirectory: isDirectory, size: isDirectory ? 0 : Int64(information.st_size),
                    modified: information.modified))
        }
        return entries
    }

    /// What a directory holds, sorted; nothing if there is none.
    private func names(in path: String) throws(StorageError) -> [String] {
        guard let stream = opendir(path) else {
            if errno == ENOENT || errno == ENOTDIR { return [] }
            throw storageError("opendir", path)
        }
        defer { closedir(stream) }
        var names: [String] = []
        while true {
            errno = 0
            guard let entry = readdir(stream) else {
                if errno != 0 { throw storageError("readdir", path) }
                return names.sorted()
            }
            let name = withUnsafeBytes(of: &entry.pointee.d_name) { bytes in
                String(decoding: bytes.prefix(while: { $0 != 0 }), as: UTF8.self)
            }
            if name != "." && name != ".." { names.append(name) }
        }
    }

    public func file(_ path: String) -> any StorageFile { LocalFile(path: absolute(path), in: directory, cache: cache) }

    public func rename(_ path: String, to newPath: String) throws(StorageError) {
        try directory.verify()
        try renameFile(absolute(path), to: absolute(newPath))
    }

    public func remove(_ path: String) throws(StorageError) {
        try directory.verify()
        let whole = absolute(path)
        if unlink(whole) == 0 || errno == ENOENT { return }
        let failure = storageError("unlink", whole)
        guard let information = try status(whole, followsLinks: false) else { return }
        guard information.isDirectory else { throw failure }
        for name in try names(in: whole) { try remove(path + "/" + name) }
        if rmdir(whole) != 0 && errno != ENOENT { throw storageError("rmdir", whole) }
    }

    public func synchronizeDirectory(_ directory: String) throws(StorageError) {
        let path = absolute(directory)
        let number = retrying { open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) }
        guard number >= 0 else { throw storageError("open", path) }
        defer { close(number) }
        guard retrying({ fsync(number) }) == 0 else { throw storageError("fsync", path) }
    }

    /// Where the file system is known to tell of errors, and all directories are on it.
    public var canSynchronizeAll: Bool {
        guard let whole = whole.withLock({ $0 }), broker_file_system_can_synchronize(whole.number) != 0,
            let device = try? status(root)?.st_dev, let names = try? names(in: root)
        else { return false }
        return names.allSatisfy { (try? status(root + "/" + $0))??.st_dev == device }
    }

    public func synchronizeAll() throws(StorageError) {
        guard let whole = whole.withLock({ $0 }), broker_file_system_synchronize(whole.number) == 0 else {
            throw storageError("syncfs", root)
        }
    }

    public func lock(_ path: String) throws(StorageError) -> any StorageLock {
        let absolute = absolute(path)
        if let slash = absolute.lastIndex(of: "/") { try directory.makeDirectories(String(absolute[..<slash])) }
        let number = retrying { open(absolute, O_RDWR | O_CREAT | O_CLOEXEC, 0o644) }
        guard number >= 0 else { throw storageError("open", absolute) }
        // On NFS and the BSDs the two kinds of lock are one, and the first is in the way of the second.
        guard retrying({ flock(number, LOCK_EX | LOCK_NB) }) == 0,
            takeRecordLock(number) || flock(number, LOCK_UN) == 0 && takeRecordLock(number)
        else {
            let isHeld = errno == EWOULDBLOCK || errno == EACCES
            let error = storageError("lock", absolute)
            close(number)
            throw isHeld ? StorageError(.locked, "\(absolute) is locked by another process") : error
        }
        let whole = retrying { open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC) }
        if whole >= 0 { self.whole.withLock { $0 = StorageDescriptor(number: whole, closing: closeDescriptor) } }
        return FileLock(number: number)
    }

    public func space() throws(StorageError) -> StorageSpace {
        var information = statvfs()
        guard retrying({ statvfs(root, &information) }) == 0 else { throw storageError("statvfs", root) }
        // Some tell no size, and some more than can be counted.
        let (block, most) = (max(1, Int64(clamping: information.f_frsize)), Int64.max / 2)
        guard information.f_blocks > 0 else { return StorageSpace(total: most, usable: most) }
        // A full XFS says for moments that less than nothing is free.
        let usable = max(0, Int64(truncatingIfNeeded: information.f_bavail))
        return StorageSpace(
            total: min(Int64(clamping: information.f_blocks), most / block) * block,
            usable: min(usable, most / block) * block)
    }

    /// Java's file locks are record locks: taken too, so that Kafka and this broker keep each other out.
    private func takeRecordLock(_ number: Int32) -> Bool {
        var range = flock()
        range.l_type = Int16(F_WRLCK)
        range.l_whence = Int16(SEEK_SET)
        return retrying { fcntl(number, F_SETLK, &range) } != -1
    }

    private func absolute(_ path: String) -> String { path.isEmpty ? root : root + "/" + path }
}

/// A locked file; the lock goes with the descriptor.
final class FileLock: StorageLock {
    private let descriptor: Mutex<StorageDescriptor?>

    init(number: Int32) { descriptor = Mutex(StorageDescriptor(number: number, closing: closeDescriptor)) }

    func release() { descriptor.withLock { $0 = nil } }
}
