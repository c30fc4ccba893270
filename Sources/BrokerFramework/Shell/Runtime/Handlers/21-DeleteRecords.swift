import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire
import BrokerWorld

/// Raises partitions' log start offsets: what lies below is gone.
struct DeleteRecordsHandler: APIHandler {
    let partitions: ReplicaManager

    func actions(for request: DeleteRecordsRequest) -> [AuthorizableAction] {
        request.topics.map { .topic(.delete, $0.name) }
    }

    func handle(_ request: DeleteRecordsRequest, _ call: Call<DeleteRecordsRequest>) {
        var round = PartitionRound(Answers(response: request.response(with: .none)))
        for (topicIndex, topic) in request.topics.enumerated() {
            for (index, wanted) in topic.partitions.enumerated() {
                round.ask(for: .init(topic: topicIndex, partition: index)) { () throws(PartitionError) in
                    try call.rights.checkTopic(.delete, topic.name)
                    let place = try partitions.place(of: topic.name, wanted.partitionIndex)
                    guard !TopicName.isInternal(topic.name) else {
                        throw PartitionError(.invalidTopicException)
                    }
                    let deletion = Answers.Work { partition throws(PartitionError) in
                        (partition, try partition.deleteRecords(before: wanted.offset))
                    }
                    return (deletion, place)
                }
            }
        }
        let deadline = partitions.timers.deadline(afterMilliseconds: Int64(min(request.timeoutMs, 120_000)))
        round.finish(partitions.timers, for: call) { awaitFollowers($0, until: deadline, call) }
    }

    /// What was told to be deleted must not be back with another leader.
    ///
    /// - Parameters:
    ///   - first: of the deletions, the one that is waited for. To look at all of them each time could keep an event loop for good.
    ///   - pause: in milliseconds, before it looks again.
    private func awaitFollowers(
        _ answers: Answers, from first: Int = 0, until deadline: Int64, pause: Int64 = 1,
        _ call: Call<DeleteRecordsRequest>
    ) {
        let image = partitions.metadata.image
        let left = answers.deleted[first...].drop {
            $0.partition.isGone || $0.partition.followersHaveDeleted(below: $0.logStart, isAlive: image.isThere)
        }
        if !left.isEmpty, partitions.timers.now() < deadline, !call.isAbandoned {
            _ = partitions.timers.schedule(afterMilliseconds: pause) {
                awaitFollowers(answers, from: left.startIndex, until: deadline, pause: min(2 * pause, 200), call)
            }
            return
        }
        let deletedAt = partitions.world.monotonicNanoseconds()
        // It waits for the disk.
        partitions.workers.run {
            var answers = answers
            for (position, partition, logStart) in answers.deleted
            where !partition.followersHaveDeleted(below: logStart, isAlive: image.isThere) {
                answers.note(
                    .failure(PartitionError(partition.isGone ? .notLeaderOrFollower : .requestTimedOut)), at: position)
            }
            secure(answers, deletedAt: deletedAt, call)
        }
    }

    /// What was told to be deleted must not be back after a crash, be it that an earlier request deleted it.
    private func secure(_ answers: Answers, deletedAt: Int64, _ call: Call<DeleteRecordsRequest>) {
        let checkpoint = SecuredAnswers.Work { partition throws(PartitionError) in
            do { try partition.logs.checkpointLogStarts(after: deletedAt) } catch {
                throw PartitionError(.kafkaStorageError, "\(error)")
            }
        }
        var round = PartitionRound(SecuredAnswers(answers: answers))
        // One partition of each log directory.
        for (_, partition, _) in answers.deleted.once(by: { ObjectIdentifier($0.partition.logs) }) {
            round.ask(for: ()) { () throws(PartitionError) in
                (checkpoint, try partitions.place(of: partition.id, partition.topic.partition))
            }
        }
        round.finish(partitions.timers, for: call) { secured in
            // Also where the answer is that followers were too slow: the records are gone.
            call.respond(secured.answers.response) { answers.deleted.map { "topic \($0.partition.topic.topic)" } }
        }
    }

    private struct Answers: PartitionAnswers {
        typealias Work = PlainWork<(Partition, Offset)>

        var response: DeleteRecordsResponse
        /// What followers may still have.
        var deleted: [(position: RequestPosition, partition: Partition, logStart: Offset)] = []

        mutating func note(_ result: Result<(Partition, Offset), PartitionError>, at position: RequestPosition) {
            var answer = response.topics[position.topic].partitions[position.partition]
            switch result {
            case .success(let (partition, logStart)):
                answer.lowWatermark = logStart
                deleted.append((position, partition, logStart))
            case .failure(let error): (answer.errorCode, answer.lowWatermark) = (error.code, -1)
            }
            response.topics[position.topic].partitions[position.partition] = answer
        }
    }

    private struct SecuredAnswers: PartitionAnswers {
        typealias Work = PlainWork<Void>

        var answers: Answers

        /// Without the checkpoint, nothing was deleted for certain.
        mutating func note(_ result: Result<Void, PartitionError>, at position: Void) {
            guard case .failure(let error) = result else { return }
            for (position, _, _) in answers.deleted
            where answers.response.topics[position.topic].partitions[position.partition].errorCode == .none {
                answers.note(.failure(error), at: position)
            }
        }
    }
}

extension DeleteRecordsRequest {
    package func response(with error: ErrorCode) -> DeleteRecordsResponse {
        DeleteRecordsResponse(
            topics: topics.map { topic in
                .init(
                    name: topic.name,
                    partitions: topic.partitions.map {
                        .init(partitionIndex: $0.partitionIndex, lowWatermark: -1, errorCode: error)
                    })
            })
    }
}
