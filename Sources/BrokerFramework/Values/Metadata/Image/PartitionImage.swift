public import BrokerModel
public import BrokerPrimitives
package import BrokerWire

/// What the cluster's metadata says of one partition.
public struct PartitionImage: Hashable, Sendable {
    public var replicas: [NodeID]
    /// The in-sync replicas.
    public var isr: [NodeID]
    public var removingReplicas: [NodeID] = []
    public var addingReplicas: [NodeID] = []
    /// −1 for none.
    public var leader: NodeID
    /// 1 while the leader recovers from an unclean election.
    public var leaderRecoveryState: Int8 = 0
    public var leaderEpoch: LeaderEpoch = 0
    public var partitionEpoch: Int32 = 0
    /// The log directory of each replica, in the order of `replicas`; empty if none was told.
    public var directories: [KafkaUUID]
    public var eligibleLeaderReplicas: [NodeID] = []
    public var lastKnownEligibleLeaderReplicas: [NodeID] = []
    /// Replicas that may have lost records and were not in sync since.
    package var fallenReplicas: [FallenReplica] = []

    /// A new partition, led by its first replica, with all replicas in sync.
    public init(replicas: [NodeID], leader: NodeID, directories: [KafkaUUID]) {
        self.replicas = replicas
        isr = replicas
        self.leader = leader
        self.directories = directories
    }

    init(_ record: PartitionRecord) {
        replicas = record.replicas
        // Nearly always the same list; one copy in memory then.
        isr = record.isr == record.replicas ? replicas : record.isr
        removingReplicas = record.removingReplicas
        addingReplicas = record.addingReplicas
        leader = record.leader
        leaderRecoveryState = record.leaderRecoveryState
        leaderEpoch = record.leaderEpoch
        partitionEpoch = record.partitionEpoch
        directories = record.directories
        eligibleLeaderReplicas = record.eligibleLeaderReplicas ?? []
        lastKnownEligibleLeaderReplicas = record.lastKnownElr ?? []
        fallenReplicas = .init(rows: record.fallen ?? [])
    }

    /// What `change` makes of the partition. Any change raises the partition epoch; another leader raises the
    /// leader epoch.
    package mutating func apply(_ change: PartitionChangeRecord) {
        if let isr = change.isr { self.isr = isr }
        if change.leader != Self.noLeaderChange {
            leader = change.leader
            leaderEpoch += 1
        }
        if let replicas = change.replicas { self.replicas = replicas }
        if let removing = change.removingReplicas { removingReplicas = removing }
        if let adding = change.addingReplicas { addingReplicas = adding }
        if change.leaderRecoveryState != -1 { leaderRecoveryState = change.leaderRecoveryState }
        if let directories = change.directories { self.directories = directories }
        if let eligible = change.eligibleLeaderReplicas { eligibleLeaderReplicas = eligible }
        if let last = change.lastKnownElr { lastKnownEligibleLeaderReplicas = last }
        // A controller that does not know of the mark, such as Kafka's, may let records be committed without taking it away.
        if change.isr != nil { editFallen { $0.wasEligible = false } }
        if let fallen = change.fallen { fallenReplicas = .init(rows: fallen) }
        partitionEpoch &+= 1
    }

    /// How many replicas must be in sync for a record to count, where `min.insync.replicas` is `configured`: as many as there can
    /// be without those that are still being added.
    package func requiredInSyncCount(_ configured: Int) -> Int {
        min(configured, replicas.count - addingReplicas.count)
    }

    package var isLeaderRecovering: Bool { leaderRecoveryState == 1 }

    /// Whether a broker's replica is being added, or has come back without records that count, and was not in sync since.
    ///
    /// One that is being added and has told of such may have been in sync until a crash, and be the only copy beside the leader's.
    package func hasNewCopy(on broker: NodeID) -> Bool {
        (fallen(broker)?.isEmptied ?? addingReplicas.contains(broker)) && !countedOn.contains(broker)
    }

    package mutating func editFallen(_ edit: (inout FallenReplica) -> Void) {
        for index in fallenReplicas.indices { edit(&fallenReplicas[index]) }
    }

    package func fallen(_ broker: NodeID) -> FallenReplica? { fallenReplicas.first { $0.id == broker } }

    /// The replicas that a clean election may come to.
    package var countedOn: [NodeID] { isr + eligibleLeaderReplicas + lastKnownEligibleLeaderReplicas }

    var hasEligibleLeaders: Bool { !eligibleLeaderReplicas.isEmpty || !lastKnownEligibleLeaderReplicas.isEmpty }

    mutating func clearEligibleLeaders() {
        eligibleLeaderReplicas = []
        lastKnownEligibleLeaderReplicas = []
        partitionEpoch &+= 1
    }

    /// The leader field's value in a change that leaves the leader as it is.
    static let noLeaderChange: NodeID = -2

    package func record(topicID: TopicID, partition: PartitionIndex) -> PartitionRecord {
        var record = PartitionRecord(
            partitionID: partition, topicID: topicID, replicas: replicas, isr: isr, removingReplicas: removingReplicas,
            addingReplicas: addingReplicas, leader: leader, leaderRecoveryState: leaderRecoveryState,
            leaderEpoch: leaderEpoch, partitionEpoch: partitionEpoch, directories: directories,
            eligibleLeaderReplicas: eligibleLeaderReplicas.isEmpty ? nil : eligibleLeaderReplicas,
            lastKnownElr: lastKnownEligibleLeaderReplicas.isEmpty ? nil : lastKnownEligibleLeaderReplicas)
        record.fallen = fallenReplicas.isEmpty ? nil : fallenReplicas.rows()
        return record
    }
}
