public import BrokerModel
internal import BrokerPrimitives
internal import BrokerWire

/// A transactional id as a list shows it.
public struct TransactionListing: Sendable, Hashable {
    public var id: String
    public var producerID: ProducerID
    /// `Ongoing` or `CompleteCommit` for example.
    public var state: String
}

/// What is known of a transactional id.
public struct TransactionDescription: Sendable, Hashable {
    public var id: String
    public var state: String
    public var producerID: ProducerID
    public var producerEpoch: ProducerEpoch
    /// How long a transaction may be open, in milliseconds.
    public var timeoutMilliseconds: Int32
    /// When the last transaction began; nil before the first.
    public var started: Timestamp?
    /// What the open transaction has written to.
    public var partitions: [TopicPartition]
    public var coordinator: BrokerNode
}

/// A producer that a partition remembers.
public struct ProducerDescription: Sendable, Hashable {
    public var producerID: ProducerID
    public var producerEpoch: Int32
    public var lastSequence: Int32
    public var lastTimestamp: Timestamp
    /// Of the coordinator that last ended a transaction here; −1 if none did.
    public var coordinatorEpoch: Int32
    /// Where its open transaction begins; nil if there is none.
    public var transactionStart: Offset?
}

extension AdminClient {
    /// All transactional ids of the cluster, by id; asks every broker.
    ///
    /// - Parameters:
    ///   - states: only those in one of these states; empty for all.
    ///   - producers: only those of these producer ids; empty for all.
    public func listTransactions(
        states: Set<String> = [], producers: Set<ProducerID> = []
    ) async throws(ClientError) -> [TransactionListing] {
        let request = ListTransactionsRequest(stateFilters: states.sorted(), producerIDFilters: producers.sorted())
        let found = try await askEach { connection, node throws(ClientError) -> [TransactionListing] in
            let response = try await connection.ask(request, about: "transactions of broker \(node)")
            if let state = response.unknownStateFilters.first {
                throw ClientError(
                    .server, "'\(state)' is no state of transactions, such as Ongoing", server: .invalidRequest)
            }
            return response.transactionStates.map {
                TransactionListing(id: $0.transactionalID, producerID: $0.producerID, state: $0.transactionState)
            }
        }
        return found.sorted { $0.id < $1.id }
    }

    /// Describes a transactional id; one that is not there is an error `transactionalIdNotFound`.
    public func describeTransaction(_ id: String) async throws(ClientError) -> TransactionDescription {
        try await withCoordinator(of: id, .transaction) { connection, node throws(ClientError) in
            let response = try await connection.send(DescribeTransactionsRequest(transactionalIDs: [id]))
            guard let found = response.transactionStates.first else {
                throw .server(.unknownServerError, "transaction '\(id)'")
            }
            try found.errorCode.check("transaction '\(id)'")
            return TransactionDescription(
                id: id, state: found.transactionState, producerID: found.producerID, producerEpoch: found.producerEpoch,
                timeoutMilliseconds: found.transactionTimeoutMs,
                started: Timestamp(ifKnown: found.transactionStartTimeMs),
                partitions: found.topics.flattened(\.topic, \.partitions).sorted(), coordinator: node)
        }
    }

    /// Aborts the open transaction of an id and shuts its producer out, as another producer of the same id would.
    public func abortTransaction(_ id: String) async throws(ClientError) {
        try await withCoordinator(of: id, .transaction) { connection, _ throws(ClientError) in
            // Kafka gives its replicas no more than the transaction's time to copy the record (KAFKA-16047).
            _ = try await connection.ask(
                InitProducerIdRequest(
                    transactionalID: id, transactionTimeoutMs: 1000, producerID: -1, producerEpoch: -1),
                about: "transaction '\(id)'")
        }
    }

    /// The idempotent and transactional producers that a partition remembers; asks its leader.
    public func describeProducers(of partition: TopicPartition) async throws(ClientError) -> [ProducerDescription] {
        let request = DescribeProducersRequest(
            topics: [.init(name: partition.topic, partitionIndexes: [partition.partition])])
        let response = try await askLeader(of: partition, request) { response in
            let answer = response.topics.first?.partitions.first
            return (answer?.errorCode ?? .unknownServerError, answer?.errorMessage)
        }
        return (response.topics.first?.partitions.first?.activeProducers ?? []).map {
            ProducerDescription(
                producerID: $0.producerID, producerEpoch: $0.producerEpoch, lastSequence: $0.lastSequence,
                lastTimestamp: Timestamp($0.lastTimestamp), coordinatorEpoch: $0.coordinatorEpoch,
                transactionStart: $0.currentTxnStartOffset < 0 ? nil : $0.currentTxnStartOffset)
        }
    }

    /// Ends a transaction in one partition that no coordinator knows of any more, so that readers of committed records can go on.
    /// What it wrote there is not seen by them.
    public func abortHangingTransaction(
        of producer: ProducerDescription, in partition: TopicPartition
    ) async throws(ClientError) {
        let request = WriteTxnMarkersRequest(markers: [
            .init(
                producerID: producer.producerID, producerEpoch: ProducerEpoch(clamping: producer.producerEpoch),
                transactionResult: false,
                topics: [.init(name: partition.topic, partitionIndexes: [partition.partition])],
                coordinatorEpoch: max(0, producer.coordinatorEpoch))
        ])
        _ = try await askLeader(of: partition, request) { response in
            (response.markers.first?.topics.first?.partitions.first?.errorCode ?? .unknownServerError, nil)
        }
    }
}
