import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerRuntime
import BrokerTesting
import BrokerWire
import NIOCore

/// Holds what clients find against what was acknowledged.
extension Life {
    func verify() async throws {
        lookUp()
        try await verifyRouting()
        age()
        for slot in topics.indices {
            guard let topic = topics[slot] else { continue }
            guard let image = broker?.metadata.image.topics[topic.name], image.id == topic.id else {
                throw Violation(description: "the topic \(topic.name) is gone")
            }
            for index in topic.partitions.indices {
                let found = try await read(topic.name, Int32(index))
                let problem = topics[slot]?.compare(
                    found, in: index, lostUnflushed: lostUnflushed.contains(topic.name), quietSince: quietSince,
                    now: clock.now)
                if let problem { throw Violation(description: problem) }
            }
            try await verifyCommits(slot)
            if lostUnflushed.remove(topic.name) != nil {
                lostSequences.formUnion(topic.partitions.indices.map { "\(topic.name)-\($0)" })
            }
        }
    }

    func read(_ topic: String, _ index: Int32) async throws -> LifeModel.Found {
        func offset(_ timestamp: Int64) async throws -> Offset {
            let request = ListOffsetsRequest(
                replicaID: -1,
                topics: [.init(name: topic, partitions: [.init(partitionIndex: index, timestamp: timestamp)])])
            let answer = try await ask(request, version: 7)?.topics.first?.partitions.first
            guard let answer, answer.errorCode == .none else {
                throw Violation(description: "offsets of \(topic)-\(index): \(answer?.errorCode ?? .networkException)")
            }
            return answer.offset
        }
        var found = LifeModel.Found(start: try await offset(-2), end: try await offset(-1), records: [])
        var next = found.start
        while next < found.end {
            let request = FetchRequest(
                maxWaitMs: 0, minBytes: 0, maxBytes: 4 << 20,
                topics: [
                    .init(
                        topic: topic,
                        partitions: [.init(partition: index, fetchOffset: next, partitionMaxBytes: 4 << 20)])
                ])
            let answer = try await ask(request, version: 12)?.responses.first?.partitions.first
            guard let answer, answer.errorCode == .none else {
                throw Violation(description: "\(topic)-\(index) at \(next): \(answer?.errorCode ?? .networkException)")
            }
            var sequence = RecordBatchSequence(answer.records?.buffer ?? ByteBuffer())
            let before = next
            while let batch = try sequence.next() {
                try batch.validateChecksum()
                var records = batch.records
                while let record = try records.next() {
                    if record.offset >= next { found.records.append((record.offset, try Self.sent(record))) }
                }
                next = batch.header.nextOffset
            }
            // Nothing is left where offsets are missing up to the end.
            if next == before { break }
        }
        return found
    }

    static func sent(_ record: Record) throws -> LifeModel.Sent {
        guard var header = record.headers.first?.value, let number = header.readInteger(as: Int.self) else {
            throw Violation(description: "a record without a number")
        }
        return .init(
            number: number, key: record.key.map { String(buffer: $0) }, byteCount: record.value?.readableBytes,
            timestamp: record.timestamp)
    }
}
