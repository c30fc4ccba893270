import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPrimitives
import BrokerTesting
import BrokerWire
import NIOCore

/// An idempotent producer that writes rising numbers to one partition, a batch at a time, and tries again until each is acknowledged
/// by all in sync.
final class ClusterWriter {
    private struct State {
        var connection: OutboundConnection?
        var leader: NodeID = -1
        var epoch: LeaderEpoch = 0
        /// Since when it waits for a connection or an answer, in virtual time.
        var waitsSince: Timestamp?
        var batch: [Int64] = []
        var sequence: Int32 = 0
        var acknowledged: [Int64] = []
        var end: Offset = 0
        var failureCount = 0
        var lastError = ErrorCode.none
        var problem: String?
    }

    let topic: String
    let partition: PartitionIndex
    /// What was in the log for good when it was last looked at.
    var seen: [Int64] = []
    private unowned let life: ClusterLife
    private let own = OnLoop(State())
    private var next: Int64
    private var unsentCount = 0

    /// - Parameter first: the number that it begins with.
    init(_ topic: String, _ partition: PartitionIndex, from first: Int64 = 0, _ life: ClusterLife) {
        (self.topic, self.partition, next, self.life) = (topic, partition, first, life)
    }

    var acknowledged: [Int64] { own.value.acknowledged }
    /// The offset behind the batch that was acknowledged last.
    var end: Offset { own.value.end }
    var isIdle: Bool { unsentCount == 0 && own.value.batch.isEmpty }
    var problem: String? { own.value.problem }
    var state: String {
        "writer \(topic)-\(partition): \(acknowledged.count) acknowledged, \(own.value.batch.count) waiting, last \(own.value.lastError)"
    }

    func write(_ count: Int) { unsentCount += count }

    func act() {
        if own.value.batch.isEmpty, unsentCount > 0 {
            let count = min(unsentCount, 3)
            own.value.batch = (0..<Int64(count)).map { next + $0 }
            next += Int64(count)
            unsentCount -= count
        }
        guard !own.value.batch.isEmpty else { return }
        if let since = own.value.waitsSince {
            // Nobody answers on a connection that has fallen silent.
            guard life.clock.now - since > 5000 else { return }
            own.value.connection?.close()
            (own.value.connection, own.value.waitsSince) = (nil, nil)
        }
        guard let leader = leader() else { return }
        if let connection = own.value.connection, connection.isOpen, own.value.leader == leader {
            return send(over: connection)
        }
        own.value.waitsSince = life.clock.now
        life.connect(to: leader) { [own] result in
            own.value.waitsSince = nil
            (own.value.connection, own.value.leader) = (try? result.get(), leader)
            if own.value.connection == nil { own.value.failureCount += 1 }
        }
    }

    /// As one of the brokers knows it, another one each time that this was wrong.
    private func leader() -> NodeID? {
        let images = life.nodes.compactMap(\.image)
        guard !images.isEmpty else { return nil }
        let image = images[own.value.failureCount % images.count]
        // As all clients it believes no older news than it has heard.
        guard let told = image.topics[topic]?.partitions[Int(partition)], told.leader != -1,
            told.leaderEpoch >= own.value.epoch
        else {
            own.value.failureCount += 1
            return nil
        }
        own.value.epoch = told.leaderEpoch
        return told.leader
    }

    private func send(over connection: OutboundConnection) {
        var builder = RecordBatchBuilder(
            producerID: 1000 + Int64(partition), producerEpoch: 0, baseSequence: own.value.sequence)
        // Its sequence would not survive a loss.
        if topic == ClusterDeleter.uncleanTopic { builder = RecordBatchBuilder() }
        for number in own.value.batch {
            var record: (key: Int64?, value: Int64?) = (nil, number)
            if topic == Compaction.topic { record = Compaction.record(number) }
            builder.append(
                timestamp: life.clock.now, key: record.key.map { ByteBuffer(integer: $0) },
                value: record.value.map { ByteBuffer(integer: $0) })
        }
        let request = ProduceRequest(
            acks: -1, timeoutMs: 3000,
            topicData: [
                .init(
                    name: topic, partitionData: [.init(index: partition, records: .bytes(builder.build()))])
            ])
        own.value.waitsSince = life.clock.now
        let sent = own.value.batch
        connection.submit(request, version: 12) { [own] result in
            // It was given up, and is sent again.
            guard own.value.connection === connection, own.value.batch == sent else { return }
            own.value.waitsSince = nil
            let answer = try? result.get().responses.first?.partitionResponses.first
            let error = answer?.errorCode ?? .networkException
            own.value.lastError = error
            switch error {
            case .none, .duplicateSequenceNumber:
                own.value.acknowledged += sent
                own.value.end = (answer?.baseOffset ?? 0) + Offset(sent.count)
                own.value.sequence += Int32(sent.count)
                own.value.batch = []
            case .outOfOrderSequenceNumber, .unknownProducerId, .invalidRecord, .corruptMessage:
                own.value.problem = "the batch \(sent) was answered with \(error)"
            default: own.value.failureCount += 1
            }
        }
    }
}

/// Where a node is found, each time that it starts.
struct ClusterPorts {
    var clients: Int
    var controller: Int
}
