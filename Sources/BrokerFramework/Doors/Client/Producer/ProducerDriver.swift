import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWorld
import Synchronization

/// Runs a producer's core: feeds it records, answers and the time, and does what it plans.
final class ProducerDriver: Sendable {
    typealias Waiter = (@Sendable (Result<RecordMetadata, ClientError>) -> Void)?

    /// A record that has memory and a partition.
    struct Ticket: Sendable {
        let record: ProducerRecord
        let partition: TopicPartition
        let leader: NodeID?
        let byteCount: Int
    }

    struct State {
        var core: ProducerCore<Waiter>
        var topics: [String: (metadata: TopicMetadata, time: Int64)] = [:]
        /// Where each topic has its own.
        var partitioners: [String: (configured: ConfiguredPartitioner, instance: any Partitioner, time: Int64)] = [:]
        var connections: [NodeID: BrokerConnection] = [:]
        /// Topics, brokers and ids being asked for, so that each is asked for once at a time.
        var refreshing: Set<String> = []
        /// Leaders that were lost, or could not get their followers to have what was sent: others may lead by now.
        var late: Set<NodeID> = []
        var connecting: Set<NodeID> = []
        var isAskingForIdentity = false
        /// How often in a row the leaders of a topic, or a broker, could not be reached.
        var topicFailures: [String: Int] = [:]
        var nodeFailures: [NodeID: Int] = [:]
        var memoryWaiters: [CheckedContinuation<Void, Never>] = []
        var flushWaiters: [(mark: Int, continuation: CheckedContinuation<Void, Never>)] = []
        var timerAt: Int64?
        var timer: Timers.Timer?
        /// Set when no more records are taken.
        var refusal: ClientError?
        var isStopped = false
        /// Batches that the core is done with, and whose waiters are still to be told: how many of each id, which halves share.
        var unsettled: [Int: Int] = [:]

        /// Keeps a flush waiting for them until `settle` has had them.
        mutating func hold(_ deliveries: [BatchDelivery<Waiter>]) {
            for delivery in deliveries { unsettled.add(1, to: delivery.batch.id) }
        }

        mutating func abandon(_ error: ClientError) -> [BatchDelivery<Waiter>] {
            let deliveries = core.abandon(error)
            hold(deliveries)
            return deliveries
        }
    }

    let cluster: Cluster
    let configuration: ProducerConfiguration
    let codec: (any CompressionCodec)?
    /// What the records belong to; nil if each stands for itself.
    let transaction: TransactionIdentity?
    let state: Mutex<State>
    let partitioning: Partitioning
    private let wakeUps: AsyncStream<Void>
    private let wakeUp: AsyncStream<Void>.Continuation

    init(
        cluster: Cluster, configuration: ProducerConfiguration, partitioning: Partitioning,
        codec: (any CompressionCodec)?, transaction: TransactionIdentity? = nil
    ) {
        self.cluster = cluster
        self.configuration = configuration
        self.partitioning = partitioning
        self.codec = codec
        self.transaction = transaction
        let core = ProducerCore<Waiter>(
            configuration: configuration, backoff: cluster.configuration.retryBackoff,
            transaction: transaction?.producer)
        state = Mutex(State(core: core))
        (wakeUps, wakeUp) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    /// One for the records of a transaction, that knows of the cluster what another one knows.
    convenience init(_ other: ProducerDriver, in transaction: TransactionIdentity) {
        self.init(
            cluster: other.cluster, configuration: other.configuration, partitioning: other.partitioning,
            codec: other.codec, transaction: transaction)
        let known = other.state.withLock { ($0.topics, $0.partitioners, $0.connections) }
        state.withLock { state in
            (state.topics, state.partitioners, state.connections) = known
            for node in known.2.keys { state.core.setReady(node, true) }
        }
    }

    private var timers: Timers { cluster.configuration.timers }
    var now: Int64 { cluster.configuration.world.monotonicMilliseconds }

    func start() { Task { for await _ in self.wakeUps { self.step() } } }

    func wake() { wakeUp.yield() }

    // MARK: Taking records

    /// Finds a record's partition and memory for it; waits for both.
    func admit(_ record: ProducerRecord) async throws(ClientError) -> Ticket {
        do throws(ClientError) { return try await place(record) } catch {
            state.withLock { $0.core.lose(error) }
            throw error
        }
    }

    private func place(_ record: ProducerRecord) async throws(ClientError) -> Ticket {
        let byteCount = record.estimatedByteCount
        let limit = configuration.maximumRecordByteCount
        guard byteCount <= limit - RecordBatchHeader.byteCount else {
            throw ClientError(
                .recordTooLarge,
                "the record takes up to \(byteCount + RecordBatchHeader.byteCount) bytes, more than the \(limit) that this producer sends at most"
            )
        }
        if record.partition == nil, case .configured(let plugins) = partitioning {
            await refreshPartitioner(of: record.topic, plugins)
        }
        let topic = try await topic(record.topic, covering: record.partition)
        let partitioner = record.partition == nil ? try await partitioner(of: record.topic) : nil
        try await waitForMemory(byteCount)
        let partition = record.partition ?? partitioner.map { choosePartition(record, in: topic, $0) } ?? -1
        guard let chosen = topic[partition] else {
            state.withLock { $0.core.release(byteCount) }
            wakeMemoryWaiters()
            throw ClientError(
                .invalidArgument,
                "topic '\(record.topic)' has no partition \(partition); it has \(topic.partitions.count)")
        }
        return Ticket(
            record: record, partition: TopicPartition(topic: record.topic, partition: partition),
            leader: chosen.leader, byteCount: byteCount)
    }

    func choosePartition(
        _ record: ProducerRecord, in topic: TopicMetadata, _ partitioner: any Partitioner
    ) -> PartitionIndex {
        partitioner.partition(
            for: PartitionerContext(
                topic: record.topic, key: record.key, value: record.value, headers: record.headers,
                partitionCount: PartitionIndex(clamping: topic.partitions.count),
                availablePartitions: topic.available))
    }

    private func partitioner(of topic: String) async throws(ClientError) -> any Partitioner {
        switch partitioning {
        case .one(let partitioner): return partitioner
        case .configured(let plugins):
            if let known = state.withLock({ $0.partitioners[topic]?.instance }) { return known }
            let configured = try await cluster.retrying(timeoutMilliseconds: configuration.maximumBlockMilliseconds) {
                [cluster] () async throws(ClientError) in try await ConfiguredPartitioner(of: topic, cluster)
            }
            return try adopt(configured, of: topic, plugins)
        }
    }

    /// Keeps the instance there is, with what it remembers, if the topic's configuration is still the same.
    private func adopt(
        _ configured: ConfiguredPartitioner, of topic: String, _ plugins: PluginSet
    ) throws(ClientError) -> any Partitioner {
        let instance: any Partitioner
        if let known = state.withLock({ $0.partitioners[topic] }), known.configured == configured {
            instance = known.instance
        } else {
            instance = try configured.instance(forProducerWith: plugins)
        }
        state.withLock { $0.partitioners[topic] = (configured, instance, now) }
        return instance
    }

    func isOld(_ time: Int64, at now: Int64) -> Bool {
        now - time >= cluster.configuration.metadataMaximumAgeMilliseconds
    }

    /// Asks anew for a topic's partitioner and partitions if that was long ago: the broker may refuse what goes by older ones.
    /// What cannot be asked stays as it is, for as long again.
    private func refreshPartitioner(of topic: String, _ plugins: PluginSet) async {
        guard let known = state.withLock({ $0.partitioners[topic] }), isOld(known.time, at: now) else { return }
        let (ending, end) = AsyncStream<Void>.makeStream()
        // A broker that hangs would hold the record up for as long as requests may take.
        let patience = timers.schedule(afterMilliseconds: min(5000, configuration.maximumBlockMilliseconds)) {
            end.finish()
        }
        Task {
            _ = try? adopt(try await ConfiguredPartitioner(of: topic, cluster), of: topic, plugins)
            if let found = try? await cluster.refreshed(topic) { learn(found) }
            end.finish()
        }
        for await _ in ending {}
        patience.cancel()
        state.withLock { $0.partitioners[topic]?.time = now }
    }

    private func topic(
        _ name: String, covering partition: PartitionIndex?
    ) async throws(ClientError) -> TopicMetadata {
        let (known, refusal) = state.withLock { ($0.topics[name], $0.refusal) }
        if let refusal { throw refusal }
        if let known, partition.map({ known.metadata[$0] != nil }) ?? true {
            if isOld(known.time, at: now) { refresh(name) }
            return known.metadata
        }
        var topic = try await cluster.topic(name, timeoutMilliseconds: configuration.maximumBlockMilliseconds)
        // The topic may have grown since.
        if let partition, topic[partition] == nil {
            try await cluster.refresh([name])
            topic = try await cluster.topic(name, timeoutMilliseconds: configuration.maximumBlockMilliseconds)
        }
        learn(topic)
        return topic
    }

    private func waitForMemory(_ byteCount: Int) async throws(ClientError) {
        // Read only once there is something to wait for.
        var end: Int64?
        while true {
            let (isReserved, refusal) = state.withLock { state in
                (state.refusal == nil && state.core.reserve(byteCount), state.refusal)
            }
            if let refusal { throw refusal }
            if isReserved { return }
            let deadline = end ?? now.later(by: configuration.maximumBlockMilliseconds)
            end = deadline
            guard now < deadline else {
                throw ClientError(
                    .bufferFull,
                    "the producer's memory stayed full for \(configuration.maximumBlockMilliseconds) ms; records come faster than they are delivered"
                )
            }
            wake()
            let timeout = timers.schedule(afterMilliseconds: deadline - now) { self.wakeMemoryWaiters() }
            await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
                state.withLock { state in
                    // Memory may have come back in the meantime, or the timer.
                    let isOver = state.refusal != nil || state.core.hasRoom(for: byteCount) || now >= deadline
                    if isOver { continuation.resume() } else { state.memoryWaiters.append(continuation) }
                }
            }
            timeout.cancel()
        }
    }

    private func wakeMemoryWaiters() {
        for waiter in state.withLock({ exchange(&$0.memoryWaiters, with: []) }) { waiter.resume() }
    }

    func append(_ ticket: Ticket, onDelivery: Waiter) {
        let timestamp = ticket.record.timestamp ?? cluster.configuration.world.wallTime()
        let now = now
        let (isNews, refusal) = state.withLock { state in
            guard state.refusal == nil else {
                state.core.release(ticket.byteCount)
                return (false, state.refusal)
            }
            return (
                state.core.append(
                    ticket.record, to: ticket.partition, leader: ticket.leader, timestamp: timestamp,
                    waiter: onDelivery, reserved: ticket.byteCount, now: now), nil
            )
        }
        if let refusal { onDelivery?(.failure(refusal)) }
        if isNews { wake() }
    }

    // MARK: Answers

    /// Tells those who wait for records, memory or a flush.
    func settle(_ deliveries: [BatchDelivery<Waiter>]) {
        for delivery in deliveries {
            for (index, record) in delivery.batch.records.enumerated() {
                record.waiter?(delivery.metadata(at: index))
            }
        }
        let woken = state.withLock { state in
            for delivery in deliveries { state.unsettled.add(-1, to: delivery.batch.id) }
            let oldest = state.unsettled.keys.min() ?? Int.max
            var woken = exchange(&state.memoryWaiters, with: [])
            state.flushWaiters.removeAll { waiter in
                guard oldest >= waiter.mark, state.core.isFlushed(waiter.mark) else { return false }
                woken.append(waiter.continuation)
                return true
            }
            return woken
        }
        for waiter in woken { waiter.resume() }
    }

    // MARK: Flushing and ending

    func flush() async {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            state.withLock { state in
                let mark = state.core.flush()
                let isDone = state.isStopped || state.unsettled.isEmpty && state.core.isFlushed(mark)
                if isDone { continuation.resume() } else { state.flushWaiters.append((mark, continuation)) }
            }
            wake()
        }
    }

    /// Whether anything was sent, once everything is delivered.
    ///
    /// - Throws: why a record of the transaction was not written.
    func finish() async throws(ClientError) -> Bool {
        refuse()
        await flush()
        let (failure, hasSent) = state.withLock { ($0.core.failure, $0.core.hasSent) }
        if let failure { throw failure }
        return hasSent
    }

    /// Takes no more records.
    func refuse(_ error: ClientError = .closed) {
        state.withLock { $0.refusal = error }
        wakeMemoryWaiters()
    }

    /// Gives up what is left and ends the loop.
    func stop() {
        let deliveries: [BatchDelivery<Waiter>] = state.withLock { state in
            guard !state.isStopped else { return [] }
            state.refusal = .closed
            state.isStopped = true
            state.timer?.cancel()
            return state.abandon(.closed)
        }
        wakeUp.finish()
        settle(deliveries)
    }

    /// Wakes the loop at a time on the monotonic clock, unless it wakes before.
    func wake(at time: Int64, _ state: inout State) {
        guard state.timerAt.map({ time < $0 }) ?? true else { return }
        state.timer?.cancel()
        state.timerAt = time
        state.timer = timers.schedule(afterMilliseconds: max(time, now) - now) { [weak self] in
            self?.state.withLock { $0.timerAt = nil }
            self?.wake()
        }
    }
}
