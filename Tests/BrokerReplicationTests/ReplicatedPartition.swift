import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerReplication
import BrokerTestKit

/// A partition on three brokers and a controller, in memory, one step at a time: brokers die and come back, and hear late of
/// what the controller decides.
struct ReplicatedPartition {
    struct Record: Hashable {
        var epoch: LeaderEpoch
        var value: Int
    }

    struct Node {
        var replica: PartitionReplica
        var log: [Record] = []
        var flushed = 0
        var isUp = true
        /// What the controller has decided and this broker has not heard.
        var news: [PartitionImage] = []

        /// The largest epoch not above `epoch`, and where it ends.
        func end(of epoch: LeaderEpoch) -> (epoch: LeaderEpoch, end: Offset) {
            let end = log.lastIndex { $0.epoch <= epoch }.map { $0 + 1 } ?? 0
            return (end == 0 ? -1 : log[end - 1].epoch, Offset(end))
        }
    }

    static let maximumLag: Int64 = 100
    static let brokers: [NodeID] = [1, 2, 3]

    var nodes: [NodeID: Node] = [:]
    var partition: PartitionImage
    /// What was on all replicas in sync at some time: nobody may ever lose it.
    private(set) var committed: [Record] = []
    private(set) var now: Int64 = 0
    private var generator: SeededChance
    private var nextValue = 0
    private let flushes: Bool
    /// In some lives followers are often too late.
    private let longestPause: Int
    private var alterations: [(from: NodeID, isr: [NodeID], partitionEpoch: Int32)] = []

    init(seed: UInt64, minInSyncReplicas: Int = 1) {
        generator = SeededChance(seed: seed)
        flushes = seed % 2 == 0
        longestPause = seed % 5 < 2 ? 60 : 300
        partition = PartitionImage(replicas: Self.brokers, leader: 1, directories: [])
        for id in Self.brokers {
            nodes[id] = Node(
                replica: PartitionReplica(
                    id: id, partition: partition, logEnd: 0, highWatermark: 0, minInSyncReplicas: minInSyncReplicas,
                    maximumLag: Self.maximumLag))
            nodes[id]?.news = [partition]
        }
    }

    // MARK: What can happen

    /// Does something; answers what went wrong, if anything.
    mutating func step() -> String? {
        let id = Self.brokers[generator.number(0...2)]
        switch generator.number(0...20) {
        case 0...4: produce(to: id)
        case 5...11: fetch(as: id)
        case 12, 13: flush(id)
        case 14, 15: hear(id)
        case 16, 17: alter()
        case 18: pass(Int64(generator.number(1...longestPause)))
        case 19: kill(id)
        default: revive(id)
        }
        return check()
    }

    mutating func produce(to id: NodeID) {
        guard let node = nodes[id], node.isUp, node.replica.role == .leader else { return }
        nextValue += 1
        nodes[id]?.log.append(Record(epoch: node.replica.partition.leaderEpoch, value: nextValue))
        nodes[id]?.replica.appended(to: Offset(node.log.count + 1), mustFlush: flushes)
    }

    mutating func flush(_ id: NodeID) {
        guard let node = nodes[id], node.isUp else { return }
        nodes[id]?.flushed = node.log.count
        nodes[id]?.replica.flushed(to: Offset(node.log.count))
    }

    /// A follower asks its leader, and perhaps never gets the answer.
    mutating func fetch(as id: NodeID) {
        guard let node = nodes[id], node.isUp, node.replica.role == .follower else { return }
        let known = node.replica.partition
        guard let leader = nodes[known.leader], leader.isUp, leader.replica.role == .leader,
            leader.replica.partition.leaderEpoch == known.leaderEpoch
        else { return }
        // What must be flushed counts as fetched when it is.
        if flushes { flush(id) }
        let lastEpoch = node.log.last?.epoch ?? -1
        let end = leader.end(of: lastEpoch)
        if lastEpoch >= 0, end.epoch < lastEpoch || end.end < Offset(node.log.count) {
            if let offset = nodes[id]?.replica.divergence(leaders: end, own: node.end(of: end.epoch)) {
                nodes[id]?.replica.truncated(to: offset)
                nodes[id]?.log.removeSubrange(Int(offset)...)
                nodes[id]?.flushed = min(node.flushed, Int(offset))
            }
            return
        }
        let proposal = nodes[known.leader]?.replica.fetched(by: id, from: Offset(node.log.count), at: now)
        carryOut(proposal, of: known.leader)
        guard generator.number(0...9) > 0 else { return }
        let records = leader.log[node.log.count...].prefix(generator.number(0...3))
        nodes[id]?.log += records
        nodes[id]?.replica.appended(to: Offset(node.log.count + records.count), mustFlush: flushes)
        nodes[id]?.replica.learned(highWatermark: leader.replica.highWatermark)
    }

    private mutating func carryOut(_ proposal: PartitionReplica.Proposal?, of id: NodeID) {
        if let proposal { alterations.append((id, proposal.isr, proposal.partitionEpoch)) }
    }

    mutating func pass(_ milliseconds: Int64) {
        now += milliseconds
        for id in Self.brokers where nodes[id]?.isUp == true {
            carryOut(nodes[id]?.replica.passed(to: now), of: id)
        }
    }

    /// A broker dies; what it has written stays.
    mutating func kill(_ id: NodeID) {
        guard nodes[id]?.isUp == true else { return }
        nodes[id]?.isUp = false
        if partition.isr.count > 1 { partition.isr.removeAll { $0 == id } }
        partition.partitionEpoch += 1
        if partition.leader == id { elect() }
        publish()
    }

    mutating func revive(_ id: NodeID) {
        guard let node = nodes[id], !node.isUp else { return }
        // What a recovery has read is on the disk; the checkpoint of the high watermark may be old.
        nodes[id]?.flushed = node.log.count
        let highWatermark = min(node.replica.highWatermark, Offset(generator.number(0...max(1, node.log.count))))
        nodes[id]?.replica = PartitionReplica(
            id: id, partition: partition, logEnd: Offset(node.log.count), highWatermark: highWatermark,
            maximumLag: Self.maximumLag)
        nodes[id]?.isUp = true
        if partition.leader == -1 { elect() }
        partition.partitionEpoch += 1
        publish()
        nodes[id]?.news = [partition]
    }

    // MARK: The controller

    private mutating func elect() {
        partition.leader = partition.isr.first { nodes[$0]?.isUp == true } ?? -1
        partition.leaderEpoch += 1
    }

    private mutating func publish() { for id in Self.brokers { nodes[id]?.news.append(partition) } }

    mutating func hear(_ id: NodeID) {
        guard let node = nodes[id], node.isUp, let image = node.news.first else { return }
        nodes[id]?.news.removeFirst()
        nodes[id]?.replica.assigned(image, at: now)
    }

    /// The controller looks at what it was asked for first.
    mutating func alter() {
        guard !alterations.isEmpty else { return }
        let (sender, isr, epoch) = alterations.removeFirst()
        let isValid =
            sender == partition.leader && epoch == partition.partitionEpoch
            && isr.allSatisfy { nodes[$0]?.isUp == true }
        guard isValid else {
            if epoch == partition.partitionEpoch { nodes[sender]?.replica.alterationRefused(in: epoch) }
            return
        }
        partition.isr = isr
        partition.partitionEpoch += 1
        publish()
    }

    // MARK: What must hold

    private mutating func check() -> String? {
        for id in Self.brokers {
            guard let node = nodes[id] else { continue }
            let visible = node.log.prefix(Int(node.replica.highWatermark))
            guard visible.count == Int(node.replica.highWatermark) else { return "\(id) shows more than it has" }
            let common = min(visible.count, committed.count)
            guard visible.prefix(common).elementsEqual(committed.prefix(common)) else {
                return "broker \(id) shows other records than were committed"
            }
            if node.isUp, node.replica.role == .leader, visible.count > committed.count { committed = Array(visible) }
            if flushes, node.isUp, node.replica.role == .leader, visible.count > node.flushed {
                return "\(id) shows records that are not flushed"
            }
        }
        return nil
    }

    /// Everybody is back and hears everything: answers whether all have the same then, and all are in sync.
    mutating func heals() -> Bool {
        for id in Self.brokers { revive(id) }
        for _ in 0..<200 {
            for id in Self.brokers {
                while nodes[id]?.news.isEmpty == false { hear(id) }
                fetch(as: id)
                flush(id)
            }
            pass(1)
            while !alterations.isEmpty { alter() }
        }
        let logs = Set(nodes.values.map(\.log))
        return logs.count == 1 && Set(partition.isr) == Set(Self.brokers)
            && nodes.values.allSatisfy { $0.replica.highWatermark == Offset($0.log.count) }
            && (logs.first?.starts(with: committed) ?? false)
    }
}
