package import BrokerModel

/// What a partition remembers of one idempotent producer.
package struct ProducerState: Hashable, Sendable {
    /// A batch that was appended.
    package struct Batch: Hashable, Sendable {
        package var lastSequence: Int32
        package var lastOffset: Offset
        package var offsetDelta: Int32
        package var timestamp: Timestamp

        package var firstSequence: Int32 { RecordBatchHeader.sequence(lastSequence, advancedBy: -offsetDelta) }
        package var firstOffset: Offset { lastOffset &- Offset(offsetDelta) }
    }

    package let producerID: ProducerID
    /// −1 while nothing is known of it.
    package var epoch: ProducerEpoch = -1
    /// The last batches of this epoch: the ones that a repeat is recognised by.
    package var batches = BatchWindow()
    /// Of the coordinator that last ended a transaction of this producer; −1 if none did.
    package var coordinatorEpoch: Int32 = -1
    package var lastTimestamp: Timestamp = -1
    /// Where the open transaction begins in this partition.
    package var transactionStart: Offset?
    /// Whether the next batch may have any sequence number: what came before it is not in this log.
    var maySkipAhead = false
    /// Whether the batch that would come next was handed to another log.
    var hasLeft = false
    /// How many sequence numbers up to the last have come here without a gap, as far as is known: no snapshot has this.
    private(set) var unbrokenCount: Int32 = 0

    var isForgettable: Bool { transactionStart == nil && !RouterProducerID.contains(producerID) }
    package var lastSequence: Int32 { batches.last?.lastSequence ?? -1 }
    package var lastOffset: Offset { batches.last?.lastOffset ?? -1 }

    /// The batch of this header, if it is among the last ones.
    func duplicate(of header: RecordBatchHeader) -> Batch? {
        guard header.producerEpoch == epoch else { return nil }
        let lastSequence = header.lastSequence
        return batches.first { $0.lastSequence == lastSequence && $0.firstSequence == header.baseSequence }
    }

    /// Whether all of a batch came here before the last ones.
    func hasStoredEarlier(_ header: RecordBatchHeader) -> Bool {
        guard header.producerEpoch == epoch, let oldest = batches.all.first else { return false }
        func age(_ sequence: Int32) -> Int32 { (lastSequence &- sequence) & .max }
        return age(oldest.firstSequence) < age(header.lastSequence)
            && age(header.lastSequence) <= age(header.baseSequence)
            && age(header.baseSequence) < unbrokenCount
    }

    /// Whether the last batch is not below the one of that epoch and sequence number.
    func hasPassed(epoch other: ProducerEpoch, sequence: Int32) -> Bool {
        guard let last = batches.last else { return false }
        return (other, sequence) <= (epoch, last.firstSequence)
    }

    /// Whether the batch of this header comes next.
    func isFollowed(by header: RecordBatchHeader) -> Bool {
        header.producerEpoch == epoch
            && header.baseSequence == RecordBatchHeader.sequence(lastSequence, advancedBy: 1)
    }

    /// Moves to another epoch, whose sequence numbers begin anew.
    mutating func enter(_ newEpoch: ProducerEpoch) {
        guard newEpoch != epoch else { return }
        epoch = newEpoch
        (batches, unbrokenCount) = (BatchWindow(), 0)
    }

    mutating func append(_ header: RecordBatchHeader, at time: Timestamp) {
        enter(header.producerEpoch)
        let count = Int64(isFollowed(by: header) ? unbrokenCount : 0) + Int64(header.lastOffsetDelta) + 1
        // Numbers go round: those that are half a circle behind may as well be ahead.
        unbrokenCount = Int32(clamping: min(count, 1 << 30))
        batches.append(
            Batch(
                lastSequence: header.lastSequence, lastOffset: header.lastOffset, offsetDelta: header.lastOffsetDelta,
                timestamp: header.maxTimestamp))
        lastTimestamp = time
        (maySkipAhead, hasLeft) = (false, false)
    }
}

/// Up to five batches, oldest first, without memory of their own.
package struct BatchWindow: Hashable, Sendable {
    private var slot0: ProducerState.Batch?
    private var slot1: ProducerState.Batch?
    private var slot2: ProducerState.Batch?
    private var slot3: ProducerState.Batch?
    private var slot4: ProducerState.Batch?

    /// The newest.
    package var last: ProducerState.Batch? { slot4 }

    /// Oldest first.
    package var all: [ProducerState.Batch] { [slot0, slot1, slot2, slot3, slot4].compactMap(\.self) }

    mutating func append(_ batch: ProducerState.Batch) {
        (slot0, slot1, slot2, slot3, slot4) = (slot1, slot2, slot3, slot4, batch)
    }

    func first(where matches: (ProducerState.Batch) -> Bool) -> ProducerState.Batch? {
        if let slot4, matches(slot4) { return slot4 }
        if let slot3, matches(slot3) { return slot3 }
        if let slot2, matches(slot2) { return slot2 }
        if let slot1, matches(slot1) { return slot1 }
        if let slot0, matches(slot0) { return slot0 }
        return nil
    }
}
