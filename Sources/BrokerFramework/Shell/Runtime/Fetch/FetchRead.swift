import BrokerCommitLog
package import BrokerModel
package import BrokerPluginAPI
package import NIOCore

/// What a fetch wants of one partition.
package struct FetchRead: Sendable {
    package var offset: Offset
    /// −1 not to be checked.
    package var currentLeaderEpoch: LeaderEpoch = -1
    /// The epoch of the last record the fetcher has; −1 not to be checked.
    package var lastFetchedEpoch: LeaderEpoch = -1
    package var maxBytes: Int
    /// Whether a batch larger than `maxBytes` is returned all the same: so it is until a partition has records.
    package var minOneBatch = true
    /// Whether the answer has much in memory already.
    var sparesMemory = false
    package var isolation: Isolation
    /// The follower that asks; nil for a consumer.
    package var follower: Follower?
    /// Finds a better replica for a consumer; nil to read from this one.
    var nearest: NearestReplica?

    /// A replica that reads what its leader has.
    package struct Follower: Sendable {
        package var id: NodeID
        /// Whether its broker is alive and not about to stop.
        package var isEligible: Bool
        /// Whether another process has registered with its id since: what it has says nothing of that one's log (KIP-903).
        var isSuperseded = false
        /// Who is told when it has caught up, whatever becomes of the answer.
        let inSync: InSyncReplicas
        /// Where its copy begins.
        var logStart: Offset = -1
        /// How many bytes it gets though the answer is full, if that is all it lacks and producers wait for them.
        var spareBytes = 0
    }
}

extension FetchRead: PartitionWork {
    package var use: RecordUse { follower == nil ? .asTheyAre : .replicating }

    package func carryOut(on partition: Partition, room: inout Int) throws(PartitionError) -> FetchedPartition {
        try partition.read(self, maySearch: room > 0)
    }
}

/// How far a consumer may read.
package enum Isolation: Int8, Sendable {
    /// Up to the high watermark.
    case readUncommitted = 0
    /// Up to the last stable offset: nothing of a transaction that is still open.
    case readCommitted = 1
}

/// What one partition has for a fetch.
package struct FetchedPartition: Sendable {
    /// The records, whole batches, where they are.
    package enum Records: Sendable {
        case bytes(ByteBuffer)
        case region(StorageRegion)

        package static var none: Records { .bytes(ByteBuffer()) }

        package var byteCount: Int {
            switch self {
            case .bytes(let bytes): bytes.readableBytes
            case .region(let region): region.count
            }
        }
    }

    package typealias EpochEnd = (epoch: LeaderEpoch, endOffset: Offset)

    package var partition: Partition
    package var records: Records = .none
    package var highWatermark: Offset
    package var lastStableOffset: Offset
    package var logStartOffset: Offset
    /// Set if the fetcher's log is not a part of this one: where it must cut its own.
    package var diverging: EpochEnd?
    /// Where the consumer should read instead.
    var preferredReplica: NodeID?
    /// Whether more can be read in a later segment: to wait adds nothing to these records.
    var hasMoreBehind = false
    /// Whether it has taken all the time of a fetch, and has no records yet. The client is answered, and its next fetch goes on.
    var isInterrupted = false
    /// Whether they are for a follower that keeps up, and so were just written: no disk is waited for.
    var isRecent = false
    /// Only for `readCommitted`.
    var aborted: [AbortedTransaction]?
    /// What the reader saw of what it waits for: the log's end for a follower, the high watermark for a consumer.
    var awaitedEnd: Offset
}
