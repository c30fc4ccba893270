import BrokerCoordinators
import BrokerModel
import BrokerPrimitives
import BrokerWire
import Testing

/// A shard of transactions with a log and a clock of its own. Writes are committed at once, or held back and decided by the test;
/// markers arrive when the test says so.
final class TransactionBench {
    let settings: TransactionShard.Settings
    var shard: TransactionShard
    var now = CoordinatorTime(monotonic: 1_000, wall: 1_700_000_000_000)
    var log: [TransactionCoordinatorRecord] = []
    var replies: [CallToken: TransactionReply] = [:]
    var answeredTwice: [CallToken] = []
    var holdsWrites = false
    var held: [(records: [TransactionCoordinatorRecord], token: WriteToken)] = []
    /// Markers that were asked for and have not arrived.
    var markers: [TransactionMarkers] = []
    /// All that were ever asked for.
    var allMarkers: [TransactionMarkers] = []
    private var nextCall: UInt64 = 1
    private var nextProducer: ProducerID = 1_000

    init(room: Int = .max, takenByOthers: Int = 0, _ change: (inout TransactionShard.Settings) -> Void = { _ in }) {
        var settings = TransactionShard.Settings()
        change(&settings)
        self.settings = settings
        shard = TransactionShard(settings: settings, memory: MemoryShare(limit: room) { own, _ in own + takenByOthers })
        shard.loaded(at: now)
    }

    private func call(_ body: (inout TransactionShard, CallToken) -> Void) -> CallToken {
        let call = CallToken(nextCall)
        nextCall += 1
        body(&shard, call)
        settle()
        return call
    }

    private func fresh() -> ProducerID {
        nextProducer += 1
        return nextProducer
    }

    // MARK: Requests

    @discardableResult
    func begin(
        _ id: String = "a", timeout: Int32 = 60_000, as producer: (id: ProducerID, epoch: ProducerEpoch) = (-1, -1)
    ) -> CallToken {
        let request = InitProducerIdRequest(
            transactionalID: id, transactionTimeoutMs: timeout, producerID: producer.id, producerEpoch: producer.epoch)
        let fresh = fresh()
        return call { $0.begin(request, fresh: fresh, $1, at: now) }
    }

    @discardableResult
    func add(
        _ partitions: [PartitionIndex], _ producer: (id: ProducerID, epoch: ProducerEpoch), to id: String = "a",
        verifyOnly: Bool = false, for owner: String = ""
    ) -> CallToken {
        let change = TransactionChange(
            transactionalID: id, producerID: producer.id, epoch: producer.epoch,
            partitions: Set(partitions.map { TopicPartition(topic: "t", partition: $0) }), version: 2, owner: owner)
        return call { verifyOnly ? $0.verify(change, $1, at: now) : $0.add(change, $1, at: now) }
    }

    @discardableResult
    func end(
        commits: Bool = true, _ producer: (id: ProducerID, epoch: ProducerEpoch), of id: String = "a",
        version: Int16 = 5
    ) -> CallToken {
        let request = EndTxnRequest(
            transactionalID: id, producerID: producer.id, producerEpoch: producer.epoch, committed: commits)
        let fresh = fresh()
        return call { $0.end(request, version: version, fresh: fresh, $1, at: now) }
    }

    // MARK: Answers

    func producer(_ call: CallToken) -> (id: ProducerID, epoch: ProducerEpoch)? {
        guard case .producer(let response) = replies[call], response.errorCode == .none else { return nil }
        return (response.producerID, response.producerEpoch)
    }

    /// Nil while there is no answer.
    func code(_ call: CallToken) -> ErrorCode? {
        switch replies[call] {
        case .producer(let response): response.errorCode
        case .added(let code): code
        case .lacking: .transactionAbortable
        case .ended(let response): response.errorCode
        case nil: nil
        }
    }

    func next(_ call: CallToken) -> (id: ProducerID, epoch: ProducerEpoch)? {
        guard case .ended(let response) = replies[call], response.errorCode == .none else { return nil }
        return (response.producerID, response.producerEpoch)
    }

    // MARK: Time, writes, markers

    func advance(_ milliseconds: Int64) {
        let end = now.monotonic + milliseconds
        while let deadline = shard.nextDeadline, deadline <= end {
            move(to: max(deadline, now.monotonic))
            shard.passed(to: now)
            settle()
        }
        move(to: end)
    }

    private func move(to time: Int64) {
        now = CoordinatorTime(monotonic: time, wall: now.wall + (time - now.monotonic))
    }

    /// All partitions have what was asked for first.
    func deliver() {
        guard !markers.isEmpty else { return }
        let first = markers.removeFirst()
        shard.delivered(first, at: now)
        settle()
    }

    func decide(_ failure: ErrorCode? = nil) {
        guard !held.isEmpty else { return }
        let write = held.removeFirst()
        if failure == nil { log += write.records }
        shard.written(write.token, failure, at: now)
        settle()
    }

    /// Another broker goes on with what is in the log.
    func crash() throws {
        held = []
        markers = []
        shard = TransactionShard(settings: settings)
        for record in log {
            let value = try record.encodedValue(version: TransactionShard.valueVersion(of: record))
            shard.replay(try TransactionCoordinatorRecord(key: record.encodedKey(), value: value))
        }
        shard.loaded(at: now)
        settle()
    }

    private func settle() {
        while true {
            let effects = shard.takeEffects()
            if effects.isEmpty { return }
            for effect in effects {
                switch effect {
                case .reply(let call, let reply):
                    if replies.updateValue(reply, forKey: call) != nil { answeredTwice.append(call) }
                case .write(let records, _, let token):
                    held.append((records, token))
                    if !holdsWrites { decide() }
                case .perform(let markers):
                    self.markers.append(markers)
                    allMarkers.append(markers)
                case .end, .resume: Issue.record("Only groups ask for that.")
                }
            }
        }
    }
}
