internal import BrokerClient
internal import BrokerModel

/// Finds where a reader begins and ends in each partition.
struct PartitionBounds {
    var partitions: [TopicPartition]
    var isolation = IsolationLevel.readUncommitted
    var admin: AdminClient

    /// Where to begin. The ends are asked for unless they are given.
    func starts(
        at start: StartPosition, ends: [TopicPartition: Offset]
    ) async throws(ClientError) -> [TopicPartition: SeekPosition] {
        switch start {
        case .beginning: return forAll(SeekPosition.beginning)
        case .timestamp(let time): return forAll(SeekPosition.timestamp(time))
        case .end, .offset, .last: return try await offsets(of: start, ends: ends).mapValues(SeekPosition.offset)
        }
    }

    /// The offset that a place is at in each partition; for a time to come the end. The ends are asked for unless they are given.
    func offsets(
        of place: StartPosition, ends known: [TopicPartition: Offset] = [:]
    ) async throws(ClientError) -> [TopicPartition: Offset] {
        let ends = known.isEmpty && place != .beginning ? try await offsets(.latest) : known
        switch place {
        case .beginning: return try await offsets(.earliest)
        case .end: return ends
        case .timestamp(let time): return try await offsets(.timestamp(time)).merging(ends) { found, _ in found }
        case .last(let count): return try await offsets(.earliest).merging(ends) { max($0, $1 &- count) }
        case .offset(let offset):
            try await check(offset, ends)
            return forAll(offset)
        }
    }

    func offsets(_ spec: OffsetSpec) async throws(ClientError) -> [TopicPartition: Offset] {
        try await admin.listOffsets(forAll(spec), isolation: isolation).compactMapValues(\.offset)
    }

    private func forAll<Value>(_ value: Value) -> [TopicPartition: Value] {
        Dictionary(uniqueKeysWithValues: partitions.map { ($0, value) })
    }

    /// An offset that is named is meant; one outside of the log is a mistake, which silence would hide.
    private func check(_ offset: Offset, _ ends: [TopicPartition: Offset]) async throws(ClientError) {
        let starts = try await offsets(.earliest)
        for partition in partitions {
            guard let start = starts[partition], let end = ends[partition],
                !(start...max(start, end)).contains(offset)
            else { continue }
            throw ClientError(
                .offsetOutOfRange,
                "\(partition) has records from offset \(start) up to, not including, \(end); \(offset) is outside")
        }
    }
}
