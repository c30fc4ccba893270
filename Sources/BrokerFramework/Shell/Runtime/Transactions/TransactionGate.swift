package import BrokerCoordinators
internal import BrokerMetadata
package import BrokerModel
package import BrokerPrimitives
internal import BrokerWire
internal import BrokerWorld

/// Asks a transaction's coordinator, on whichever broker it is, whether a producer may write to partitions (KIP-890): without that
/// a write that is late could begin a transaction that nobody ever ends. Safe on any thread.
package final class TransactionGate: Sendable {
    /// What may be done with each partition.
    package typealias Verdict = @Sendable (TopicPartition) -> ErrorCode

    private let coordinator: TransactionCoordinator
    private let metadata: MetadataCache
    private let nodeID: NodeID
    private let channels: BrokerChannels
    private let threads: any WorkThreads
    private let timers: Timers
    /// An owner has so many questions under way to a broker: there they are all this one's, and take no turns.
    private static let mostQuestions = 32
    private let turns = TurnsByName()
    private let connections = HighestSeen<Int, UInt64>()
    /// How long a coordinator gets to end the producer's last transaction, and how long to wait between two questions.
    private let patience: (longest: Int64, pause: Int64)

    init(_ basis: BrokerBasis, _ data: BrokerData) {
        let config = basis.config
        (coordinator, metadata, channels) = (data.transactions, data.metadata, data.channels)
        nodeID = config.nodeID
        threads = basis.threads.transactions
        timers = basis.threads.timers
        patience = (
            config.long("add.partitions.to.txn.retry.backoff.max.ms"),
            config.long("add.partitions.to.txn.retry.backoff.ms")
        )
    }

    /// - Parameters:
    ///   - adds: whether partitions become part of the transaction by this, since their client says nothing of them itself.
    ///   - then: called once, on any thread.
    package func ask(
        _ change: TransactionChange, adds: Bool, for payer: any Payer, then: @escaping @Sendable (Verdict) -> Void
    ) {
        var change = change
        change.owner = payer.owner
        let leader = self.leader(of: change.transactionalID)
        guard leader >= 0 else { return then { _ in .coordinatorNotAvailable } }
        if leader == nodeID { return coordinator.decide(change, adds: adds, for: payer, then: then) }
        let line = CoordinatorPartitioning.partition(of: change.transactionalID, count: Self.mostQuestions)
        turns.wait(for: "\(leader) \(line) \(payer.owner)") { [self, change] turn in
            threads.run { [self] in
                if payer.isAbandoned { return then { _ in .coordinatorNotAvailable } }
                // Those before it may have waited for a broker that stands still.
                if self.leader(of: change.transactionalID) != leader {
                    return ask(change, adds: adds, for: payer, then: then)
                }
                let deadline = timers.deadline(afterMilliseconds: patience.longest)
                ask(change, adds: adds, broker: leader, until: deadline) { verdict in
                    withExtendedLifetime(turn) { then(verdict) }
                }
            }
        }
    }

    /// Whether a producer has sent records, or offsets of a group, over a later connection than this one.
    func isOvertaken(_ id: String, in group: String = "", over connection: UInt64) -> Bool {
        !connections.note(connection, of: [id, group].hashValue)
    }

    private func leader(of id: String) -> NodeID {
        let topics = metadata.image.topics
        return topics.partition(topics.home(of: id, in: coordinator.topic))?.leader ?? -1
    }

    /// - Parameter deadline: how long to go on asking while the producer's last transaction still ends. This broker's own coordinator
    ///   answers when it has.
    private func ask(
        _ change: TransactionChange, adds: Bool, broker: NodeID, until deadline: Int64,
        _ then: @escaping @Sendable (Verdict) -> Void
    ) {
        let request = AddPartitionsToTxnRequest(transactions: [
            .init(
                transactionalID: change.transactionalID, producerID: change.producerID, producerEpoch: change.epoch,
                verifyOnly: !adds, topics: change.partitions.byTopic.map { .init(name: $0, partitions: $1) },
                owner: change.owner)
        ])
        channels.ask(request, of: broker, about: [TopicName.transactionState]) { [self] response in
            guard let response else { return then { _ in .networkException } }
            guard response.errorCode == .none else { return then { _ in response.errorCode } }
            var codes: [TopicPartition: ErrorCode] = [:]
            for topic in response.resultsByTransaction.first?.topicResults ?? [] {
                for partition in topic.resultsByPartition {
                    codes[TopicPartition(topic: topic.name, partition: partition.partitionIndex)] =
                        partition.partitionErrorCode
                }
            }
            guard adds, timers.now() < deadline, codes.values.contains(.concurrentTransactions) else {
                return then { [codes] in codes[$0] ?? .unknownServerError }
            }
            let pause = max(min(patience.pause, patience.longest), 1)
            _ = timers.schedule(afterMilliseconds: pause) { [self] in
                ask(change, adds: adds, broker: broker, until: deadline, then)
            }
        }
    }
}

extension ErrorCode {
    /// What the coordinator answers a producer: `producerFenced` is news to versions of an API before `first`.
    func told(in version: Int16, fencesSince first: Int16) -> ErrorCode {
        self == .producerFenced && version < first ? .invalidProducerEpoch : self
    }

    /// What a client is told when its write may not be part of a transaction.
    ///
    /// - Parameters:
    ///   - knowsAbortable: whether it knows the error after which it must abort and may go on.
    ///   - raisesEpoch: whether it works with an epoch for each transaction, and knows what to try again.
    func ofTransaction(knowsAbortable: Bool, raisesEpoch: Bool) -> ErrorCode {
        switch self {
        // The producer could go on after this one, where the other ends it.
        case .producerFenced: .invalidProducerEpoch
        case .transactionAbortable: knowsAbortable ? self : .invalidTxnState
        case .concurrentTransactions: raisesEpoch ? self : .notEnoughReplicas
        // The only ones that every client tries again.
        case .coordinatorLoadInProgress, .coordinatorNotAvailable, .notCoordinator, .networkException:
            .notEnoughReplicas
        // The coordinator has not heard yet of another partition of the request.
        case .operationNotAttempted: .notEnoughReplicas
        default: self
        }
    }
}
