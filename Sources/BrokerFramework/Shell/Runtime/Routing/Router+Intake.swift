import BrokerCommitLog
import BrokerModel
import Logging

extension Router {
    /// Hands over batch after batch until `body` answers that it has enough. What is found damaged is passed over.
    func visit(
        from start: Offset, to end: Offset, _ body: (RecordBatch) throws(PartitionError) -> Bool
    ) throws(PartitionError) {
        var offset = start
        while offset < end {
            let batches: [RecordBatch]
            do throws(LogError) {
                batches = try intake.log.soundBatches(from: offset, maxBytes: 128 << 10, upperBound: end) {
                    reason in
                    logger.error(
                        "an intake is damaged; records there that had not reached their partitions are lost",
                        metadata: ["sentTo": "\(source)", "offset": "\(offset)", "reason": "\(reason)"])
                }
            } catch { throw PartitionError(error) }
            guard let last = batches.last, last.header.nextOffset > offset else { return }
            for batch in batches where batch.header.nextOffset > offset {
                guard try body(batch) else { return }
            }
            offset = last.header.nextOffset
        }
    }
}
