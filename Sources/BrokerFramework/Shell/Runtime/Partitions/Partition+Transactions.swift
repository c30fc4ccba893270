import BrokerCommitLog
package import BrokerCoordinators
package import BrokerModel
import BrokerWorld
import Synchronization

/// Transactions of producers that write here.
extension Partition {
    /// What lets a producer begin a transaction here; nil if another of its batches has begun it just now.
    ///
    /// - Throws: an error that is `unverified` if the coordinator is to be asked before.
    func trust(
        _ header: RecordBatchHeader, of batch: ProducedBatch, _ settings: TopicSettings
    ) throws(PartitionError) -> VerificationGuard? {
        // What is counted now is counted again when the batch comes back.
        state.withLock { $0.traffic.produceRequests &-= 1 }
        let verification = verification(
            of: header.producerID, epoch: header.producerEpoch, raisesEpoch: batch.raisesEpoch,
            sequence: header.baseSequence)
        guard let verification else { return nil }
        // Older clients have told the coordinator themselves.
        if !batch.raisesEpoch, !settings.verifiesTransactions { return verification }
        throw PartitionError(
            unverified: .init(
                partition: topic, producerID: header.producerID, epoch: header.producerEpoch,
                verification: verification))
    }

    /// What to hand in with a producer's first write of a transaction, once the transaction's coordinator has been asked.
    func verification(
        of producer: ProducerID, epoch: ProducerEpoch, raisesEpoch: Bool, sequence: Int32
    ) -> VerificationGuard? {
        log.startVerification(
            producer, epoch: epoch, raisesEpoch: raisesEpoch, sequence: sequence, now: world.wallTime())
    }

    /// Appends the marker that ends a producer's transaction here. Answers the offset after it, and whether it counts already.
    package func append(_ end: TransactionEnd) throws(PartitionError) -> (end: Offset, isAcknowledged: Bool) {
        var batch = RecordBatchBuilder(
            producerID: end.producerID, producerEpoch: end.epoch, attributes: [.transactional, .control])
        let marker = EndTransactionMarker(commits: end.commits, coordinatorEpoch: end.coordinatorEpoch)
        batch.append(
            timestamp: world.wallTime(), key: (end.commits ? ControlRecordType.commit : .abort).key, value: marker.value
        )
        return try append(batch.build(), from: .marker(raisesEpoch: end.version >= 2))
    }
}
