import BrokerCommitLog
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
        var offset = start
        while offset < end {
            var (batches, damage): ([RecordBatch], String?) = ([], nil)
            do throws(LogError) {
                batches = try intake.log.soundBatches(from: offset, maxBytes: 1 << 17, upperBound: end) { damage = $0 }
            } catch { throw PartitionError(error) }
            // The log may have been cut and filled anew by then.
            if isOver { throw PartitionError(.notLeaderOrFollower) }
            if let damage {
                logger.error(
                    "an intake is damaged; records there that had not reached their partitions are lost",
                    metadata: ["sentTo": "\(source)", "offset": "\(offset)", "reason": "\(damage)"])
            }
            guard let last = batches.last, last.header.nextOffset > offset else { return }
            for batch in batches where batch.header.nextOffset > offset {
                guard try body(batch) else { return }
            }
            offset = last.header.nextOffset
        }
    }
}
