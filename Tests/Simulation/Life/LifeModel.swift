import BrokerModel
import BrokerPrimitives

/// What was acknowledged, and what retention, compaction and deletion were allowed to take of it.
struct LifeModel {
    static let deleteRetention: Int64 = 6_000

    /// A record as it was sent; its number is in a header and tells it from all others.
    struct Sent: Hashable {
        var number: Int
        var key: String?
        /// Of the value; nil for a tombstone.
        var byteCount: Int?
        var timestamp: Timestamp

        var isTombstone: Bool { byteCount == nil }
    }

    struct Stored {
        var record: Sent
        /// Whether a power cut may not take it.
        var isDurable: Bool
        /// Whether retention may have taken it.
        var isExpired = false
    }

    struct Partition {
        /// What is or was in the log for certain.
        var records: [Offset: Stored] = [:]
        /// What was sent, and may be in the log or not.
        var unanswered: [Int: Sent] = [:]
        /// Everything below was deleted by a client.
        var deletedBelow: Offset = 0
        /// The same, as far as it was asked for.
        var mayBeDeletedBelow: Offset = 0
        /// Where the log began when it was last looked at.
        var start: Offset = 0
        /// The log's end when it was last looked at, or as acknowledged since.
        var end: Offset = 0
        /// The offset that the group has committed, and those it may have committed since.
        var committed: Offset?
        var mayBeCommitted: Set<Offset> = []
        var commitIsDurable = false
    }

    struct Topic {
        var id: KafkaUUID
        var name: String
        var configs: [String: String]
        var partitions: [Partition] = []
        /// Whether compaction may ever have seen it.
        var wasCompacted: Bool
        /// Whether every fifth record may ever have been dropped.
        var wasThinned: Bool
        /// Since when neither its records nor its cleanup policies have changed.
        var restingSince: Timestamp
        /// Every policy and retention that may hold.
        private var policies: Set<String>
        private var retentions: Set<Int64>

        init(id: KafkaUUID, name: String, configs: [String: String], now: Timestamp) {
            restingSince = now
            self.id = id
            self.name = name
            self.configs = configs
            policies = [configs["cleanup.policy"] ?? ""]
            retentions = [Int64(configs["retention.ms"] ?? "") ?? -1]
            wasCompacted = policies.contains { $0.contains("compact") }
            wasThinned = policies.contains { $0.contains(DropFifths.name) }
        }

        mutating func grow(to count: Int) {
            while partitions.count < count { partitions.append(Partition()) }
        }

        /// The newest records that a power cut may take.
        var unflushedCount: Int { (configs["flush.messages"].flatMap { Int($0) } ?? .max) - 1 }

        mutating func configure(_ name: String, _ value: String, isCertain: Bool, now: Timestamp) {
            if name == "cleanup.policy", configs[name] != value || !isCertain { restingSince = now }
            if isCertain { configs[name] = value }
            if name == "cleanup.policy" {
                if value.contains(DropFifths.name) { wasThinned = true }
                policies = isCertain ? [value] : policies.union([value])
                if value.contains("compact") { wasCompacted = true }
            } else if name == "retention.ms", let retention = Int64(value) {
                retentions = isCertain ? [retention] : retentions.union([retention])
            }
        }

        /// Time has passed with the topic as it is configured.
        mutating func age(to now: Timestamp) {
            guard policies.contains(where: { $0.contains("delete") }),
                let retention = retentions.filter({ $0 >= 0 }).min()
            else { return }
            for index in partitions.indices {
                for offset in partitions[index].records.keys
                where (partitions[index].records[offset]?.record.timestamp ?? now) + retention < now {
                    partitions[index].records[offset]?.isExpired = true
                }
            }
        }
    }

    /// A partition's log as clients see it.
    struct Found {
        var start: Offset
        var end: Offset
        var records: [(offset: Offset, record: Sent)]
    }
}

extension LifeModel.Topic {
    mutating func makeDurable() {
        for index in partitions.indices {
            partitions[index].commitIsDurable = true
            for offset in partitions[index].records.keys { partitions[index].records[offset]?.isDurable = true }
        }
    }

    mutating func acknowledged(_ sent: [LifeModel.Sent], at offset: Offset, in index: Int) {
        for (delta, record) in sent.enumerated() {
            partitions[index].unanswered[record.number] = nil
            // One that was sent again may have been there, and have gone.
            guard offset + Int64(delta) >= partitions[index].start else { continue }
            partitions[index].records[offset + Int64(delta), default: .init(record: record, isDurable: false)].record =
                record
        }
        let end = offset + Int64(sent.count)
        partitions[index].end = max(partitions[index].end, end)
        for offset in partitions[index].records.keys where offset < end - Int64(clamping: unflushedCount) {
            partitions[index].records[offset]?.isDurable = true
        }
    }

    /// Takes what was found for what is there, and says what is wrong with it; nil if nothing is.
    ///
    /// - Parameters:
    ///   - lostUnflushed: whether the power was cut since this was last asked.
    ///   - quietSince: since when the broker could clean undisturbed.
    mutating func compare(
        _ found: LifeModel.Found, in index: Int, lostUnflushed: Bool, quietSince: Timestamp, now: Timestamp
    ) -> String? {
        var partition = partitions[index]
        defer { partitions[index] = partition }
        let place = "\(name)-\(index) (\(found.start)..<\(found.end))"
        if found.start < partition.deletedBelow { return "\(place): deleted below \(partition.deletedBelow)" }
        if found.end < partition.end, !lostUnflushed { return "\(place): ended at \(partition.end) before" }

        var seen: Set<Int> = []
        for (offset, record) in found.records {
            guard seen.insert(record.number).inserted else { return "\(place): \(record) is there twice" }
            if let known = partition.records[offset] {
                guard known.record == record else { return "\(place): \(record) at \(offset), not \(known.record)" }
            } else {
                guard partition.unanswered.removeValue(forKey: record.number) == record else {
                    return "\(place): \(record) at \(offset) was never sent, or is back"
                }
                partition.records[offset] = .init(record: record, isDurable: false)
            }
        }
        if policies.allSatisfy({ $0.contains(DropFifths.name) }), max(quietSince, restingSince) < now - 30_000,
            let late = found.records.first(where: { DropFifths.drops($1.number) && $1.timestamp < now - 30_000 })
        {
            return "\(place): \(late.record) at \(late.offset) should have been dropped"
        }
        let there = Set(found.records.map(\.offset))
        if lostUnflushed {
            // The newest first: what compaction took for the sake of one that is lost is missed.
            for (offset, stored) in partition.records.sorted(by: { $0.key > $1.key })
            where !there.contains(offset) && (!stored.isDurable || stored.isExpired) {
                if offset < found.end, mayBeCleaned(offset, stored.record, partition, there, now) { continue }
                partition.records[offset] = nil
            }
        }
        for (offset, stored) in partition.records.sorted(by: { $0.key < $1.key }) where !there.contains(offset) {
            if offset < max(partition.deletedBelow, partition.mayBeDeletedBelow) { continue }
            if offset < found.start && stored.isExpired { continue }
            if mayBeCleaned(offset, stored.record, partition, there, now) { continue }
            return "\(place): \(stored.record) is missing at \(offset)"
        }
        partition.start = found.start
        partition.end = found.end
        return nil
    }

    private func mayBeCleaned(
        _ offset: Offset, _ record: LifeModel.Sent, _ partition: LifeModel.Partition, _ there: Set<Offset>,
        _ now: Timestamp
    ) -> Bool {
        if wasThinned, DropFifths.drops(record.number), record.timestamp <= now - DropFifths.milliseconds {
            return true
        }
        guard wasCompacted else { return false }
        guard let key = record.key else { return true }
        if partition.records.contains(where: { $0.key > offset && $0.value.record.key == key }) { return true }
        guard record.isTombstone, record.timestamp + LifeModel.deleteRetention < now else { return false }
        // The newest of its key may go when nothing of the key is left that it deletes.
        return !partition.records.contains { $0.key < offset && $0.value.record.key == key && there.contains($0.key) }
    }
}
