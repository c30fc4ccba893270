internal import BrokerModel
internal import BrokerPluginAPI
internal import NIOCore

/// Reads and writes the files that stand beside a segment's log.
struct SegmentFiles: Sendable {
    let storage: any StorageBackend
    let directory: String

    /// The path of the leader epochs.
    var epochs: String { directory + "/" + LogFileName.leaderEpochCheckpoint }
    /// The path of the topic's id.
    var metadata: String { directory + "/" + LogFileName.partitionMetadata }

    func path(_ baseOffset: Offset, _ kind: LogFileName.Kind) -> String {
        directory + "/" + LogFileName.segment(baseOffset, kind)
    }

    /// The file that has a segment's batches.
    func log(of segment: Segment) -> any StorageFile { segment.file ?? storage.file(path(segment.baseOffset, .log)) }

    /// The segment with its indexes, from disk if they are sound, otherwise from its batches.
    ///
    /// - Parameter earlier: the segments before it: a transaction that it aborts may have begun in any of them.
    func loadIndexes(
        of segment: Segment, behind earlier: @autoclosure () -> [Segment], configuration: LogConfiguration,
        snapshots: [Offset]
    ) throws(StorageError) -> Segment {
        if let loaded = try readIndexes(of: segment) { return loaded }
        let base = segment.baseOffset
        let file = log(of: segment)
        var producers = ProducerStateTable()
        // Without a snapshot this reads all earlier segments, and only markers need it.
        if try mayHaveMarkers(file, size: segment.size) {
            // As `LogState.continuedSnapshots`, which would cost every segment that is loaded a look at all.
            let earlier = earlier()
            let continued = snapshots.filter { $0 >= earlier.first?.baseOffset ?? base }
            producers = try ProducerReplay(files: self, configuration: configuration, now: nil).run(
                fromSnapshotUpTo: base, snapshots: continued, pending: [], segments: earlier
            ).producers
        }
        var scan = SegmentScan(
            configuration: configuration, verifiesChecksums: false,
            segment: Segment(baseOffset: base, created: segment.created), producers: producers, producersFrom: base)
        // What cannot be read is found again, and reported, by the read that needs it.
        try scan.runPastDamage(file, of: segment)
        var rebuilt = segment
        if scan.segment.nextOffset == segment.nextOffset { rebuilt.size = scan.segment.size }
        scan.segment.seal(nextOffset: segment.nextOffset)
        rebuilt.takeIndexes(of: scan.segment)
        return rebuilt
    }

    /// Nil if one of them is missing or cannot belong to the segment. A sealed one comes without what a failed write may have left
    /// behind its last batch (row Q of `LogRecoveryRow`).
    func readIndexes(of segment: Segment) throws(StorageError) -> Segment? {
        let base = segment.baseOffset
        guard let offsetBytes = try storage.readWhole(path(base, .offsetIndex)),
            let timeBytes = try storage.readWhole(path(base, .timeIndex)),
            let offsets = OffsetIndex(offsetBytes), var times = TimeIndex(timeBytes)
        else { return nil }
        let transactionBytes = try storage.readWhole(path(base, .transactionIndex)) ?? ByteBuffer()
        guard let aborted = TransactionIndex.decode(transactionBytes) else { return nil }
        if let last = offsets.entries.last, Int(last.position) >= segment.size { return nil }
        // No checksum covers an index, and by the last entry of this one retention deletes, on all replicas: it must be true, and no
        // later one may be zeroed or cut off.
        if let last = times.entries.last, try !isTrue(last, of: segment, offsets) { return nil }
        guard timeBytes.readableBytes <= max(1, times.entries.count) * TimeIndex.entryByteCount else { return nil }
        var loaded = segment
        var scanner = BatchScanner(log(of: segment), from: offsets.position(for: .max), limit: segment.size)
        while scanner.position < loaded.size, case .batch(let header, _) = try scanner.next() {
            guard header.maxTimestamp <= times.entries.last?.timestamp ?? 0 else { return nil }
            // Its entry looks like an empty slot.
            if header.maxTimestamp == 0 { times.append(timestamp: 0, relativeOffset: 0) }
            if header.nextOffset == segment.nextOffset { loaded.size = scanner.position }
        }
        if times.entries.isEmpty, scanner.position < loaded.size { return nil }
        loaded.offsetIndex = offsets
        loaded.timeIndex = times
        loaded.aborted = aborted
        loaded.largestTimestamp = times.entries.last?.timestamp ?? -1
        loaded.offsetOfLargestTimestamp = times.entries.last.map { base + Offset($0.relativeOffset) } ?? -1
        loaded.indexesAreWritten = true
        return loaded
    }

    private func isTrue(_ entry: TimeIndex.Entry, of segment: Segment, _ offsets: OffsetIndex) throws(StorageError)
        -> Bool
    {
        let from = offsets.position(for: Int64(entry.relativeOffset))
        var scanner = BatchScanner(log(of: segment), from: from, limit: segment.size)
        while case .batch(let header, _) = try scanner.next() {
            if segment.relative(header.lastOffset) >= entry.relativeOffset {
                return header.maxTimestamp == entry.timestamp
            }
        }
        return true
    }

    private func mayHaveMarkers(_ file: any StorageFile, size: Int) throws(StorageError) -> Bool {
        var scanner = BatchScanner(file, from: 0, limit: size)
        while case .batch(let header, _) = try scanner.next() {
            if header.attributes.contains(.control) { return true }
        }
        return scanner.position < size
    }

    /// Writes the indexes of a segment that is complete. Without room for them there are none: they are made again when
    /// they are needed.
    ///
    /// - Parameters:
    ///   - durably: whether their content is durable on return.
    ///   - inPlace: whether a crash may leave half an index, since nobody would look at it.
    /// - Returns: whether they are written. They are durable once the directory is.
    func writeIndexesIfThereIsRoom(
        of segment: Segment, durably: Bool = true, inPlace: Bool = false
    ) throws(StorageError) -> Bool {
        guard let offsets = segment.offsetIndex, let times = segment.timeIndex, let aborted = segment.aborted else {
            return true
        }
        func write(_ bytes: ByteBuffer, to name: String) throws(StorageError) {
            guard inPlace else {
                // Whole or not at all: half an index looks like a whole one, and tells retention that records are older
                // than they are.
                return try storage.replaceWhole(name, with: bytes, durably: durably ? .content : .nothing)
            }
            let file = storage.file(name)
            defer { file.close() }
            try file.overwrite(with: bytes)
        }
        do {
            // This one first: where the others stand, its absence means that nothing was aborted.
            if !aborted.isEmpty {
                try write(TransactionIndex.encode(aborted), to: path(segment.baseOffset, .transactionIndex))
            }
            try write(offsets.encoded, to: path(segment.baseOffset, .offsetIndex))
            try write(times.encoded, to: path(segment.baseOffset, .timeIndex))
            return true
        } catch {
            guard error.passes else { throw error }
            // Those of before would be trusted.
            try removeIndexes(of: segment.baseOffset)
            return false
        }
    }

    /// Removes the indexes of a segment that no longer is what they describe.
    func removeIndexes(of baseOffset: Offset) throws(StorageError) {
        for kind in [LogFileName.Kind.offsetIndex, .timeIndex, .transactionIndex] {
            try storage.remove(path(baseOffset, kind))
        }
    }

    /// Removes all of a segment's files.
    func removeAll(of baseOffset: Offset) throws(StorageError) {
        for kind in LogFileName.Kind.allCases where kind != .snapshot { try storage.remove(path(baseOffset, kind)) }
    }
}
