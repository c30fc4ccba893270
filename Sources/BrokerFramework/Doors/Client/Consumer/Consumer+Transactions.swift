import BrokerModel
import BrokerPrimitives
import BrokerWire

/// What a poll gave out, for the transaction that is to cover it.
struct ConsumerProgress: Sendable {
    /// From the first record that was given out to the next one that will be.
    let ranges: [TopicPartition: Range<Offset>]
    let topicIDs: [TopicPartition: TopicID]
    /// Who was given them: a later generation must not commit them.
    let member: GroupMember.Identity
    /// Goes with the offsets as their metadata, and shows whose they are: after a seek back the group may have the same already.
    let mark: String
}

extension Consumer {
    /// - Throws: `.invalidArgument` for a consumer whose progress cannot be part of a transaction.
    nonisolated func checkThatTransactionsMayCommit() throws(ClientError) {
        guard let group = configuration.group else {
            throw ClientError(.invalidArgument, "the consumer has no group; set 'group' in its configuration")
        }
        guard group.autoCommitIntervalMilliseconds == nil else {
            throw ClientError(
                .invalidArgument,
                "the consumer commits by itself; set its group's autoCommitIntervalMilliseconds to nil")
        }
    }

    /// How far the records, all that the last poll gave out, have brought the consumer.
    func progress(over records: [ConsumerRecord]) throws(ClientError) -> ConsumerProgress {
        let group = try membership()
        let starts = records.firstOffsets
        let ends = positions(starts.keys)
        return ConsumerProgress(
            ranges: starts.reduce(into: [:]) { ranges, start in
                if let end = ends[start.key], end > start.value { ranges[start.key] = start.value..<end }
            },
            topicIDs: topicIDs(of: starts.keys), member: group.committer, mark: String(random(), radix: 36))
    }

    /// Makes progress part of a transaction.
    func commit(_ progress: ConsumerProgress, in transaction: TransactionIdentity) async throws(ClientError) {
        let group = try membership()
        let groupID = group.configuration.groupID
        // The coordinator would take it for a commit of nobody's, and let it pass.
        if progress.member.generation < 0, group.choice != nil {
            throw GroupMember.explained(.unknownMemberId, "commit to group '\(groupID)' in a transaction")
        }
        let topics = Dictionary(grouping: progress.ranges.sorted { $0.key < $1.key }, by: \.key.topic)
        let request = TxnOffsetCommitRequest(
            transactionalID: transaction.transactionalID, groupID: groupID, producerID: transaction.producer.id,
            producerEpoch: transaction.producer.epoch, generationID: progress.member.generation,
            memberID: progress.member.memberID, groupInstanceID: progress.member.instanceID,
            topics: topics.sorted { $0.key < $1.key }.map { topic, ranges in
                .init(
                    name: topic,
                    partitions: ranges.map {
                        .init(
                            partitionIndex: $0.key.partition, committedOffset: $0.value.upperBound,
                            committedLeaderEpoch: partitions[$0.key]?.lastEpoch ?? -1, committedMetadata: progress.mark)
                    })
            })
        try await cluster.retrying { () async throws(ClientError) in
            let connection = try await group.coordinator.connection(for: .offsets)
            // From version 5 on the group joins the transaction with its offsets (KIP-890).
            let response = try await connection.send(request, within: 5...5)
            // That request has only names. The coordinator tells which topics it has taken them for.
            let taken = try await connection.send(
                MetadataRequest(topics: request.topics.map { .init(name: $0.name) }, allowAutoTopicCreation: false))
            let known = Set(taken.topics.map(\.topicID))
            if let (partition, id) = progress.topicIDs.first(where: { !known.contains($0.value) }) {
                try await checkThatTopicExists(partition.topic, id, group)
                throw .server(.unknownTopicId, "commit of \(partition) to group '\(groupID)' in a transaction")
            }
            let errors = response.topics.flatMap { $0.partitions.map(\.errorCode) }.filter { $0 != .none }
            guard let error = errors.first(where: { !$0.isRetriable }) ?? errors.first else { return }
            await noteRefusal(error, of: progress.member, group)
            throw GroupMember.explained(error, "commit to group '\(groupID)' in a transaction")
        }
    }

    /// Takes in whether the transaction was committed. If not, or if that is not known, what it did not cover is given out again.
    func settle(_ progress: ConsumerProgress, isCommitted: Bool) {
        if !isCommitted { withdraw(progress.ranges.keys) }
        for (partition, range) in progress.ranges where partitions[partition]?.nextOffset == range.upperBound {
            if isCommitted {
                partitions[partition]?.committed = range.upperBound
            } else {
                partitions[partition]?.go(to: .undecided(range, mark: progress.mark), generation: nextGeneration())
            }
        }
        wake()
    }
}
