internal import BrokerClient
internal import BrokerModel
internal import BrokerPrimitives

/// Where `reset-offsets` takes a group.
enum OffsetGoal: Hashable, Sendable {
    case earliest
    case latest
    case current
    case offset(Offset)
    case time(Timestamp)
    case shift(Int64)

    /// The offset of each partition, within its log.
    func targets(
        of partitions: [TopicPartition], committed: [TopicPartition: Offset], _ admin: AdminClient
    ) async throws -> [TopicPartition: Offset] {
        let bounds = PartitionBounds(partitions: partitions, admin: admin)
        let starts = try await bounds.offsets(.earliest)
        let ends = try await bounds.offsets(.latest)
        var times: [TopicPartition: Offset] = [:]
        if case .time(let time) = self { times = try await bounds.offsets(.timestamp(time)) }
        var targets: [TopicPartition: Offset] = [:]
        for partition in partitions {
            let start = starts[partition] ?? 0
            let end = max(start, ends[partition] ?? start)
            let place: Offset
            switch self {
            case .earliest: place = start
            case .latest: place = end
            case .current: place = committed[partition] ?? end
            case .offset(let offset): place = offset
            case .time: place = times[partition] ?? end
            case .shift(let count):
                guard let offset = committed[partition] else {
                    throw CommandFailure(
                        "The group has committed nothing for \(partition), so there is nothing to shift.",
                        kind: .notFound,
                        advice: "Begin with --to-earliest, --to-latest or --to-current.")
                }
                place = offset.later(by: count)
            }
            targets[partition] = min(max(place, start), end)
        }
        return targets
    }
}
