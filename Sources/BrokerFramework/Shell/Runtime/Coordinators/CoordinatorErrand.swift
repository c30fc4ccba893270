package import BrokerCoordinators
package import BrokerModel

/// What a shard wants done elsewhere, and the way back to it. Safe on any thread.
package struct CoordinatorErrand<Shard: CoordinatorShard>: Sendable {
    package typealias News = @Sendable (inout Shard, CoordinatorTime) -> Void

    package let wanted: Shard.Errand
    /// The shard's partition, and its leader epoch.
    let partition: PartitionIndex
    package let epoch: LeaderEpoch
    private let tell: @Sendable (News?) -> LeaderEpoch?

    /// Nil if the shard is gone.
    ///
    /// - Parameter tell: lets the shard hear what has come of it; answers its epoch, if it is still there.
    init?(_ wanted: Shard.Errand, of partition: PartitionIndex, tell: @escaping @Sendable (News?) -> LeaderEpoch?) {
        guard let epoch = tell(nil) else { return nil }
        (self.wanted, self.partition, self.epoch, self.tell) = (wanted, partition, epoch, tell)
    }

    /// The same in the shard's epoch of now: another broker may have led in between, unnoticed, and partitions refuse what is older
    /// than its markers. Nil if one has taken over, and does the same.
    package var renewed: CoordinatorErrand? { CoordinatorErrand(wanted, of: partition, tell: tell) }

    package func report(_ news: @escaping News) { _ = tell(news) }
}
