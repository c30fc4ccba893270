internal import BrokerClient
internal import BrokerModel

/// Finds where a reader begins and ends in each partition.
struct PartitionBounds {
    var partitions: [TopicPartition]
    var isolation = IsolationLevel.readUncommitted
    var admin: AdminClient

    /// - Parameter endsAtEnd: whether to end at what is the end now.
    /// - Returns: where to begin, and the offsets at which to end if it is to.
    func find(
        start: StartPosition, endsAtEnd: Bool
    ) async throws(ClientError) -> (starts: [TopicPartition: SeekPosition], ends: [TopicPartition: Offset]) {
        let ends = endsAtEnd || start.dependsOnEnd ? try await offsets(.latest) : [:]
        if case .offset(let offset) = start { try await check(offset, ends) }
        var starts: [TopicPartition: SeekPosition] = [:]
        for partition in partitions {
            starts[partition] =
                switch start {
                case .beginning: .beginning
                case .end: .offset(ends[partition] ?? 0)
                case .offset(let offset): .offset(offset)
                case .last(let count): .offset(max(0, (ends[partition] ?? 0) &- count))
                case .timestamp(let time): .timestamp(time)
                }
        }
        return (starts, endsAtEnd ? ends : [:])
    }

    /// The offset that a place is at in each partition; for a time to come the end.
    func offsets(of place: StartPosition) async throws(ClientError) -> [TopicPartition: Offset] {
        let starts = try await offsets(.earliest)
        switch place {
        case .beginning: return starts
        case .timestamp(let time):
            let ends = try await offsets(.latest)
            return try await offsets(.timestamp(time)).merging(ends) { found, _ in found }
        case .end, .offset, .last:
            return try await find(start: place, endsAtEnd: false).starts.reduce(into: starts) { offsets, found in
                if case .offset(let offset) = found.value { offsets[found.key] = max(offset, starts[found.key] ?? 0) }
            }
        }
    }

    func offsets(_ spec: OffsetSpec) async throws(ClientError) -> [TopicPartition: Offset] {
        let specs = Dictionary(uniqueKeysWithValues: partitions.map { ($0, spec) })
        return try await admin.listOffsets(specs, isolation: isolation).compactMapValues(\.offset)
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
