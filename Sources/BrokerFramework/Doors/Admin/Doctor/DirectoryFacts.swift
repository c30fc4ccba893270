internal import BrokerCLibrary
internal import BrokerCommitLog
internal import BrokerPluginAPI
internal import BrokerRuntime
internal import FileStorage
internal import NIOCore

/// What there is to know of a log directory without changing or locking anything.
struct DirectoryFacts: Hashable, Sendable {
    enum Kind: Hashable, Sendable { case missing, directory, other }

    var path: String
    var kind = Kind.missing
    /// Whether this user may write there; for a missing directory, in the nearest one above that exists.
    var isWritable = false
    /// In bytes, for this user.
    var usableByteCount: Int64 = 0
    var totalByteCount: Int64 = 0
    var freeFileCount: Int64 = 0
    /// `ext4`, `nfs4`; nil if the system does not tell.
    var fileSystem: String?
    /// The process that holds the lock; nil if nobody does.
    var lockedBy: Int32?
    var isEmpty = true
    var meta: MetaProperties?
    /// Whether the last broker ended in order.
    var isClean = false

    static func gather(_ path: String) -> DirectoryFacts {
        var facts = DirectoryFacts(path: path)
        var information = stat()
        if stat(path, &information) == 0 {
            facts.kind = information.st_mode & S_IFMT == S_IFDIR ? .directory : .other
        }
        let nearest = Paths.folders(above: path).first { access($0, F_OK) == 0 } ?? "."
        let existing = facts.kind == .missing ? nearest : path
        facts.isWritable = access(existing, W_OK | X_OK) == 0
        var room = statvfs()
        if statvfs(existing, &room) == 0, let space = try? FileStorageBackend(root: existing).space() {
            (facts.usableByteCount, facts.totalByteCount) = (space.usable, space.total)
            facts.freeFileCount = room.f_files == 0 ? .max : Int64(clamping: room.f_favail)
        }
        facts.fileSystem = fileSystem(existing)
        guard facts.kind == .directory else { return facts }
        facts.isEmpty = (try? LogDirectoryFormat.refuseForeign(FileStorageBackend(root: path), path: path)) != nil
        facts.lockedBy = holder(of: path + "/.lock")
        facts.isClean = access(path + "/.kafka_cleanshutdown", F_OK) == 0
        let text = TextFile.read(path + "/" + MetaProperties.fileName)
        facts.meta = text.flatMap { MetaProperties(ByteBuffer(string: $0)) }
        return facts
    }

    /// Who holds a record lock; asks without taking it.
    private static func holder(of path: String) -> Int32? {
        let file = open(path, O_RDWR | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var range = flock()
        range.l_type = Int16(F_WRLCK)
        range.l_whence = Int16(SEEK_SET)
        guard fcntl(file, F_GETLK, &range) == 0, range.l_type != Int16(F_UNLCK) else { return nil }
        return range.l_pid
    }

    /// The type of the mount that a path is on, from the kernel's table of mounts.
    private static func fileSystem(_ path: String) -> String? {
        guard let resolved = Paths.resolved(path) else { return nil }
        return TextFile.read("/proc/self/mounts").flatMap { fileSystem(of: resolved, mounts: $0) }
    }

    /// - Parameter mounts: lines of device, mount point and type; a later mount covers an earlier one.
    static func fileSystem(of path: String, mounts: String) -> String? {
        var best: (point: String, type: String)?
        for line in mounts.split(separator: "\n") {
            let fields = line.split(separator: " ")
            guard fields.count > 2 else { continue }
            let point = String(fields[1])
            let isAbove = point == "/" || path == point || path.hasPrefix(point + "/")
            if isAbove, point.utf8.count >= best?.point.utf8.count ?? 0 { best = (point, String(fields[2])) }
        }
        return best?.type
    }
}
