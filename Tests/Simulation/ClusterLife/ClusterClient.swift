import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPrimitives
import BrokerTesting
import BrokerWire
import BrokerWorld
import NIOCore

/// Asks the brokers of a cluster as a client does, and waits for each answer in virtual time. Used on the life's event loop.
final class ClusterClient {
    unowned let life: ClusterLife
    private var connections: [NodeID: OutboundConnection] = [:]

    init(_ life: ClusterLife) { self.life = life }

    /// Nil if no answer comes in time.
    func ask<Request: WireRequest>(_ request: Request, _ version: Int16, of id: NodeID) async -> Request.Response? {
        guard let connection = await connection(to: id) else { return nil }
        let answer = await first { (answer: @escaping @Sendable (Request.Response?) -> Void) in
            connection.submit(request, version: version) { answer(try? $0.get()) }
        }
        // Who does not answer is asked over another connection.
        if answer == nil { disconnect(from: id) }
        return answer
    }

    private func connection(to id: NodeID) async -> OutboundConnection? {
        if let known = connections[id], known.isOpen { return known }
        let opened = await first { (answer: @escaping @Sendable (OutboundConnection?) -> Void) in
            life.connect(to: id) { answer(try? $0.get()) }
        }
        connections[id] = opened
        return opened
    }

    private func disconnect(from id: NodeID) { connections.removeValue(forKey: id)?.close() }

    func close() { for id in connections.keys { disconnect(from: id) } }

    func pause(milliseconds: Int64) async {
        _ = await first(within: milliseconds) { (_: @escaping @Sendable (Bool?) -> Void) in }
    }

    /// The first answer, or nil when the time is over.
    private func first<Value: Sendable>(
        within milliseconds: Int64 = 4_000, _ begin: (@escaping @Sendable (Value?) -> Void) -> Void
    ) async -> Value? {
        await withCheckedContinuation { continuation in
            let waiting = OnLoop<CheckedContinuation<Value?, Never>?>(continuation)
            let end: @Sendable (Value?) -> Void = { value in
                let continuation = waiting.value
                waiting.value = nil
                continuation?.resume(returning: value)
            }
            let timer = life.clock.timers.schedule(afterMilliseconds: milliseconds) { end(nil) }
            begin { value in
                timer.cancel()
                end(value)
            }
        }
    }

    // MARK: Looking up

    /// Who leads a partition, as a broker that is there knows it.
    func leader(of topic: String, _ partition: PartitionIndex) -> NodeID? {
        let images = life.nodes.compactMap(\.image)
        let known = images.compactMap { $0.topics[topic]?.partitions[Int(partition)] }.filter { $0.leader >= 0 }
        return known.max { $0.leaderEpoch < $1.leaderEpoch }?.leader
    }

    func coordinator(of key: String, type: Int8) async -> NodeID? {
        for node in life.brokers {
            let answer = await ask(FindCoordinatorRequest(keyType: type, coordinatorKeys: [key]), 6, of: node.id)
            if let found = answer?.coordinators.first, found.errorCode == .none { return found.nodeID }
        }
        return nil
    }

    // MARK: Reading

    /// The records from an offset on that a consumer may see, the offset after them, and the high watermark, which who sees committed
    /// transactions alone reaches when none is open. Nil if the leader does not tell.
    func fetch(
        _ topic: String, _ partition: PartitionIndex, from offset: Offset, isCommitted: Bool = true
    ) async -> (records: [(offset: Offset, value: ByteBuffer)], next: Offset, end: Offset)? {
        guard let leader = leader(of: topic, partition) else { return nil }
        let request = FetchRequest(
            maxWaitMs: 0, minBytes: 0, maxBytes: 1 << 20, isolationLevel: isCommitted ? 1 : 0,
            topics: [
                .init(
                    topic: topic,
                    partitions: [.init(partition: partition, fetchOffset: offset, partitionMaxBytes: 1 << 20)])
            ])
        guard let data = await ask(request, 12, of: leader)?.responses.first?.partitions.first,
            data.errorCode == .none
        else { return nil }
        var aborted = AbortedTransactions((data.abortedTransactions ?? []).map { ($0.producerID, $0.firstOffset) })
        var (batches, next) = (RecordBatchSequence(data.records?.buffer ?? ByteBuffer()), offset)
        var all: [(offset: Offset, value: ByteBuffer)] = []
        while let batch = try? batches.next() {
            next = max(next, batch.header.nextOffset)
            if isCommitted, (try? aborted.hides(batch)) == true { continue }
            if batch.header.attributes.contains(.control) { continue }
            var records = batch.records
            while let record = try? records.next() {
                if record.offset >= offset, let value = record.value {
                    all.append((record.offset, value))
                }
            }
        }
        return (all, next, data.highWatermark)
    }
}
