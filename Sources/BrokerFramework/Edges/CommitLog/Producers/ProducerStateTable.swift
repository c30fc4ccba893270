package import BrokerModel
internal import HashTreeCollections
internal import HeapModule

/// The idempotent and transactional producers of a partition, and its open transactions. A pure value.
///
/// Source: KIP-98 for sequence numbers and transactions, KIP-360 for what happens to forgotten producers, KIP-890
/// for verification.
package struct ProducerStateTable: Sendable {
    /// A tree, since snapshots and readers share it: the next append would copy a whole dictionary, under the log's lock.
    private var producers: TreeDictionary<ProducerID, ProducerState> = [:]
    /// By where they begin. All but the first may have ended: clients choose how many there are, and in which order they end.
    private var openTransactions: Heap<Place> = []
    /// Transactions that have ended, but whose marker may still lie above the high watermark.
    private var endedTransactions: [EndedTransaction] = []
    private var verifications: [ProducerID: Verification] = [:]
    private var nextGuard: UInt64 = 0
    /// Where the last hole ends that the log was copied with, since it was opened.
    var holeEnd: Offset = 0

    /// A producer, and where it has written.
    struct Place: Comparable, Sendable {
        var producerID: ProducerID
        var offset: Offset

        static func < (left: Self, right: Self) -> Bool {
            (left.offset, left.producerID) < (right.offset, right.producerID)
        }
    }

    package struct EndedTransaction: Hashable, Sendable {
        package var producerID: ProducerID
        package var firstOffset: Offset
        package var lastOffset: Offset
        package var isAborted: Bool
    }

    private struct Verification: Sendable {
        var token: UInt64
        var epoch: ProducerEpoch
        /// Whether each of the producer's transactions has an epoch of its own.
        var raisesEpoch: Bool
        var lowestSequence: Int32
        var timestamp: Timestamp
    }

    /// All producers, by id.
    package var list: [ProducerState] { producers.values.sorted { $0.producerID < $1.producerID } }

    package subscript(producerID: ProducerID) -> ProducerState? { producers[producerID] }

    /// Below which offset everything is decided, given the high watermark.
    package mutating func lastStableOffset(highWatermark: Offset) -> Offset {
        if !endedTransactions.isEmpty { endedTransactions.removeAll { $0.lastOffset < highWatermark } }
        var stable = min(highWatermark, firstOpenOffset ?? .max)
        for ended in endedTransactions { stable = min(stable, ended.firstOffset) }
        return stable
    }

    /// Where the oldest transaction begins that has no marker yet.
    var firstOpenOffset: Offset? { openTransactions.min?.offset }

    /// Takes over what an append made of a producer; `ended` if the append ended its transaction. Answers what was known before.
    mutating func commit(
        _ producer: ProducerState, at offset: Offset, raisesEpoch: Bool, ended: EndedTransaction?
    ) -> ProducerState? {
        let before = producers.updateValue(producer, forKey: producer.producerID)
        if before == nil { makeRoom(at: offset) }
        if let ended {
            dropEndedFromOpen()
            endedTransactions.append(ended)
        } else if let start = producer.transactionStart, before?.transactionStart != start {
            openTransactions.insert(Place(producerID: producer.producerID, offset: start))
        }
        guard !verifications.isEmpty, let verification = verifications[producer.producerID] else { return before }
        // Such a marker has the epoch of the next transaction, which the producer may have begun before the marker came here. Any other
        // may end the very transaction that was verified, and nobody would end what is written behind it.
        if raisesEpoch, verification.raisesEpoch, verification.epoch == producer.epoch { return before }
        verifications[producer.producerID] = nil
        return before
    }

    /// Goes back to before the batches from `end` on, of which the journal knows. What was verified is to be verified again.
    mutating func undo(from end: Offset, by journal: inout ProducerJournal) {
        while let (lastOffset, id, before) = journal.entries.last, lastOffset >= end {
            if let before { restore(before) } else { producers[id] = nil }
            journal.entries.removeLast()
        }
        dropEndedFromOpen()
        endedTransactions.removeAll { $0.lastOffset >= end }
        (verifications, holeEnd, newcomers.start) = ([:], min(holeEnd, end), min(newcomers.start, end))
        sweep.end = min(sweep.end, end)
    }

    private mutating func dropEndedFromOpen() {
        let isOver = { [producers] (open: Place) in
            producers[open.producerID]?.transactionStart != open.offset
        }
        if openTransactions.count > 2 * producers.count { openTransactions.removeAll(where: isOver) }
        while openTransactions.min.map(isOver) == true { openTransactions.removeMin() }
    }

    /// Clients may invent producers: each takes seven times the bytes of its batch in memory, for a day, and again after a start.
    private static let maximumCount = 100_000
    /// The producers that came since the last sweep began: how many, and where the first has written.
    private var newcomers: (count: Int, start: Offset) = (0, 0)
    /// Who is yet to be looked at, and forgotten unless it has written from `end` on.
    private var sweep: (left: [ProducerID], end: Offset) = ([], 0)

    /// Forgets those after whose last batch half of the maximum have come. Each new one pays a part: the log's lock is held.
    @inline(never)
    private mutating func makeRoom(at offset: Offset) {
        if newcomers.count == 0 { newcomers.start = offset }
        newcomers.count += 1
        if newcomers.count == Self.maximumCount / 2 {
            (sweep, newcomers.count) = ((Array(producers.keys), newcomers.start), 0)
        }
        for _ in 0..<4 {
            guard let id = sweep.left.popLast(), producers.count > Self.maximumCount / 2 else { return sweep.left = [] }
            forget(id, idleFrom: sweep.end)
        }
    }

    var isEmpty: Bool { producers.isEmpty }
    var hasRouters: Bool { producers.keys.contains(where: RouterProducerID.contains) }
    var entryCount: Int { max(producers.count, verifications.count) }
    /// Those that may be forgotten, the idlest first: by their places in the log, since clients choose their timestamps.
    var idle: Heap<Place> {
        Heap(
            producers.values.lazy.filter(\.isForgettable).map {
                Place(producerID: $0.producerID, offset: $0.lastOffset)
            })
    }
    /// How many entries could be forgotten.
    var idleCount: Int { max(producers.values.count(where: \.isForgettable), verifications.count) }

    /// Forgets a producer that has not written from `offset` on, and has no open transaction.
    mutating func forget(_ id: ProducerID, idleFrom offset: Offset) {
        guard let producer = producers[id], producer.isForgettable, producer.lastOffset < offset else { return }
        // A guard may be from before its last marker, and only its epoch would keep out what comes late with that.
        (producers[id], verifications[id]) = (nil, nil)
    }

    /// Puts a producer in place as a snapshot has it.
    mutating func restore(_ producer: ProducerState) {
        let before = producers.updateValue(producer, forKey: producer.producerID)
        if let start = producer.transactionStart, before?.transactionStart != start {
            openTransactions.insert(Place(producerID: producer.producerID, offset: start))
        }
    }

    /// Takes from a later table the producers whose batches were all deleted: reading the log does not find them.
    mutating func recallDeleted(below firstBase: Offset, from later: ProducerStateTable) {
        for producer in later.producers.values where (0..<firstBase).contains(producer.lastOffset) {
            if producers[producer.producerID] == nil { restore(producer) }
        }
    }

    /// Lets a producer go on with any sequence number.
    mutating func letSkipAhead(_ id: ProducerID) { producers[id]?.maySkipAhead = true }

    mutating func noteLeft(_ id: ProducerID) { producers[id]?.hasLeft = true }

    mutating func forget(_ router: ProducerID) { producers[router] = nil }

    /// Forgets producers that have been idle for `lifetime` and have no open transaction, and verifications as old. What the
    /// broker itself has brought here is known for ever: it may bring it again after any time.
    package mutating func removeExpired(now: Timestamp, lifetime: Int64) {
        producers = producers.compactMapValues { [holeEnd] in
            var producer = $0
            guard producer.isForgettable else { return producer }
            // Its leader may have forgotten it, and cleaned its last batches away: what was copied tells a false sequence then.
            if let last = producer.batches.last, last.lastOffset < holeEnd, now - last.timestamp >= lifetime {
                producer.maySkipAhead = true
            }
            return now - producer.lastTimestamp < lifetime ? producer : nil
        }
        verifications = verifications.filter { now - $0.value.timestamp < lifetime }
    }

    // MARK: Verification

    /// Whether the producer has an open transaction here, in this epoch.
    package func hasOpenTransaction(_ producerID: ProducerID, epoch: ProducerEpoch) -> Bool {
        producers[producerID].map { $0.epoch == epoch && $0.transactionStart != nil } ?? false
    }

    /// The guard to hand in with the append that begins a transaction; nil if one is open already.
    mutating func startVerification(
        _ producerID: ProducerID, epoch: ProducerEpoch, raisesEpoch: Bool, sequence: Int32, now: Timestamp
    ) -> VerificationGuard? {
        if hasOpenTransaction(producerID, epoch: epoch) { return nil }
        if var known = verifications[producerID], known.epoch >= epoch {
            if known.epoch == epoch { known.lowestSequence = min(known.lowestSequence, sequence) }
            verifications[producerID] = known
            return VerificationGuard(token: known.token)
        }
        if verifications.count >= Self.maximumCount { keepVerifications(Self.maximumCount / 2) }
        // A request may still hold a guard of the table that this log had before a cut.
        if nextGuard == 0 { nextGuard = UInt64(clamping: now.milliseconds) << 16 }
        // Anybody can name a higher epoch: that must not spoil the guard which the producer holds.
        let token = verifications[producerID]?.token ?? nextGuard
        nextGuard += 1
        verifications[producerID] = Verification(
            token: token, epoch: epoch, raisesEpoch: raisesEpoch, lowestSequence: sequence, timestamp: now)
        return VerificationGuard(token: token)
    }

    /// Those of invented producers are never used.
    mutating func keepVerifications(_ count: Int) {
        guard verifications.count > count else { return }
        verifications = verifications.filter { [nextGuard] in nextGuard - $0.value.token <= count }
    }

    func isVerified(_ producerID: ProducerID, by given: VerificationGuard?) -> Bool {
        guard let given, let verification = verifications[producerID] else { return false }
        return verification.token == given.token
    }

    /// Whether the producer begins a transaction, and with it an epoch.
    func beginsEpoch(_ producerID: ProducerID) -> Bool { verifications[producerID]?.raisesEpoch ?? false }

    /// Each epoch counts by itself: what a producer sends that is shut out says nothing of its successor's numbers.
    func lowestUnverifiedSequence(_ producerID: ProducerID, epoch: ProducerEpoch) -> Int32? {
        guard !verifications.isEmpty, let known = verifications[producerID], known.epoch >= epoch else { return nil }
        return known.lowestSequence
    }
}

/// Shows that the transaction coordinator was asked about a producer's transaction after any marker that came
/// before: a late write of an ended transaction has none that fits.
package struct VerificationGuard: Hashable, Sendable {
    package let token: UInt64

    package init(token: UInt64) { self.token = token }
}
