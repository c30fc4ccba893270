import BrokerModel
import BrokerPrimitives
import BrokerWire
import Synchronization

/// The transactions of one transactional id, one after the other.
///
/// Each has an epoch of its own, which the coordinator gives out as it ends the one before (KIP-890), so that nothing that is late gets
/// into another transaction; and a driver of its own, so that nothing of an aborted one is left over.
final class TransactionSession: Sendable {
    private struct State {
        /// The last one's: it knows topics and connections for the next.
        var driver: ProducerDriver
        var identity = ProducerIdentity(id: -1, epoch: -1)
        /// Whether the next transaction can begin with `identity`; if not, the coordinator is to be asked.
        var isReady = false
        var isOpen = false
        /// Once it is closed, or another producer has begun with the transactional id.
        var refusal: ClientError?
    }

    private let id: String
    private let cluster: Cluster
    private let timeoutMilliseconds: Int64
    private let coordinator: Coordinator
    private let state: Mutex<State>

    init(_ id: String, like driver: ProducerDriver) {
        self.id = id
        cluster = driver.cluster
        timeoutMilliseconds = driver.configuration.transactionTimeoutMilliseconds
        coordinator = Coordinator(of: .transaction, id, cluster: driver.cluster)
        state = Mutex(State(driver: driver))
    }

    /// - Parameter hasOffsets: whether `body` commits offsets in the transaction.
    nonisolated(nonsending) func transaction<Value>(
        hasOffsets: Bool = false, _ body: (Producer, TransactionIdentity) async throws -> Value
    ) async throws -> Value {
        try open()
        defer { state.withLock { $0.isOpen = false } }
        let transaction = try await begin()
        let driver = state.withLock { state in
            state.driver = ProducerDriver(state.driver, in: transaction)
            return state.driver
        }
        let producer = Producer(driver)
        defer { withExtendedLifetime(producer) { driver.stop() } }
        let (value, hasContent): (Value, Bool)
        do {
            value = try await body(producer, transaction)
            hasContent = try await driver.finish() || hasOffsets
        } catch {
            let error = (error as? ClientError).map(note) ?? error
            // What cannot be aborted now is when the next one begins, or when its time is over.
            try? await end(transaction, isCommitted: false)
            throw error
        }
        if hasContent { try await end(transaction, isCommitted: true) }
        return value
    }

    /// Shuts out whoever had the transactional id before, and ends what was left open.
    func takeOver() async throws(ClientError) {
        try open()
        defer { state.withLock { $0.isOpen = false } }
        _ = try await begin()
    }

    /// No further transaction begins.
    func close() { state.withLock { $0.refusal = .closed } }

    private func open() throws(ClientError) {
        try state.withLock { state throws(ClientError) in
            if let refusal = state.refusal { throw refusal }
            guard exchange(&state.isOpen, with: true) else { return }
            throw ClientError(.invalidArgument, "a transaction of '\(id)' is open; one follows the other")
        }
    }

    // MARK: The coordinator

    private func begin() async throws(ClientError) -> TransactionIdentity {
        let (known, isReady) = state.withLock { ($0.identity, $0.isReady) }
        if isReady { return TransactionIdentity(transactionalID: id, producer: known) }
        if known.id < 0 { try await checkVersion() }
        // With the last identity, a producer that another one has followed learns of it instead of shutting that one out (KIP-360).
        let request = InitProducerIdRequest(
            transactionalID: id, transactionTimeoutMs: Int32(clamping: timeoutMilliseconds), producerID: known.id,
            producerEpoch: known.epoch)
        let response = try await ask(request, within: 3...6)
        return TransactionIdentity(transactionalID: id, producer: adopt(response.producerID, response.producerEpoch))
    }

    private func end(_ transaction: TransactionIdentity, isCommitted: Bool) async throws(ClientError) {
        // Until the answer is there, nobody knows which epoch is next.
        state.withLock { $0.isReady = false }
        let request = EndTxnRequest(
            transactionalID: id, producerID: transaction.producer.id, producerEpoch: transaction.producer.epoch,
            committed: isCommitted)
        let response = try await ask(request, within: 5...5)
        _ = adopt(response.producerID, response.producerEpoch)
    }

    private func adopt(_ id: ProducerID, _ epoch: ProducerEpoch) -> ProducerIdentity {
        let identity = ProducerIdentity(id: id, epoch: epoch)
        state.withLock { ($0.identity, $0.isReady) = (identity, true) }
        return identity
    }

    /// Asks the coordinator, wherever it is by then, until it succeeds.
    private func ask<Request: WireRequest>(
        _ request: Request, within versions: ClosedRange<Int16>
    ) async throws(ClientError) -> Request.Response where Request.Response: TopLevelErrorResponse {
        do throws(ClientError) {
            return try await cluster.retrying { () async throws(ClientError) in
                do throws(ClientError) {
                    let connection = try await coordinator.connection(for: .transactions)
                    return try await connection.ask(request, within: versions, about: "transactional id '\(id)'")
                } catch {
                    // One that does not answer may not be the coordinator any more.
                    if error.server != .concurrentTransactions { await coordinator.forget() }
                    throw error
                }
            }
        } catch { throw note(error) }
    }

    private func checkVersion() async throws(ClientError) {
        let features = try await AdminClient(cluster: cluster).describeFeatures()
        let level = features.first { $0.name == "transaction.version" }?.level ?? 0
        guard level < 2 else { return }
        throw ClientError(
            .unsupportedVersion,
            "transactions need transaction.version 2, and the cluster has \(level); Apache Kafka 4.0 and later can be upgraded to it"
        )
    }

    /// Remembers an error that is the end of this producer's transactions, in words that say so.
    private func note(_ error: ClientError) -> ClientError {
        guard error.server == .producerFenced || error.server == .invalidProducerEpoch else { return error }
        let fencing = ClientError(
            .server,
            "the transactional id '\(id)' is another producer's by now, or a transaction took longer than \(timeoutMilliseconds) ms; make a new producer if this one is still to send",
            server: .producerFenced, underlying: error)
        state.withLock { $0.refusal = fencing }
        return fencing
    }
}
