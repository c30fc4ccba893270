import BrokerCommitLog
import BrokerModel
import BrokerPluginAPI
import Synchronization

/// What the routers of a topic have in common when they let go of their intakes. Each waits for all partitions of the topic: that is
/// looked into once for all of them.
struct ReleaseRound {
    /// Where the partitions of a topic that this broker leads have ended at some time.
    final class Ends: Sendable {
        fileprivate let all: [(partition: Partition, end: Offset)]

        fileprivate init(of partitions: [Partition]) { all = partitions.map { ($0, $0.log.logEndOffset) } }
    }

    /// What may go from an intake as soon as partitions are flushed so far.
    struct Release {
        var position: Offset
        var ends: Ends
        /// Behind the batch that tells the producers of what goes.
        var producersEnd: Offset
        /// In monotonic milliseconds.
        var since: Int64
    }

    private let number: Int
    private let flusher: Flusher
    private let intakeCount: Int
    private let led: [TopicID: [Partition]]
    private var ends: [TopicID: Ends] = [:]
    /// With their ends, so that no others get their identities.
    private var verdicts: [ObjectIdentifier: (ends: Ends, areFlushed: Bool)] = [:]

    init(number: Int, _ led: [Partition], intakeCount: Int, _ flusher: Flusher) {
        (self.number, self.intakeCount, self.flusher) = (number, intakeCount, flusher)
        self.led = Dictionary(grouping: led, by: \.id)
    }

    /// Whether a router may begin to let go, though its intake has room. That takes many fsyncs, and those of thousands would
    /// leave others little of the disk: a round is for about 64, of one topic together, since they wait for the same partitions.
    func isTurn(of source: TopicPartition) -> Bool {
        let group = source.topic.hashValue &+ Int(source.partition / 64)
        return (group &+ number).isMultiple(of: 1 + intakeCount / 64)
    }

    /// How many bytes an intake may keep, for repeated batches or a partition that is away: whoever leads it next reads all of them,
    /// and the copies of other brokers' intakes need room, too. May block.
    func room(for intake: Partition) -> Int64 {
        let usable = (try? intake.logs.space())?.usable ?? .max
        return min(
            intake.lacksReplicas ? 4 << 30 : 256 << 20, usable / Int64(8 * intakeCount),
            intake.logs.intakeRoom.load(ordering: .relaxed))
    }

    /// As of some time in this round.
    mutating func ends(of topic: TopicID) -> Ends {
        let found = ends[topic] ?? Ends(of: led[topic] ?? [])
        ends[topic] = found
        return found
    }

    /// Has all below them brought to the disk soon. Answers whether it is there already.
    mutating func flush(_ ends: Ends) -> Bool {
        if let known = verdicts[ObjectIdentifier(ends)] { return known.areFlushed }
        // Who leads it now has everything, too.
        let left = ends.all.filter { !$0.partition.isGone && $0.partition.log.recoveryPoint < $0.end }
        for (partition, end) in left { flusher.flushAside(partition, upTo: end) }
        verdicts[ObjectIdentifier(ends)] = (ends, left.isEmpty)
        return left.isEmpty
    }
}
