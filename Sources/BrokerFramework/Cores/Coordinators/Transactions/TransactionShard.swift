internal import BrokerModel
package import BrokerPrimitives
package import BrokerWire

/// The transactional ids that fall to one partition of `__transaction_state`: a pure value.
///
/// What changes a transaction is written down before it counts. Whoever asks for something while that is under way, or while a
/// decided transaction still gets its markers, waits a little instead of being sent away.
///
/// Source: KIP-98, KIP-360, KIP-890.
package struct TransactionShard: CoordinatorShard {
    package typealias Record = TransactionCoordinatorRecord
    package typealias Reply = TransactionReply
    package typealias Errand = TransactionMarkers

    package struct Settings: Hashable, Sendable {
        /// `transaction.max.timeout.ms`.
        package var maximumTimeout: Int32 = 900_000
        /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`: so long a transaction that took too long can still be ended after
        /// another broker has taken it over; otherwise two seconds at most.
        package var grace: Int64 = 10_000
        /// `transactional.id.expiration.ms`.
        package var expiration: Int64 = 604_800_000
        /// `transaction.remove.expired.transaction.cleanup.interval.ms`.
        package var expirationInterval: Int64 = 3_600_000

        package init() {}
    }

    enum Timer: Hashable, Sendable {
        /// A transaction has been open for as long as it may.
        case timeout(String)
        /// All markers have arrived, but that could not be written down.
        case completion(String)
        /// Who waits for a transaction has waited long enough.
        case patience(String)
        case expiration
    }

    /// Something that waits until a transaction can be changed again.
    enum Waiting: Sendable {
        case begin(InitProducerIdRequest, fresh: ProducerID, CallToken)
        case add(TransactionChange, CallToken)
        case end(EndTxnRequest, version: Int16, fresh: ProducerID, connection: UInt64, CallToken)
    }

    /// What a write was for.
    enum Write: Sendable {
        case change(String, Transaction, TransactionReply?, CallToken?)
        case confirmation(TransactionReply, CallToken)
        case expiry([String])
    }

    package private(set) var transactions: [String: Transaction] = [:]
    package var memory: MemoryShare
    /// The part of it that the partitions of transactions take.
    private(set) var openByteCount = 0
    let settings: Settings
    var now = CoordinatorTime(monotonic: 0, wall: 0)
    private var timers = TimerQueue<Timer>()
    private var effects: [CoordinatorEffect<Self>] = []
    private var writes: [WriteToken: Write] = [:]
    private var nextWrite: UInt64 = 1
    /// Those that a write is under way for.
    private var changing: Set<String> = []
    private var waiting: [String: [Waiting]] = [:]
    /// While it loads. Each partition that is added writes all of them again, and only the last record is worth making a set of.
    private var wideValues: [String: TransactionLogValue] = [:]

    package init(settings: Settings, memory: MemoryShare = MemoryShare()) {
        (self.settings, self.memory) = (settings, memory)
    }

    package var nextDeadline: Int64? { timers.nextDeadline }

    package func checkSpelling(of key: String) throws(KafkaError) {
        if transactions.keys.hasOtherSpelling(of: key) || changing.hasOtherSpelling(of: key) {
            throw KafkaError(.invalidRequest)
        }
    }

    package mutating func takeEffects() -> [CoordinatorEffect<Self>] { exchange(&effects, with: []) }

    package static func valueVersion(of record: TransactionCoordinatorRecord) -> Int16 { 1 }

    /// What ends a transaction has all of its partitions and some fields more. One that cannot end holds up their readers for good.
    package static func growth(after record: TransactionCoordinatorRecord) -> Int {
        guard case .transactionLog(_, let value?) = record else { return 0 }
        return value.transactionStatus == Transaction.State.ongoing.rawValue ? 64 : 0
    }

    // MARK: Replaying

    package mutating func replay(_ record: TransactionCoordinatorRecord) {
        guard case .transactionLog(let key, let value) = record else { return }
        let isWide = (value?.transactionPartitions ?? []).reduce(0) { $0 + $1.partitionIDs.count } > 64
        wideValues[key.transactionalID] = isWide ? value : nil
        if !isWide { store(value.flatMap(Transaction.init), as: key.transactionalID) }
    }

    private mutating func store(_ next: Transaction?, as id: String) {
        let before = exchange(&transactions[id], with: next)
        transactions.trim()
        let more = (next?.byteCount(as: id) ?? 0) - (before?.byteCount(as: id) ?? 0)
        memory.add(more, for: id)
        openByteCount += more - ((next == nil ? 0 : 1) - (before == nil ? 0 : 1)) * Transaction.idleByteCount(as: id)
    }

    package mutating func loaded(at now: CoordinatorTime) {
        self.now = now
        for (id, value) in exchange(&wideValues, with: [:]) { store(Transaction(value), as: id) }
        memory.loaded()
        for (id, transaction) in transactions.sorted(byName: \.key) {
            if transaction.isDecided { effects.append(.perform(transaction.markers(for: id))) }
            if transaction.state == .ongoing { setTimeout(of: id, transaction, notBefore: settings.grace) }
        }
        timers.set(.expiration, at: now.monotonic.later(by: settings.expirationInterval))
    }

    // MARK: Time and writes

    package mutating func passed(to now: CoordinatorTime, isAwaited: (String, Int64) -> Bool = { _, _ in false }) {
        self.now = now
        // Thousands may be over at once: the rest stay due, and others have their turns between.
        var markerCount = 0
        func isHeld(_ timer: Timer, by time: Int64) -> Bool {
            if case .timeout(let id) = timer { isAwaited(id, time) } else { false }
        }
        while markerCount < Self.mostMarkersOfStep, let timer = timers.popDue(now.monotonic, unless: isHeld) {
            switch timer {
            case .timeout(let id):
                markerCount += transactions[id]?.partitions.count ?? 0
                timedOut(id)
            case .completion(let id):
                if let transaction = transactions[id], transaction.isDecided { complete(id, transaction) }
            case .patience(let id): refuseWaiting(for: id, .concurrentTransactions)
            case .expiration:
                expire()
                timers.set(.expiration, at: now.monotonic.later(by: max(1, settings.expirationInterval)))
            }
        }
    }

    private static let mostMarkersOfStep = 250

    private mutating func timedOut(_ id: String) {
        guard let transaction = transactions[id], transaction.state == .ongoing else { return }
        // Somebody is about to end it, or adds something: it is looked at again after that.
        guard !changing.contains(id) else { return timers.set(.timeout(id), at: now.monotonic + Self.shortWait) }
        abort(id, transaction)
    }

    private mutating func expire() {
        let idle = transactions.filter { id, transaction in
            transaction.state != .ongoing && !isBusy(id) && now.wall - transaction.updated >= settings.expiration
        }.keys.sorted(byName: \.self)
        guard !idle.isEmpty else { return }
        changing.formUnion(idle)
        write(idle.map(Self.tombstone), for: .expiry(idle))
    }

    package mutating func written(_ token: WriteToken, _ failure: ErrorCode?, at now: CoordinatorTime) {
        self.now = now
        switch writes.removeValue(forKey: token) {
        case .change(let id, let next, let reply, let call):
            changing.remove(id)
            memory.owner = next.owner
            if failure == nil { apply(next, to: id) } else { tryAgain(id) }
            if let reply, let call { self.reply(call, failure.map { reply.failed($0.ofCoordinator()) } ?? reply) }
            // Who waits for an abort would ask for the same write again at once, without end.
            if let failure { refuseWaiting(for: id, failure.ofCoordinator()) } else { goOn(with: id) }
        case .confirmation(let reply, let call):
            self.reply(call, failure.map { reply.failed($0.ofCoordinator()) } ?? reply)
        case .expiry(let ids):
            changing.subtract(ids)
            if failure == nil { for id in ids { store(nil, as: id) } }
            for id in ids { goOn(with: id) }
        case nil: break
        }
    }

    /// What this shard does of its own accord is not given up when it cannot be written down.
    private mutating func tryAgain(_ id: String) {
        guard let transaction = transactions[id] else { return }
        if transaction.isDecided { timers.set(.completion(id), at: now.monotonic + Self.shortWait) }
        if transaction.state == .ongoing { setTimeout(of: id, transaction, notBefore: Self.shortWait) }
    }

    private mutating func apply(_ next: Transaction, to id: String) {
        store(next, as: id)
        if next.state == .ongoing { setTimeout(of: id, next) } else { timers.cancel(.timeout(id)) }
        guard next.isDecided else { return }
        if next.partitions.isEmpty { return complete(id, next) }
        effects.append(.perform(next.markers(for: id)))
    }

    private mutating func setTimeout(of id: String, _ transaction: Transaction, notBefore soonest: Int64 = 0) {
        // librdkafka aborts it just after that time, and does not recover if it finds that done.
        let allowed = Int64(transaction.timeout) + min(settings.grace, 2000)
        let left = max(soonest, allowed - max(0, now.wall - transaction.started))
        timers.set(.timeout(id), at: now.monotonic + left)
    }

    package mutating func resigned(with code: ErrorCode) {
        for call in waiting.values.joined() { refuse(call, code) }
        waiting = [:]
        for case .change(_, _, let reply?, let call?) in writes.values { self.reply(call, reply.failed(code)) }
        for case .confirmation(let reply, let call) in writes.values { self.reply(call, reply.failed(code)) }
        writes = [:]
    }

    /// Markers for what is gone are nobody's.
    package mutating func removed(topics: [String], renewed: Set<String>, at now: CoordinatorTime) {}

    // MARK: Changing

    /// Writes down what becomes of a transaction; until it is, nothing else may.
    mutating func change(_ id: String, to next: Transaction, reply: TransactionReply? = nil, _ call: CallToken? = nil) {
        var next = next
        if call != nil, !memory.owner.isEmpty { next.owner = memory.owner }
        changing.insert(id)
        write([next.record(for: id)], for: .change(id, next, reply, call))
    }

    static func tombstone(of id: String) -> Record {
        .transactionLog(TransactionLogKey(transactionalID: id), nil)
    }

    mutating func write(_ records: [TransactionCoordinatorRecord], for write: Write) {
        let token = WriteToken(nextWrite)
        nextWrite += 1
        writes[token] = write
        effects.append(.write(records, nil, token))
    }

    mutating func reply(_ call: CallToken, _ reply: TransactionReply) { effects.append(.reply(call, reply)) }

    /// All partitions of a decided transaction have their markers.
    package mutating func delivered(_ markers: TransactionMarkers, at now: CoordinatorTime) {
        self.now = now
        let id = markers.transactionalID
        guard let transaction = transactions[id], transaction.isDecided, !changing.contains(id),
            transaction.producerID == markers.producerID, transaction.epoch == markers.epoch
        else { return }
        complete(id, transaction)
    }

    private mutating func complete(_ id: String, _ transaction: Transaction) {
        change(id, to: transaction.completed(at: now.wall))
    }

    /// Ends an open transaction in place of its producer, who is shut out by it.
    mutating func abort(_ id: String, _ transaction: Transaction) {
        change(id, to: transaction.decided(commits: false, version: 2, at: now.wall))
    }

    // MARK: Waiting

    /// Whether a transaction cannot be changed now.
    private func isBusy(_ id: String) -> Bool { changing.contains(id) || transactions[id]?.isDecided == true }

    /// The same; what was asked for is then tried again when it can.
    mutating func mustWait(for id: String, _ call: Waiting) -> Bool {
        guard isBusy(id) else { return false }
        wait(for: id, call)
        return true
    }

    mutating func wait(for id: String, _ call: Waiting) {
        // Each change has all who wait asked anew, and who ends a transaction may do so on the stack of the one before.
        guard waiting[id]?.count ?? 0 < Self.maximumWaitingCount else { return refuse(call, .concurrentTransactions) }
        if waiting[id] == nil { timers.set(.patience(id), at: now.monotonic + Self.patience) }
        waiting[id, default: []].append(call)
    }

    /// How long a call is kept waiting for the one before it, in milliseconds: clients ask again after that.
    static let patience: Int64 = 1_000
    private static let shortWait: Int64 = 100
    private static let maximumWaitingCount = 100

    private mutating func goOn(with id: String) {
        guard !isBusy(id), let calls = waiting.removeValue(forKey: id) else { return }
        timers.cancel(.patience(id))
        for call in calls {
            switch call {
            case .begin(let request, let fresh, let call): begin(request, fresh: fresh, call, at: now)
            case .add(let change, let call): add(change, call, at: now)
            case .end(let request, let version, let fresh, let connection, let call):
                end(request, version: version, fresh: fresh, over: connection, call, at: now)
            }
        }
    }

    private mutating func refuseWaiting(for id: String, _ code: ErrorCode) {
        timers.cancel(.patience(id))
        for call in waiting.removeValue(forKey: id) ?? [] { refuse(call, code) }
    }

    private mutating func refuse(_ call: Waiting, _ code: ErrorCode) {
        switch call {
        case .begin(_, _, let call): reply(call, .producer(.failure(code)))
        case .add(_, let call): reply(call, .added(code))
        case .end(_, _, _, _, let call): reply(call, .ended(.init(errorCode: code)))
        }
    }
}
