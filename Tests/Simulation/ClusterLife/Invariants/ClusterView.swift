import BrokerCLibrary
import BrokerCommitLog
import BrokerMetadata
import BrokerModel
import BrokerReplication
import Synchronization

import BrokerRuntime

/// What somebody knows of a partition who looks into every node after every event.
struct PartitionView {
    struct Replica {
        let partition: Partition
        var core: PartitionReplica
        /// What it has come to take for committed since the last look.
        var newlyCommitted: [RecordBatchHeader] = []
        var seenEnd: Offset = 0
        var log: PartitionLog { partition.log }
    }

    /// The newest that any node has known, and the same at the last look.
    var image: PartitionImage
    var imageBefore: PartitionImage
    /// Those of brokers that serve.
    var replicas: [Replica] = []
    /// The highest high watermark that a leader has had, and in which epoch it was reached.
    var committed: (end: Offset, epoch: LeaderEpoch) = (0, 0)
    /// The batches that some replica has taken for committed, by their first offsets.
    var batches: [Offset: RecordBatchHeader] = [:]

    /// False if no committed batch is such a one. Of a log that fails, or a leader that goes at once, not all is seen.
    func mayHave(_ isIt: (RecordBatchHeader) -> Bool) -> Bool {
        batches.values.contains(where: isIt) || leaders.isEmpty
            || replicas.contains { $0.log.failure != nil || $0.core.partition.leaderEpoch != committed.epoch }
    }

    var leaders: [Replica] { replicas.filter { $0.core.role == .leader } }
}

/// Looks into the nodes of a cluster, and holds what has changed against the invariants.
struct ClusterView {
    private(set) var partitions: [TopicPartition: PartitionView] = [:]
    /// Each change that was seen, with its time.
    private(set) var trace: [String] = []
    private var invariants: [TopicPartition: [any Invariant]] = [:]
    private var image: MetadataImage?
    /// Changes with whatever is looked at, and costs less.
    private var summary = 0

    /// Whether the trace, and what the nodes log, is to be seen.
    static let isPrinted = getenv("BROKER_CLUSTER_TRACE") != nil

    mutating func note(_ event: String) {
        trace.append(event)
        if Self.isPrinted { print(event) }
    }

    /// - Throws: `Violation`, with the name of the invariant.
    mutating func look(at brokers: [Broker], _ time: Duration) throws {
        var (all, summary) = ([PartitionView.Replica](), 0)
        for broker in brokers {
            if broker.metadata.image.offset > image?.offset ?? -1 { image = broker.metadata.image }
            for partition in broker.partitions.all {
                let core = partition.replica
                all.append(PartitionView.Replica(partition: partition, core: core))
                summary = summary &* 1_000_003 &+ core.summary
            }
        }
        guard let image, summary &+ Int(image.offset) != self.summary else { return }
        self.summary = summary &+ Int(image.offset)
        for (name, replicas) in Dictionary(grouping: all, by: { $0.partition.topic }) {
            guard let newest = image.topics[name.topic]?.partitions[Int(name.partition)] else { continue }
            var view = partitions[name] ?? PartitionView(image: newest, imageBefore: newest)
            if view.image == newest, view.replicas.elementsEqual(replicas, by: { $0.core.summary == $1.core.summary }) {
                continue
            }
            view.note(newest, replicas)
            partitions[name] = view
            note("\(time) \(name) \(view)")
            try check(name, view)
        }
    }

    private mutating func check(_ name: TopicPartition, _ view: PartitionView) throws {
        var all = invariants[name] ?? (name.topic == ClusterDeleter.uncleanTopic ? uncleanInvariants : allInvariants)
        defer { invariants[name] = all }
        for index in all.indices {
            guard let flaw = all[index].flaw(in: view) else { continue }
            throw ClusterLife.Violation(description: "\(type(of: all[index])): \(flaw); \(name) \(view)")
        }
    }
}

extension PartitionView: CustomStringConvertible {
    fileprivate mutating func note(_ newest: PartitionImage, _ now: [Replica]) {
        (imageBefore, image) = (image, newest)
        replicas = now.map { replica in
            var replica = replica
            // One that is not in sync serves nobody, and may still have to cut off what a power cut has left.
            guard replica.core.role == .leader || (image.isr + image.eligibleLeaderReplicas).contains(replica.core.id)
            else { return replica }
            replica.readCommitted(from: replicas.first { $0.log === replica.log }?.seenEnd ?? 0)
            return replica
        }
        for leader in leaders where leader.core.highWatermark > committed.end {
            committed = (leader.core.highWatermark, leader.core.partition.leaderEpoch)
        }
        for batch in replicas.flatMap(\.newlyCommitted) where batches[batch.baseOffset] == nil {
            batches[batch.baseOffset] = batch
        }
    }

    var description: String {
        let all = replicas.map(\.core).map {
            "\($0.id)\($0.role == .leader ? " leads" : "") in \($0.partition.leaderEpoch) at \($0.highWatermark)/\($0.logEnd)"
        }
        return
            "\(image.leader)/\(image.leaderEpoch) of \(image.replicas) isr \(image.isr) elr \(image.eligibleLeaderReplicas): "
            + all.joined(separator: ", ")
    }
}

extension PartitionView.Replica {
    /// A log that has failed tells nothing.
    fileprivate mutating func readCommitted(from start: Offset) {
        seenEnd = core.highWatermark
        var offset = max(start, log.logStartOffset)
        while offset < core.highWatermark,
            let batches = try? log.read(from: offset, maxBytes: 1 << 20, upperBound: core.highWatermark).batches(),
            let last = batches.last
        {
            for batch in batches {
                var header = batch.header
                // Compaction leaves a batch its offsets, epoch, producer and sequence.
                if partition.topic.topic == Compaction.topic {
                    (header.batchLength, header.checksum, header.recordCount) = (0, 0, 0)
                    (header.baseTimestamp, header.maxTimestamp) = (0, 0)
                    header.attributes.subtract(.deleteHorizon)
                }
                newlyCommitted.append(header)
            }
            offset = last.header.nextOffset
        }
    }
}

extension PartitionReplica {
    fileprivate var summary: Int {
        Int(id) << 56 ^ Int(partition.partitionEpoch) << 40 ^ Int(logEnd) << 20 ^ Int(highWatermark)
    }
}
