package import BrokerModel
package import BrokerPluginAPI
package import BrokerPrimitives

/// Why a partition's log refused.
package enum LogError: Error, Hashable, Sendable {
    /// Nothing is stored at the offset, and nothing will be below the log's end.
    case offsetOutOfRange(Offset, logStart: Offset, logEnd: Offset)
    /// A client's batch is malformed; nothing was appended.
    case invalidBatch(RecordBatchError)
    case messageTooLarge(byteCount: Int, limit: Int)
    /// The batches together are larger than a segment.
    case recordListTooLarge(byteCount: Int, limit: Int)
    case outOfOrderSequence(ProducerID, expected: Int32, got: Int32)
    /// A batch with the numbers of one whose transaction is over. At its code clients abort, and go on in a new epoch.
    case sequenceOfEndedTransaction(ProducerID)
    case invalidProducerEpoch(ProducerID, current: ProducerEpoch, got: ProducerEpoch)
    /// A marker of a coordinator that has been replaced.
    case coordinatorFenced(ProducerID, current: Int32, got: Int32)
    /// A write that does not fit the producer's transaction.
    case invalidTransactionState(ProducerID)
    /// A write that would begin a transaction of which nobody has asked the coordinator.
    case unverifiedTransaction(ProducerID)
    /// A follower's batch does not continue the log.
    case unexpectedOffset(expected: Offset, got: Offset)
    /// There is no room, or no descriptor is left. Nothing has changed; the same call works when there is again.
    case noSpace(StorageError)
    /// Something else is in the way. Nothing has changed; the same call works when that is over.
    case notNow(reason: String)
    /// What is stored at `offset` is damaged or lost. Nothing was removed because of it.
    case corrupt(offset: Offset, reason: String)
    /// The file holds records in a format older than v2.
    case unsupportedFormat(Int8)
    /// The storage failed earlier; the log takes no calls until it is opened anew.
    case offline(StorageError)
    /// The log was closed or deleted.
    case closed

    package var code: ErrorCode {
        switch self {
        case .offsetOutOfRange: .offsetOutOfRange
        case .invalidBatch(.unsupportedMagic), .unsupportedFormat: .unsupportedForMessageFormat
        case .invalidBatch: .corruptMessage
        case .messageTooLarge: .messageTooLarge
        case .recordListTooLarge: .recordListTooLarge
        case .outOfOrderSequence: .outOfOrderSequenceNumber
        case .sequenceOfEndedTransaction: .unknownProducerId
        case .invalidProducerEpoch: .invalidProducerEpoch
        case .coordinatorFenced: .transactionCoordinatorFenced
        case .invalidTransactionState, .unverifiedTransaction: .invalidTxnState
        case .unexpectedOffset: .unknownServerError
        case .noSpace, .notNow, .corrupt, .offline: .kafkaStorageError
        case .closed: .notLeaderOrFollower
        }
    }
}

/// As clients and the log are told.
extension LogError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .offsetOutOfRange(let offset, let start, let end): "Offset \(offset) is not within \(start) to \(end)."
        case .invalidBatch(let error): "The batch is malformed: \(error)"
        case .messageTooLarge(let count, let limit): "The batch has \(count) bytes; max.message.bytes is \(limit)."
        case .recordListTooLarge(let count, let limit): "The batches have \(count) bytes; segment.bytes is \(limit)."
        case .outOfOrderSequence(let producer, let expected, let got):
            "Producer \(producer) has sent the sequence number \(got) where \(expected) is next."
        case .sequenceOfEndedTransaction(let producer):
            "Producer \(producer) has sent sequence numbers of a transaction that is over. Abort, and send again."
        case .invalidProducerEpoch(let producer, let current, let got):
            "Producer \(producer) is in epoch \(current), and has sent \(got)."
        case .coordinatorFenced(let producer, let current, let got):
            "The coordinator of producer \(producer) is in epoch \(current), and the marker is from \(got)."
        case .invalidTransactionState(let producer): "The batch does not fit the transaction of producer \(producer)."
        case .unverifiedTransaction(let producer): "The partition is not part of a transaction of producer \(producer)."
        case .unexpectedOffset(let expected, let got): "The batch has offset \(got) where \(expected) is next."
        case .noSpace(let error): "There is no room, or no descriptor: \(error)"
        case .notNow(let reason): "The log cannot do that now: \(reason)"
        case .corrupt(let offset, let reason): "The log is damaged at offset \(offset): \(reason)"
        case .unsupportedFormat(let magic): "The log has records of format \(magic); only 2 is served."
        case .offline(let error): "The log is offline: \(error)"
        case .closed: "The log is closed."
        }
    }
}
