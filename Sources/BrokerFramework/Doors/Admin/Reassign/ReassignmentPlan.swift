internal import BrokerModel
internal import BrokerPluginAPI

/// Which brokers partitions' replicas should be on, and what it costs to bring them there. A pure value.
struct ReassignmentPlan {
    struct Partition: Hashable {
        var partition: TopicPartition
        /// The preferred leader first.
        var replicas: [NodeID]
        var byteCount: Int64 = 0
    }

    struct Change: Hashable {
        var partition: TopicPartition
        var before: [NodeID]
        var after: [NodeID]
        var byteCount: Int64

        /// What must be copied to new replicas.
        var copiedByteCount: Int64 { byteCount * Int64(after.count { !before.contains($0) }) }
    }

    private(set) var changes: [Change] = []
    var copiedByteCount: Int64 { changes.reduce(0) { $0 + $1.copiedByteCount } }

    private let racks: [NodeID: String]
    private let meanByteCount: Int64
    private var load: [NodeID: Int64] = [:]
    private var ledCount: [NodeID: Int] = [:]

    /// - Parameters:
    ///   - brokers: those that may have replicas.
    ///   - replicationFactor: nil to leave each partition's.
    ///   - balances: whether replicas move also from brokers that may keep them, to even out their load.
    /// - Throws: if there are fewer brokers than replicas.
    init(
        _ partitions: [Partition], on brokers: [PlacementBroker], replicationFactor: Int? = nil, balances: Bool
    ) throws(CommandFailure) {
        racks = Dictionary(brokers.map { ($0.id, $0.rack ?? "broker \($0.id)") }) { first, _ in first }
        meanByteCount = partitions.reduce(0) { $0 + $1.byteCount } / Int64(max(partitions.count, 1))
        let largestFirst = partitions.sorted { ($1.byteCount, $0.partition) < ($0.byteCount, $1.partition) }
        var next: [[NodeID]] = []
        for partition in largestFirst {
            let factor = replicationFactor ?? partition.replicas.count
            guard factor <= brokers.count else {
                throw CommandFailure(
                    "\(partition.partition) would have \(factor) replicas on \(HumanUnits.count(brokers.count, "broker")).",
                    advice: "Start more brokers, or have fewer replicas: broker reassign plan --replication-factor "
                        + "\(brokers.count)" + racks.keys.sorted().map { " --broker \($0)" }.joined())
            }
            next.append(Array(partition.replicas.filter { racks[$0] != nil }.prefix(factor)))
            for replica in next[next.count - 1] { load[replica, default: 0] += weight(partition) }
        }
        for (index, partition) in largestFirst.enumerated() {
            let factor = replicationFactor ?? partition.replicas.count
            while next[index].count < factor, let best = best(beside: next[index]) {
                next[index].append(best)
                load[best, default: 0] += weight(partition)
            }
            if balances { relieve(&next[index], of: partition) }
        }
        for (index, partition) in largestFirst.enumerated() {
            if balances { chooseLeader(&next[index]) }
            guard next[index] != partition.replicas else { continue }
            changes.append(
                Change(
                    partition: partition.partition, before: partition.replicas, after: next[index],
                    byteCount: partition.byteCount))
        }
        changes.sort { $0.partition < $1.partition }
    }

    /// Their number counts as much as their bytes: else a few bytes' difference between brokers would move all empty partitions.
    private func weight(_ partition: Partition) -> Int64 { partition.byteCount + meanByteCount + 1 }

    /// The broker with least to do, of a rack that has no replica yet if there is one.
    private func best(beside replicas: [NodeID]) -> NodeID? {
        let taken = Set(replicas.compactMap { racks[$0] })
        func rank(_ broker: NodeID) -> (Int, Int64, NodeID) {
            (taken.contains(racks[broker] ?? "") ? 1 : 0, load[broker, default: 0], broker)
        }
        return racks.keys.filter { !replicas.contains($0) }.min { rank($0) < rank($1) }
    }

    /// Moves replicas from brokers that would still have more to do than those that take them, and to racks that have none.
    private mutating func relieve(_ replicas: inout [NodeID], of partition: Partition) {
        let weight = self.weight(partition)
        for index in replicas.indices.reversed() {
            let (busy, others) = (replicas[index], replicas.filter { $0 != replicas[index] })
            let rackCount = { [racks] (replicas: [NodeID]) in Set(replicas.compactMap { racks[$0] }).count }
            guard let idle = best(beside: others) else { continue }
            let gained = rackCount(others + [idle]) - rackCount(replicas)
            guard gained > 0 || gained == 0 && load[busy, default: 0] - load[idle, default: 0] > weight else {
                continue
            }
            load[busy, default: 0] -= weight
            load[idle, default: 0] += weight
            replicas[index] = idle
        }
    }

    /// Which of the replicas leads costs no copying.
    private mutating func chooseLeader(_ replicas: inout [NodeID]) {
        // Of equals the first, so that a leader stays unless another leads fewer.
        guard let chosen = replicas.min(by: { ledCount[$0, default: 0] < ledCount[$1, default: 0] }) else { return }
        replicas.removeAll { $0 == chosen }
        replicas.insert(chosen, at: 0)
        ledCount[chosen, default: 0] += 1
    }
}
