internal import BrokerModel
internal import BrokerPluginAPI

/// Rows B to E and P: bringing the directory in order before any log is read.
extension LogLoader {
    mutating func removeLeftovers() throws(StorageError) {
        entries = try files.storage.list(files.directory)
        let found = entries.compactMap { entry in
            LogFileName.parse(entry.name).map {
                (baseOffset: $0.baseOffset, kind: $0.kind, stage: $0.stage, name: entry.name)
            }
        }
        func has(_ baseOffset: Offset, _ stage: LogFileName.Stage?) -> Bool {
            found.contains { $0.baseOffset == baseOffset && $0.kind == .log && $0.stage == stage }
        }
        let smallestCleaned = found.filter { $0.stage == .cleaned }.map(\.baseOffset).min() ?? .max
        var decided: [Swap] = []
        for file in found where file.stage == .swap {
            // The old segments go only when the new one is complete, whatever else lies about: without them it must be.
            let replacesWhatIsGone = has(file.baseOffset, .deleted) && !has(file.baseOffset, nil)
            if file.baseOffset < smallestCleaned || replacesWhatIsGone {
                decided.append((file.baseOffset, file.kind, file.name))
            } else {
                try remove([file.name], row: .unfinishedSwap)
            }
        }
        if !decided.isEmpty { try complete(decided) }
        let endings = [".deleted", ".cleaned", ".tmp", ".part"]
        let left = entries.filter { !$0.isDirectory && endings.contains(where: $0.name.hasSuffix) }
        try remove(left.map(\.name), row: .leftovers)
        try removeOrphanIndexes()
    }

    private mutating func removeOrphanIndexes() throws(StorageError) {
        let segments = entries.compactMap { LogFileName.parse($0.name) }.filter { $0.stage == nil }
        let logs = Set(segments.filter { $0.kind == .log }.map(\.baseOffset))
        let orphans = segments.filter { $0.kind != .log && $0.kind != .snapshot && !logs.contains($0.baseOffset) }
        try remove(orphans.map { LogFileName.segment($0.baseOffset, $0.kind) }, row: .orphanIndex)
    }

    private typealias Swap = (baseOffset: Offset, kind: LogFileName.Kind, name: String)

    /// Puts finished replacements in the place of what they replace.
    private mutating func complete(_ swaps: [Swap]) throws(StorageError) {
        for swap in swaps where swap.kind == .log {
            guard let size = entries.first(where: { $0.name == swap.name })?.size else { continue }
            var scan = makeScan(Segment(baseOffset: swap.baseOffset, created: 0), verifying: false)
            _ = try scan.run(files.storage.file(files.directory + "/" + swap.name), to: Int(size))
            let covered = swap.baseOffset..<max(scan.segment.nextOffset, swap.baseOffset + 1)
            for entry in entries {
                guard let parsed = LogFileName.parse(entry.name), parsed.stage == nil, parsed.kind != .snapshot,
                    covered.contains(parsed.baseOffset)
                else { continue }
                try remove([entry.name], row: .finishedSwap)
            }
        }
        // The log last: as long as it is a swap file, this is done again after a crash.
        for swap in swaps.sorted(by: { $0.kind != .log && $1.kind == .log }) {
            let name = LogFileName.segment(swap.baseOffset, swap.kind)
            try files.storage.rename(files.directory + "/" + swap.name, to: files.directory + "/" + name)
            report.rows.insert(.finishedSwap)
        }
        try files.storage.synchronizeDirectory(files.directory)
        entries = try files.storage.list(files.directory)
    }

    /// They may be thousands: all that retention took in the minute before a stop.
    private mutating func remove(_ names: [String], row: LogRecoveryRow) throws(StorageError) {
        guard !names.isEmpty else { return }
        for name in names { try files.storage.remove(files.directory + "/" + name) }
        let gone = Set(names)
        entries.removeAll { gone.contains($0.name) }
        report.rows.insert(row)
    }

    mutating func readMetadata() throws(StorageError) {
        report.lacksTopicID = !entries.contains { $0.name == LogFileName.partitionMetadata }
        report.wasOutdated = entries.contains { $0.name == LogFileName.outdated }
        guard !report.lacksTopicID else { return }
        let bytes = try files.storage.readWhole(files.metadata, limit: 1 << 16)
        state.topicID = bytes.flatMap(PartitionMetadata.decode)
        if state.topicID == nil {
            report.rows.insert(.badMetadata)
        } else if !facts.wasClean {
            // The process before may have left it in the page cache alone.
            (state.metadataIsDirty, state.directoryIsDirty) = (true, true)
        }
    }

    /// The segments on disk, ascending, as far as their names and sizes tell.
    mutating func listSegments() -> [Segment] {
        var segments: [Segment] = []
        var indexed: [LogFileName.Kind: Set<Offset>] = [:]
        for entry in entries where !entry.isDirectory {
            guard let parsed = LogFileName.parse(entry.name), parsed.stage == nil else { continue }
            switch parsed.kind {
            case .snapshot: state.snapshots.append(parsed.baseOffset)
            case .log:
                segments.append(
                    .unread(
                        baseOffset: parsed.baseOffset, nextOffset: parsed.baseOffset, size: Int(entry.size),
                        created: entry.modified))
            // A short segment's offset index has no entry, but its time index has.
            case .timeIndex where entry.size == 0: break
            default: indexed[parsed.kind, default: []].insert(parsed.baseOffset)
            }
        }
        segments.sort { $0.baseOffset < $1.baseOffset }
        // The index of transactions is written before the others. A reader of committed records asks every segment behind its own.
        let abortNothing = indexed[.offsetIndex, default: []].intersection(indexed[.timeIndex] ?? [])
            .subtracting(indexed[.transactionIndex] ?? [])
        for index in segments.indices.dropLast() {
            segments[index].nextOffset = segments[index + 1].baseOffset
            if abortNothing.contains(segments[index].baseOffset) { segments[index].aborted = [] }
        }
        return segments
    }
}
