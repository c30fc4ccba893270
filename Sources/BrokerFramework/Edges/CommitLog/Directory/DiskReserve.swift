package import BrokerPluginAPI
internal import NIOCore
internal import Synchronization

/// A storage that keeps room for the metadata: without it a node on a full disk would end, would not come back, and could not be told
/// to delete something.
///
/// The room is a file, which shrinks when the metadata find none, and grows back first. From the first write that fails until
/// there is more room than the reserve ever leaves free, partitions get nothing. All calls may block. Safe on any thread.
package final class DiskReserve: StorageBackend {
    static let fileName = "room-for-a-start"
    /// The file of a snapshot that is being copied from the leader.
    package static let download = "snapshot.part"
    /// What is left free beside what is written. XFS makes no file with less than 208 KiB free.
    private static let slack: Int64 = 384 << 10

    private let storage: any StorageBackend
    private let metadataPrefix: String
    private let wasFull = Atomic(false)
    /// How large the file is to be, and how large it was when last seen.
    private let sizes = Mutex<(wanted: Int64, kept: Int64)>((0, 0))
    /// Held while room that was lent is not used yet. It knows how large the file was before it lent any.
    private let lending = Mutex<Int64>(0)
    /// The directories of the logs whose snapshots may take what is left free.
    private let guests = Mutex<Set<String>>([])

    /// - Parameter directory: the metadata log's.
    package init(on storage: any StorageBackend, for directory: String) {
        (self.storage, metadataPrefix) = (storage, directory + "/")
    }

    /// Whether what room there is belongs to the metadata.
    package var isFull: Bool { isFull(after: 0) }

    /// The same if so many bytes more were written. What was lent is taken back first: writes that fail half way fill the disk and
    /// free it again, and each time more would be lent.
    package func isFull(after byteCount: Int64) -> Bool {
        lending.withLock { former in
            guard let space = try? storage.space() else { return false }
            let (kept, free) = (sizes.withLock { $0.kept }, space.usable - Self.slack - (128 << 10))
            if former > kept, free > 0 { extend { _ in min(former, kept + free) } }
            let room = sizes.withLock { $0.kept } < former ? -1 : free - max(0, former - kept)
            wasFull.store(room < 0, ordering: .relaxed)
            return room < byteCount
        }
    }

    /// Whether the disk is full, and that share of the reserve is gone.
    package func hasUsed(_ share: Double) -> Bool {
        sizes.withLock { Double($0.kept) < (1 - share) * Double($0.wanted) } && isFull
    }

    /// Frees what recovery and checkpoints need, if the disk lacks it.
    package func makeRoomForStart() {
        if isFull { lending.withLock { _ = free(0, &$0) } }
    }

    /// Lets a log write snapshots of its producers meanwhile, so that it can delete segments. The reserve never runs out by that.
    func lend(to directory: String, during body: () -> Void) {
        lendSlack(whileMoreThan: 5)
        guests.withLock { _ = $0.insert(directory) }
        body()
        guests.withLock { _ = $0.remove(directory) }
    }

    private func lendSlack(whileMoreThan sixths: Int64) {
        lending.withLock { former in if sizes.withLock({ 6 * $0.kept > sixths * $0.wanted }) { _ = free(0, &former) } }
    }

    /// Whether it has half of what so many partitions need, or gets that now. One that was never filled is not wanted.
    package func grows(for partitionCount: Int) -> Bool {
        let least = 3 * 128 * Int64(partitionCount) - Self.slack
        if sizes.withLock({ $0.wanted == 0 || $0.kept >= least }) { return true }
        fill(partitionCount: partitionCount)
        return sizes.withLock { $0.kept >= least }
    }

    /// Takes the room again, if it is not taken and there is plenty. Does without, if that fails.
    package func fill(partitionCount: Int) {
        // Where nobody writes, nothing else would notice that there is room again.
        _ = isFull
        // For six crashes, though other programs take what is left free: every partition gets a record after each, and one at each return.
        let space = try? storage.space()
        let wanted = 6 * Self.slack + min(6 * 128 * Int64(partitionCount), (space?.total ?? 0) / 8)
        extend { size in space?.usable ?? 0 > 4 * wanted - 3 * size ? wanted : size }
        sizes.withLock { $0.wanted = wanted }
    }

    /// - Parameter wanted: how large the file is to be, given how large it is.
    private func extend(to wanted: (Int64) -> Int64) {
        let file = storage.file(Self.fileName)
        defer { file.close() }
        guard let size = try? file.size(), case let wanted = wanted(size) else { return }
        defer { if let kept = try? file.size() { sizes.withLock { $0.kept = kept } } }
        do throws(StorageError) {
            for position in stride(from: size, to: wanted, by: 4 << 20) {
                try file.write(ByteBuffer(repeating: 0, count: Int(min(wanted - position, 4 << 20))), at: position)
            }
        } catch { if size > 0 { try? file.truncate(to: size) } else { try? storage.remove(Self.fileName) } }
    }

    /// Sees to it that so many bytes are free beside the slack. Answers whether that much was free without it.
    private func free(_ byteCount: Int64, _ former: inout Int64) -> Bool {
        let file = storage.file(Self.fileName)
        defer { file.close() }
        guard let space = try? storage.space(), let size = try? file.size() else { return false }
        let lacking = byteCount + Self.slack - max(space.usable, 0)
        // What would not be enough would only go to the partitions.
        if lacking > 0, size > 0, size >= lacking - Self.slack {
            try? file.truncate(to: max(size - lacking, 0))
            sizes.withLock { $0.kept = max(size - lacking, 0) }
            former = max(former, size)
        }
        return lacking <= 0
    }

    /// Does what makes a file of the metadata as long as `size`, if need be with room from the reserve.
    private func grow(
        _ file: any StorageFile, to size: Int64, _ body: () throws(StorageError) -> Void
    ) throws(StorageError) {
        do { return try body() } catch { guard error.code == .noSpace else { throw error } }
        try lending.withLock { former throws(StorageError) in
            wasFull.store(true, ordering: .relaxed)
            if free(max(0, size - (try file.size())), &former) {
                // Somebody has made room just now; or it is an inode that lacks, or a quota is used up.
                if (try? body()) != nil { return }
                try? storage.remove(Self.fileName)
                // The inode is taken back like any room.
                sizes.withLock { $0.kept = 0 }
                former = 1
            }
            try body()
        }
    }

    package func file(_ path: String) -> any StorageFile {
        let file = storage.file(path)
        if path.hasPrefix(metadataPrefix) {
            // Indexes and the node's own snapshots can be made again.
            let borrows = [".log", QuorumStateFile.fileName, Self.download].contains(where: path.hasSuffix)
            return borrows ? File(file, self, borrows: true) : file
        }
        if path.hasSuffix(".snapshot.tmp"), guests.withLock({ $0.contains(parent(of: path)) }) { return file }
        // Checkpoints, and what a recovery rescues, may take what is left free.
        let isPartitions = path.utf8.contains(UInt8(ascii: "/")) && !path.hasSuffix(".log.tmp")
        return isPartitions ? File(file, self, borrows: false) : file
    }

    package func rename(_ path: String, to new: String) throws(StorageError) { try storage.rename(path, to: new) }
    package func list(_ directory: String) throws(StorageError) -> [StorageEntry] { try storage.list(directory) }
    package func remove(_ path: String) throws(StorageError) { try storage.remove(path) }
    package func synchronizeDirectory(_ path: String) throws(StorageError) { try storage.synchronizeDirectory(path) }
    package var canSynchronizeAll: Bool { storage.canSynchronizeAll }
    package func synchronizeAll() throws(StorageError) { try storage.synchronizeAll() }
    package func lock(_ path: String) throws(StorageError) -> any StorageLock { try storage.lock(path) }
    package func space() throws(StorageError) -> StorageSpace { try storage.space() }

    /// One of the metadata, which `borrows`, or of a partition, which is kept away from what was lent.
    private final class File: StorageFile {
        private let file: any StorageFile
        private let room: DiskReserve
        private let borrows: Bool

        init(_ file: any StorageFile, _ room: DiskReserve, borrows: Bool) {
            (self.file, self.room, self.borrows) = (file, room, borrows)
        }

        func write(_ bytes: ByteBuffer, at offset: Int64) throws(StorageError) {
            guard !borrows else {
                return try room.grow(file, to: offset + Int64(bytes.readableBytes)) { () throws(StorageError) in
                    try file.write(bytes, at: offset)
                }
            }
            try checkRoom()
            do { try file.write(bytes, at: offset) } catch {
                if error.code == .noSpace { room.wasFull.store(true, ordering: .relaxed) }
                throw error
            }
        }

        func truncate(to size: Int64) throws(StorageError) {
            if borrows {
                return try room.grow(file, to: size) { () throws(StorageError) in try file.truncate(to: size) }
            }
            do { return try file.truncate(to: size) } catch {
                guard error.code == .noSpace, room.isFull else { throw error }
            }
            // An empty file has to stand for a log's end before its segments can go.
            room.lendSlack(whileMoreThan: 2)
            try file.truncate(to: size)
        }

        func reserve(upTo size: Int64) throws(StorageError) {
            try checkRoom()
            try file.reserve(upTo: size)
        }

        private func checkRoom() throws(StorageError) {
            guard room.wasFull.load(ordering: .relaxed), room.isFull else { return }
            throw StorageError(.noSpace, "No space left on device, but for the metadata")
        }

        func size() throws(StorageError) -> Int64 { try file.size() }
        func read(at offset: Int64, count: Int) throws(StorageError) -> ByteBuffer {
            try file.read(at: offset, count: count)
        }
        func synchronize() throws(StorageError) { try file.synchronize() }
        func region(at offset: Int64, count: Int) throws(StorageError) -> StorageRegion? {
            try file.region(at: offset, count: count)
        }
        func close() { file.close() }
    }
}
