import BrokerModel
import BrokerPrimitives
import BrokerTestKit

/// Which nodes a cluster has. Brokers are numbered from 1 on.
struct ClusterShape: Hashable, Sendable {
    var controllerCount = 3
    var brokerCount = 3
    /// Whether the first nodes have both roles; otherwise the controllers come after the brokers.
    var isCombined = true
    /// Whether records count only once they are on the disk: no power cut may take one then.
    var flushes = false
    /// How soon a voter that is not there is asked again. Each time costs a socket.
    var retryMilliseconds = 20
    /// Whether there is a compacted topic.
    var compacts = false
    /// Whether there is a topic whose records are deleted.
    var deletes = false
    /// Whether that topic goes on with any replica. It may lose records then, but its copies must come to agree.
    var electsUncleanly = false

    var brokers: [NodeID] { Array(1...NodeID(brokerCount)) }
    var controllers: [NodeID] { (1...controllerCount).map { NodeID($0 + (isCombined ? 0 : brokerCount)) } }
    var nodes: [NodeID] { Set(brokers + controllers).sorted() }
    var replicaCount: Int { min(3, brokerCount) }

    /// As a rule three of each, as most clusters are.
    static func random(_ random: inout SeededChance) -> ClusterShape {
        let flushes = random.number(0...3) == 0
        var shape =
            random.number(0...1) == 0
            ? ClusterShape(flushes: flushes)
            : ClusterShape(
                controllerCount: random.number(1...5), brokerCount: random.number(1...6),
                isCombined: random.number(0...2) > 0, flushes: flushes)
        if random.number(0...3) > 0 { shape.retryMilliseconds = 100 }
        let third = random.number(0...2)
        (shape.compacts, shape.deletes, shape.electsUncleanly) = (third == 0, third > 0, third == 2)
        // The quorum is to stand when one broker is left.
        if shape.electsUncleanly, shape.brokerCount == 3 { (shape.isCombined, shape.controllerCount) = (false, 1) }
        return shape
    }
}
