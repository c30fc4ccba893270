internal import BrokerCommitLog
internal import BrokerModel

/// Something to be done with a partition, as a value that goes to where the partition may be touched.
package protocol PartitionWork: Sendable {
    associatedtype Answer: Sendable

    /// What it does with the partition's records.
    var use: RecordUse { get }

    /// - Parameter room: how much work may be done here, counted in decompressed bytes; lessened by what was.
    /// - Throws: an error that `lacksRoom` if that was too little.
    func carryOut(on partition: Partition, room: inout Int) throws(PartitionError) -> Answer
}

/// What is done with a partition's records, by which it is decided on which threads.
package enum RecordUse: Sendable {
    /// They are appended, after all that their owner has handed in before.
    case appending
    /// They are taken or left as they are.
    case asTheyAre
    /// A follower takes them as they are. That goes first: its one fetch is for other topics, too, whose producers wait for it.
    case replicating
    /// They are looked into, for which they may have to be decompressed.
    case lookingInside
}

/// Finds an offset.
struct OffsetLookup: PartitionWork {
    var query: OffsetQuery
    var isolation: Isolation
    var currentLeaderEpoch: LeaderEpoch
    var owner: String

    var use: RecordUse {
        switch query {
        case .latest, .logEnd, .earliest, .tiered: .asTheyAre
        case .maxTimestamp, .timestamp: .lookingInside
        }
    }

    func carryOut(on partition: Partition, room: inout Int) throws(PartitionError) -> FoundOffset {
        if room == 0, use == .lookingInside { throw .lackOfRoom }
        return try partition.offset(self)
    }
}

/// Work that takes or leaves records as they are, in the lane where there is no room at all.
struct PlainWork<Answer: Sendable>: PartitionWork {
    var body: @Sendable (Partition) throws(PartitionError) -> Answer

    var use: RecordUse { .asTheyAre }

    func carryOut(on partition: Partition, room: inout Int) throws(PartitionError) -> Answer {
        if room > 0 { try body(partition) } else { throw .lackOfRoom }
    }
}
