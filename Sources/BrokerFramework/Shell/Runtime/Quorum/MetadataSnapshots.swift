package import BrokerCommitLog
import BrokerConsensus
import BrokerMetadata
package import BrokerModel
package import BrokerPluginAPI
package import BrokerWire
package import NIOCore

/// The snapshots of the metadata log: files of record batches between a header and a footer (KIP-630).
package struct MetadataSnapshots: Sendable {
    let storage: any StorageBackend
    let directory: String

    /// The complete snapshots, oldest first.
    package func list() throws(StorageError) -> [MetadataSnapshotName] {
        try sizes().map(\.name)
    }

    /// The complete snapshots and their sizes in bytes, oldest first.
    package func sizes() throws(StorageError) -> [(name: MetadataSnapshotName, size: Int64)] {
        try storage.list(directory).compactMap { entry in
            guard let (id, stage) = MetadataSnapshotName.parse(entry.name), stage == .complete else { return nil }
            return (id, entry.size)
        }.sorted { $0.name < $1.name }
    }

    /// The batches of a snapshot.
    package func read(_ name: String) throws -> [RecordBatch] {
        let file = storage.file(path(name))
        defer { file.close() }
        var sequence = RecordBatchSequence(try file.read(at: 0, count: Int(try file.size())))
        var batches: [RecordBatch] = []
        do {
            while let batch = try sequence.next() {
                try batch.validateChecksum()
                batches.append(batch)
            }
        } catch { throw damaged(name, error.description) }
        // A file that lost its end may look whole otherwise.
        guard let first = batches.first, let last = batches.last, Self.controlTypes(first).first == .snapshotHeader,
            Self.controlTypes(last).last == .snapshotFooter
        else { throw damaged(name, "its header or its footer is missing") }
        return batches
    }

    /// The voters that a snapshot names at its beginning; nil if it names none.
    func voters(in name: MetadataSnapshotName) throws -> VoterSet? {
        let length = try read(name, at: 8, count: 4).getInteger(at: 0, as: Int32.self) ?? 0
        var beginning = RecordBatchSequence(try read(name, at: 0, count: 12 + max(0, Int(length))))
        return try beginning.next().flatMap(QuorumMembership.voters)
    }

    private func damaged(_ name: String, _ reason: String) -> BrokerStartError {
        BrokerStartError("The metadata snapshot \(path(name)) is damaged: \(reason). Restore it from a copy.")
    }

    private static func controlTypes(_ batch: RecordBatch) -> [ControlRecordType] {
        ((try? QuorumMembership.controlRecords(batch)) ?? []).map { $0.0 }
    }

    /// Brings `loader` to where the snapshot stands.
    package func load(_ name: MetadataSnapshotName, into loader: inout MetadataLoader) throws {
        var delta = MetadataDelta()
        for batch in try read("\(name)") { try loader.apply(batch, to: &delta) }
        loader.finishSnapshot(endOffset: name.endOffset, epoch: name.epoch)
    }

    /// The bytes of a snapshot, in batches of bounded size.
    ///
    /// - Parameters:
    ///   - control: further control records of the beginning: the quorum's version and voters.
    ///   - lastContainedTimestamp: of the last record that the snapshot stands for; 0 if unknown.
    package static func encode(
        epoch: LeaderEpoch, records: [MetadataRecord], control: [(ControlRecordType, ByteBuffer)],
        metadataVersion: Int16, lastContainedTimestamp: Timestamp, now: Timestamp
    ) throws -> ByteBuffer {
        var bytes = ByteBuffer()
        var builder = RecordBatchBuilder(partitionLeaderEpoch: epoch)
        func finishBatch() {
            guard !builder.isEmpty else { return }
            bytes.writeImmutableBuffer(builder.build())
            let next = builder.baseOffset + Offset(builder.recordCount)
            builder = RecordBatchBuilder(baseOffset: next, partitionLeaderEpoch: epoch)
        }
        func addControl(_ records: [(ControlRecordType, ByteBuffer)]) {
            finishBatch()
            builder.attributes = .control
            for (type, value) in records { builder.append(timestamp: now, key: type.key, value: value) }
            finishBatch()
        }
        let header = SnapshotHeaderRecord(lastContainedLogTimestamp: lastContainedTimestamp.milliseconds)
        addControl([(.snapshotHeader, try header.encode(version: 0))] + control)
        for record in records {
            let value = try MetadataRecordVersion.encode(record, metadataVersion: metadataVersion)
            builder.append(timestamp: now, key: nil, value: value)
            if builder.byteCount >= 64 << 10 { finishBatch() }
        }
        addControl([(.snapshotFooter, try SnapshotFooterRecord().encode(version: 0))])
        return bytes
    }

    /// Writes a snapshot durably, on any thread, for `complete` to give it its name; answers its size in bytes.
    func prepare(_ bytes: ByteBuffer, in part: String) throws(StorageError) -> Int64 {
        let file = storage.file(path(part))
        defer { file.close() }
        // In pieces: the log's flushes wait for all that the disk has been given, and its records need the room more.
        var rest = bytes
        while rest.readableBytes > 0, let piece = rest.readSlice(length: min(rest.readableBytes, 4 << 20)) {
            let isTooLarge = (try? storage.space())?.usable ?? .max < piece.readableBytes + rest.readableBytes
            if isTooLarge { throw StorageError(.noSpace, "No space left on device for \(path(part))") }
            try file.write(piece, at: Int64(bytes.readableBytes - rest.readableBytes - piece.readableBytes))
            try file.synchronize()
        }
        return Int64(bytes.readableBytes)
    }

    /// Gives a file that is whole and durable its name.
    func complete(_ part: String, as name: MetadataSnapshotName) throws(StorageError) {
        try storage.rename(path(part), to: path("\(name)"))
        try storage.synchronizeDirectory(directory)
    }

    func discard(_ part: String) throws(StorageError) { try storage.remove(path(part)) }

    // MARK: From another replica, part by part

    /// A part of a snapshot's file.
    func read(_ name: MetadataSnapshotName, at position: Int64, count: Int) throws(StorageError) -> ByteBuffer {
        let file = storage.file(path("\(name)"))
        defer { file.close() }
        return try file.read(at: position, count: count)
    }

    func download(_ bytes: ByteBuffer, at position: Int64) throws(StorageError) {
        let file = storage.file(path(DiskReserve.download))
        defer { file.close() }
        try file.write(bytes, at: position)
    }

    /// Makes a snapshot that has come whole durable under its name; answers false if it is damaged, and removes it then.
    func install(_ name: MetadataSnapshotName) throws(StorageError) -> Bool {
        let part = DiskReserve.download
        guard (try? read(part)) != nil else {
            try discard(part)
            return false
        }
        let file = storage.file(path(part))
        defer { file.close() }
        try file.synchronize()
        try complete(part, as: name)
        return true
    }

    /// Removes a snapshot that is no longer needed.
    package func remove(_ name: MetadataSnapshotName) throws(StorageError) { try discard("\(name)") }

    private func path(_ name: String) -> String { directory.isEmpty ? name : directory + "/" + name }
}
