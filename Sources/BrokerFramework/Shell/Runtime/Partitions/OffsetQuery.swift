package import BrokerModel

/// What a ListOffsets request looks for in a partition.
package enum OffsetQuery: Hashable, Sendable {
    /// The end, as far as the asker may read.
    case latest
    /// The end of the log, committed or not: the latest for a follower.
    case logEnd
    /// The log start offset, which is also the first on this broker's own disk (KIP-405).
    case earliest
    /// The record with the largest timestamp (KIP-734).
    case maxTimestamp
    /// The last offset in tiered storage (KIP-1005), or the first that waits for it (KIP-1023): there is none.
    case tiered
    /// The first record with this timestamp or a later one.
    case timestamp(Timestamp)

    /// Kafka's special timestamps are negative.
    package init(_ timestamp: Timestamp, isOfFollower: Bool = false) {
        switch timestamp {
        case -1: self = isOfFollower ? .logEnd : .latest
        case -2, -4: self = .earliest
        case -3: self = .maxTimestamp
        case -5, -6: self = .tiered
        default: self = .timestamp(timestamp)
        }
    }

    /// Whether the answer depends on what is committed.
    var needsCommitted: Bool {
        switch self {
        case .latest, .maxTimestamp, .timestamp: true
        case .logEnd, .earliest, .tiered: false
        }
    }

    /// The first version of ListOffsets that knows a timestamp.
    static func firstVersion(for timestamp: Int64) -> Int16 {
        switch timestamp {
        case -3: 7
        case -4: 8
        case -5: 9
        case -6: 11
        default: timestamp < -2 ? .max : 1
        }
    }
}
