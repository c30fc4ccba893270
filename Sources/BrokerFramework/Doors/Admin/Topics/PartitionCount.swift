internal import BrokerPluginAPI
internal import NIOCore

/// How many partitions a topic needs, and what more of them do to its keys.
enum PartitionCount {
    /// What one partition takes without trouble, in bytes a second.
    static let bytesPerSecond: Int64 = 10_000_000

    /// The partitions for what is wanted of a topic, and why so many: one for each consumer, and enough for the throughput.
    ///
    /// - Parameters:
    ///   - throughput: in bytes a second.
    ///   - consumers: how many are to read at the same time, in one group.
    static func needed(throughput: Int64?, consumers: Int32?) -> (count: Int32, reason: String) {
        let (whole, rest) = (throughput ?? 0).quotientAndRemainder(dividingBy: bytesPerSecond)
        let (forBytes, readers) = (rest > 0 ? whole + 1 : whole, Int64(consumers ?? 0))
        let count = Int32(clamping: max(forBytes, readers, 1))
        let reason =
            forBytes > readers
            ? "a partition takes 10 MB a second without trouble" : "each consumer of a group reads one at least"
        return (count, reason)
    }

    /// The share of all keys whose new records go to other partitions, where the partition is a hash of the key modulo their
    /// number, in per cent.
    static func movedKeys(from old: Int32, to new: Int32) -> Int {
        guard old > 0, new > old else { return 0 }
        // A hash keeps its partition if both remainders agree, which `old` of each `old × new ÷ gcd` do.
        var (divisor, rest) = (new, old)
        while rest != 0 { (divisor, rest) = (rest, divisor % rest) }
        return Int((1 - Double(divisor) / Double(new)) * 100 + 0.5)
    }

    /// The same where a partitioner places every record, measured with a thousand keys; and which of the known keys stay.
    static func movedKeys(
        from old: Int32, to new: Int32, by partitioner: any ExplainablePartitioner, of topic: String, known: [String]
    ) -> (perCent: Int, staying: [String]) {
        func route(_ key: String, among count: Int32) -> Range<Int32> {
            partitioner.explain(PartitionerContext(topic: topic, key: ByteBuffer(string: key), among: count)).partitions
        }
        func stays(_ key: String) -> Bool { route(key, among: old) == route(key, among: new) }
        return ((0..<1000).count { !stays("\($0)") } / 10, known.filter(stays))
    }
}
