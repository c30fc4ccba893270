import BrokerCommitLog
package import BrokerConsensus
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
    package func list() throws(StorageError) -> [OffsetAndEpoch] { try sizes().map(\.id) }

    /// The complete snapshots and their sizes in bytes, oldest first.
    func sizes() throws(StorageError) -> [Snapshot] {
        try storage.list(directory).compactMap { entry in
            guard let name = LogFileName.parseSnapshot(entry.name), name.isComplete else { return nil }
            return Snapshot(id: OffsetAndEpoch(offset: name.endOffset, epoch: name.epoch), sizeInBytes: entry.size)
        }.sorted { ($0.id.offset, $0.id.epoch) < ($1.id.offset, $1.id.epoch) }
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
    func voters(in id: OffsetAndEpoch) throws -> VoterSet? {
        let length = try read(id, at: 8, count: 4).getInteger(at: 0, as: Int32.self) ?? 0
        var beginning = RecordBatchSequence(try read(id, at: 0, count: 12 + max(0, Int(length))))
        return try beginning.next().flatMap(QuorumMembership.voters)
    }

    private func damaged(_ name: String, _ reason: String) -> BrokerStartError {
        BrokerStartError("The metadata snapshot \(path(name)) is damaged: \(reason). Restore it from a copy.")
    }

    private static func controlTypes(_ batch: RecordBatch) -> [ControlRecordType] {
        ((try? QuorumMembership.controlRecords(batch)) ?? []).map { $0.0 }
    }

    /// Brings `loader` to where the snapshot stands.
    package func load(_ id: OffsetAndEpoch, into loader: inout MetadataLoader) throws {
        var delta = MetadataDelta()
        for batch in try read(id.fileName) { try loader.apply(batch, to: &delta) }
        loader.finishSnapshot(endOffset: id.offset, epoch: id.epoch)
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
        // The log's records need the room more.
        guard (try? storage.space())?.usable ?? .max >= bytes.readableBytes else {
            throw StorageError(.noSpace, "No space left on device for \(path(part))")
        }
        let file = storage.file(path(part))
        defer { file.close() }
        try file.overwrite(with: bytes, durably: true)
        return Int64(bytes.readableBytes)
    }

    /// Gives a file that is whole and durable its name.
    func complete(_ part: String, as id: OffsetAndEpoch) throws(StorageError) {
        try storage.rename(path(part), to: path(id.fileName))
        try storage.synchronizeDirectory(directory)
    }

    func discard(_ part: String) throws(StorageError) { try storage.remove(path(part)) }

    // MARK: From another replica, part by part

    /// A part of a snapshot's file.
    func read(_ id: OffsetAndEpoch, at position: Int64, count: Int) throws(StorageError) -> ByteBuffer {
        let file = storage.file(path(id.fileName))
        defer { file.close() }
        return try file.read(at: position, count: count)
    }

    /// Writes a part durably: to flush all at the end would hold up the quorum's thread.
    func download(_ bytes: ByteBuffer, at position: Int64) throws(StorageError) {
        let file = storage.file(path(DiskReserve.download))
        defer { file.close() }
        try file.write(bytes, at: position)
        try file.synchronize()
    }

    /// Gives a snapshot that has come whole its name; answers false if it is damaged, and removes it then.
    func install(_ id: OffsetAndEpoch) throws(StorageError) -> Bool {
        let part = DiskReserve.download
        guard (try? read(part)) != nil else {
            try discard(part)
            return false
        }
        try complete(part, as: id)
        return true
    }

    /// Removes a snapshot that is no longer needed.
    package func remove(_ id: OffsetAndEpoch) throws(StorageError) { try discard(id.fileName) }

    private func path(_ name: String) -> String { directory.isEmpty ? name : directory + "/" + name }
}

extension OffsetAndEpoch {
    /// Of the snapshot that ends here.
    var fileName: String { LogFileName.snapshot(endOffset: offset, epoch: epoch) }
}
