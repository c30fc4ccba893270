internal import BrokerModel

/// What the batches of one append do to the producers they name: checked before they are written, taken over after.
struct ProducerAppend {
    private struct Change {
        var producer: ProducerState
        var lastOffset: Offset
        /// Whether it is a marker with a higher epoch than the transaction that it ends.
        var raisesEpoch = false
        var ended: ProducerStateTable.EndedTransaction?
    }

    private var changes: [Change] = []
    /// Where each producer's last change is, the very last one apart: a follower appends thousands at once, a leader one.
    private var earlier: [ProducerID: Int] = [:]

    /// Takes the changes over. Returns the transactions that were aborted, for the transaction index.
    func commit(to table: inout ProducerStateTable, noting: (ProducerJournal.Entry) -> Void) -> [AbortedTransaction] {
        var aborted: [AbortedTransaction] = []
        for change in changes {
            let before = table.commit(
                change.producer, at: change.lastOffset, raisesEpoch: change.raisesEpoch, ended: change.ended)
            noting((change.lastOffset, change.producer.producerID, before))
            if let ended = change.ended, ended.isAborted {
                aborted.append(
                    AbortedTransaction(
                        producerID: ended.producerID, firstOffset: ended.firstOffset, lastOffset: ended.lastOffset,
                        lastStableOffset: table.firstOpenOffset ?? ended.lastOffset + 1))
            }
        }
        return aborted
    }

    /// What a producer is held to.
    enum Strictness: Comparable {
        /// Nothing: replicas take what comes.
        case none
        /// Its epoch; coordinators number their batches themselves.
        case epoch
        /// Its epoch and its sequence.
        case sequence
        /// An epoch above its own, unless the same was done before.
        case nextEpoch
    }

    /// Adds a batch of records whose header carries its final offsets.
    ///
    /// - Parameter time: from when on the producer counts as idle. The times of its records tell nothing of that: a copy or
    ///   a replay sends old ones.
    mutating func add(
        _ header: RecordBatchHeader, at time: Timestamp, strictness: Strictness, in table: ProducerStateTable
    ) throws(LogError) {
        let known = current(header.producerID, in: table)
        var producer = known
        if strictness >= .epoch { try checkEpoch(header, against: known) }
        if strictness == .sequence { try checkSequence(header, against: known, in: table) }
        let isTransactional = header.attributes.contains(.transactional)
        if producer.transactionStart != nil && !isTransactional && strictness > .none {
            throw .invalidTransactionState(header.producerID)
        }
        producer.append(header, at: time)
        if isTransactional && producer.transactionStart == nil { producer.transactionStart = header.baseOffset }
        note(Change(producer: producer, lastOffset: header.lastOffset))
    }

    /// Adds a marker that ends a transaction.
    mutating func add(
        _ marker: EndTransactionMarker, header: RecordBatchHeader, strictness: Strictness,
        in table: ProducerStateTable
    ) throws(LogError) {
        var producer = current(header.producerID, in: table)
        if strictness >= .epoch {
            try checkEpoch(header, against: producer)
            if strictness == .nextEpoch, header.producerEpoch == producer.epoch, producer.transactionStart != nil {
                throw .invalidProducerEpoch(header.producerID, current: producer.epoch, got: header.producerEpoch)
            }
            guard marker.coordinatorEpoch >= producer.coordinatorEpoch else {
                throw .coordinatorFenced(
                    header.producerID, current: producer.coordinatorEpoch, got: marker.coordinatorEpoch)
            }
        }
        // Where its batches were deleted or forgotten, a marker does not tell how far it is.
        if header.producerEpoch != producer.epoch { producer.maySkipAhead = producer.epoch < 0 }
        producer.enter(header.producerEpoch)
        var ended: ProducerStateTable.EndedTransaction?
        if let start = producer.transactionStart {
            ended = ProducerStateTable.EndedTransaction(
                producerID: header.producerID, firstOffset: start, lastOffset: header.lastOffset,
                isAborted: !marker.commits)
        }
        producer.transactionStart = nil
        producer.coordinatorEpoch = marker.coordinatorEpoch
        producer.lastTimestamp = header.maxTimestamp
        let raisesEpoch = strictness == .nextEpoch
        note(Change(producer: producer, lastOffset: header.lastOffset, raisesEpoch: raisesEpoch, ended: ended))
    }

    private mutating func note(_ change: Change) {
        if let last = changes.indices.last { earlier[changes[last].producer.producerID] = last }
        changes.append(change)
    }

    private func current(_ id: ProducerID, in table: ProducerStateTable) -> ProducerState {
        if let last = changes.indices.last {
            if changes[last].producer.producerID == id { return changes[last].producer }
            if let index = earlier[id] { return changes[index].producer }
        }
        return table[id] ?? ProducerState(producerID: id)
    }

    private func checkEpoch(_ header: RecordBatchHeader, against known: ProducerState) throws(LogError) {
        guard header.producerEpoch >= known.epoch else {
            throw .invalidProducerEpoch(header.producerID, current: known.epoch, got: header.producerEpoch)
        }
    }

    private func checkSequence(
        _ header: RecordBatchHeader, against known: ProducerState, in table: ProducerStateTable
    ) throws(LogError) {
        let got = header.baseSequence
        if let lowest = table.lowestUnverifiedSequence(header.producerID, epoch: header.producerEpoch), got > lowest {
            throw .outOfOrderSequence(header.producerID, expected: lowest, got: got)
        }
        // Where each transaction has an epoch of its own, its first batch here is that of sequence 0, or that is missing.
        if known.epoch != header.producerEpoch || known.batches.last == nil, table.beginsEpoch(header.producerID),
            got != 0
        {
            throw .outOfOrderSequence(header.producerID, expected: 0, got: got)
        }
        // Nothing is known of the producer, or everything was forgotten: it goes on from where it is (KIP-360). Also in a
        // new partition, where a later batch may have overtaken the first: producers that live on when a topic is made anew
        // do not recover from a refusal.
        let isNewEpoch = header.producerEpoch != known.epoch
        // Numbers go round: only those that are a little behind are surely late repeats.
        var isBehind: Bool { !isNewEpoch && known.batches.last != nil && (known.lastSequence &- got) & .max < 1 << 20 }
        if known.epoch < 0 || known.maySkipAhead && !isBehind { return }
        let expected = isNewEpoch ? 0 : RecordBatchHeader.sequence(known.lastSequence, advancedBy: 1)
        guard got == expected else { throw .outOfOrderSequence(header.producerID, expected: expected, got: got) }
    }
}
