import BrokerModel
import BrokerPluginAPI
import NIOConcurrencyHelpers
import NIOCore

/// Stays with one partition of a topic until so many bytes have gone there, then moves to another by chance (KIP-794).
///
/// Counting bytes rather than batches keeps shares equal when a slow partition's batches close more rarely.
final class StickyChoice: Sendable {
    private struct Place: Hashable {
        var topic: String
        var first: PartitionIndex
    }

    private struct Stay {
        var partition: PartitionIndex
        var byteCount: Int
    }

    private let limit: Int
    private let random: @Sendable () -> UInt64
    private let stays = NIOLockedValueBox<[Place: Stay]>([:])

    init(byteCount: Int, random: @escaping @Sendable () -> UInt64) {
        limit = byteCount
        self.random = random
    }

    /// One of all partitions of the record's topic, or of some that lie one behind the other.
    func partition(for record: PartitionerContext, within range: Range<PartitionIndex>? = nil) -> PartitionIndex {
        let range = range ?? 0..<max(record.partitionCount, 1)
        let place = Place(topic: record.topic, first: range.lowerBound)
        let byteCount = (record.key?.readableBytes ?? 0) + (record.value?.readableBytes ?? 0)
        return stays.withLockedValue { stays in
            let index = stays.index(forKey: place)
            if let index, stays.values[index].byteCount < limit, range.contains(stays.values[index].partition) {
                stays.values[index].byteCount += byteCount
                return stays.values[index].partition
            }
            let next = choose(record, within: range, besides: index.map { stays.values[$0].partition })
            stays[place] = Stay(partition: next, byteCount: byteCount)
            return next
        }
    }

    /// Any partition with a leader, not the last one if there is another.
    private func choose(
        _ record: PartitionerContext, within range: Range<PartitionIndex>, besides last: PartitionIndex?
    ) -> PartitionIndex {
        let available = record.availablePartitions
        let first = available.partitioningIndex { $0 >= range.lowerBound }
        let count = available.partitioningIndex { $0 >= range.upperBound } - first
        return count > 0
            ? choose(among: available[first..<first + count], besides: last) : choose(among: range, besides: last)
    }

    private func choose(among choices: some RandomAccessCollection<PartitionIndex>, besides last: PartitionIndex?)
        -> PartitionIndex
    {
        func choice(_ number: Int) -> PartitionIndex {
            choices[choices.index(choices.startIndex, offsetBy: number % choices.count)]
        }
        let number = Int(random() % UInt64(choices.count))
        guard choice(number) == last, choices.count > 1 else { return choice(number) }
        return choice(number + 1 + Int(random() % UInt64(choices.count - 1)))
    }
}
