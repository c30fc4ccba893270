package import BrokerModel

/// Who appends; decides what is checked.
package enum AppendOrigin: Hashable, Sendable {
    /// A producer; with the guard from `startVerification` if it begins a transaction.
    case client(VerificationGuard?)
    /// A coordinator of this broker: records of its own.
    case coordinator
    /// The same for records that a client has written in a transaction, with the guard from `startVerification` if they begin it.
    case transaction(VerificationGuard?)
    /// A transaction's coordinator, for the marker that ends it. Where each transaction has an epoch of its own, the marker's is
    /// above it, and one that is not is late.
    case marker(raisesEpoch: Bool)
    /// The broker, for what a client has sent to another partition of the topic: its batches are numbered in ascending
    /// order, and one that is not above the last was appended before.
    case router
    /// The leader of the metadata log.
    case raftLeader
    /// Another replica's records.
    case replica

    package static let client = AppendOrigin.client(nil)

    var limitsSize: Bool {
        switch self {
        case .coordinator, .transaction: true
        // A client's batch was judged before interceptors added to it. A transaction whose marker is refused never ends.
        case .client, .marker, .router, .raftLeader, .replica: false
        }
    }

    /// What a client's write has with it, which may be nothing; nil for everybody else's.
    var verification: VerificationGuard?? {
        switch self {
        case .client(let verification), .transaction(let verification): .some(verification)
        case .coordinator, .marker, .router, .raftLeader, .replica: nil
        }
    }

    var strictness: ProducerAppend.Strictness {
        switch self {
        case .client: .sequence
        case .coordinator, .transaction: .epoch
        case .marker(let raisesEpoch): raisesEpoch ? .nextEpoch : .epoch
        case .router, .raftLeader, .replica: .none
        }
    }
}

/// What became of an append.
package struct AppendResult: Hashable, Sendable {
    /// Of the first record.
    package var baseOffset: Offset
    package var lastOffset: Offset
    /// The time the batches were stamped with; −1 if they keep their producer's. For a duplicate, the timestamp of
    /// the batch as it was appended first.
    package var logAppendTime: Timestamp
    package var logStartOffset: Offset
    /// The batch was there already; nothing was appended, and the offsets are those of the first time.
    package var isDuplicate: Bool
    /// `flush.messages` wants the records on the disk before they are acknowledged.
    package var mustFlush: Bool
}
