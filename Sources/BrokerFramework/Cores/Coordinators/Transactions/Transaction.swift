package import BrokerModel
internal import BrokerWire
internal import NIOCore

/// What is known of a transactional id: its producer, and the transaction that is open or was the last.
///
/// A pure value with the states of KIP-98 and the epochs of KIP-890: since transaction version 2 each transaction has an epoch of
/// its own, so that nothing late can reach a later one.
package struct Transaction: Hashable, Sendable {
    /// As `__transaction_state` has it.
    package enum State: Int8, Sendable, CaseIterable {
        /// There is a producer, and was no transaction yet.
        case empty = 0
        case ongoing = 1
        /// Decided, but some partitions have no marker yet.
        case prepareCommit = 2
        case prepareAbort = 3
        case completeCommit = 4
        case completeAbort = 5

        /// As Kafka's tools show it.
        package var name: String {
            switch self {
            case .empty: "Empty"
            case .ongoing: "Ongoing"
            case .prepareCommit: "PrepareCommit"
            case .prepareAbort: "PrepareAbort"
            case .completeCommit: "CompleteCommit"
            case .completeAbort: "CompleteAbort"
            }
        }
    }

    package var state = State.empty
    package var producerID: ProducerID
    /// −1 before the producer has begun.
    package var epoch: ProducerEpoch = -1
    /// Who was there before the epochs were used up; −1 for nobody.
    package var previousProducerID: ProducerID = -1
    /// Who goes on when the transaction has ended, since the epochs are used up; −1 for the same.
    package var nextProducerID: ProducerID = -1
    /// The epoch before this one, if the same producer had it; −1 if not.
    package var previousEpoch: ProducerEpoch = -1
    /// How long a transaction may be open, in milliseconds.
    package var timeout: Int32
    package var partitions: Set<TopicPartition> = []
    /// When the transaction began; −1 before the first.
    package var started: Timestamp = -1
    package var updated: Timestamp
    /// What the client works with: from 2 on the epoch rises with each transaction.
    package var version: Int16 = 0
    /// The newest of this broker's connections over which its producer has added to a transaction. Not written down.
    var connection: UInt64 = 0
    /// Whose request has last changed it; empty if unknown. Not written down.
    var owner = ""

    /// The last epoch that a client is given; one more is left, to shut it out.
    static let lastEpoch = ProducerEpoch.max - 1

    package var isDecided: Bool { state == .prepareCommit || state == .prepareAbort }
    var areEpochsUsedUp: Bool { epoch >= Self.lastEpoch }
    /// Whether the epoch is the one that shut out the producer: nobody may write in it, since none is left to end that.
    var isSpent: Bool { epoch == .max }

    /// About how much memory it takes under that name, with what each of its partitions keeps until it ends.
    func byteCount(as id: String) -> Int {
        partitions.reduce(Self.idleByteCount(as: id)) { $0 + 60 + producerStateByteCount + $1.topic.utf8.count }
    }

    static func idleByteCount(as id: String) -> Int { 300 + id.utf8.count + id.listingByteCount }

    // MARK: What happens to it

    /// The same id in another producer's hands, or in the same one's after an error.
    func begun(
        by producer: (id: ProducerID, epoch: ProducerEpoch, previous: ProducerEpoch), timeout: Int32, at now: Timestamp
    )
        -> Transaction
    {
        var next = self
        (next.state, next.connection) = (.empty, 0)
        // Not for a repeat, which may come once more.
        if (producer.id, producer.epoch) != (producerID, epoch) { next.previousProducerID = producerID }
        (next.producerID, next.epoch, next.previousEpoch) = producer
        next.timeout = timeout
        next.partitions = []
        next.started = -1
        next.updated = now
        return next
    }

    func adding(_ added: Set<TopicPartition>, version: Int16, at now: Timestamp) -> Transaction {
        var next = self
        if state != .ongoing { next.started = now }
        next.state = .ongoing
        next.partitions.formUnion(added)
        next.version = version
        next.updated = now
        return next
    }

    /// Decided; the markers are to follow.
    ///
    /// - Parameter successor: the producer that goes on, where the epochs are used up.
    func decided(commits: Bool, version: Int16, successor: ProducerID? = nil, at now: Timestamp) -> Transaction {
        var next = self
        next.state = commits ? .prepareCommit : .prepareAbort
        next.version = version
        next.updated = now
        if started < 0 || state != .ongoing { next.started = now }
        guard version >= 2 else { return next }
        next.previousEpoch = epoch
        if epoch < .max { next.epoch = epoch + 1 }
        next.nextProducerID = successor ?? -1
        return next
    }

    /// All partitions have their markers.
    func completed(at now: Timestamp) -> Transaction {
        var next = self
        next.state = state == .prepareCommit ? .completeCommit : .completeAbort
        next.partitions = []
        next.updated = now
        next.previousProducerID = producerID
        next.nextProducerID = -1
        if nextProducerID >= 0 { (next.producerID, next.epoch) = (nextProducerID, 0) }
        return next
    }

    /// The markers that the partitions are to get. Without an owner, as after a load, those of about one width share their turns.
    func markers(for id: String) -> TransactionMarkers {
        TransactionMarkers(
            transactionalID: id, producerID: producerID, epoch: epoch, commits: state == .prepareCommit,
            partitions: partitions, version: version,
            owner: owner.isEmpty ? "\(partitions.count.leadingZeroBitCount / 3)" : owner)
    }
}

/// What ends a transaction in its partitions.
package struct TransactionMarkers: Hashable, Sendable {
    package var transactionalID: String
    package var producerID: ProducerID
    package var epoch: ProducerEpoch
    package var commits: Bool
    package var partitions: Set<TopicPartition>
    package var version: Int16
    /// Whose transaction it is; a class of widths if the coordinator has only loaded it.
    package var owner: String
}

// MARK: In the log

extension Transaction {
    /// Kafka 4.3 has no field for `previousEpoch`, and passes over tags that it does not know.
    private static let previousEpochTag: UInt32 = 1000

    /// Nil if the record says what cannot be.
    init?(_ value: TransactionLogValue) {
        guard let state = State(rawValue: value.transactionStatus) else { return nil }
        self.init(
            state: state, producerID: value.producerID, epoch: value.producerEpoch,
            previousProducerID: value.previousProducerID, nextProducerID: value.nextProducerID,
            timeout: value.transactionTimeoutMs, started: Timestamp(value.transactionStartTimestampMs),
            updated: Timestamp(value.transactionLastUpdateTimestampMs), version: value.clientTransactionVersion)
        for field in value.unknownTaggedFields where field.tag == Self.previousEpochTag {
            previousEpoch = field.bytes.getInteger(at: field.bytes.readerIndex, as: Int16.self) ?? -1
        }
        for topic in value.transactionPartitions ?? [] {
            for partition in topic.partitionIDs { partitions.insert(.init(topic: topic.topic, partition: partition)) }
        }
    }

    func record(for id: String) -> TransactionCoordinatorRecord {
        var value = TransactionLogValue(
            producerID: producerID, previousProducerID: previousProducerID, nextProducerID: nextProducerID,
            producerEpoch: epoch, transactionTimeoutMs: timeout, transactionStatus: state.rawValue,
            transactionLastUpdateTimestampMs: updated.milliseconds, transactionStartTimestampMs: started.milliseconds,
            clientTransactionVersion: version)
        if previousEpoch >= 0 {
            value.unknownTaggedFields = [.init(tag: Self.previousEpochTag, bytes: ByteBuffer(integer: previousEpoch))]
        }
        // Kafka has none where there is no transaction.
        value.transactionPartitions =
            state == .empty ? nil : partitions.byTopic.map { .init(topic: $0, partitionIDs: $1) }
        return .transactionLog(TransactionLogKey(transactionalID: id), value)
    }
}
