package import BrokerCommitLog
package import BrokerModel
package import BrokerNetwork
package import BrokerPluginAPI
package import NIOCore
internal import Synchronization

/// Who must have a record before its producer is told so.
package enum Acks: Int16, Sendable {
    /// All replicas in sync.
    case all = -1
    /// Nobody: the producer is told nothing.
    case none = 0
    case leader = 1
}

/// Who produces, for plug-ins that want to know: telling it costs something.
package protocol Sender: AnyObject, Sendable {
    var context: RequestContext { get }
    /// Nil in the broker's own process.
    var connection: Peer? { get }
    /// Counts more bytes against its quota than it has sent.
    func charge(produced byteCount: Int)
}

/// Somebody in the broker's own process.
package final class LocalSender: Sender {
    package let context: RequestContext
    package var connection: Peer? { nil }
    package func charge(produced byteCount: Int) {}

    package init(_ context: RequestContext) { self.context = context }
}

/// What a client sent for one partition.
package struct ProducedBatch: Sendable {
    package var bytes: ByteBuffer?
    /// Of the Produce request.
    package var version: Int16
    /// Whether each of the producer's transactions has an epoch of its own (KIP-890).
    var raisesEpoch: Bool { version >= 12 }
    /// Whether the request names a transactional id.
    package var isTransactional = false
    package var acks: Acks
    package var sender: any Sender
    /// Whether the topic's partitioner has chosen the partition.
    package var isPlaced: Bool
    /// Shows that the coordinator of its transaction was asked.
    package var verification: VerificationGuard?

    package init(
        _ bytes: ByteBuffer?, version: Int16, isTransactional: Bool = false, acks: Acks, sender: any Sender,
        isPlaced: Bool = false
    ) {
        self.bytes = bytes
        self.version = version
        self.isTransactional = isTransactional
        self.acks = acks
        self.sender = sender
        self.isPlaced = isPlaced
    }
}

extension ProducedBatch: PartitionWork {
    package var use: RecordUse { .appending }

    package func carryOut(on partition: Partition, room: inout Int) throws(PartitionError) -> AppendedBatch {
        guard let peer = sender.connection else { return try partition.append(self, room: &room) }
        return try peer.append(self, to: partition, room: &room)
    }
}

/// What became of a batch.
package struct AppendedBatch: Sendable {
    package var partition: Partition
    /// −1 for what the topic's partitioner places: its records are not together any more.
    package var baseOffset: Offset
    /// The offset after its last record; in the partition's intake, if the partitioner places them.
    package var end: Offset
    package var logAppendTime: Timestamp
    package var logStartOffset: Offset
    /// Whether it is as safe already as its producer wants it; otherwise that is to be waited for.
    package var isAcknowledged: Bool

    /// Calls `then` once the batch is as safe as `acks` says, as `Partition.whenAcknowledged` does.
    package func whenAcknowledged(
        by acks: Acks, within milliseconds: Int64, then: @escaping @Sendable (PartitionError?) -> Void
    ) {
        let acks = partition.needed(acks)
        if baseOffset < 0, let router = partition.state.withLock({ $0.router }) {
            return router.whenAcknowledged(below: end, by: acks, within: milliseconds, then: then)
        }
        partition.whenAcknowledged(below: end, by: acks, within: milliseconds, then: then)
    }
}
