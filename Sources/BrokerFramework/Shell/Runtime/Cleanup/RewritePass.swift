package import BrokerCommitLog
package import BrokerModel
package import BrokerPluginAPI
internal import BrokerWorld
package import NIOCore

/// What a record filter leaves of batches, as batches: offsets, sequences and epochs stay what they were.
///
/// First it is shown all batches of a pass, then it is asked for what is left of each. What cannot be judged, because it
/// cannot be read or the filter fails, is left as it is, and the pass ends there: whoever trusts that the records before
/// ``end`` were judged would miss it. Source: what Kafka's cleaner keeps of a batch.
package struct RewritePass {
    private var filter: any RecordFilter
    private let use: PluginUse
    private let codecs: TopicCodecs
    /// By producer, in the order of the log.
    private let aborted: [ProducerID: [ClosedRange<Offset>]]
    /// The offset after the last record that all may read. Its batch stays, empty if need be: readers learn by it that there is no more.
    private let logEnd: Offset
    /// Those that the log remembers. Their last batches stay, empty if need be: a copy learns by them what is a repeat, and what comes next.
    private let producers: [ProducerID: ProducerState]
    /// What the ends of transactions go by; nil where the pass does not begin with the log, since their records may come before.
    private let markers: Markers?
    /// Producers whose transaction still has batches in what was passed of the log.
    private var transactions: Set<ProducerID> = []
    /// Whether tombstones and markers stay beyond their time: a replica that comes back must learn by them what became of its records.
    package var keepsTombstones = false
    /// Horizons from here on were copied, or sent: this log may still have the records that their tombstones and markers end.
    package var firstUnseen = Offset.max
    /// By how many bytes the batches may still grow. Compressed anew they can be many times as large as their producer made them.
    package var room = Int(Int32.max)
    /// The most that it lets a batch decompress to: another broker may have had the memory for more, or this one before.
    package var largestByteCount = Machine.usableByteCount / 8
    /// Why it has ended early, where an operator has to know.
    package private(set) var obstacle: String?
    /// Whether the batches of each producer's open transaction were taken for aborted.
    private var verdicts: [ProducerID: Set<Bool>] = [:]
    private var isFull = false

    /// The offset after what the filter has judged, as far as is known; from there on everything stays.
    package private(set) var end: Offset = 0

    /// How long the marker of a transaction stays that has no records any more: whoever reads along must learn where it ended.
    package struct Markers: Sendable {
        package var now: Timestamp
        /// Until when those stay that this pass is the first to find.
        package var horizon: Timestamp
    }

    /// - Parameters:
    ///   - use: what the filter's calls are counted for, a batch at a time.
    ///   - aborted: the transactions in the pass that were aborted: their records go.
    package init(
        _ filter: any RecordFilter, use: PluginUse, aborted: [AbortedTransaction], codecs: TopicCodecs,
        producers: [ProducerState] = [], markers: Markers? = nil, logEnd: Offset = .max
    ) {
        (self.filter, self.logEnd) = (filter, logEnd)
        self.producers = Dictionary(uniqueKeysWithValues: producers.map { ($0.producerID, $0) })
        (self.markers, self.use, self.codecs) = (markers, use, codecs)
        self.aborted = aborted.sorted { $0.lastOffset < $1.lastOffset }.reduce(into: [:]) { ranges, transaction in
            guard transaction.firstOffset <= transaction.lastOffset else { return }
            ranges[transaction.producerID, default: []].append(transaction.firstOffset...transaction.lastOffset)
        }
    }

    /// Takes note of a batch; answers whether there is room for more.
    package mutating func observe(_ batch: RecordBatch) -> Bool {
        let header = batch.header
        if header.attributes.contains(.transactional), header.recordCount > 0 { checkVerdict(on: batch) }
        if !isFull, !isAborted(header), !header.attributes.contains(.control) {
            let count = withRecords(of: batch) { pass, records in
                pass.judge(records, of: header) { pass, record in
                    guard !pass.filter.observe(record) else { return true }
                    (pass.isFull, pass.end) = (true, record.offset)
                    return false
                }
            }
            if count == nil || !isFull && count != Int(header.recordCount) {
                isFull = true
                end = header.baseOffset
            }
        }
        if !isFull { end = header.lastOffset + 1 }
        return !isFull
    }

    /// No checksum covers the index of aborted transactions: where a marker contradicts it, nothing is removed.
    private mutating func checkVerdict(on batch: RecordBatch) {
        let (header, id) = (batch.header, batch.header.producerID)
        if !header.attributes.contains(.control) {
            verdicts[id, default: []].insert(isAborted(header))
        } else if let marker = try? EndTransactionMarker(batch),
            verdicts.removeValue(forKey: id)?.contains(marker.commits) == true
        {
            (isFull, end) = (true, 0)
            obstacle = "a marker that contradicts a .txnindex: stop the broker, and remove the log's .index files"
        }
    }

    /// What is left of a batch; nil if nothing is.
    package mutating func left(of batch: RecordBatch) -> ByteBuffer? {
        let left = filtered(batch)
        let growth = (left?.readableBytes ?? 0) - batch.header.totalByteCount
        guard growth <= room else {
            // It stays whole, and its records must not outlive what says that they were deleted.
            keepsTombstones = true
            return batch.buffer
        }
        room -= growth
        return left
    }

    private mutating func filtered(_ batch: RecordBatch) -> ByteBuffer? {
        let header = batch.header
        guard header.baseOffset < end else { return batch.buffer }
        if header.attributes.contains(.control) { return left(ofMarker: batch) }
        if header.attributes.contains(.transactional) { transactions.insert(header.producerID) }
        if isAborted(header) || header.recordCount == 0 { return emptied(header) }
        return withRecords(of: batch) { $0.filtered(batch, $1) }
    }

    private mutating func filtered(_ batch: RecordBatch, _ records: RecordSequence?) -> ByteBuffer? {
        let header = batch.header
        var kept: [Record] = []
        let count = judge(records, of: header) { pass, record in
            if record.offset >= pass.end || pass.filter.keeps(record) { kept.append(record) }
            return true
        }
        guard count == Int(header.recordCount) else { return unjudged(batch) }
        var horizon = ownHorizon(of: header) ?? filter.deleteHorizon ?? header.deleteHorizon
        if horizon != nil, !kept.contains(where: { $0.value == nil }) { horizon = nil }
        if kept.count == count, horizon == header.deleteHorizon { return batch.buffer }
        return kept.isEmpty ? emptied(header) : rebuilt(header, kept, horizon) ?? unjudged(batch)
    }

    private func ownHorizon(of header: RecordBatchHeader) -> Timestamp? {
        header.lastOffset < firstUnseen ? header.deleteHorizon : nil
    }

    /// The end of a transaction stays for as long as the transaction has batches, and a while longer.
    private mutating func left(ofMarker batch: RecordBatch) -> ByteBuffer? {
        let header = batch.header
        guard let markers, header.producerID >= 0 else { return batch.buffer }
        let isSpare = transactions.remove(header.producerID) == nil && !mustStay(header)
        if let horizon = ownHorizon(of: header) {
            return isSpare && horizon <= markers.now && !keepsTombstones ? nil : batch.buffer
        }
        var records = batch.records
        guard isSpare || header.deleteHorizon != nil, let kept = try? records.collect() else { return batch.buffer }
        return rebuilt(header, kept, markers.horizon) ?? batch.buffer
    }

    /// Whether readers or a producer learn by this batch where to go on, though it may be empty.
    private func mustStay(_ header: RecordBatchHeader) -> Bool {
        if header.nextOffset == logEnd { return true }
        guard let producer = producers[header.producerID] else { return false }
        let isOfEpoch = producer.epoch == header.producerEpoch
        guard producer.lastOffset >= 0 else { return isOfEpoch && header.attributes.contains(.control) }
        // All of its last ones may still be cut: then it goes on from the one before.
        let next = RecordBatchHeader.sequence(header.lastSequence, advancedBy: 1)
        return producer.batches.all.contains {
            $0.lastOffset == header.lastOffset || isOfEpoch && $0.lastOffset >= logEnd && $0.firstSequence == next
        }
    }

    /// The batch stays, and so does everything behind it.
    private mutating func unjudged(_ batch: RecordBatch) -> ByteBuffer {
        end = min(end, batch.header.baseOffset)
        return batch.buffer
    }

    /// Of all passes one works on a large batch at a time: it has that in memory three times over.
    private static let largeBatchLock = UnfairMutex(())

    /// Hands `body` a batch's records; nil if they cannot be had.
    private mutating func withRecords<Result>(
        of batch: RecordBatch, _ body: (inout RewritePass, RecordSequence?) -> Result
    ) -> Result {
        let admission = BatchAdmission(codecs: codecs)
        func records(within room: Int) -> RecordSequence? {
            guard batch.payload.readableBytes <= room else { return nil }
            return try? batch.records(from: admission.decompressed(batch, within: room))
        }
        if let small = records(within: min(largestByteCount, 4 << 20)) { return body(&self, small) }
        return Self.largeBatchLock.withLock { _ in
            let large = records(within: largestByteCount)
            if large == nil {
                obstacle = "a batch that is damaged, or decompresses to more than an eighth of the memory"
            }
            return body(&self, large)
        }
    }

    /// So many records are judged in one call of the plug-in: what takes long for one is its fault, and not the batch's size.
    private static let recordCountAtOnce = 50_000

    /// Shows the filter a batch's records, one after the other, until `body` answers that it has enough; answers how many it
    /// saw, nil if the filter may not work.
    private mutating func judge(
        _ records: RecordSequence?, of header: RecordBatchHeader, _ body: (inout RewritePass, Record) -> Bool
    ) -> Int? {
        guard var rest = records else { return 0 }
        let (use, horizon) = (self.use, keepsTombstones ? nil : ownHorizon(of: header))
        var (count, goesOn) = (0, true)
        while goesOn {
            let outcome = use.call { () throws(Never) -> Void in
                if count == 0 { filter.begin(deleteHorizon: horizon) }
                repeat {
                    guard let record = try? rest.next() else { return goesOn = false }
                    count += 1
                    goesOn = body(&self, record)
                } while goesOn && count % Self.recordCountAtOnce != 0
            }
            guard case .answer = outcome else { return nil }
        }
        return count
    }

    /// Whether a batch belongs to an aborted transaction, so that all of its records go.
    func isAborted(_ header: RecordBatchHeader) -> Bool {
        guard header.attributes.contains(.transactional), let ranges = aborted[header.producerID] else { return false }
        let next = ranges.partitioningIndex { $0.upperBound >= header.baseOffset }
        return next < ranges.count && ranges[next].contains(header.baseOffset)
    }

    private func emptied(_ header: RecordBatchHeader) -> ByteBuffer? {
        guard mustStay(header) else { return nil }
        var header = header
        header.recordCount = 0
        header.baseTimestamp = -1
        header.attributes = header.attributes.with(compression: .none).subtracting(.deleteHorizon)
        return RecordBatchBuilder.assemble(header: header, payload: ByteBuffer())
    }

    private func rebuilt(_ old: RecordBatchHeader, _ kept: [Record], _ horizon: Timestamp?) -> ByteBuffer? {
        var builder = RecordBatchBuilder(baseOffset: old.baseOffset)
        builder.deleteHorizon = horizon
        for record in kept { builder.append(record) }
        guard let first = kept.first else { return nil }
        var header = old
        header.recordCount = Int32(kept.count)
        header.baseTimestamp = horizon ?? first.timestamp
        header.maxTimestamp = kept.reduce(first.timestamp) { max($0, $1.timestamp) }
        header.attributes.subtract(.deleteHorizon)
        if horizon != nil { header.attributes.insert(.deleteHorizon) }
        let compression = old.attributes.compression
        let payload = compression == .none ? builder.payload : codecs.compressed(builder.payload, as: compression)
        return payload.map { RecordBatchBuilder.assemble(header: header, payload: $0) }
    }
}
