internal import BrokerPluginAPI
internal import Synchronization

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Musl)
    internal import Musl
#else
    internal import Darwin
#endif

/// The directory that holds everything.
///
/// It is made once. If its file system is unmounted, or it is moved, while it is in use, nothing is made in its place:
/// what is written there would be gone as soon as the right one is back. Nor is one touched that is mounted over it.
final class RootDirectory: Sendable {
    private struct Identity: Equatable {
        var device: dev_t
        var inode: ino_t
    }

    let path: String
    private let known = Mutex<Identity?>(nil)

    init(_ path: String) { self.path = path }

    /// Makes a directory within, and those above it that are missing.
    func makeDirectories(_ directory: String) throws(StorageError) {
        try verify()
        try makeMissing(directory)
        try known.withLock { known throws(StorageError) in if known == nil { known = try identity() } }
    }

    /// Throws if the path leads elsewhere by now.
    func verify() throws(StorageError) {
        guard let known = known.withLock({ $0 }), try identity() != known else { return }
        throw StorageError(
            .failed, "\(path) was moved or unmounted, or mounted over; restart the broker on the right one")
    }

    private func identity() throws(StorageError) -> Identity? {
        try status(path).map { Identity(device: $0.st_dev, inode: $0.st_ino) }
    }

    private func makeMissing(_ path: String) throws(StorageError) {
        if mkdir(path, 0o755) == 0 || errno == EEXIST { return }
        guard errno == ENOENT, let slash = path.lastIndex(of: "/"), slash != path.startIndex else {
            throw storageError("mkdir", path)
        }
        try makeMissing(String(path[..<slash]))
        if mkdir(path, 0o755) != 0 && errno != EEXIST { throw storageError("mkdir", path) }
    }
}
