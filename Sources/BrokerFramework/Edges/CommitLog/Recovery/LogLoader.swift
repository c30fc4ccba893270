internal import BrokerModel
internal import BrokerPluginAPI
internal import NIOCore

/// Opens a partition's directory: brings it in order, reads what was not flushed, and makes the state of the log.
///
/// What it does is listed row by row in `LogRecoveryRow`.
struct LogLoader: ~Copyable {
    let files: SegmentFiles
    let facts: LogRecoveryFacts
    var state: LogState
    var report = LogRecoveryReport()
    var entries: [StorageEntry] = []
    /// The epochs of batches that were read.
    var readEpochs: [LeaderEpochs.Entry] = []
    var earliestStarts: [LeaderEpochs.Entry: Offset] = [:]

    init(
        directory: String, storage: any StorageBackend, configuration: LogConfiguration, facts: LogRecoveryFacts,
        now: Timestamp
    ) {
        let files = SegmentFiles(storage: storage, directory: directory)
        self.files = files
        self.facts = facts
        state = LogState(
            files: files, configuration: configuration, logStartOffset: facts.logStartOffset,
            active: Segment(baseOffset: facts.logStartOffset, created: now),
            recent: RecentBatches(offset: facts.logStartOffset, position: 0), recoveryPoint: facts.logStartOffset,
            lastFlush: now)
    }

    mutating func load() throws(LogError) {
        guard facts.hasDirectory else {
            report.rows.insert(.nothingStored)
            return
        }
        do {
            try removeLeftovers()
            try readMetadata()
            let segments = listSegments()
            if segments.isEmpty {
                // A log that was flushed has a file at its end, whatever was deleted.
                guard facts.recoveryPoint <= facts.logStartOffset else {
                    throw StorageError(
                        .failed,
                        "\(files.directory) is empty, but held records up to offset \(facts.recoveryPoint). If it is on a disk "
                            + "of its own, mount that and start again; if its records may be lost, remove the directory"
                    )
                }
                report.rows.insert(.nothingStored)
                return
            }
            try loadSegments(segments)
            if state.logEndOffset < facts.logStartOffset { try startEmpty() }
            state.logStartOffset = max(facts.logStartOffset, state.firstBase)
            // What was found unflushed is not flushed by having been read.
            state.recoveryPoint =
                facts.wasClean ? state.logEndOffset : min(max(facts.recoveryPoint, state.firstBase), state.logEndOffset)
            try loadEpochs()
            try loadProducers()
        } catch let error as LogError { throw error } catch let error as StorageError {
            throw error.passes ? .noSpace(error) : .offline(error)
        } catch { throw .closed }
    }

    // MARK: Segments

    private mutating func loadSegments(_ segments: [Segment]) throws {
        var loaded: [Segment] = []
        var rest = segments[...]
        while let segment = rest.popFirst() {
            let next = rest.first?.baseOffset
            // Segments below the recovery point are trusted until someone reads them.
            if next != nil, facts.wasClean || segment.nextOffset <= facts.recoveryPoint {
                loaded.append(segment)
                continue
            }
            let (result, rescued) = try facts.wasClean ? openLast(segment) : recover(segment, next: next)
            loaded.append(result)
            if let rescued { rest.insert(rescued, at: rest.startIndex) }
        }
        guard let last = loaded.popLast() else { return }
        state.sealed = loaded
        state.activate(last)
        // A segment whose end is damaged takes no more records.
        if let damage = last.damage.last, damage.positions.upperBound == last.size {
            state.sealActive(at: last.created)
        }
        for segment in state.segments { report.damage += segment.damage }
        if let damage = report.damage.first { noteGap(at: damage.offsets.lowerBound) }
    }

    private mutating func noteGap(at offset: Offset) { report.firstGap = min(report.firstGap ?? offset, offset) }

    /// The last segment after a clean stop: what its indexes do not cover is walked to find the end.
    private mutating func openLast(_ segment: Segment) throws -> (Segment, rescued: Segment?) {
        let file = files.log(of: segment)
        guard segment.size > 0 else { return try recover(segment, next: nil) }
        guard let indexed = try files.readIndexes(of: segment) else {
            report.rows.insert(.wrongIndex)
            return try recover(segment, next: nil)
        }
        // Without an entry the segment is short, or one large batch.
        let entry = indexed.offsetIndex?.entries.last ?? OffsetIndex.Entry(relativeOffset: -1, position: 0)
        var scan = makeScan(indexed, verifying: false)
        scan.segment.size = Int(entry.position)
        scan.segment.nextOffset = segment.baseOffset
        let broken = try scan.run(file, to: segment.size)
        report.bytesRead += Int64(scan.segment.size) - Int64(entry.position)
        let end = scan.segment.nextOffset
        // One that was brought here from a crashed disk has the indexes of an earlier stop, without what was aborted since.
        let isAsLeft =
            (end == facts.recoveryPoint || facts.isAlwaysFlushed)
            && (!scan.hasMetTransaction || state.snapshots.contains(end))
        // Anything but a walk that meets the index where it should is for the thorough way.
        guard broken == nil, isAsLeft, end > segment.baseOffset + Offset(entry.relativeOffset) else {
            return try recover(segment, next: nil)
        }
        scan.segment.offsetIndex = indexed.offsetIndex
        scan.segment.timeIndex = indexed.timeIndex
        scan.segment.indexesAreWritten = false
        scan.segment.hasStaleIndexes = true
        scan.segment.bytesSinceIndexEntry = segment.size - Int(entry.position)
        scan.segment.file = file
        var first = BatchScanner(file, from: 0, limit: segment.size, pieceSize: RecordBatchHeader.byteCount)
        if case .batch(let header, _) = try first.next() { scan.segment.rollTimestamp = header.maxTimestamp }
        readEpochs += scan.epochs.entries
        return (scan.segment, nil)
    }

    /// Reads a segment from its start. The result ends where its sound batches end, or where damage does.
    ///
    /// - Parameter next: where the next segment begins; nil for the last one.
    /// - Returns: also a segment made of sound batches behind a break that was never flushed, to be read next.
    private mutating func recover(_ segment: Segment, next: Offset?) throws -> (Segment, rescued: Segment?) {
        if !facts.wasClean { report.rows.insert(.uncleanSegment) }
        let file = files.log(of: segment)
        var scan = makeScan(Segment(baseOffset: segment.baseOffset, created: segment.created), verifying: true)
        scan.offsetLimit = next ?? .max
        scan.segment.file = file
        var rescued: Segment?
        while let broken = try scan.run(file, to: segment.size) {
            if case .unsupportedMagic(let magic) = broken.reason, magic == 0 || magic == 1,
                try LegacyMessage.begins(file, at: broken.position, size: segment.size)
            {
                report.rows.insert(.oldFormat)
                throw LogError.unsupportedFormat(magic)
            }
            let offset = scan.segment.nextOffset
            let isComplete = offset == next
            let sound = isComplete ? nil : try soundBatch(behind: broken, file, segment, offset..<(next ?? .max))
            let isAside =
                try sound.map { try isSetAside($0, behind: broken, file, isLast: next == nil) } == true
            guard
                isComplete
                    || offset >= facts.recoveryPoint && (isAside || !isDamage(hasMore: sound != nil || next != nil))
            else {
                skipDamage(broken, in: &scan, size: segment.size, sound: sound, next: next)
                continue
            }
            if let sound, isAside {
                report.rows.insert(.setAside)
                _ = try rescue(segment, from: sound, file, isStray: true)
                report.bytesCut += Int64(segment.size - broken.position)
            } else {
                report.rows.insert(isComplete ? .remains : sound == nil ? .brokenTail : .rescued)
                if let sound { rescued = try rescue(segment, from: sound, file) }
                var cut = segment
                cut.size = sound?.position ?? segment.size
                report.bytesCut += Int64(cut.size - broken.position)
                // It is part of a record, or a length is wrong and it was acknowledged. But a node on a full disk has to come back.
                if let doubtful = try SegmentScan.nextSoundBatch(
                    in: file, after: broken.position, limit: cut.size, offsets: offset..<(next ?? .max), takesAny: true)
                {
                    do throws(StorageError) { _ = try rescue(cut, from: doubtful, file, isStray: true) } catch {
                        if !error.passes { throw error }
                    }
                }
            }
            try file.truncate(to: Int64(broken.position))
            // Or what was cut could come back from the disk in the place of what is written there next.
            try file.secure()
            break
        }
        if next == nil, !facts.wasClean, awaitsFlush { try writeAgain(scan.segment, in: file) }
        report.bytesRead += Int64(scan.segment.size)
        readEpochs += scan.epochs.entries
        earliestStarts.merge(scan.earliestStarts) { $1 }
        if let wrong = scan.firstWrongEpoch, !facts.wasClean, scan.segment.nextOffset > facts.recoveryPoint {
            noteGap(at: max(wrong, facts.recoveryPoint))
        }
        // No log has ever ended within a hole that it has copied: the last batch's offset is wrong, and would win elections.
        let known = max(facts.recoveryPoint, facts.highWatermark)
        if next == nil, let hole = scan.lastHole, hole < known, known < scan.segment.nextOffset {
            noteGap(at: hole)
        }
        if next == nil, !facts.wasClean, report.bytesCut == 0, scan.segment.damage.isEmpty,
            scan.segment.nextOffset > facts.recoveryPoint, segment.size > 0
        {
            // Nobody trusts them before the next flush, which removes them: a start with many partitions need not wait for that.
            scan.segment.hasStaleIndexes = true
            try files.storage.remove(files.path(segment.baseOffset, .transactionIndex))
        } else if segment.size > 0 {
            try files.removeIndexes(of: segment.baseOffset)
        }
        if let end = rescued?.baseOffset ?? next {
            if scan.segment.nextOffset < end { noteGap(at: scan.segment.nextOffset) }
            scan.segment.seal(nextOffset: end)
        }
        scan.segment.aborted = nil
        return (scan.segment, rescued)
    }

    private var awaitsFlush: Bool { state.configuration.flushMessages == 1 || facts.isAlwaysFlushed }

    /// The last process may have ended within an fsync that failed. Linux keeps such pages as if they were on the disk, and no later
    /// fsync writes them, or tells of it.
    private func writeAgain(_ segment: Segment, in file: any StorageFile) throws(StorageError) {
        guard segment.nextOffset > facts.recoveryPoint else { return }
        let start = segment.offsetIndex?.position(for: facts.recoveryPoint - segment.baseOffset) ?? 0
        for position in stride(from: start, to: segment.size, by: 1 << 20) {
            let piece = try file.read(at: Int64(position), count: min(1 << 20, segment.size - position))
            // A node on a full disk has to come back.
            do { try file.write(piece, at: Int64(position)) } catch { if error.passes { return } else { throw error } }
        }
    }

    /// Where records go on behind a break; nil if they do not.
    private func soundBatch(
        behind broken: SegmentScan.Break, _ file: any StorageFile, _ segment: Segment, _ offsets: Range<Offset>
    ) throws(StorageError) -> SegmentScan.SoundBatch? {
        // A batch that was cut short has nothing behind it, and what is in it is no batch. One that was flushed has a wrong length.
        let isTorn = if case .truncated = broken.reason { offsets.lowerBound >= facts.recoveryPoint } else { false }
        return try SegmentScan.soundBatch(
            behind: broken.position, in: file, limit: segment.size, offsets: offsets,
            guesses: !isTorn || facts.isAlwaysFlushed)
    }

    /// Whether a break above the recovery point is no torn tail: something was written behind it, which is done only when
    /// all before it is on the disk.
    private func isDamage(hasMore: Bool) -> Bool { facts.isAlwaysFlushed && hasMore }

    /// Whether a sector before `sound` never came to the disk, and what follows is better left out: it was not acknowledged, since each
    /// append waits for its flush; or it may be part of a record. Other damage may have come after the flush.
    private func isSetAside(
        _ sound: SegmentScan.SoundBatch, behind broken: SegmentScan.Break, _ file: any StorageFile, isLast: Bool
    ) throws(StorageError) -> Bool {
        guard !facts.wasClean, awaitsFlush ? isLast : sound.isGuess else { return false }
        // What was rescued is a copy, whose sectors lie elsewhere.
        if sound.isGuess, report.rows.contains(.rescued) { return true }
        let sector = 512
        for end in stride(from: (broken.position / sector + 1) * sector, through: sound.position, by: sector) {
            let start = max(broken.position, end - sector)
            if try file.read(at: Int64(start), count: end - start).readableBytesView.allSatisfy({ $0 == 0 }) {
                return true
            }
        }
        return false
    }

    /// Gives what is sound behind a break a segment of its own, complete before the other one is cut.
    private func rescue(
        _ segment: Segment, from sound: SegmentScan.SoundBatch, _ file: any StorageFile,
        isStray: Bool = false
    ) throws(StorageError) -> Segment {
        let path = files.path(sound.header.baseOffset, .log)
        let copy = files.storage.file(path + ".tmp")
        defer { copy.close() }
        try copy.truncate(to: 0)
        var position = sound.position
        while position < segment.size {
            let piece = try file.read(at: Int64(position), count: min(1 << 20, segment.size - position))
            guard piece.readableBytes > 0 else { break }
            try copy.write(piece, at: Int64(position - sound.position))
            position += piece.readableBytes
        }
        try copy.secure()
        try files.storage.rename(path + ".tmp", to: isStray ? stray(path) : path)
        try files.storage.secureDirectory(files.directory)
        return .unread(
            baseOffset: sound.header.baseOffset, nextOffset: segment.nextOffset, size: position - sound.position,
            created: segment.created)
    }

    /// What an earlier start has set aside stays.
    private func stray(_ path: String, number: Int = 1) -> String {
        let name = path + (number > 1 ? ".\(number).stray" : ".stray")
        return entries.contains { name.hasSuffix("/" + $0.name) } ? stray(path, number: number + 1) : name
    }

    /// Notes what is lost and goes on behind it.
    private mutating func skipDamage(
        _ broken: SegmentScan.Break, in scan: inout SegmentScan, size: Int,
        sound: SegmentScan.SoundBatch?, next: Offset?
    ) {
        let start = scan.segment.nextOffset
        let end = sound?.header.baseOffset ?? max(next ?? facts.recoveryPoint, start + 1)
        let position = sound?.position ?? size
        report.rows.insert(sound == nil ? .damageToTheEnd : .damage)
        scan.segment.damage.append(
            DamagedRange(
                offsets: start..<end, positions: broken.position..<position,
                reason: "segment \(scan.segment.baseOffset), byte \(broken.position): \(broken.reason)"))
        scan.lastHole = nil
        scan.segment.size = position
        scan.segment.nextOffset = end
    }

    func makeScan(_ segment: Segment, verifying: Bool) -> SegmentScan {
        // Producers are restored afterwards, when it is known which snapshot to begin with.
        SegmentScan(configuration: state.configuration, verifiesChecksums: verifying, segment: segment)
    }

    /// Either the end of the log was lost, or the checkpoint speaks of another log, or the files are an older copy that
    /// somebody has put back: what is there is set aside.
    private mutating func startEmpty() throws(StorageError) {
        report.rows.insert(.endsBelowStart)
        for segment in state.segments.reversed() {
            if segment.size > 0 {
                let path = files.path(segment.baseOffset, .log)
                try files.storage.rename(path, to: stray(path))
            }
            try files.removeAll(of: segment.baseOffset)
        }
        let start = facts.logStartOffset
        state.sealed = []
        state.activate(Segment(baseOffset: start, created: state.active.created))
        let file = files.storage.file(files.path(start, .log))
        try file.truncate(to: 0)
        try files.storage.secureDirectory(files.directory)
        state.active.file = file
        // The last one tells an election how far the log had come, and the file of epochs may be a segment behind.
        if facts.isAlwaysFlushed { readEpochs = [] }
    }
}
