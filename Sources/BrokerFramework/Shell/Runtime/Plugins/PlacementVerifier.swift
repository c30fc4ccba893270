internal import BrokerModel
internal import BrokerPluginAPI

/// Holds records that clients have placed themselves against what the topic's partitioner says.
package final class PlacementVerifier: Sendable {
    let partitioner: any ExplainablePartitioner
    let use: PluginUse
    /// Whether a record in the wrong place is refused, or only counted.
    let rejects: Bool
    let partitionCount: @Sendable () -> PartitionIndex

    init(
        partitioner: any ExplainablePartitioner, use: PluginUse, rejects: Bool,
        partitionCount: @escaping @Sendable () -> PartitionIndex
    ) {
        self.partitioner = partitioner
        self.use = use
        self.rejects = rejects
        self.partitionCount = partitionCount
    }

    /// What a batch has in the wrong partition.
    struct Misplaced {
        var count = 0
        /// The first of them, and where they belong.
        var problems: [PartitionError.RecordProblem] = []
    }

    /// So many records are judged in one call of the plug-in, however many a batch has.
    private static let recordCountAtOnce = 1_000
    /// So many are told of.
    private static let maximumProblemCount = 1_000

    /// Looks at every record of the batch; finds none that is misplaced while the partitioner misbehaves or is left alone.
    func misplaced(_ records: RecordSequence, in place: TopicPartition) -> Misplaced {
        let count = partitionCount()
        var (misplaced, records) = (Misplaced(), records)
        var index = 0
        while true {
            var (some, badAnswer): ([Record], String?) = ([], nil)
            while some.count < Self.recordCountAtOnce, let record = try? records.next() { some.append(record) }
            guard !some.isEmpty else { return misplaced }
            let outcome = use.call(for: some[...].weight, flaw: { _ in badAnswer }) { () throws(Never) in
                for record in some {
                    let route = partitioner.explain(PartitionerContext(record, in: place.topic, partitionCount: count))
                    if route.partitions.isEmpty || route.partitions.lowerBound < 0
                        || route.partitions.upperBound > count
                    {
                        badAnswer = "answered the partitions \(route.partitions) of \(count)"
                    } else if !route.partitions.contains(place.partition) {
                        misplaced.count += 1
                        if misplaced.problems.count < Self.maximumProblemCount {
                            misplaced.problems.append(.init(index: index, message: Self.message(route)))
                        }
                    }
                    index += 1
                }
            }
            guard case .answer = outcome else { return Misplaced() }
        }
    }

    static func message(_ route: PartitionRoute) -> String {
        let belongs =
            route.partitions.count == 1
            ? "partition \(route.partitions.lowerBound)"
            : "one of the partitions \(route.partitions.lowerBound) to \(route.partitions.upperBound - 1)"
        return "it belongs in \(belongs), because \(String(route.reason.unicodeScalars.prefix(300)))"
    }
}
