package import BrokerCoordinators
package import BrokerModel
internal import BrokerNetwork
package import BrokerPrimitives
internal import BrokerWorld
internal import Synchronization

/// Writes the ends of transactions into partitions of this broker. Safe on any thread.
package struct TransactionEnds: Sendable {
    let partitions: ReplicaManager
    let groups: GroupCoordinator

    /// - Parameter then: called once, when all replicas in sync have the marker, or with the error that keeps it from that; on
    ///   any thread.
    package func write(_ end: TransactionEnd, to topic: TopicPartition, then: @escaping @Sendable (ErrorCode) -> Void) {
        guard topic.topic != groups.topic else {
            // The groups' coordinator must hear of it in its place in the log.
            return groups.submit(partition: topic.partition) { shard, call, now in
                shard.end(end, call, at: now)
            } answer: { reply in
                if case .ended(let code) = reply { then(code) }
            } refusal: {
                then($0.code)
            }
        }
        OwnAppend(use: .appending) { partition throws(PartitionError) in try partition.append(end) }.run(
            at: { () throws(PartitionError) in try partitions.place(of: topic.topic, topic.partition) },
            within: Self.patience, partitions.timers
        ) { then($0?.code ?? .none) }
    }

    /// The same for another broker, which is told soon if too few replicas are in sync by now: a request that waits takes one of the
    /// few connections between the two. What it asks again is refused at once until there are enough.
    func write(
        _ end: TransactionEnd, to topic: TopicPartition, for peer: Peer, then: @escaping @Sendable (ErrorCode) -> Void
    ) {
        // Who has left has sent it again. If the producer keeps its epoch, this one would end its next transaction.
        guard !peer.hasLeft.load(ordering: .relaxed) else { return then(.requestTimedOut) }
        let first = Once()
        let watch = partitions.timers.every(milliseconds: 1_000) { [partitions] in
            guard case .here(let partition)? = try? partitions.place(of: topic.topic, topic.partition),
                !partition.hasEnoughInSync, first.claim()
            else { return }
            then(.notEnoughReplicasAfterAppend)
        }
        write(end, to: topic) { code in
            watch.cancel()
            // At these Kafka's coordinator gives the transaction up, which then never ends.
            let ofGroups: [ErrorCode] = [.coordinatorLoadInProgress, .coordinatorNotAvailable, .notCoordinator]
            if first.claim() { then(ofGroups.contains(code) ? .notLeaderOrFollower : code) }
        }
    }

    /// How long other replicas may take, in milliseconds; whoever wants the marker written asks again.
    private static let patience: Int64 = 30_000
}
