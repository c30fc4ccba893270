import BrokerModel
import BrokerWorld

/// What the broker itself appends to a partition: the end of a transaction, or what a router has brought.
struct OwnAppend: PartitionWork {
    var use: RecordUse
    /// Answers the offset after it, and whether all replicas in sync have it.
    var append: @Sendable (Partition) throws(PartitionError) -> (end: Offset, isAcknowledged: Bool)

    func carryOut(on partition: Partition, room: inout Int) throws(PartitionError) -> (Partition, end: Offset) {
        if room == 0, partition.mayBeHeld { throw .lackOfRoom }
        return (partition, try append(partition).end)
    }

    /// - Parameters:
    ///   - find: a partition that this broker leads.
    ///   - milliseconds: how long other replicas may take.
    ///   - then: called once, when all replicas in sync have it, or with the error that keeps it from that; on any thread.
    func run(
        at find: () throws(PartitionError) -> PartitionPlace, within milliseconds: Int64, _ timers: Timers,
        then: @escaping @Sendable (PartitionError?) -> Void
    ) {
        var round = PartitionRound(OneAnswer<Self>(), room: 0)
        round.ask(for: ()) { () throws(PartitionError) in (self, try find()) }
        round.finish(timers) { answer in
            switch answer.result {
            case .success(let (partition, end)):
                partition.whenAcknowledged(below: end, by: .all, within: milliseconds, then: then)
            case .failure(let error): then(error)
            }
        }
    }
}
