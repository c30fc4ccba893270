internal import BrokerPluginAPI

#if canImport(Glibc)
    internal import Glibc
#else
    internal import Darwin
#endif

/// The error of the system call that just failed.
func storageError(_ call: String, _ path: String, number: Int32 = errno) -> StorageError {
    let code: StorageError.Code =
        switch number {
        case ENOENT, ENOTDIR: .notFound
        case ENOSPC, EDQUOT: .noSpace
        case EMFILE, ENFILE: .tooManyOpenFiles
        case EACCES, EPERM, EROFS: .notPermitted
        default: .failed
        }
    return StorageError(code, "\(call) of \(path): \(String(cString: strerror(number)))")
}

/// Calls until the answer is something else than "interrupted".
@inline(__always)
func retrying<Value: SignedInteger>(_ call: () -> Value) -> Value {
    while true {
        let result = call()
        if result != -1 || errno != EINTR { return result }
    }
}

/// What stands at `path`; nil if there is nothing.
///
/// - Parameter followsLinks: whether a symbolic link is what it leads to, as it is for who reads and writes.
func status(_ path: String, followsLinks: Bool = true) throws(StorageError) -> stat? {
    var information = stat()
    if (followsLinks ? stat(path, &information) : lstat(path, &information)) == 0 { return information }
    if errno == ENOENT || errno == ENOTDIR { return nil }
    throw storageError("stat", path)
}

struct FileIdentity: Equatable {
    var device: dev_t
    var inode: ino_t
}

func identity(of path: String) throws(StorageError) -> FileIdentity? {
    try status(path).map { FileIdentity(device: $0.st_dev, inode: $0.st_ino) }
}

func makeMissingDirectories(_ path: String) throws(StorageError) {
    if mkdir(path, 0o755) == 0 || errno == EEXIST { return }
    guard errno == ENOENT, let slash = path.lastIndex(of: "/"), slash != path.startIndex else {
        throw storageError("mkdir", path)
    }
    try makeMissingDirectories(String(path[..<slash]))
    if mkdir(path, 0o755) != 0 && errno != EEXIST { throw storageError("mkdir", path) }
}

func renameFile(_ path: String, to newPath: String) throws(StorageError) {
    guard rename(path, newPath) == 0 else { throw storageError("rename", path) }
}

/// Half of what the process may open, as sockets need some too.
var standardDescriptorLimit: Int {
    var limit = rlimit()
    #if canImport(Glibc)
        let failed = getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) != 0
    #else
        let failed = getrlimit(RLIMIT_NOFILE, &limit) != 0
    #endif
    if failed { return 512 }
    return Int(min(limit.rlim_cur / 2, 100_000))
}

extension stat {
    var isDirectory: Bool { st_mode & S_IFMT == S_IFDIR }

    var modified: Timestamp {
        #if canImport(Darwin)
            let time = st_mtimespec
        #else
            let time = st_mtim
        #endif
        // Whoever may touch a file may set this to anything.
        return Timestamp(Int64(time.tv_sec) &* 1000) + Int64(time.tv_nsec) / 1_000_000
    }
}

/// Ends a descriptor, whatever comes of it.
@Sendable
func closeDescriptor(_ number: Int32) { _ = close(number) }
