import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerTesting
import BrokerWire
import NIOCore

/// A topic that places records itself (`partitioner.mode=route`): where one is sent is not where it is found.
struct LifeRouting {
    static let topic = "routed"

    /// A record by its number.
    struct Sent {
        /// The partition it was sent to.
        var source: Int
        var key: String?
        /// Of its producer; −1 for one without, which never sends a record again.
        var producer: ProducerID
        var isAcknowledged = false
        /// Whether a power cut may not take it.
        var isDurable = false
        /// Whether a power cut may have taken what it was known by, and not the record itself.
        var mayBeDoubled = false
    }

    var isFlushed: Bool
    var sent: [Int: Sent] = [:]

    /// Says what is wrong with the numbers found in each partition; nil if nothing is.
    mutating func compare(_ found: [[Int]], lostUnflushed: Bool) -> String? {
        if lostUnflushed {
            for (number, record) in sent where !record.isDurable { sent[number]?.mayBeDoubled = true }
        }
        var seen: Set<Int> = []
        for (partition, numbers) in found.enumerated() {
            var last: [String: Int] = [:]
            for number in numbers {
                guard let record = sent[number] else { return "\(number) in \(partition) was never sent" }
                let isNew = seen.insert(number).inserted
                guard isNew || record.mayBeDoubled else { return "\(number) is there twice" }
                // What went from one partition to another keeps its order.
                let order = "\(record.source) \(record.key ?? "") \(record.producer)"
                guard last[order] ?? 0 < number || record.mayBeDoubled else {
                    return "\(number) in \(partition) stands behind \(last[order] ?? 0)"
                }
                last[order] = number
            }
        }
        for (number, record) in sent.sorted(by: { $0.key < $1.key })
        where record.isAcknowledged && !seen.contains(number) {
            guard lostUnflushed, !record.isDurable else { return "\(number), sent to \(record.source), is missing" }
            sent[number] = nil
        }
        for number in seen { sent[number]?.isAcknowledged = true }
        return nil
    }
}

extension Life {
    /// Sends records to a topic that places them itself, and makes it first.
    func route(_ wanted: LifeStep.Records, by partitioner: String) async throws {
        if routing == nil {
            let isFlushed = wanted.isTombstone
            let configs = ["partitioner": partitioner, "partitioner.mode": "route", "retention.ms": "-1"].merging(
                isFlushed ? ["flush.messages": "1"] : [:]
            ) { $1 }
            let answer = try await ask(
                CreateTopicsRequest(topics: [
                    .init(
                        name: LifeRouting.topic, numPartitions: 3, replicationFactor: 1,
                        configs: configs.map { .init(name: $0.key, value: $0.value) })
                ]), version: 7)?.topics.first?.errorCode
            guard answer == ErrorCode.none || answer == .topicAlreadyExists else {
                return try allowFailure(answer, "create \(LifeRouting.topic)")
            }
            routing = LifeRouting(isFlushed: isFlushed && answer == ErrorCode.none)
        }
        let place = "\(LifeRouting.topic)-\(wanted.partition)"
        var producer = wanted.isIdempotent ? try await self.producer(of: place) : nil
        if wanted.isIdempotent && producer == nil { return }
        let isRepeated = producer?.pending.isEmpty == false
        let records = isRepeated ? producer?.pending ?? [] : new(wanted)
        for record in records {
            if isRepeated {
                if lostSequences.contains(place) { routing?.sent[record.number]?.mayBeDoubled = true }
            } else {
                routing?.sent[record.number] = .init(
                    source: wanted.partition, key: record.key, producer: producer?.id ?? -1)
            }
        }
        let answer = try await ask(
            ProduceRequest(
                acks: -1, timeoutMs: 1000,
                topicData: [
                    .init(
                        name: LifeRouting.topic,
                        partitionData: [
                            .init(index: Int32(wanted.partition), records: .bytes(batch(records, producer)))
                        ])
                ]), version: 12)?.responses.first?.partitionResponses.first
        if answer?.errorCode == ErrorCode.none {
            for record in records {
                routing?.sent[record.number]?.isAcknowledged = true
                if routing?.isFlushed == true { routing?.sent[record.number]?.isDurable = true }
            }
            producer?.sequence += Int32(records.count)
            producer?.pending = []
        } else {
            // Some records are as old as may be, and time passes.
            if answer?.errorCode != .invalidTimestamp || !records.contains(where: { $0.timestamp < 0 }) {
                try allowFailure(answer?.errorCode, "send to \(place)", isLossy: lostSequences.contains(place))
            }
            producer?.pending = records
            if Self.endsProducer.contains(answer?.errorCode) { producer = nil }
        }
        if wanted.isIdempotent { producers[place] = producer }
    }

    func verifyRouting() async throws {
        guard routing != nil else { return }
        // Where something was in the way, it is tried again after a moment.
        await clock.advance(by: .seconds(1))
        var found: [[Int]] = []
        for partition in 0..<3 {
            found.append(try await read(LifeRouting.topic, Int32(partition)).records.map(\.record.number))
        }
        let isLossy = lostUnflushed.remove(LifeRouting.topic) != nil
        if let problem = routing?.compare(found, lostUnflushed: isLossy) {
            throw Violation(description: "\(LifeRouting.topic): \(problem)")
        }
        if isLossy { lostSequences.formUnion((0..<3).map { "\(LifeRouting.topic)-\($0)" }) }
    }
}
