package import BrokerModel
package import BrokerPluginAPI
package import BrokerPrimitives
internal import NIOCore
internal import Synchronization

/// One log directory: the files beside the partitions' directories. All calls may block. Safe on any thread; two
/// writes of one checkpoint must not overlap.
package final class LogDirectory: Sendable {
    /// The files that have one offset for each partition.
    package enum Checkpoint: Hashable, Sendable {
        case recoveryPoint
        case highWatermark
        case logStart
        /// How far the cleanup policy of that name has judged logs.
        case cleaner(String)

        /// The policy whose file is Kafka's own.
        package static let kafkasPolicy = "compact"
        private static let cleanerFileName = "cleaner-offset-checkpoint"

        package var fileName: String {
            switch self {
            case .recoveryPoint: "recovery-point-offset-checkpoint"
            case .highWatermark: "replication-offset-checkpoint"
            case .logStart: "log-start-offset-checkpoint"
            case .cleaner(Self.kafkasPolicy): Self.cleanerFileName
            case .cleaner(let policy): "\(Self.cleanerFileName)-\(policy)"
            }
        }

        /// Nil for files that are no checkpoints.
        package init?(fileName: String) {
            let policy = String(fileName.dropFirst(Self.cleanerFileName.count + 1))
            let all: [Self] = [
                .recoveryPoint, .highWatermark, .logStart, .cleaner(Self.kafkasPolicy), .cleaner(policy),
            ]
            guard !fileName.contains("."), let known = all.first(where: { $0.fileName == fileName }) else { return nil }
            self = known
        }
    }

    /// What the directory looked like when it was opened.
    package struct Opened: Sendable {
        package var directory: LogDirectory
        /// Nil if the directory was never formatted, or the file cannot be read.
        package var meta: MetaProperties?
        /// Whether it was left in order. Known once: the mark is gone, durably, when this is returned.
        package var wasClean: Bool
        /// The broker epoch of a clean stop that no start has got beyond, be it that some were cut short; nil if there is none.
        /// −1 if unknown, or if the mark was of other content: a backup was put beside it.
        package var stoppedEpoch: Int64?
        package var recoveryPoints: [TopicPartition: Offset]
        package var highWatermarks: [TopicPartition: Offset]
        package var logStartOffsets: [TopicPartition: Offset]
        /// How far cleanup policies have judged logs, by the policy's name.
        package var cleanerOffsets: [String: [TopicPartition: Offset]]
        package var partitions: [PartitionDirectoryName]

        /// What to open a partition's log with. A partition without a directory costs no I/O.
        package func facts(for partition: TopicPartition) -> LogRecoveryFacts {
            // Where that file is lost, what cleaning has left out must not pass for a loss. It lies below what the others tell.
            let flushed =
                recoveryPoints[partition] ?? ([highWatermarks] + cleanerOffsets.values).compactMap { $0[partition] }
                .max() ?? 0
            return LogRecoveryFacts(
                wasClean: wasClean, recoveryPoint: flushed,
                logStartOffset: logStartOffsets[partition] ?? 0, hasDirectory: owned.contains(partition),
                highWatermark: highWatermarks[partition] ?? 0)
        }

        /// The partitions that have a directory of their own, without suffix.
        package let owned: Set<TopicPartition>
    }

    /// The mark of a clean stop, from when a start has taken it until that has seen whether the directory is a backup.
    private static let takenMark = ".starting"

    package let storage: any StorageBackend
    private let lock: any StorageLock
    private let generation: Mutex<DirectoryGeneration>

    private init(storage: any StorageBackend, lock: any StorageLock, generation: DirectoryGeneration) {
        (self.storage, self.lock) = (storage, lock)
        self.generation = Mutex(generation)
    }

    /// Locks the directory, takes note of how it was left, and takes the mark of a clean stop away before anything
    /// else: a crash from here on must be seen as one.
    ///
    /// - Parameter held: the directory's lock, if the caller has it already.
    /// - Throws: `.locked` if another broker runs on it; `.failed` also if a copy was put over it.
    package static func open(
        _ storage: any StorageBackend, holding held: (any StorageLock)? = nil
    ) throws(StorageError) -> Opened {
        let lock = if let held { held } else { try self.lock(storage) }
        let found = try storage.readWhole(CleanShutdownFile.fileName, limit: 1 << 16)
        let mark = (found == nil ? try storage.readWhole(takenMark, limit: 1 << 16) : found).map(CleanShutdownFile.init)
        if found != nil {
            // Another name may find no room.
            do { try storage.rename(CleanShutdownFile.fileName, to: takenMark) } catch {
                try storage.remove(CleanShutdownFile.fileName)
            }
            try storage.synchronizeDirectory("")
        }
        let entries = try storage.list("")
        var generation = try DirectoryGeneration(among: entries)
        try generation.advance(in: storage)
        let directory = LogDirectory(storage: storage, lock: lock, generation: generation)
        let isOurs = mark?.checksum == nil ? true : try directory.checksum() == mark?.checksum
        let partitions = entries.filter(\.isDirectory).compactMap { PartitionDirectoryName($0.name) }
        var cleanerOffsets: [String: [TopicPartition: Offset]] = [:]
        // A topic may have any name.
        for entry in entries where !entry.isDirectory {
            guard case .cleaner(let policy)? = Checkpoint(fileName: entry.name) else { continue }
            cleanerOffsets[policy] = try directory.read(.cleaner(policy))
        }
        let (recoveryPoints, highWatermarks) = (try directory.read(.recoveryPoint), try directory.read(.highWatermark))
        // Those will be taken for flushed.
        if recoveryPoints.isEmpty, !highWatermarks.isEmpty, storage.canSynchronizeAll { try storage.synchronizeAll() }
        return Opened(
            directory: directory,
            meta: try storage.readWhole(MetaProperties.fileName, limit: 1 << 16).flatMap { MetaProperties($0) },
            wasClean: found != nil && isOurs, stoppedEpoch: mark.map { isOurs ? $0.brokerEpoch : -1 },
            recoveryPoints: recoveryPoints, highWatermarks: highWatermarks,
            logStartOffsets: try directory.read(.logStart), cleanerOffsets: cleanerOffsets,
            partitions: partitions, owned: Set(partitions.filter { $0.suffix == nil }.map(\.partition)))
    }

    /// The logs know now what the last clean stop tells of them. Before the broker gets another epoch.
    package func forgetStop() throws(StorageError) {
        try storage.remove(Self.takenMark)
        try storage.synchronizeDirectory("")
    }

    /// Takes the lock that a broker holds on its directory.
    ///
    /// - Throws: `.locked` if another has it.
    package static func lock(_ storage: any StorageBackend) throws(StorageError) -> any StorageLock {
        try storage.lock(".lock")
    }

    /// Writes `meta.properties`; part of formatting.
    package static func format(_ storage: any StorageBackend, _ meta: MetaProperties) throws(StorageError) {
        try storage.replaceWhole(MetaProperties.fileName, with: meta.encoded)
    }

    /// A checkpoint's offsets; none if the file is missing or damaged.
    package func read(_ checkpoint: Checkpoint) throws(StorageError) -> [TopicPartition: Offset] {
        try storage.readWhole(checkpoint.fileName).flatMap(CheckpointText.decodeOffsets) ?? [:]
    }

    /// Replaces a checkpoint, durably.
    package func write(_ checkpoint: Checkpoint, _ offsets: [TopicPartition: Offset]) throws(StorageError) {
        if checkpoint == .recoveryPoint {
            try generation.withLock { generation throws(StorageError) in try generation.advance(in: storage) }
        }
        try storage.replaceWhole(checkpoint.fileName, with: CheckpointText.encode(offsets))
    }

    /// The topic id that a partition's directory names; nil if it names none.
    package func topicID(of name: PartitionDirectoryName) throws(StorageError) -> KafkaUUID? {
        try storage.readWhole("\(name)/\(LogFileName.partitionMetadata)", limit: 1 << 16)
            .flatMap(PartitionMetadata.decode)
    }

    /// Removes a directory that was renamed for that. After a crash it may be there again, under that name.
    package func remove(_ name: PartitionDirectoryName) throws(StorageError) {
        try storage.remove(name.description)
    }

    /// Leaves the directory in order. The last thing to do, after every log is closed and the checkpoints written.
    package func closeCleanly(brokerEpoch: Int64) throws(StorageError) {
        let mark = CleanShutdownFile(brokerEpoch: brokerEpoch, checksum: try checksum())
        try storage.replaceWhole(CleanShutdownFile.fileName, with: mark.encoded)
        lock.release()
    }

    private func checksum() throws(StorageError) -> Int64 {
        let bytes = try storage.readWhole(Checkpoint.recoveryPoint.fileName) ?? ByteBuffer()
        return Int64(bytes.withUnsafeReadableBytes { CRC32C.checksum($0) })
    }

    /// Leaves the directory as after a crash, for one that failed.
    package func abandon() { lock.release() }

    // MARK: The Raft quorum's files

    /// The quorum state in a partition's directory; nil if there is none.
    ///
    /// - Throws: also if the file is damaged: a vote must not be forgotten.
    package func quorumState(in directory: String) throws(StorageError) -> QuorumStateFile? {
        let path = directory + "/" + QuorumStateFile.fileName
        guard let bytes = try storage.readWhole(path, limit: 1 << 20) else { return nil }
        guard let state = QuorumStateFile(bytes) else {
            throw StorageError(.failed, "\(path) is damaged; a vote given may be lost")
        }
        return state
    }

    /// Replaces the quorum state, durably.
    package func write(_ state: QuorumStateFile, in directory: String) throws(StorageError) {
        let path = directory + "/" + QuorumStateFile.fileName
        do { try storage.replaceWhole(path, with: state.encoded) } catch {
            // In place it needs no inode, and a sector is written whole or not at all. The old state first takes the new size.
            guard error.code == .noSpace, let old = try storage.readWhole(path, limit: 512) else { throw error }
            let file = storage.file(path)
            defer { file.close() }
            for var bytes in [old, state.encoded] {
                let size = max(old.readableBytes, state.encoded.readableBytes)
                bytes.writeRepeatingByte(UInt8(ascii: " "), count: size - bytes.readableBytes)
                try file.write(bytes, at: 0)
                try file.synchronize()
            }
            try storage.secureDirectory(directory)
        }
    }
}
