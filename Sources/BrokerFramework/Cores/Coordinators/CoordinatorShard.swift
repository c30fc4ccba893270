package import BrokerModel
package import BrokerPrimitives
package import BrokerWire

/// What a coordinator knows about the keys of one partition of its log: a pure value.
///
/// The driver feeds it: first `replay` for every record of the log, then `loaded`, from then on requests (the methods of
/// the type itself), `passed` when `nextDeadline` has come, and `written` for each write it asked for. After each of
/// these the driver takes the effects and carries them out in order.
///
/// What must outlive the broker is written before it counts: a shard asks for a write, goes on waiting, and answers when
/// it hears that the write is committed.
package protocol CoordinatorShard: Sendable {
    associatedtype Record: WireCoordinatorRecord
    associatedtype Reply: Sendable
    /// What it has done elsewhere; `Never` if it has nothing.
    associatedtype Errand: Sendable = Never

    /// Takes over a committed record of the log, while it is loaded.
    mutating func replay(_ record: Record)
    /// The same for a record that counts only when the transaction of its producer is committed.
    mutating func replay(_ record: Record, ofTransactionBy producer: ProducerID)
    /// A transaction's end stands in the log.
    mutating func replayEnd(ofTransactionBy producer: ProducerID, commits: Bool)
    /// The log has been replayed to its end; requests follow.
    mutating func loaded(at now: CoordinatorTime)
    /// The deadline has come. `isAwaited` tells whether a request about a key that had come by some time still waits for its turn.
    mutating func passed(to now: CoordinatorTime, isAwaited: (String, Int64) -> Bool)
    /// A write is committed, or has failed: nothing of it counts then.
    mutating func written(_ token: WriteToken, _ failure: ErrorCode?, at now: CoordinatorTime)
    /// It is the turn that was asked for. The step, with its writes, counts as that owner's.
    mutating func resume(for owner: String, at now: CoordinatorTime)
    /// Another broker takes over: every parked call is answered with `code`.
    mutating func resigned(with code: ErrorCode)
    /// Topics were deleted. The names in `renewed` are those of others by now.
    mutating func removed(topics: [String], renewed: Set<String>, at now: CoordinatorTime)

    /// Throws if it keeps or writes something under other bytes that are the same text to Swift, as `é` is in two spellings.
    /// To clients they are two keys, and must not share anything.
    func checkSpelling(of key: String) throws(KafkaError)

    /// What it keeps in memory. The driver tells it whose request comes.
    var memory: MemoryShare { get set }
    /// On the monotonic clock, in milliseconds; nil if nothing is waited for.
    var nextDeadline: Int64? { get }
    /// What is to be done now, in order. Taken effects are forgotten.
    mutating func takeEffects() -> [CoordinatorEffect<Self>]
    /// The versions in which the values of the shard's records are written.
    static func valueVersion(of record: Record) -> Int16
    /// By how many bytes a record that must follow this one may be larger: this one is refused unless that would fit, too.
    static func growth(after record: Record) -> Int
}

extension CoordinatorShard {
    /// The owner of what all shards have to do at once, and nobody waits for: it takes turns like a client.
    package static var upkeep: String { " upkeep" }
    package static func growth(after record: Record) -> Int { 0 }
    package mutating func resume(for owner: String, at now: CoordinatorTime) {}

    /// Clients have no transactions in a log that only its coordinator writes.
    package mutating func replay(_ record: Record, ofTransactionBy producer: ProducerID) {}
    package mutating func replayEnd(ofTransactionBy producer: ProducerID, commits: Bool) {}
}

extension Collection<String> {
    func hasOtherSpelling(of key: String) -> Bool {
        firstIndex(of: key).map { !self[$0].utf8.elementsEqual(key.utf8) } ?? false
    }
}

/// The time of a step, on both clocks.
package struct CoordinatorTime: Hashable, Sendable {
    /// Deadlines are on this one.
    package var monotonic: Int64
    /// What is written down is on this one.
    package var wall: Timestamp

    package init(monotonic: Int64, wall: Timestamp) {
        self.monotonic = monotonic
        self.wall = wall
    }
}

/// Names a request that waits for its reply.
package struct CallToken: Hashable, Sendable {
    package let value: UInt64
    package init(_ value: UInt64) { self.value = value }
}

/// Names a write that is under way.
package struct WriteToken: Hashable, Sendable {
    package let value: UInt64
    package init(_ value: UInt64) { self.value = value }
}

/// What a shard asks for.
package enum CoordinatorEffect<Shard: CoordinatorShard>: Sendable {
    /// Append the records to the shard's partition, in a client's transaction if there is one, and say so with `written`.
    case write([Shard.Record], TransactionalWriter?, WriteToken)
    /// Append the end of a client's transaction likewise.
    case end(TransactionEnd, WriteToken)
    /// Answer a call.
    case reply(CallToken, Shard.Reply)
    /// Call `resume` when it is this owner's turn again.
    case resume(String)
    /// Have something done elsewhere.
    case perform(Shard.Errand)
}

/// The producer in whose transaction something is written.
package struct TransactionalWriter: Hashable, Sendable {
    package var producerID: ProducerID
    package var epoch: ProducerEpoch
    /// Shows that the transaction's coordinator was asked; nil where that need not be.
    package var verification: UInt64?

    package init(producerID: ProducerID, epoch: ProducerEpoch, verification: UInt64? = nil) {
        self.producerID = producerID
        self.epoch = epoch
        self.verification = verification
    }
}

/// The end of a transaction in one partition.
package struct TransactionEnd: Hashable, Sendable {
    package var producerID: ProducerID
    package var epoch: ProducerEpoch
    package var commits: Bool
    /// The leader epoch of the partition in which the transaction is kept.
    package var coordinatorEpoch: Int32
    /// From 2 on the epoch is above that of what it ends.
    package var version: Int16

    package init(
        producerID: ProducerID, epoch: ProducerEpoch, commits: Bool, coordinatorEpoch: Int32, version: Int16
    ) {
        self.producerID = producerID
        self.epoch = epoch
        self.commits = commits
        self.coordinatorEpoch = coordinatorEpoch
        self.version = version
    }
}

/// Where the keys of a coordinator live.
package enum CoordinatorPartitioning {
    /// The partition of `key` among `count`: Java's hash of the string, as every Kafka broker computes it.
    package static func partition(of key: String, count: Int) -> PartitionIndex {
        var hash: Int32 = 0
        for unit in key.utf16 { hash = hash &* 31 &+ Int32(unit) }
        guard count > 0, hash != .min else { return 0 }
        return abs(hash) % Int32(clamping: count)
    }
}
