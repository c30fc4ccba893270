import BrokerCommitLog
import BrokerModel
import BrokerNetwork
import BrokerPrimitives
import BrokerWire
import NIOCore
import Synchronization

/// Keeps a producer's batch from overtaking the one before it on the same connection, which was refused and will be sent again.
///
/// A partition that does not know the producer takes any sequence number, and librdkafka takes the answer for that of all before it.
extension Peer {
    /// Appends a batch, unless it comes right behind one that was refused: then it is, too, but once, since that one may have gone to
    /// another broker.
    func append(
        _ batch: ProducedBatch, to partition: Partition, room: inout Int
    ) throws(PartitionError) -> AppendedBatch {
        do throws(PartitionError) {
            if refusalLifetime.load(ordering: .relaxed) > 0, let place = Self.place(of: batch, in: partition) {
                let isBehind = refusals.withLock { refusals in
                    refusals.remove(place.next)
                    return refusals.remove(place.own)
                }
                // Every client tries again at this code.
                guard !isBehind else {
                    throw PartitionError(
                        .notEnoughReplicas, "The producer's batch before this one was refused; send both again.")
                }
            }
            if library.load(ordering: .relaxed) == .other { return try partition.append(batch, room: &room) }
            return try appendInOrder(batch, to: partition, room: &room)
        } catch var error {
            // The limits may have been others when it was stored: its parts would be stored again.
            if [.messageTooLarge, .recordListTooLarge, .invalidTimestamp].contains(error.code), !batch.isTransactional,
                let header = batch.header, let log = partition.takingLog,
                let answer = partition.answer(toRepeated: header, in: log)
            {
                return answer
            }
            // What is missing may be with the next leader, and a producer that hears otherwise gives up.
            if error.code == .outOfOrderSequenceNumber, partition.mayBeDeposed {
                error = PartitionError(.notLeaderOrFollower)
            }
            // Java's producer goes on at a new leader while batches wait for the old one, and repeats those any number later.
            // Told that they are out of order it gives them up, or stores them again. Others may use numbers twice.
            if error.code == .outOfOrderSequenceNumber, library.load(ordering: .relaxed) == .java,
                let header = batch.header, partition.takingLog?.hasCommittedEarlier(header) == true
            {
                throw PartitionError(.duplicateSequenceNumber)
            }
            if error.lacksRoom { throw error }
            noteRefusal(Self.place(of: batch, in: partition), with: error.code)
            if error.code.isRetriable, let header = batch.header { partition.sendBackAgain(behind: header) }
            throw error
        }
    }

    /// When the leader changes, a client can send a batch before the one that it has yet to repeat. So one that may have overtaken
    /// another is sent back, once. Told that it is out of order, librdkafka would take a new epoch and number anew what is stored already.
    private func appendInOrder(
        _ batch: ProducedBatch, to partition: Partition, room: inout Int
    ) throws(PartitionError) -> AppendedBatch {
        guard let header = batch.header, header.hasProducerID else {
            return try partition.append(batch, room: &room)
        }
        let isFranzGo = library.load(ordering: .relaxed) == .franzGo
        if isFranzGo || batch.isTransactional && isLibrdkafka, try partition.isFalseRepeat(header, room: room) {
            let code: ErrorCode = isFranzGo ? .outOfOrderSequenceNumber : .unknownProducerId
            throw PartitionError(code, "Other records are stored with these sequence numbers.")
        }
        if !isFranzGo, header.baseSequence > 0, partition.takingLog?.knowsSequence(of: header.producerID) == false {
            try partition.sendBackOnce(header)
        }
        do { return try partition.append(batch, room: &room) } catch {
            if error.code == .outOfOrderSequenceNumber, isLibrdkafka { try partition.sendBackOnce(header) }
            throw error
        }
    }

    /// Remembers the batches of a request that have not come as far as their partitions, and will be sent again.
    func noteRefusals(of request: ProduceRequest, in response: ProduceResponse) {
        for (topic, answers) in zip(request.topicData, response.responses) {
            for (data, answer) in zip(topic.partitionData, answers.partitionResponses) where answer.errorCode != .none {
                let batch = Self.place(of: data.records?.buffer, topic.name, topic.topicID, data.index)
                noteRefusal(batch, with: answer.errorCode)
            }
        }
    }

    /// Nothing of a request was refused so far.
    func ageRefusals() {
        let left = refusalLifetime.load(ordering: .relaxed)
        guard left > 0 else { return }
        refusalLifetime.store(left - 1, ordering: .relaxed)
        if left == 1 { refusals.withLock { $0.removeAll() } }
    }

    /// In requests: far more than a producer has under way.
    private static let longestRefusal = 100

    /// Where a batch stands among its producer's, and where the next does. Java's producer splits one of several records that is too
    /// large, and sends the parts with the same numbers (KIP-126).
    private typealias Place = (own: Int, next: Int, canBeSplit: Bool)

    private func noteRefusal(_ place: Place?, with code: ErrorCode) {
        guard let place, code.isRetriable || code == .messageTooLarge && place.canBeSplit else { return }
        refusals.withLock { _ = $0.insert(place.next) }
        refusalLifetime.store(Self.longestRefusal, ordering: .relaxed)
    }

    private static func place(
        of batch: ProducedBatch, in partition: Partition
    ) -> Place? {
        // As its request names the topic.
        let isByID = batch.version >= 13
        return place(
            of: batch.bytes, isByID ? "" : partition.topic.topic, isByID ? partition.id : .zero,
            partition.topic.partition)
    }

    /// Nil unless it is an idempotent producer's.
    private static func place(
        of bytes: ByteBuffer?, _ topic: String, _ id: TopicID, _ partition: PartitionIndex
    ) -> Place? {
        guard let bytes, let header = try? RecordBatch(bytes).header, header.hasProducerID, topic.utf8.count <= 255
        else { return nil }
        var hasher = Hasher()
        for byte in topic.utf8 { hasher.combine(byte) }
        hasher.combine(id)
        hasher.combine(partition)
        hasher.combine(header.producerID)
        hasher.combine(header.producerEpoch)
        var (own, next) = (hasher, hasher)
        own.combine(header.baseSequence)
        next.combine(RecordBatchHeader.sequence(header.lastSequence, advancedBy: 1))
        return (own.finalize(), next.finalize(), header.lastOffsetDelta > 0)
    }
}

extension Partition {
    /// franz-go gives the sequence numbers of a batch that it has given up to the next, and takes a new epoch if told so.
    /// So does librdkafka after an abort. Their repeats keep their timestamps; not those of all clients do.
    fileprivate func isFalseRepeat(_ header: RecordBatchHeader, room: Int) throws(PartitionError) -> Bool {
        guard let log = takingLog, let known = log.answer(toRepeated: header) else { return false }
        guard room > Int32.max else { throw .lackOfRoom }
        guard let stored = log.header(from: known.baseOffset), stored.baseOffset == known.baseOffset,
            stored.recordCount == header.recordCount, !stored.attributes.contains(.deleteHorizon)
        else { return false }
        // Where the broker has changed nothing the checksum tells, too. Only a transaction can afford a mistake: it is aborted.
        let isAsSent = stored.attributes == header.attributes && stored.maxTimestamp == header.maxTimestamp
        let differs = isAsSent && header.attributes.contains(.transactional) && stored.checksum != header.checksum
        return settings.plugins.interceptors == nil && (differs || stored.baseTimestamp != header.baseTimestamp)
    }
}

extension ProducedBatch {
    fileprivate var header: RecordBatchHeader? { bytes.flatMap { try? RecordBatch($0).header } }
}
