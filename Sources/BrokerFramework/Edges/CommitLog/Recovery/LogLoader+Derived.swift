internal import BrokerModel
internal import BrokerPluginAPI

/// Rows L to N: what follows from the batches, leader epochs and producers.
extension LogLoader {
    mutating func loadEpochs() throws(StorageError) {
        let bytes = try files.storage.readWhole(files.epochs)
        if let stored = bytes.flatMap(CheckpointText.decodeEpochs) {
            state.epochs = stored
        } else if !state.sealed.isEmpty || state.active.size > 0 {
            report.rows.insert(.lostEpochs)
            readEpochs = try epochsOfAllBatches()
            state.epochsAreDirty = true
        }
        let before = state.epochs
        let end = state.logEndOffset
        // Of an emptied log only its epoch tells an election how far it has come. The metadata has snapshots for that.
        let isEmptied = end == state.logStartOffset && end > 0 && !facts.isAlwaysFlushed
        state.epochs.truncate(toEnd: end + (isEmptied ? 1 : 0))
        let isSetAside = report.rows.contains(.endsBelowStart)
        // The file may also be ahead of the records that were left.
        if isSetAside, let known = state.epochs.entries.last { readEpochs.removeAll { $0.epoch <= known.epoch } }
        // One that wrote nothing may have given way to more records of the epoch before it, since the last flush.
        let (read, flushed, sound) = (LeaderEpochs(readEpochs), facts.recoveryPoint, report.firstGap ?? end)
        for entry in before.entries where !facts.wasClean && entry.startOffset >= flushed && entry.startOffset < sound {
            guard let found = read.epoch(for: entry.startOffset), found < entry.epoch else { continue }
            state.epochs.truncate(toEnd: entry.startOffset)
        }
        for entry in readEpochs where entry.epoch != state.epochs.epoch(for: entry.startOffset) {
            state.epochs.assign(entry.epoch, startOffset: earliestStarts[entry] ?? entry.startOffset)
        }
        state.epochs.truncate(toStart: state.logStartOffset)
        if state.epochs != before { state.epochsAreDirty = true }
        guard isSetAside, !readEpochs.isEmpty else { return }
        // After another crash no record tells them. If this fails, the next flush writes them.
        try? files.storage.replaceWhole(files.epochs, with: CheckpointText.encode(state.epochs), durably: .content)
    }

    private mutating func epochsOfAllBatches() throws(StorageError) -> [LeaderEpochs.Entry] {
        var all: [LeaderEpochs.Entry] = []
        for segment in state.segments where segment.size > 0 {
            var scan = makeScan(Segment(baseOffset: segment.baseOffset, created: 0), verifying: false)
            try scan.runPastDamage(files.log(of: segment), of: segment)
            all += scan.epochs.entries
            earliestStarts.merge(scan.earliestStarts) { $1 }
        }
        return all
    }

    mutating func loadProducers() throws(StorageError) {
        let end = state.logEndOffset
        var sources = state.segments.filter { $0.size > 0 }
        // Segments that were read again need their aborted transactions again too.
        let firstRead = sources.first { $0.offsetIndex != nil && $0.aborted == nil }?.baseOffset
        if facts.wasClean && state.snapshots.isEmpty && !sources.isEmpty && firstRead == nil {
            report.rows.insert(.noSnapshot)
            sources = []
        }
        let continued = state.continuedSnapshots
        let outcome = try ProducerReplay(files: files, configuration: state.configuration, now: state.lastFlush).run(
            fromSnapshotUpTo: min(end, firstRead ?? end), snapshots: continued, pending: [], segments: sources)
        state.producers = outcome.producers
        if outcome.snapshot == nil, state.firstBase > 0, let offset = continued.filter({ $0 <= end }).max(),
            let later = try files.storage.readWhole(files.path(offset, .snapshot)).flatMap(ProducerSnapshot.decode)
        {
            state.producers.recallDeleted(below: state.firstBase, from: later)
        }
        for index in state.sealed.indices
        where state.sealed[index].aborted == nil && state.sealed[index].offsetIndex != nil {
            state.sealed[index].aborted = outcome.aborted[state.sealed[index].baseOffset] ?? []
        }
        if state.active.aborted == nil { state.active.aborted = outcome.aborted[state.active.baseOffset] ?? [] }
        let unusable = outcome.unusable + state.snapshots.filter { $0 > end }
        if !unusable.isEmpty { report.rows.insert(.badSnapshot) }
        for offset in unusable { try files.storage.remove(files.path(offset, .snapshot)) }
        state.snapshots = state.snapshots.filter { !unusable.contains($0) }.sorted()
        // Batches stay until a snapshot behind them tells of their producers, and nobody may ever append another.
        if !facts.wasClean, !state.producers.isEmpty, state.snapshots.last != end { state.snapshotSoon() }
    }
}
