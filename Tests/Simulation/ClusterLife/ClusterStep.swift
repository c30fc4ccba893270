import BrokerModel
import BrokerPrimitives
import BrokerTestKit

/// One thing that happens in the life of a cluster.
enum ClusterStep: Hashable, Sendable {
    static let partitionCount = 2
    static let workerCount = 2

    /// So many records to a partition, from the one who writes to it.
    case produce(PartitionIndex, count: Int)
    /// A node ends, if it runs.
    case end(NodeID, LifeStep.Ending)
    /// All nodes lose power at once, and only one of them has everything on its disk that was written.
    case blackOut(sparing: NodeID)
    /// A node's disk is exchanged for an empty one. All others have what was on it.
    case wipe(NodeID)
    case start(NodeID)
    /// A node's time of day is so much ahead. By an hour it would refuse records that come from now.
    case setClock(NodeID, seconds: Int64)
    /// Nothing of what a node sends arrives, or nothing that is sent to it, or neither.
    case silence(NodeID, sends: Bool, hears: Bool)
    /// Nothing of what one node sends to another arrives.
    case sever(NodeID, from: NodeID)
    case heal
    /// What comes to a node takes up to so long, each connection's in its order, so that they overtake one another.
    case delay(NodeID, milliseconds: Int)
    /// A node's connections break. What is on its way is lost, and who has had no answer sends the same again.
    case disconnect(NodeID)
    /// Each flush of a node, and whatever else waits for its disk aside, takes up to so long.
    case slowDisk(NodeID, milliseconds: Int)
    /// From one of the node's next writes on there is no room.
    case fillDisk(NodeID, call: Int)
    /// A node stands still for a while, as by SIGSTOP, and then goes on as if nothing had been.
    case freeze(NodeID, milliseconds: Int)
    /// One of the node's next writes fails.
    case failDisk(NodeID, call: Int)
    case pass(milliseconds: Int)
    /// Other replicas, the first of which leads in the end. None to cancel the move.
    case reassign(PartitionIndex, [NodeID])
    /// One replica in sync is enough from now on: no disk may lose anything after it.
    case lowerMinInSync
    case electPreferred
    /// Another process takes the place of a worker, which has died, or is thought to be dead and goes on.
    case replaceWorker(Int, isDead: Bool)
    /// All faults end, everybody comes back, and everything acknowledged is there.
    case verify

    /// A life that goes without some kinds of faults, so that the others meet more often (swarm testing, Groce et al., ISSTA 2012).
    static func life(of count: Int, _ shape: ClusterShape, _ random: inout SeededChance) -> [ClusterStep] {
        let faults = (0..<faultCount).filter { _ in random.number(0...1) == 0 }
        var down: Set<NodeID> = []
        let last = finale(shape, &random)
        let first = (0..<max(0, count - last.count)).map { _ -> ClusterStep in
            let partition = PartitionIndex(random.number(0...partitionCount - 1))
            switch random.number(0...29) {
            case 0...7: return .produce(partition, count: [1, 2, 5, 30][random.number(0...3)])
            case 8...13: return .pass(milliseconds: [10, 100, 100, 700, 700, 3000, 12_000][random.number(0...6)])
            case 14...17:
                guard let back = down.sorted().randomElement(using: &random) else { return .heal }
                down.remove(back)
                return .start(back)
            case 18:
                down = []
                return .verify
            default: return fault(faults.randomElement(using: &random) ?? 0, partition, shape, &random, &down)
            }
        }
        return first + last
    }

    /// Some lives end with a partition that loses its replicas one by one, in more steps than chance would put in a row.
    private static func finale(_ shape: ClusterShape, _ random: inout SeededChance) -> [ClusterStep] {
        guard shape.brokerCount >= 3 else { return [] }
        let ids = shape.brokers.shuffled(using: &random)
        let (a, b, c) = (ids[0], ids[1], ids[2])
        let (soon, later) = (ClusterStep.pass(milliseconds: 700), ClusterStep.pass(milliseconds: 3000))
        let (few, many) = (ClusterStep.produce(0, count: 2), ClusterStep.produce(0, count: 30))
        switch random.number(0...11) {
        case 0:
            // A move is cancelled when only a new replica, which is down, has everything.
            return [
                .verify, .reassign(0, [a]), soon, .end(c, .stop), .reassign(0, [b, c]), soon, .end(a, .stop), few, soon,
                .end(b, .stop), .start(a), .start(c), later, .reassign(0, []), soon,
            ]
        case 1:
            // One of two eligible replicas goes on alone, and then the other is there alone.
            return [
                .verify, .reassign(0, [a, b]), soon, .end(b, .stop), .end(a, .stop), .lowerMinInSync, soon, .start(a),
                few, later,
                .end(a, .stop), .start(b), later,
            ]
        case 2...4 where shape.compacts:
            // Logs that were just compacted stand for election against one that is behind.
            return [
                .verify, .reassign(0, [a, b, c]), many, soon, .end(a, .stop), few, later, .end(b, .kill),
                .end(c, .kill), .start(a), .start(b),
            ]
        case 4...9 where shape.electsUncleanly:
            // Each writes a history of its own, and deletes of it.
            let turns = (0..<3).flatMap { turn -> [ClusterStep] in
                let (id, count) = (ids[turn], [0, 2, 3, 5, 30][random.number(0...4)])
                return [
                    .start(id), later, .produce(0, count: count), random.number(0...1) == 0 ? soon : later,
                    .end(id, random.number(0...1) == 0 ? .stop : .kill),
                ]
            }
            return [.verify, .reassign(0, [a, b, c]), few, soon, .end(b, .stop), .end(c, .stop)] + turns + [
                .start(ids[random.number(0...2)]), later, few, soon,
            ]
        case 4...5 where shape.deletes:
            // A leader comes back with a tail of its own, and all that could show the difference has been deleted.
            return [
                .verify, .reassign(0, [a]), later, .reassign(0, [a, b, c]), few, later,
                .silence(a, sends: false, hears: false), few, soon, .end(a, .kill), .heal, .pass(milliseconds: 12_000),
            ]
        case 2...3 where shape.deletes:
            // A copy that has begun where all records were deleted stands for election against one that is behind.
            return [
                .verify, .reassign(0, [a, b, c]), few, soon, .end(a, .stop), few, later, .end(c, .stop), .start(a),
                soon, few, later,
                .end(a, .stop), .start(c), later, .end(b, .kill), .end(c, .kill), .start(a), .start(c), later,
            ]
        default: return []
        }
    }

    private static let faultCount = 18

    /// - Parameter down: nodes that do not run then.
    private static func fault(
        _ kind: Int, _ partition: PartitionIndex, _ shape: ClusterShape, _ random: inout SeededChance,
        _ down: inout Set<NodeID>
    ) -> ClusterStep {
        func one<Value>(of values: [Value]) -> Value { values[random.number(0...values.count - 1)] }
        let node = one(of: shape.nodes)
        if kind <= 4 { down.insert(node) }
        switch kind {
        case 0: return .end(node, .kill)
        case 1: return .end(node, .stop)
        case 2, 3: return .end(node, .powerCut)
        case 4: return .wipe(node)
        case 5:
            down = Set(shape.nodes)
            return .blackOut(sparing: node)
        case 6: return .silence(node, sends: one(of: [true, false]), hears: one(of: [true, false, false]))
        case 7: return .sever(node, from: one(of: shape.nodes))
        case 8: return .delay(node, milliseconds: one(of: [20, 100, 400]))
        case 9: return .disconnect(node)
        case 10: return .freeze(node, milliseconds: one(of: [700, 3000, 12_000]))
        case 11: return .failDisk(node, call: random.number(1...12))
        case 12: return .fillDisk(node, call: random.number(1...12))
        case 13: return .slowDisk(node, milliseconds: one(of: [20, 200, 2000]))
        case 14: return .setClock(node, seconds: one(of: [-3000, -7, 0, 7, 3000]))
        case 15:
            return .reassign(partition, Array(shape.brokers.shuffled(using: &random).prefix(one(of: [0, 2, 2, 3, 3]))))
        case 16: return .electPreferred
        default: return .replaceWorker(random.number(0...workerCount - 1), isDead: one(of: [true, false, false]))
        }
    }
}
