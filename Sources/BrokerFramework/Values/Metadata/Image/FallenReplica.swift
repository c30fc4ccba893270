package import BrokerModel
package import BrokerWire

/// A replica that may lack committed records, and has told how far it is.
package struct FallenReplica: Hashable, Sendable {
    package var id: NodeID
    /// See `RecoveredLog.ends`.
    package var ends: [LogEnd]
    /// Whether it had a leader since it told, and may have copied or cut records.
    package var isOutdated = false
    /// Whether it had, until its crash, all that is committed now. It may lack the last of those, but has no others in their place.
    package var wasEligible: Bool

    package init(_ id: NodeID, ends: [LogEnd], wasEligible: Bool = false) {
        (self.id, self.ends, self.wasEligible) = (id, ends, wasEligible)
    }

    /// Whether it came back without records that count; nil if it could not tell.
    package var isEmptied: Bool? {
        ends[0] == .unknown ? nil : ends.contains(LogEnd(epoch: -1, offset: ends[0].offset))
    }

    /// Whether this log is the other one, or has all of that and more. What lies before all that it tells is committed.
    package func continues(_ other: FallenReplica) -> Bool {
        guard ends[0].offset > other.ends[0].offset else { return ends[0] == other.ends[0] }
        guard let last = other.ends.last(where: { $0.offset == other.ends[0].offset }), last.epoch >= 0 else {
            return true
        }
        let own = ends.first { (0...last.epoch).contains($0.epoch) }
        return own.map { $0 >= last } ?? ends.allSatisfy { $0.offset >= last.offset }
    }
}

/// One end of a fallen replica in a record of the metadata. An unknown one before the others makes those outdated.
package protocol FallenRow {
    var brokerID: NodeID { get }
    var leaderEpoch: LeaderEpoch { get }
    var endOffset: Offset { get }
    var wasEligible: Bool { get }
    init(
        brokerID: NodeID, leaderEpoch: LeaderEpoch, endOffset: Offset, wasEligible: Bool,
        unknownTaggedFields: [UnknownTaggedField])
}

extension PartitionRecord.Fallen: FallenRow {}
extension PartitionChangeRecord.Fallen: FallenRow {}

extension [FallenReplica] {
    init(rows: [some FallenRow]) {
        self = []
        for row in rows {
            let end = LogEnd(epoch: row.leaderEpoch, offset: row.endOffset)
            switch firstIndex(where: { $0.id == row.brokerID }) {
            case nil: append(FallenReplica(row.brokerID, ends: [end], wasEligible: row.wasEligible))
            case let index? where self[index].ends == [.unknown]:
                (self[index].ends, self[index].isOutdated) = ([end], true)
            case let index?: self[index].ends.append(end)
            }
        }
    }

    package func rows<Row: FallenRow>() -> [Row] {
        flatMap { replica in
            ((replica.isOutdated ? [LogEnd.unknown] : []) + replica.ends).map {
                Row(
                    brokerID: replica.id, leaderEpoch: $0.epoch, endOffset: $0.offset, wasEligible: replica.wasEligible,
                    unknownTaggedFields: [])
            }
        }
    }
}
