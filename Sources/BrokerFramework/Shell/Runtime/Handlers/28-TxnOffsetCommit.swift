import BrokerNetwork
import BrokerCommitLog
import BrokerCoordinators
import BrokerMetadata
import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire

/// Stores how far a group has read, within a transaction: it counts when that is committed.
struct TxnOffsetCommitHandler: APIHandler {
    let groups: GroupCoordinator
    let gate: TransactionGate
    let metadata: MetadataCache

    func actions(for request: TxnOffsetCommitRequest) -> [AuthorizableAction] {
        [.transaction(.write, request.transactionalID), .group(.read, request.groupID)]
            + request.topics.map { .topic(.read, $0.name) }
    }

    func handle(_ request: TxnOffsetCommitRequest, _ call: Call<TxnOffsetCommitRequest>) {
        let partition: Partition
        do throws(KafkaError) {
            try call.rights.check(.transaction(.write, request.transactionalID))
            try call.rights.check(.group(.read, request.groupID))
            guard !request.groupID.isEmpty else { throw KafkaError(.invalidGroupId) }
            guard !request.transactionalID.isEmpty else { throw KafkaError(.invalidRequest) }
            let mayReadSome = request.topics.contains { call.rights.allows(.topic(.read, $0.name)) }
            guard request.topics.isEmpty || mayReadSome else { throw KafkaError(.topicAuthorizationFailed) }
            partition = try groups.partition(of: request.groupID)
        } catch { return call.respond(request.response(with: error.code)) }
        // If the network has held them up, they would replace those of the next transaction in that epoch.
        if call.version < 5, gate.isOvertaken(request.transactionalID, in: request.groupID, over: call.peer.id) {
            return call.close(.networkException)
        }
        let verification = partition.verification(
            of: request.producerID, epoch: request.producerEpoch, raisesEpoch: call.version >= 5, sequence: -1)
        // Also where the transaction is open here: only its coordinator knows whose the producer id is.
        let change = TransactionChange(
            transactionalID: request.transactionalID, producerID: request.producerID, epoch: request.producerEpoch,
            partitions: [partition.topic], version: 2)
        gate.ask(change, adds: call.version >= 5, for: call) { [self] verdict in
            let code = verdict(partition.topic)
            let rest: @Sendable () -> Void = {
                guard code != .none else { return commit(request, call, verification: verification?.token) }
                call.respond(request.response(with: code.ofOffsets(knowsAbortable: call.version >= 4)))
            }
            // This is an event loop, or the lane of other transactions.
            if call.byteCount <= Self.quickByteCount { rest() } else { call.runLarge(rest) }
        }
    }

    private func commit(
        _ request: TxnOffsetCommitRequest, _ call: Call<TxnOffsetCommitRequest>, verification: UInt64?
    ) {
        let image = metadata.image
        let topics = request.topics.map { GroupShard.CommitTopic($0.name, image.topics[$0.name], call.rights) }
        let writer = TransactionalWriter(
            producerID: request.producerID, epoch: request.producerEpoch, verification: verification)
        groups.submit(request.groupID, for: call) { shard, token, now in
            shard.commit(
                request.offsets, version: call.version, in: writer, topics: topics.current(in: metadata.image), token,
                at: now)
        } answer: { reply in
            if case .offsetCommit(let response) = reply { call.respond(TxnOffsetCommitResponse(response)) }
        } refusal: {
            call.respond(request.response(with: $0.code))
        }
    }
}

extension TxnOffsetCommitRequest {
    package func response(with code: ErrorCode) -> TxnOffsetCommitResponse { .init(offsets.response(with: code)) }

    /// The same outside of a transaction.
    fileprivate var offsets: OffsetCommitRequest {
        var commit = OffsetCommitRequest(
            groupID: groupID, generationIDOrMemberEpoch: generationID, memberID: memberID,
            groupInstanceID: groupInstanceID, retentionTimeMs: -1)
        commit.topics = topics.map { topic in
            .init(
                name: topic.name,
                partitions: topic.partitions.map {
                    .init(
                        partitionIndex: $0.partitionIndex, committedOffset: $0.committedOffset,
                        committedLeaderEpoch: $0.committedLeaderEpoch, committedMetadata: $0.committedMetadata)
                })
        }
        return commit
    }
}

extension TxnOffsetCommitResponse {
    fileprivate init(_ response: OffsetCommitResponse) {
        self.init(
            topics: response.topics.map { topic in
                .init(
                    name: topic.name,
                    partitions: topic.partitions.map {
                        .init(partitionIndex: $0.partitionIndex, errorCode: $0.errorCode)
                    })
            })
    }
}

extension ErrorCode {
    /// What a client is told whose offsets may not be part of its transaction.
    fileprivate func ofOffsets(knowsAbortable: Bool) -> ErrorCode {
        switch self {
        case .transactionAbortable: knowsAbortable ? self : .invalidTxnState
        case .concurrentTransactions, .networkException, .notCoordinator: .coordinatorLoadInProgress
        case .producerFenced: .invalidProducerEpoch
        default: self
        }
    }
}

extension GroupShard.CommitTopic {
    /// A topic as who may read it, or not, names it.
    init(_ name: String, _ known: TopicImage?, _ rights: Rights) {
        self.init(
            name: name, id: known?.id ?? .zero, partitionCount: known?.partitions.count ?? 0,
            refusal: !rights.allows(.topic(.read, name))
                ? .topicAuthorizationFailed : known == nil ? .unknownTopicOrPartition : nil)
    }
}

extension [GroupShard.CommitTopic] {
    /// A commit that has waited for its turn must not take the place of one for a topic that has been made anew meanwhile.
    func current(in image: MetadataImage) -> Self {
        var topics = self
        for index in indices where self[index].refusal == nil && image.topics[self[index].id] == nil {
            topics[index].refusal = .unknownTopicOrPartition
        }
        return topics
    }
}
