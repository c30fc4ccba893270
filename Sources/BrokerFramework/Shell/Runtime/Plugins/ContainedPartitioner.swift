internal import BrokerMetadata
internal import BrokerModel
internal import BrokerPluginAPI
internal import BrokerPrimitives
internal import NIOCore

/// A topic's partitioner for records of this process; while it fails, keys are hashed as stock clients do.
struct ContainedPartitioner: Sendable {
    let partitioner: any Partitioner
    let use: PluginUse

    /// The partition of a record.
    func partition(for record: PartitionerContext) throws(PartitionError) -> PartitionIndex {
        let outcome = use.call(flaw: { Self.flaw([$0], of: record.partitionCount) }) { () throws(Never) in
            partitioner.partition(for: record)
        }
        switch outcome {
        case .answer(let partition): return partition
        case .badAnswer(let flaw):
            throw PartitionError(
                .unknownServerError, "The topic's partitioner '\(use.monitor.name)' misbehaves: it \(flaw).")
        case .failure, .off:
            return Self.hashed(record.key, among: record.partitionCount) ?? record.availablePartitions.first ?? 0
        }
    }

    /// Not by a plug-in: the one that has failed may stand under any name.
    private static func hashed(_ key: ByteBuffer?, among count: PartitionIndex) -> PartitionIndex? {
        key?.withUnsafeReadableBytes { (Murmur2.hash($0) & .max) % max(count, 1) }
    }

    private static func flaw(_ chosen: [PartitionIndex], of count: PartitionIndex) -> String? {
        chosen.first { !(0..<count).contains($0) }.map { "chose partition \($0), and there are 0 to \(count - 1)" }
    }

    /// Where a record belongs and why, in a sentence; nil if the partitioner does not say, or fails.
    func explain(_ record: Record, in place: TopicPartition, of count: PartitionIndex) -> String? {
        guard let partitioner = partitioner as? any ExplainablePartitioner else { return nil }
        let outcome = use.call(for: ([record] as ArraySlice).weight) { () throws(Never) in
            partitioner.explain(PartitionerContext(record, in: place.topic, partitionCount: count))
        }
        guard let route = outcome.value else { return nil }
        let isHere = route.partitions.contains(place.partition)
        return "The partitioner \(use.monitor.name) says that \(PlacementVerifier.message(route))."
            + (isHere ? "" : " Whoever sent it chose another one, or the topic had other partitions or options then.")
    }

    /// The partitions of records that were sent to one. While the partitioner fails, those without a key stay there.
    func partitions(
        for records: [Record], of topic: TopicImage, in image: MetadataImage, sentTo partition: PartitionIndex
    ) -> [PartitionIndex] {
        let (count, available) = (
            PartitionIndex(clamping: topic.partitions.count), image.availablePartitions(of: topic)
        )
        // Many records at once would look like a slow partitioner.
        return records.chunks(ofCount: 1000).flatMap { records in
            let outcome = use.call(for: records.weight, flaw: { Self.flaw($0, of: count) }) { () throws(Never) in
                records.map { record in
                    partitioner.partition(
                        for: PartitionerContext(
                            record, in: topic.name, partitionCount: count, availablePartitions: available))
                }
            }
            return outcome.value ?? records.map { Self.hashed($0.key, among: count) ?? partition }
        }
    }
}

extension MetadataImage {
    /// Those whose leader is there, in ascending order. A single replica stays the leader while it is away.
    func availablePartitions(of topic: TopicImage) -> [PartitionIndex] {
        let there = brokers.keys.filter(isThere)
        return topic.partitionNumbers.filter { there.contains(topic.partitions[Int($0)].leader) }
    }
}
