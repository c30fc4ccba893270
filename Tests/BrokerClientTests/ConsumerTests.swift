import BrokerModel
import BrokerPrimitives
import BrokerWire
import NIOCore
import Synchronization
import Testing

@testable import BrokerClient

/// A broker with one topic of two partitions, whose records are their offsets, three to a batch.
private final class LogBroker: Sendable {
    struct State {
        var address = BrokerAddress(host: "127.0.0.1", port: 1)
        var start: Offset = 0
        var end: Offset = 30
        var fetchCount = 0
        /// Where the first epoch ends, once a second has begun.
        var cut: Offset?
        /// Of a second broker, and which of the two leads.
        var second: BrokerAddress?
        var leader: NodeID = 1
        /// The topic's, and what the metadata says of that.
        var id = TopicID.one
        var toldID = TopicID.one
    }

    let state = Mutex(State())
    /// What to answer instead to the fetch of that number, from 1.
    let fault: @Sendable (Int) -> ErrorCode?

    init(fault: @escaping @Sendable (Int) -> ErrorCode? = { _ in nil }) { self.fault = fault }

    func answer(_ request: ScriptedBroker.Request) -> ScriptedBroker.Reply {
        let (address, start, end) = state.withLock { ($0.address, $0.start, $0.end) }
        switch request.key {
        case .metadata:
            let (second, leader) = state.withLock { ($0.second, $0.leader) }
            let all: [BrokerAddress] = [address] + (second.map { [$0] } ?? [])
            return .response(
                MetadataResponse(
                    brokers: all.enumerated().map {
                        .init(nodeID: NodeID($0 + 1), host: $1.host, port: Int32($1.port))
                    },
                    controllerID: 1,
                    topics: [
                        .init(
                            name: "t", topicID: state.withLock { $0.toldID },
                            partitions: (0..<2).map {
                                .init(partitionIndex: $0, leaderID: leader, leaderEpoch: leader - 1)
                            })
                    ]), to: request)
        case .listOffsets:
            guard let asked = try? ListOffsetsRequest.decode(request.body, version: request.version) else {
                return .close
            }
            let answers = (asked.topics.first?.partitions ?? []).map { partition in
                ListOffsetsResponse.ListOffsetsPartitionResponse(
                    partitionIndex: partition.partitionIndex, timestamp: -1,
                    offset: partition.timestamp == -2 ? start : partition.timestamp == -1 ? end : -1)
            }
            // Records come as soon as a time has been looked up.
            if answers.contains(where: { $0.offset == -1 }) { state.withLock { $0.end += 3 } }
            return .response(ListOffsetsResponse(topics: [.init(name: "t", partitions: answers)]), to: request)
        case .fetch: return fetch(request, start: start, end: end)
        default: return .versions([.metadata: 4...13, .listOffsets: 1...11, .fetch: 4...17], to: request)
        }
    }

    private func fetch(_ request: ScriptedBroker.Request, start: Offset, end: Offset) -> ScriptedBroker.Reply {
        guard let asked = try? FetchRequest.decode(request.body, version: request.version),
            let id = asked.topics.first?.topicID
        else { return .close }
        // Others know better.
        let isKnown = state.withLock { state in
            if id != state.id { state.toldID = state.id }
            return id == state.id
        }
        let count = state.withLock { state in
            state.fetchCount += 1
            return state.fetchCount
        }
        let cut = state.withLock { $0.cut }
        let fault = isKnown ? fault(count) : .unknownTopicId
        if fault == .networkException { return .close }
        let answers = (asked.topics.first?.partitions ?? []).map { partition in
            var answer = FetchResponse.PartitionData(partitionIndex: partition.partition, highWatermark: end)
            if let fault {
                answer.errorCode = fault
            } else if let cut, partition.lastFetchedEpoch == 0, partition.fetchOffset > cut {
                answer.divergingEpoch = .init(epoch: 0, endOffset: cut)
            } else if !(start...end).contains(partition.fetchOffset) {
                answer.errorCode = .offsetOutOfRange
            } else {
                answer.records = .bytes(records(from: partition.fetchOffset, end: end, cut: cut ?? .max))
            }
            return answer
        }
        return .response(FetchResponse(responses: [.init(topicID: id, partitions: answers)]), to: request)
    }

    /// Two whole batches, the first of which holds `offset`.
    private func records(from offset: Offset, end: Offset, cut: Offset) -> ByteBuffer {
        var bytes = ByteBuffer()
        for base in [offset / 3 * 3, offset / 3 * 3 + 3] where base < end {
            var builder = RecordBatchBuilder(baseOffset: base)
            for value in base..<min(base + 3, end) {
                builder.append(timestamp: 0, key: nil, value: ByteBuffer(string: "\(value)"))
            }
            let epochIndex = bytes.writerIndex + 12
            bytes.writeImmutableBuffer(builder.build())
            bytes.setInteger(base < cut ? 0 : 1, at: epochIndex, as: Int32.self)
        }
        return bytes
    }
}

@Suite struct ConsumerTests {
    private func with(
        _ model: LogBroker, reset: ConsumerConfiguration.OffsetReset = .earliest,
        _ work: (Consumer, ScriptedBroker) async throws -> Void
    ) async throws {
        let broker = try await ScriptedBroker.start { model.answer($0) }
        model.state.withLock { $0.address = broker.address }
        let cluster = Cluster(broker.configuration)
        var configuration = ConsumerConfiguration()
        configuration.offsetReset = reset
        configuration.maximumPollRecordCount = 4
        let consumer = Consumer(cluster: cluster, configuration: configuration)
        try await work(consumer, broker)
        await consumer.close()
        await cluster.close()
        await broker.stop()
    }

    /// Polls until so many records have come, and answers the offsets of each partition.
    private func take(_ count: Int, from consumer: Consumer) async throws -> [[Offset]] {
        var found: [[Offset]] = [[], []]
        while found[0].count + found[1].count < count {
            for record in try await consumer.poll(timeoutMilliseconds: 5_000) {
                #expect(record.value == ByteBuffer(string: "\(record.offset)"))
                found[Int(record.partition)].append(record.offset)
            }
        }
        return found
    }

    private func expect(_ consumer: Consumer, gives expected: [[Offset]]) async throws {
        let found = try await take(expected[0].count + expected[1].count, from: consumer)
        #expect(found == expected)
    }

    @Test func `everything is read once and in order`() async throws {
        try await with(LogBroker()) { consumer, _ in
            await consumer.assign([partition(0), partition(1)])
            try await expect(consumer, gives: [Array(0..<30), Array(0..<30)])
            #expect(await consumer.position(partition(1)) == 30)
        }
    }

    @Test func `the failure of a fetch from before a seek does not count`() async throws {
        try await with(LogBroker()) { consumer, _ in
            await consumer.assign([partition(0)])
            let begun = await consumer.partitions.mapValues { $0.generation }
            try await consumer.seek(partition(0), to: .offset(27))
            await consumer.failed(begun, ClientError(.malformedResponse, "an old fetch"))
            let trouble = await consumer.trouble
            #expect(trouble == nil)
            try await expect(consumer, gives: [[27, 28, 29], []])
        }
    }

    @Test func `what has taken the place of records that were read is read, too`() async throws {
        let model = LogBroker()
        try await with(model) { consumer, _ in
            await consumer.assign([partition(0)])
            try await expect(consumer, gives: [Array(0..<30), []])
            model.state.withLock { $0.cut = 24 }
            try await expect(consumer, gives: [Array(24..<30), []])
        }
    }

    @Test func `a topic that is not there does not hold up another`() async throws {
        try await with(LogBroker()) { consumer, _ in
            let both = [TopicPartition(topic: "gone", partition: 0), partition(0)]
            await consumer.assign(both)
            for one in both { try await consumer.seek(one, to: .offset(0)) }
            try await expect(consumer, gives: [Array(0..<30), []])
        }
    }

    @Test func `errors that pass and connections that break are gone through`() async throws {
        let model = LogBroker { number in
            switch number % 5 {
            case 1: .notLeaderOrFollower
            case 3: .networkException
            default: nil
            }
        }
        try await with(model) { consumer, _ in
            await consumer.assign([partition(0)])
            try await expect(consumer, gives: [Array(0..<30), []])
        }
    }

    @Test func `a seek in the middle of reading is exact`() async throws {
        try await with(LogBroker()) { consumer, _ in
            await consumer.assign([partition(0)])
            _ = try await take(4, from: consumer)
            try await consumer.seek(partition(0), to: .offset(20))
            try await expect(consumer, gives: [Array(20..<30), []])
            try await consumer.seek(partition(0), to: .beginning)
            try await expect(consumer, gives: [[0, 1, 2, 3], []])
        }
    }

    @Test func `metadata that lags behind a topic made anew does not move the position`() async throws {
        let model = LogBroker()
        try await with(model) { consumer, _ in
            await consumer.assign([partition(0)])
            try await expect(consumer, gives: [Array(0..<30), []])
            model.state.withLock { $0.toldID = TopicID(high: 9, low: 9) }
            try await consumer.cluster.refresh(["t"])
            for end: Offset in [33, 36, 39] {
                model.state.withLock { $0.end = end }
                try await expect(consumer, gives: [Array(end - 3..<end), []])
            }
        }
    }

    @Test func `nor does it at the start, but a topic that is made anew is read from where the policy says`()
        async throws
    {
        let model = LogBroker()
        model.state.withLock { $0.toldID = TopicID(high: 9, low: 9) }
        try await with(model) { consumer, _ in
            await consumer.assign([partition(0)])
            try await consumer.seek(partition(0), to: .offset(20))
            try await expect(consumer, gives: [Array(20..<30), []])
            // Ids have no order: the second is taken for a former one at first.
            for id in [TopicID(high: 8, low: 8), .one] {
                model.state.withLock { $0.id = id }
                try await expect(consumer, gives: [Array(0..<30), []])
            }
        }
    }

    @Test func `a time after the last record means the end of then`() async throws {
        try await with(LogBroker()) { consumer, _ in
            await consumer.assign([partition(0)])
            try await consumer.seek(partition(0), to: .timestamp(5))
            #expect(try await consumer.poll(timeoutMilliseconds: 20_000).first?.offset == 30)
        }
    }

    @Test func `a position outside of the log goes where the policy says`() async throws {
        let model = LogBroker()
        model.state.withLock { $0.start = 12 }
        try await with(model) { consumer, _ in
            await consumer.assign([partition(0)])
            try await consumer.seek(partition(0), to: .offset(3))
            try await expect(consumer, gives: [Array(12..<30), []])
        }
        try await with(model, reset: .none) { consumer, _ in
            await consumer.assign([partition(0)])
            try await consumer.seek(partition(0), to: .offset(3))
            let error = await #expect(throws: ClientError.self) {
                for _ in 0..<20 { _ = try await consumer.poll(timeoutMilliseconds: 5_000) }
            }
            #expect(error?.code == .offsetOutOfRange)
        }
    }

    @Test func `a leader that does not know of its successor does not send a consumer back to the beginning`()
        async throws
    {
        let (deposed, successor) = (LogBroker(), LogBroker())
        let second = try await ScriptedBroker.start { successor.answer($0) }
        try await with(deposed) { consumer, first in
            deposed.state.withLock { ($0.second, $0.end) = (second.address, 9) }
            successor.state.withLock { ($0.address, $0.second, $0.leader) = (first.address, second.address, 2) }
            await consumer.assign([partition(0)])
            try await consumer.seek(partition(0), to: .offset(21))
            let offsets = try await take(1, from: consumer)
            #expect(offsets[0].first == 21)
        }
        await second.stop()
    }

    @Test func `a partition without a position and without a policy is an error`() async throws {
        try await with(LogBroker(), reset: .none) { consumer, _ in
            await consumer.assign([partition(0)])
            await #expect(throws: ClientError.self) { try await consumer.poll(timeoutMilliseconds: 5_000) }
        }
    }

    @Test func `a poll may wait for ever`() async throws {
        try await with(LogBroker()) { consumer, _ in
            await consumer.assign([partition(0)])
            let records = try await consumer.poll(timeoutMilliseconds: .max)
            #expect(!records.isEmpty)
        }
    }

    @Test func `a consumer tells that it is in trouble, and that it is over`() async throws {
        let isDown = Atomic(true)
        let model = LogBroker { _ in isDown.load(ordering: .relaxed) ? .leaderNotAvailable : nil }
        try await with(model) { consumer, _ in
            #expect(await consumer.trouble == nil)
            await consumer.assign([partition(0)])
            try await consumer.seek(partition(0), to: .offset(3))
            while await consumer.trouble?.durationMilliseconds ?? 0 < 30 {
                let records = try await consumer.poll(timeoutMilliseconds: 10)
                #expect(records.isEmpty)
            }
            #expect(await consumer.trouble?.error.server == .leaderNotAvailable)
            isDown.store(false, ordering: .relaxed)
            try await expect(consumer, gives: [Array(3..<30), []])
            #expect(await consumer.trouble == nil)
        }
    }

    @Test func `a paused partition gives nothing, and goes on where it stopped`() async throws {
        try await with(LogBroker()) { consumer, _ in
            await consumer.assign([partition(0), partition(1)])
            await consumer.pause([partition(1)])
            try await expect(consumer, gives: [Array(0..<30), []])
            await consumer.resume([partition(1)])
            try await expect(consumer, gives: [[], Array(0..<30)])
        }
    }

    @Test func `the sequence goes over all records, and ends with its task`() async throws {
        try await with(LogBroker()) { consumer, _ in
            await consumer.assign([partition(0)])
            let task = Task {
                var count = 0
                for try await record in consumer.records {
                    count += 1
                    if record.offset == 29 { withUnsafeCurrentTask { $0?.cancel() } }
                }
                return count
            }
            let count = try await task.value
            #expect(count == 30)
        }
    }
}
