import BrokerModel
import BrokerPrimitives
import BrokerTesting
import BrokerWire
import NIOCore

/// Reads the records of a group's partitions, writes one for each, and commits both in one transaction, as Kafka's guide to exactly
/// once wants it. Used on the life's event loop.
final class ClusterWorker {
    /// What such a client can do wrong, to see that it is noticed.
    enum Flaw: CaseIterable, Sendable {
        /// Commits progress past a record that it has not processed.
        case passesOver
        /// Commits a transaction of which it has not written everything.
        case writesInPart
        /// Commits its records without its progress.
        case forgetsProgress
        /// Writes one of its records outside of the transaction.
        case writesAside
        /// Believes that a transaction was committed which it has aborted.
        case misremembers
        /// Writes the later records first.
        case turnsAround
    }

    static let group = "workers"

    private let client: ClusterClient
    private unowned let life: ClusterLife
    private let transactionalID: String
    private let memberID: String
    private let flaw: Flaw?
    /// Its process is gone, or will be when it hears that another has taken its place.
    var isReplaced = false
    var isKilled = false
    private(set) var hasEnded = false

    private var epoch: Int32 = 0
    private var owned: Set<PartitionIndex> = []
    private var beatsAt: Timestamp = 0
    private var tellsAll = true
    /// Where to go on, as the group knows it.
    private var positions: [PartitionIndex: Offset] = [:]
    private var identity: (id: ProducerID, epoch: ProducerEpoch)?
    private(set) var lastError = "nothing"

    init(_ number: Int, generation: Int, flaw: Flaw?, _ life: ClusterLife) {
        self.life = life
        self.flaw = flaw
        client = ClusterClient(life)
        transactionalID = "worker-\(number)"
        memberID = "worker-\(number)-\(generation)"
    }

    var state: String { "\(memberID): epoch \(epoch), \(owned.sorted()) at \(positions), last \(lastError)" }

    func run() async {
        _ = try? await begin()
        while !life.isOver, !isKilled {
            if life.clock.now >= beatsAt || epoch <= 0 { await beat() }
            let isBusy = await work()
            await client.pause(milliseconds: isBusy ? 20 : 300)
        }
        client.close()
        hasEnded = true
    }

    // MARK: The group

    private func beat() async {
        guard let coordinator = await client.coordinator(of: Self.group, type: 0) else { return }
        var request = ConsumerGroupHeartbeatRequest(groupID: Self.group, memberID: memberID, memberEpoch: max(0, epoch))
        request.topicPartitions =
            owned.isEmpty ? [] : [.init(topicID: life.topicID, partitions: owned.sorted())]
        // Who has missed an answer tells all about itself, and is told all.
        if epoch <= 0 || tellsAll {
            request.rebalanceTimeoutMs = 20_000
            request.subscribedTopicNames = [ClusterLife.topic]
        }
        tellsAll = true
        guard let answer = await client.ask(request, 1, of: coordinator) else { return note("no heartbeat") }
        guard answer.errorCode == .none else {
            note("heartbeat \(answer.errorCode)")
            if [.unknownMemberId, .fencedMemberEpoch].contains(answer.errorCode) {
                (epoch, owned, positions) = (0, [], [:])
            }
            return
        }
        epoch = answer.memberEpoch
        tellsAll = false
        beatsAt = life.clock.now + Int64(min(answer.heartbeatIntervalMs, 3_000))
        guard let assignment = answer.assignment else { return }
        let assigned = Set(assignment.topicPartitions.flatMap(\.partitions))
        // What it has now it says at once, so that others get what it has let go of.
        if assigned != owned { beatsAt = life.clock.now }
        owned = assigned
        positions = positions.filter { owned.contains($0.key) }
    }

    /// Asks where to go on in partitions that are new to it; what a transaction has not decided yet is waited for.
    private func findPositions() async {
        let unknown = owned.filter { positions[$0] == nil }.sorted()
        guard !unknown.isEmpty, let coordinator = await client.coordinator(of: Self.group, type: 0) else { return }
        let request = OffsetFetchRequest(
            groups: [
                .init(
                    groupID: Self.group, memberID: memberID, memberEpoch: epoch,
                    topics: [.init(name: ClusterLife.topic, partitionIndexes: unknown)])
            ], requireStable: true)
        guard let answer = await client.ask(request, 9, of: coordinator)?.groups.first, answer.errorCode == .none else {
            return note("no offsets")
        }
        for found in answer.topics.first?.partitions ?? [] where found.errorCode == .none {
            positions[found.partitionIndex] = max(0, found.committedOffset)
        }
    }

    // MARK: Transactions

    private struct Failed: Error {}

    /// Processes what there is; false if there is nothing.
    private func work() async -> Bool {
        await findPositions()
        var (progress, inputs) = ([PartitionIndex: Offset](), [(source: PartitionIndex, number: Int64)]())
        for source in owned.sorted() {
            guard let position = positions[source],
                let fetched = await client.fetch(ClusterLife.topic, source, from: position)
            else { continue }
            let records = fetched.records.prefix(4)
            guard let last = records.last else { continue }
            progress[source] = last.offset + 1
            inputs += records.map { (source, $0.value.getInteger(at: $0.value.readerIndex) ?? -1) }
        }
        guard !inputs.isEmpty else { return false }
        do {
            let identity = try await begin()
            let isCommitted = try await transact(inputs, progress, identity)
            if isCommitted { positions.merge(progress) { $1 } } else { positions = [:] }
        } catch {
            if let identity, !life.isOver {
                try? await unlessFenced(identity) { try await end(identity, commits: false) }
            }
            // Who does not know what became of a transaction begins anew: that ends it.
            (self.identity, positions) = (nil, [:])
            // Whose place another has taken has nothing more to do.
            if isReplaced { isKilled = true }
        }
        return true
    }

    private func transact(
        _ inputs: [(source: PartitionIndex, number: Int64)], _ progress: [PartitionIndex: Offset],
        _ identity: (id: ProducerID, epoch: ProducerEpoch)
    ) async throws -> Bool {
        let transaction = life.nextTransaction()
        var outputs = inputs.map {
            TransactionHistory.Output(source: $0.source, number: $0.number, transaction: transaction)
        }
        if flaw == .passesOver, outputs.count > 1 { outputs.removeFirst() }
        if flaw == .turnsAround { outputs.reverse() }
        life.history.began(outputs)
        if flaw == .writesInPart, outputs.count > 1 { outputs.removeFirst() }
        for (partition, some) in Dictionary(grouping: outputs, by: { PartitionIndex($0.number % 2) }).sorted(by: {
            $0.key < $1.key
        }) {
            let isAside = flaw == .writesAside && partition == 1
            try await unlessFenced(identity) { try await send(some, to: partition, isAside ? nil : identity) }
        }
        if flaw != .forgetsProgress {
            try await unlessFenced(identity) { try await commit(progress, identity) }
            life.acknowledged(in: "__consumer_offsets", 0) { ($0.producerID, $0.producerEpoch) == identity }
        }
        let commits = life.fate.number() % 5 != 0
        try await unlessFenced(identity) { try await end(identity, commits: commits) }
        life.history.ended(transaction, isCommitted: commits != (flaw == .misremembers))
        return commits
    }

    private func begin() async throws -> (id: ProducerID, epoch: ProducerEpoch) {
        if let identity { return identity }
        let request = InitProducerIdRequest(transactionalID: transactionalID, transactionTimeoutMs: 15_000)
        let answer = try await coordinated("begin", { ($0.errorCode, $0) }) {
            await client.ask(request, 5, of: $0)
        }
        let identity = (answer.producerID, answer.producerEpoch)
        self.identity = identity
        if answer.producerEpoch > life.owners[transactionalID]?.epoch ?? -1 {
            life.owners[transactionalID] = (memberID, answer.producerEpoch)
        }
        return identity
    }

    /// Does something that must fail if another has been given the transactional id before.
    private func unlessFenced(_ identity: (id: ProducerID, epoch: ProducerEpoch), _ attempt: () async throws -> Void)
        async throws
    {
        let owner = life.owners[transactionalID]
        try await attempt()
        guard let owner, owner.member != memberID, owner.epoch > identity.epoch else { return }
        life.fail(ClusterLife.Violation(description: "\(memberID) goes on, though \(owner.member) has fenced it"))
    }

    private func send(
        _ outputs: [TransactionHistory.Output], to partition: PartitionIndex,
        _ identity: (id: ProducerID, epoch: ProducerEpoch)?
    ) async throws {
        var builder =
            identity.map {
                RecordBatchBuilder(
                    producerID: $0.id, producerEpoch: $0.epoch, baseSequence: 0, attributes: .transactional)
            } ?? RecordBatchBuilder()
        for output in outputs { builder.append(timestamp: life.clock.now, key: nil, value: output.bytes) }
        let request = ProduceRequest(
            transactionalID: identity == nil ? nil : transactionalID, acks: -1, timeoutMs: 3000,
            topicData: [
                .init(
                    name: ClusterLife.outputTopic,
                    partitionData: [.init(index: partition, records: .bytes(builder.build()))])
            ])
        try await retrying("produce") {
            guard let leader = client.leader(of: ClusterLife.outputTopic, partition) else { return nil }
            return await client.ask(request, 12, of: leader)?.responses.first?.partitionResponses.first?.errorCode
        }
        guard let identity else { return }
        life.acknowledged(in: ClusterLife.outputTopic, partition) { ($0.producerID, $0.producerEpoch) == identity }
    }

    private func commit(
        _ progress: [PartitionIndex: Offset], _ identity: (id: ProducerID, epoch: ProducerEpoch)
    ) async throws {
        let request = TxnOffsetCommitRequest(
            transactionalID: transactionalID, groupID: Self.group, producerID: identity.id,
            producerEpoch: identity.epoch, generationID: epoch, memberID: memberID,
            topics: [
                .init(
                    name: ClusterLife.topic,
                    partitions: progress.sorted { $0.key < $1.key }.map {
                        .init(partitionIndex: $0.key, committedOffset: $0.value)
                    })
            ])
        try await retrying("commit offsets") {
            guard let coordinator = await client.coordinator(of: Self.group, type: 0) else { return nil }
            let codes = await client.ask(request, 5, of: coordinator)?.topics.flatMap { $0.partitions.map(\.errorCode) }
            return codes.map { $0.first { $0 != .none } ?? .none }
        }
    }

    private func end(_ identity: (id: ProducerID, epoch: ProducerEpoch), commits: Bool) async throws {
        let request = EndTxnRequest(
            transactionalID: transactionalID, producerID: identity.id, producerEpoch: identity.epoch, committed: commits
        )
        let answer = try await coordinated("end", { ($0.errorCode, $0) }) { await client.ask(request, 5, of: $0) }
        self.identity = (answer.producerID, answer.producerEpoch)
    }

    /// Asks the transactions' coordinator.
    private func coordinated<Response>(
        _ what: String, _ judge: (Response) -> (ErrorCode, Response), _ ask: (NodeID) async -> Response?
    ) async throws -> Response {
        var response: Response?
        try await retrying(what) {
            guard let coordinator = await client.coordinator(of: transactionalID, type: 1) else { return nil }
            response = await ask(coordinator)
            return response.map { judge($0).0 }
        }
        guard let response else { throw Failed() }
        return response
    }

    /// Tries until it succeeds, or there is no sense in it.
    ///
    /// - Parameter attempt: answers nil if nobody has said anything.
    private func retrying(_ what: String, _ attempt: () async -> ErrorCode?) async throws {
        while !life.isOver, !isKilled {
            let code = await attempt()
            if code == ErrorCode.none { return }
            note("\(what) \(code.map { "\($0)" } ?? "unanswered")")
            if let code, !code.isRetriable { throw Failed() }
            await client.pause(milliseconds: 100)
        }
        throw Failed()
    }

    private func note(_ error: String) { lastError = error }
}
