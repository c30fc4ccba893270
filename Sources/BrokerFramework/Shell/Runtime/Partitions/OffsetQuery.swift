package import BrokerModel

/// What a ListOffsets request looks for in a partition.
package enum OffsetQuery: Hashable, Sendable {
    /// The end, as far as the asker may read.
    case latest
    /// The end of the log, committed or not: the latest for a follower.
    case logEnd
    /// The log start offset.
    case earliest
    /// The record with the largest timestamp (KIP-734).
    case maxTimestamp
    /// The first offset on this broker's own disk (KIP-405); without tiered storage the log start offset.
    case earliestLocal
    /// The last offset that was moved to tiered storage (KIP-1005): there is none.
    case latestTiered
    /// The first offset that waits to be moved to tiered storage (KIP-1023): there is none.
    case earliestPendingUpload
    /// The first record with this timestamp or a later one.
    case timestamp(Timestamp)

    /// Kafka's special timestamps are negative.
    package init(_ timestamp: Timestamp, isOfFollower: Bool = false) {
        switch timestamp {
        case -1: self = isOfFollower ? .logEnd : .latest
        case -2: self = .earliest
        case -3: self = .maxTimestamp
        case -4: self = .earliestLocal
        case -5: self = .latestTiered
        case -6: self = .earliestPendingUpload
        default: self = .timestamp(timestamp)
        }
    }

    /// Whether the answer depends on what is committed.
    var needsCommitted: Bool {
        switch self {
        case .latest, .maxTimestamp, .timestamp: true
        case .logEnd, .earliest, .earliestLocal, .latestTiered, .earliestPendingUpload: false
        }
    }

    /// The first version of ListOffsets that knows the query.
    package var firstVersion: Int16 {
        switch self {
        case .latest, .logEnd, .earliest: 1
        case .timestamp(let time): time < 0 ? .max : 1
        case .maxTimestamp: 7
        case .earliestLocal: 8
        case .latestTiered: 9
        case .earliestPendingUpload: 11
        }
    }
}
