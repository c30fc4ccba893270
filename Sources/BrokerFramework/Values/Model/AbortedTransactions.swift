/// Tells which batches of a fetch belong to transactions that were aborted.
///
/// The broker names each such transaction by producer and first offset; it ends with the producer's abort marker.
package struct AbortedTransactions: Sendable {
    /// By first offset, latest first.
    private var upcoming: [(producerID: ProducerID, firstOffset: Offset)]
    private var open: Set<ProducerID> = []

    package init(_ transactions: [(producerID: ProducerID, firstOffset: Offset)]) {
        upcoming = transactions.sorted { $0.firstOffset > $1.firstOffset }
    }

    /// Whether the batch is aborted, or a control batch. Batches must be asked about in the order of their offsets.
    package mutating func hides(_ batch: RecordBatch) throws(RecordBatchError) -> Bool {
        let header = batch.header
        while let next = upcoming.last, next.firstOffset <= header.lastOffset {
            open.insert(next.producerID)
            upcoming.removeLast()
        }
        guard header.attributes.contains(.control) else {
            return header.attributes.contains(.transactional) && open.contains(header.producerID)
        }
        if let marker = try EndTransactionMarker(batch), !marker.commits { open.remove(header.producerID) }
        return true
    }
}
