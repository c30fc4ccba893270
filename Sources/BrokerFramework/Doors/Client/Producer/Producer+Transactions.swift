extension Producer {
    /// Sends records that become visible together, or not at all, to consumers whose `isolation` is `.readCommitted`.
    ///
    /// The transaction is committed when `body` returns and everything it has handed in is written. If `body` throws, or a record
    /// cannot be written, the transaction is aborted and the error thrown on; the next one may be begun then. One follows the other:
    /// a producer has one open at a time.
    ///
    /// The producer needs a `transactionalID`, and the cluster `transaction.version` 2, as Apache Kafka 4.0 and later have it (KIP-98,
    /// KIP-890).
    ///
    /// - Parameter body: sends with the producer it is given, which ends with the transaction.
    /// - Throws: `.server` with `producerFenced` once another producer has begun with the same transactional id, or a transaction took
    ///   longer than `transactionTimeoutMilliseconds`: this producer is of no use any more. Once `body` has returned, the transaction
    ///   may be committed in spite of that error, of `.timedOut`, `.cancelled`, or any that `isRetriable`: an answer may have been lost.
    public nonisolated(nonsending) func transaction<Value>(
        _ body: (Producer) async throws -> Value
    ) async throws -> Value {
        try await session().transaction { producer, _ in try await body(producer) }
    }

    /// Polls a consumer once, and sends what comes of the records in one transaction with the consumer's progress: each record is
    /// processed exactly once, whatever fails (KIP-447). Before its first commit that takes `offsetReset = .earliest`.
    ///
    /// If the transaction is aborted, the next poll gives out the same records again. The consumer must not commit by itself: set
    /// `autoCommitIntervalMilliseconds` to nil. If the records come from transactions themselves, set its `isolation` to
    /// `.readCommitted`.
    ///
    /// - Parameters:
    ///   - timeoutMilliseconds: how long to wait for records.
    ///   - body: is not called if none have come.
    /// - Returns: how many records were processed.
    /// - Throws: what `transaction(_:)` and `Consumer.poll` throw.
    @discardableResult
    public nonisolated(nonsending) func process(
        _ consumer: Consumer, timeoutMilliseconds: Int64 = 1_000,
        _ body: (_ records: [ConsumerRecord], _ producer: Producer) async throws -> Void
    ) async throws -> Int {
        let session = try session()
        try consumer.checkThatTransactionsMayCommit()
        // Before offsets are read: until then a former producer may still commit others.
        try await session.takeOver()
        let records = try await consumer.poll(timeoutMilliseconds: timeoutMilliseconds)
        guard !records.isEmpty else { return 0 }
        let progress = try await consumer.progress(over: records)
        do {
            try await session.transaction(hasOffsets: true) { producer, transaction in
                try await body(records, producer)
                try await consumer.commit(progress, in: transaction)
            }
        } catch {
            await consumer.settle(progress, isCommitted: false)
            throw error
        }
        await consumer.settle(progress, isCommitted: true)
        return records.count
    }

    private func session() throws(ClientError) -> TransactionSession {
        if let transactions { return transactions }
        throw ClientError(.invalidArgument, "transactions need a producer whose configuration has a transactionalID")
    }
}
