internal import BrokerPluginAPI
internal import Synchronization

/// The directory that holds everything.
///
/// It is made once. If its file system is unmounted, or it is moved, while it is in use, nothing is made in its place:
/// what is written there would be gone as soon as the right one is back. Nor is one touched that is mounted over it.
final class RootDirectory: Sendable {
    let path: String
    private let known = Mutex<FileIdentity?>(nil)

    init(_ path: String) { self.path = path }

    /// Makes a directory within, and those above it that are missing.
    func makeDirectories(_ directory: String) throws(StorageError) {
        try verify()
        try makeMissingDirectories(directory)
        try known.withLock { known throws(StorageError) in if known == nil { known = try identity(of: path) } }
    }

    /// Throws if the path leads elsewhere by now.
    func verify() throws(StorageError) {
        guard let known = known.withLock({ $0 }), try identity(of: path) != known else { return }
        throw StorageError(
            .failed, "\(path) was moved or unmounted, or mounted over; restart the broker on the right one")
    }
}
