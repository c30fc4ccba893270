package import BrokerCommitLog
package import BrokerModel
package import BrokerPrimitives

/// Why a partition refused: Kafka's code, a sentence, and what else a client or a caller needs to know of it.
package struct PartitionError: Error, Sendable {
    package var code: ErrorCode
    package var message: String?
    /// −1 if the log was not looked at.
    package var logStartOffset: Offset = -1
    /// Whether the batch was not judged, since it is more work than there was room for.
    package var lacksRoom = false
    /// Whether the partition was not reached: it may be, later.
    package var isStuck = false
    /// Boxed, so that what goes well, and most of what does not, carries no more than a pointer along.
    private var detail: Detail?

    private indirect enum Detail {
        case records([RecordProblem])
        case leader(Leader)
        case verification(UnverifiedBatch)
    }

    /// What is wrong with which records of a batch.
    package var records: [RecordProblem] { if case .records(let records) = detail { records } else { [] } }

    /// Set where the client should look elsewhere.
    package var leader: Leader? { if case .leader(let leader) = detail { leader } else { nil } }

    /// Set if the batch begins a transaction here, and its coordinator has not been asked.
    package var unverified: UnverifiedBatch? { if case .verification(let batch) = detail { batch } else { nil } }

    /// Who leads a partition, −1 for nobody.
    package struct Leader: Hashable, Sendable {
        package var id: NodeID
        package var epoch: LeaderEpoch
    }

    /// A batch that is to be handed in again once its transaction's coordinator has been asked.
    package struct UnverifiedBatch: Hashable, Sendable {
        package var partition: TopicPartition
        package var producerID: ProducerID
        package var epoch: ProducerEpoch
        /// What is to be handed in with it.
        package var verification: VerificationGuard
    }

    /// What is wrong with one record of a batch.
    package struct RecordProblem: Hashable, Sendable {
        package var index: Int
        package var message: String
    }

    package init(
        _ code: ErrorCode, _ message: String? = nil, records: [RecordProblem] = [], lacksRoom: Bool = false,
        isStuck: Bool = false, leader: Leader? = nil
    ) {
        self.code = code
        self.message = message
        self.lacksRoom = lacksRoom
        self.isStuck = isStuck
        detail = records.isEmpty ? leader.map { .leader($0) } : .records(records)
    }

    /// Asks for a batch to be handed in again.
    init(unverified batch: UnverifiedBatch) {
        self.init(.invalidTxnState, "The partition is not part of the producer's transaction.")
        detail = .verification(batch)
    }

    init(_ error: LogError) { self.init(error.code, "\(error)") }
}
