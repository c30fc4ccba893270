import BrokerModel
import NIOCore

/// Where records of an intake go: written down there before the first of them is brought to its partition, so that it
/// holds whatever happens meanwhile.
struct RoutingDecision: Hashable, Sendable {
    /// Neighbouring records that go to the same partition.
    struct Run: Hashable, Sendable {
        var count: Int
        var partition: PartitionIndex
    }

    /// The offsets that the records have in the intake; what else lies between them is no client's.
    var offsets: Range<Offset>
    /// Of the intake, when this was decided.
    var leaderEpoch: LeaderEpoch
    var runs: [Run] = []

    init(offsets: Range<Offset>, leaderEpoch: LeaderEpoch, partitions: [PartitionIndex]) {
        self.offsets = offsets
        self.leaderEpoch = leaderEpoch
        for partition in partitions {
            if let last = runs.last, last.partition == partition {
                runs[runs.count - 1].count += 1
            } else {
                runs.append(Run(count: 1, partition: partition))
            }
        }
    }

    /// What batches are called by which it is carried out, so that partitions know those that they have.
    var epoch: ProducerEpoch { ProducerEpoch(truncatingIfNeeded: leaderEpoch & Int32(ProducerEpoch.max)) }
    var sequence: Int32 { Int32(truncatingIfNeeded: offsets.lowerBound & Offset(Int32.max)) }

    /// The partition of each record.
    var partitions: some Sequence<PartitionIndex> { runs.lazy.flatMap { repeatElement($0.partition, count: $0.count) } }

    /// The partitions that are known to have their part. Each has a run of no records, which places none.
    var served: Set<PartitionIndex> { Set(runs.lazy.filter { $0.count == 0 }.map(\.partition)) }

    /// The same, knowing that all others have their part.
    func lacking(_ missing: Set<PartitionIndex>) -> RoutingDecision {
        var rest = self
        let others = Set(runs.map(\.partition)).subtracting(served).subtracting(missing)
        rest.runs += others.sorted().map { Run(count: 0, partition: $0) }
        return rest
    }

    // MARK: In the log

    private static let version: Int16 = 0

    /// Reads the decision in a batch; nil if it holds something else.
    init?(_ batch: RecordBatch) {
        guard batch.header.attributes.contains(.control) else { return nil }
        var records = batch.records
        guard var value = (try? records.next())?.value,
            let (version, first, end, epoch) = value.readMultipleIntegers(as: (Int16, Int64, Int64, Int32).self),
            version == Self.version, first <= end
        else { return nil }
        offsets = first..<end
        leaderEpoch = epoch
        runs = value.withUnsafeReadableBytes { bytes in
            var (runs, position) = ([Run](), 0)
            while let count = Varint.readInt64(bytes, at: &position),
                let partition = Varint.readInt32(bytes, at: &position)
            {
                runs.append(Run(count: Int(clamping: max(0, count)), partition: partition))
            }
            return runs
        }
    }

    /// The batch that keeps it.
    func batch(at time: Timestamp) -> ByteBuffer {
        var value = ByteBuffer()
        value.writeMultipleIntegers(Self.version, offsets.lowerBound, offsets.upperBound, leaderEpoch)
        var bytes: [UInt8] = []
        for run in runs {
            Varint.write(Int64(run.count), to: &bytes)
            Varint.write(Int64(run.partition), to: &bytes)
        }
        value.writeBytes(bytes)
        var builder = RecordBatchBuilder(attributes: .control)
        builder.append(timestamp: time, key: nil, value: value)
        return builder.build()
    }
}
