import BrokerModel
import BrokerPrimitives
import Synchronization

/// The batches that a broker has sent back lately, by a hash of their place: 250,000 at least, and twice as many at most.
struct SentBack {
    fileprivate var new: Set<Int> = []
    fileprivate var old: Set<Int> = []
}

extension Partition {
    /// Refuses a batch that may have overtaken another, the first time: what is sent again comes in order.
    func sendBackOnce(_ header: RecordBatchHeader) throws(PartitionError) {
        let place = place(of: header, header.baseSequence)
        let isKnown = partitions?.sentBack.withLock { all in
            if all.new.count >= 250_000 { all = SentBack(old: all.new) }
            return all.old.contains(place) || !all.new.insert(place).inserted
        }
        guard isKnown == true else {
            throw PartitionError(.notEnoughReplicas, "A batch of the producer before this one may be missing.")
        }
    }

    /// A batch is refused: the next may overtake it anew, however many requests later.
    func sendBackAgain(behind header: RecordBatchHeader) {
        let next = place(of: header, RecordBatchHeader.sequence(header.lastSequence, advancedBy: 1))
        partitions?.sentBack.withLock { _ = ($0.new.remove(next), $0.old.remove(next)) }
    }

    private func place(of header: RecordBatchHeader, _ sequence: Int32) -> Int {
        let numbers = [topic.partition, leaderEpoch, Int32(header.producerEpoch), sequence]
        return [id.hashValue, Int(header.producerID), numbers.hashValue].hashValue
    }
}
