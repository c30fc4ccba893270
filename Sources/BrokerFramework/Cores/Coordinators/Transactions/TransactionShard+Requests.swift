package import BrokerModel
internal import BrokerPrimitives
package import BrokerWire

/// Partitions that a producer writes to within its transaction.
package struct TransactionChange: Hashable, Sendable {
    package var transactionalID: String
    package var producerID: ProducerID
    package var epoch: ProducerEpoch
    package var partitions: Set<TopicPartition>
    /// What the client works with.
    package var version: Int16
    /// The number of the client's connection, greater for later ones; 0 where a broker asks.
    package var connection: UInt64
    /// The client for whom a broker asks; empty if that does not tell.
    package var owner: String

    package init(
        transactionalID: String, producerID: ProducerID, epoch: ProducerEpoch, partitions: Set<TopicPartition>,
        version: Int16, connection: UInt64 = 0, owner: String = ""
    ) {
        self.transactionalID = transactionalID
        (self.producerID, self.epoch) = (producerID, epoch)
        self.partitions = partitions
        self.version = version
        (self.connection, self.owner) = (connection, owner)
    }
}

extension TransactionShard {
    /// Gives a transactional id to a producer, and shuts out who had it; answers later, with `.producer`.
    ///
    /// - Parameter fresh: a producer id that nobody has, for the case that one is needed; −1 to be told
    ///   `unknownProducerId` then.
    package mutating func begin(
        _ request: InitProducerIdRequest, fresh: ProducerID, _ call: CallToken, at now: CoordinatorTime
    ) {
        self.now = now
        guard let id = request.transactionalID, !id.isEmpty else { return refuse(call, .invalidRequest) }
        guard request.transactionTimeoutMs > 0, request.transactionTimeoutMs <= settings.maximumTimeout else {
            return refuse(call, .invalidTransactionTimeout)
        }
        if mustWait(for: id, .begin(request, fresh: fresh, call)) { return }
        let known =
            transactions[id] ?? Transaction(producerID: fresh, timeout: request.transactionTimeoutMs, updated: now.wall)
        guard transactions[id] != nil || memory.hasRoom(for: known.byteCount(as: id), .small) else {
            return refuse(call, .policyViolation)
        }
        let producer: (id: ProducerID, epoch: ProducerEpoch, previous: ProducerEpoch)
        if request.producerID < 0 {
            producer = known.areEpochsUsedUp ? (fresh, 0, -1) : (known.producerID, known.epoch + 1, -1)
        } else if known.epoch < 0 {
            // Everything about the producer was forgotten.
            producer = (known.producerID, 0, -1)
        } else if request.producerID == known.producerID, request.producerEpoch == known.epoch {
            // It goes on after an error.
            producer =
                known.areEpochsUsedUp
                ? (fresh, 0, known.epoch) : (known.producerID, known.epoch + 1, known.epoch)
        } else if request.producerEpoch == known.previousEpoch,
            request.producerID == known.producerID
                || request.producerID == known.previousProducerID && request.producerEpoch >= Transaction.lastEpoch
        {
            // It has not heard the answer to the same request, or of a transaction that took too long.
            producer =
                known.isSpent ? (fresh, 0, known.previousEpoch) : (known.producerID, known.epoch, known.previousEpoch)
        } else {
            return confirm(
                .producer(.failure(.producerFenced)), call, for: id, (request.producerID, request.producerEpoch))
        }
        guard producer.id >= 0 else { return refuse(call, .unknownProducerId) }
        if known.state == .ongoing {
            wait(for: id, .begin(request, fresh: fresh, call))
            return abort(id, known)
        }
        let next = known.begun(by: producer, timeout: request.transactionTimeoutMs, at: now.wall)
        change(
            id, to: next,
            reply: .producer(InitProducerIdResponse(producerID: next.producerID, producerEpoch: next.epoch)), call)
    }

    private mutating func refuse(_ call: CallToken, _ code: ErrorCode) { reply(call, .producer(.failure(code))) }

    /// Gives a final answer that changes nothing only when a write has shown that this broker still leads: the producer may have
    /// gone on at the next coordinator. One of an earlier epoch is shut out there, too.
    private mutating func confirm(
        _ answer: TransactionReply, _ call: CallToken, for id: String,
        _ producer: (id: ProducerID, epoch: ProducerEpoch)
    ) {
        if let known = transactions[id], producer.id == known.producerID, producer.epoch < known.epoch {
            return reply(call, answer)
        }
        // No client has this id, and nothing is smaller.
        write([Self.tombstone(of: "")], for: .confirmation(answer, call))
    }

    /// Makes partitions part of a transaction, which begins with the first; answers later, with `.added`.
    package mutating func add(_ change: TransactionChange, _ call: CallToken, at now: CoordinatorTime) {
        self.now = now
        let id = change.transactionalID
        // Its markers do not get on, and other brokers ask over connections that all their producers share.
        if let last = transactions[id], last.isDecided,
            last.updated.milliseconds <= now.wall.milliseconds - Self.patience
        {
            return reply(call, .added(.concurrentTransactions))
        }
        if mustWait(for: id, .add(change, call)) { return }
        if let code = refusal(of: change) {
            return confirm(.added(code), call, for: id, (change.producerID, change.epoch))
        }
        guard let transaction = transactions[id] else { return reply(call, .added(.invalidProducerIdMapping)) }
        if transaction.state == .ongoing, transaction.partitions.isSuperset(of: change.partitions) {
            return reply(call, .added(.none))
        }
        var next = transaction.adding(change.partitions, version: change.version, at: now.wall)
        next.connection = max(next.connection, change.connection)
        // A broker asks in its own name for all of its clients, and Kafka's do not tell for which.
        let owner = change.owner.isEmpty ? transaction.owner : change.owner
        if change.connection == 0, !owner.isEmpty { memory.owner = owner }
        let byteCount = next.byteCount(as: id)
        let more = byteCount - transaction.byteCount(as: id)
        // Idle ids must not stop a few large ones. Of 50 shards together these leave room for new ids.
        let isModest =
            byteCount <= MemoryShare.smallByteCount
            || min(openByteCount, memory.ownByteCount) + more <= memory.limit / 256
        guard memory.hasRoom(for: more, isModest ? .atWork : .large) else {
            // Clients ask again after that.
            return reply(call, .added(.concurrentTransactions))
        }
        self.change(id, to: next, reply: .added(.none), call)
    }

    private func refusal(of change: TransactionChange) -> ErrorCode? {
        guard let transaction = transactions[change.transactionalID], transaction.producerID == change.producerID else {
            return .invalidProducerIdMapping
        }
        return transaction.epoch == change.epoch && !transaction.isSpent ? nil : .producerFenced
    }

    /// Says whether partitions are part of a producer's open transaction; answers later, with `.added` or `.lacking`.
    package mutating func verify(_ change: TransactionChange, _ call: CallToken, at now: CoordinatorTime) {
        self.now = now
        let (id, producer) = (change.transactionalID, (change.producerID, change.epoch))
        if let code = refusal(of: change) { return confirm(.added(code), call, for: id, producer) }
        guard let known = transactions[id], !known.isDecided else {
            return reply(call, .added(.concurrentTransactions))
        }
        if known.partitions.isSuperset(of: change.partitions) { return reply(call, .added(.none)) }
        confirm(.lacking(change.partitions.subtracting(known.partitions)), call, for: id, producer)
    }

    /// Decides a transaction; answers later, with `.ended`.
    ///
    /// - Parameters:
    ///   - version: of the request; from 5 on the producer gets another epoch with the answer.
    ///   - fresh: a producer id that nobody has, for the case that one is needed.
    ///   - connection: by which it has come. If the producer has gone on over a later one, the network may have held this up,
    ///     and it be meant for the transaction before (KAFKA-17754): it is told `networkException`.
    package mutating func end(
        _ request: EndTxnRequest, version: Int16, fresh: ProducerID, over connection: UInt64 = .max, _ call: CallToken,
        at now: CoordinatorTime
    ) {
        self.now = now
        let id = request.transactionalID
        func isRepeated(_ known: Transaction) -> Bool {
            known.producerID == request.producerID && known.epoch == request.producerEpoch &+ 1
                || known.previousProducerID == request.producerID && known.epoch == 0
                    && request.producerEpoch == Transaction.lastEpoch
        }
        guard !id.isEmpty else { return reply(call, .ended(.init(errorCode: .invalidRequest))) }
        if mustWait(for: id, .end(request, version: version, fresh: fresh, connection: connection, call)) { return }
        let producer = (request.producerID, request.producerEpoch)
        guard let known = transactions[id] else {
            return confirm(.ended(.init(errorCode: .invalidProducerIdMapping)), call, for: id, producer)
        }
        let raisesEpoch = version >= 5
        // After an end of an earlier version it is a successor that has raised the epoch.
        if raisesEpoch, known.version >= 2, known.state != .ongoing, known.state != .empty, isRepeated(known) {
            let isSame = known.state == (request.committed ? .completeCommit : .completeAbort)
            if isSame, known.isSpent {
                var next = known.begun(by: (fresh, 0, request.producerEpoch), timeout: known.timeout, at: now.wall)
                // This answer may get lost, too.
                next.state = known.state
                let answer = EndTxnResponse(producerID: next.producerID, producerEpoch: next.epoch)
                return change(id, to: next, reply: .ended(answer), call)
            }
            // Who commits what was aborted has taken too long: clients recover from that as from being shut out.
            let code: ErrorCode = request.committed ? .producerFenced : .invalidTxnState
            let same = EndTxnResponse(producerID: known.producerID, producerEpoch: known.epoch)
            return reply(call, .ended(isSame ? same : .init(errorCode: code)))
        }
        guard producer == (known.producerID, known.epoch) else {
            let code: ErrorCode = known.producerID == request.producerID ? .producerFenced : .invalidProducerIdMapping
            return confirm(.ended(.init(errorCode: code)), call, for: id, producer)
        }
        guard raisesEpoch || connection >= known.connection else {
            return reply(call, .ended(.init(errorCode: .networkException)))
        }
        // A client that cannot know whether anything has arrived aborts in any case.
        guard known.state == .ongoing || raisesEpoch && !request.committed else {
            let isSame = !raisesEpoch && known.state == (request.committed ? .completeCommit : .completeAbort)
            return confirm(.ended(.init(errorCode: isSame ? .none : .invalidTxnState)), call, for: id, producer)
        }
        let next = known.decided(
            commits: request.committed, version: raisesEpoch ? 2 : min(known.version, 1),
            successor: raisesEpoch && known.areEpochsUsedUp ? fresh : nil, at: now.wall)
        let after = next.completed(at: now.wall)
        let answer =
            raisesEpoch ? EndTxnResponse(producerID: after.producerID, producerEpoch: after.epoch) : EndTxnResponse()
        change(id, to: next, reply: .ended(answer), call)
    }
}
