package import BrokerPluginAPI
package import NIOCore

/// What is durable once a file was replaced.
package enum ReplacementDurability: Sendable {
    case nothing
    /// The file's content, but not yet that it has the name.
    case content
    case all
}

extension StorageBackend {
    /// The content of a small file; nil if there is none.
    package func readWhole(_ path: String, limit: Int = 1 << 30) throws(StorageError) -> ByteBuffer? {
        let file = file(path)
        defer { file.close() }
        let size = try file.size()
        guard size <= Int64(limit) else {
            throw StorageError(.failed, "\(path) has \(size) bytes, more than the \(limit) it may have")
        }
        do { return try file.read(at: 0, count: max(1, Int(size))) } catch {
            if error.code == .notFound { return nil }
            throw error
        }
    }

    /// Writes a file so that after a crash there is either all of it or what there was before.
    ///
    /// - Parameter durably: what is to be durable on return.
    package func replaceWhole(
        _ path: String, with bytes: ByteBuffer, durably: ReplacementDurability = .all, by suffix: String = ".tmp"
    ) throws(StorageError) {
        let temporary = path + suffix
        let file = file(temporary)
        defer { file.close() }
        do {
            try file.overwrite(with: bytes, durably: durably != .nothing)
            try rename(temporary, to: path)
        } catch {
            // Half a file would only take up room.
            try? remove(temporary)
            throw error
        }
        if durably == .all { try secureDirectory(parent(of: path)) }
    }

    /// Makes a file without content.
    func makeEmpty(_ path: String) throws(StorageError) {
        let file = file(path)
        defer { file.close() }
        try file.truncate(to: 0)
    }

    /// Makes changes in a directory durable. A failure is final, whatever the reason: what the system has given up it does
    /// not try again, though it may say so the next time.
    func secureDirectory(_ directory: String) throws(StorageError) {
        do { try synchronizeDirectory(directory) } catch { throw error.ofSynchronizing }
    }

    func parent(of path: String) -> String { path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "" }
}

extension StorageFile {
    /// Writes a file anew. A large one is made durable in pieces: others' flushes wait for all that the disk has been given.
    package func overwrite(with bytes: ByteBuffer, durably: Bool = false) throws(StorageError) {
        // To cut a file that is new makes some file systems write it at once.
        let isNew = try size() == 0
        if !isNew || bytes.readableBytes == 0 { try truncate(to: 0) }
        var rest = bytes
        repeat {
            let position = Int64(bytes.readableBytes - rest.readableBytes)
            try write(rest.readSlice(length: min(rest.readableBytes, 4 << 20)) ?? rest, at: position)
            if durably { try synchronize() }
        } while rest.readableBytes > 0
    }

    /// Makes what was written durable. A failure is final, as with `secureDirectory`.
    func secure() throws(StorageError) {
        do { try synchronize() } catch { throw error.ofSynchronizing }
    }
}

extension StorageError {
    /// Whether the same call may succeed later: there was no room, or no descriptor.
    var passes: Bool { code == .noSpace || code == .tooManyOpenFiles }

    /// What an fsync's error means: only one that did not begin, for want of a descriptor, may be tried again.
    fileprivate var ofSynchronizing: StorageError { code == .noSpace ? StorageError(.failed, message) : self }
}
