package import BrokerCoordinators
package import BrokerMetadata
internal import BrokerPrimitives

/// The coordinator of transactions.
package typealias TransactionCoordinator = CoordinatorDriver<TransactionShard>

extension TransactionCoordinator {
    /// Makes partitions part of a transaction, or says whether they are.
    ///
    /// - Parameter then: called once, on any thread.
    func decide(
        _ change: TransactionChange, adds: Bool, for payer: (any Payer)?,
        then: @escaping @Sendable (TransactionGate.Verdict) -> Void
    ) {
        submit(change.transactionalID, for: payer) { shard, call, now in
            if adds { shard.add(change, call, at: now) } else { shard.verify(change, call, at: now) }
        } answer: { reply in
            if case .added(let code) = reply { then { _ in code } }
            if case .lacking(let lacking) = reply { then { lacking.contains($0) ? .transactionAbortable : .none } }
        } refusal: { error in
            then { _ in error.code }
        }
    }
}

extension TransactionShard.Settings {
    /// What the broker's configuration says about transactions.
    package init(_ config: BrokerConfig) {
        self.init()
        maximumTimeout = Int32(clamping: config.long("transaction.max.timeout.ms"))
        grace = config.long("transaction.abort.timed.out.transaction.cleanup.interval.ms")
        expiration = config.long("transactional.id.expiration.ms")
        expirationInterval = config.long("transaction.remove.expired.transaction.cleanup.interval.ms")
    }
}
