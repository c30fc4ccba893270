import BrokerModel
import BrokerPrimitives
import Synchronization

extension Partition {
    /// Refuses a batch that may have overtaken another, the first time: what is sent again comes in order.
    func sendBackOnce(_ header: RecordBatchHeader) throws(PartitionError) {
        let place = place(of: header, header.baseSequence)
        guard partitions?.sentBack.withLock({ $0.insert(place) }) == false else {
            throw PartitionError(.notEnoughReplicas, "A batch of the producer before this one may be missing.")
        }
    }

    /// A batch is refused: the next may overtake it anew, however many requests later.
    func sendBackAgain(behind header: RecordBatchHeader) {
        let next = place(of: header, RecordBatchHeader.sequence(header.lastSequence, advancedBy: 1))
        partitions?.sentBack.withLock { _ = $0.remove(next) }
    }

    private func place(of header: RecordBatchHeader, _ sequence: Int32) -> Int {
        let numbers = [topic.partition, leaderEpoch, Int32(header.producerEpoch), sequence]
        return [id.hashValue, Int(header.producerID), numbers.hashValue].hashValue
    }
}
