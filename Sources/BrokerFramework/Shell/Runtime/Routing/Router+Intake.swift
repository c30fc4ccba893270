import BrokerCommitLog
import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import Logging

extension Router {
    /// A decision in the intake.
    struct Written {
        /// Of a large one only which partitions it names: each of thousands of routers may wait with one.
        var decision: RoutingDecision
        let isOutline: Bool
        /// Of the decision itself.
        let end: Offset

        init(_ whole: RoutingDecision, end: Offset) {
            (decision, isOutline, self.end) = (whole, whole.runs.count > 1000, end)
            if isOutline {
                decision.runs = Array(
                    Set(whole.runs.lazy.map { .init(count: min($0.count, 1), partition: $0.partition) }))
            }
        }

        /// Where to go on in the intake once it is carried out.
        var next: Offset { end == decision.offsets.upperBound + 1 ? end : decision.offsets.upperBound }
    }

    struct Work: Sendable {
        var decision: RoutingDecision
        var records: RoutedRecords
        /// Where the decision ends in the intake.
        var end: Offset
    }

    func read(_ offsets: Range<Offset>, _ room: Int) throws(PartitionError) -> RoutedRecords {
        var records = RoutedRecords(batches: [], records: [])
        try visit(from: offsets.lowerBound, to: offsets.upperBound) { batch throws(PartitionError) in
            try records.add(batch, of: intake, room)
        }
        return records
    }

    func whole(_ written: Written) throws(PartitionError) -> RoutingDecision {
        guard written.isOutline else { return written.decision }
        var whole: RoutingDecision?
        try visit(from: written.end - 1, to: written.end) { batch in
            whole = RoutingDecision(batch)?.lacking(
                Set(written.decision.partitions).subtracting(written.decision.served))
            return false
        }
        guard let whole else { throw PartitionError(.corruptMessage, "A decision is damaged; restart its broker.") }
        return whole
    }

    /// Hands over batch after batch until `body` answers that it has enough. What is found damaged is passed over.
    func visit(
        from start: Offset, to end: Offset, _ body: (RecordBatch) throws(PartitionError) -> Bool
    ) throws(PartitionError) {
        // At first little: the very first batch may be enough.
        var (offset, most) = (start, 1 << 12)
        while offset < end {
            var (batches, damage): ([RecordBatch], String?) = ([], nil)
            do throws(LogError) {
                batches = try intake.log.soundBatches(from: offset, maxBytes: most, upperBound: end) { damage = $0 }
            } catch { throw PartitionError(error) }
            // The log may have been cut and filled anew by then.
            if isOver { throw PartitionError(.notLeaderOrFollower) }
            if let damage {
                partitions?.logger.error(
                    "an intake is damaged; records there that had not reached their partitions are lost",
                    metadata: ["sentTo": "\(source)", "offset": "\(offset)", "reason": "\(damage)"])
            }
            guard let last = batches.last, last.header.nextOffset > offset else { return }
            for batch in batches where batch.header.nextOffset > offset {
                guard try body(batch) else { return }
            }
            (offset, most) = (last.header.nextOffset, min(4 * most, 1 << 17))
        }
    }

    /// Whether everything is where it was to be brought: after a restart that is so for most, which need not be read then.
    func hasArrived(_ decision: RoutingDecision) -> Bool {
        let producer = RouterProducerID.of(source.partition, at: decision.offsets.lowerBound, in: decision.leaderEpoch)
        let image = partitions?.metadata.image.topics[topic]
        return Set(decision.runs.map(\.partition)).allSatisfy { partition in
            guard let partition = partitions?.onOwnDisk(image, partition) else { return false }
            return partition.log.hasPassed(producer, epoch: decision.epoch, sequence: decision.sequence)
                && partition.isAcknowledged(below: partition.log.logEndOffset)
        }
    }
}
