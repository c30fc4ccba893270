internal import ArgumentParser
internal import BrokerClient
internal import BrokerModel

/// A topic, or some of its partitions: `orders` or `orders:0,2,5`.
struct TopicSelection: ExpressibleByArgument, Hashable, Sendable {
    var topic: String
    /// Empty for all.
    var partitions: [PartitionIndex]

    init?(argument: String) {
        let parts = argument.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        guard let name = parts.first, !name.isEmpty else { return nil }
        topic = String(name)
        partitions = []
        guard parts.count == 2 else { return }
        for text in parts[1].split(separator: ",", omittingEmptySubsequences: false) {
            guard let partition = PartitionIndex(text), partition >= 0 else { return nil }
            partitions.append(partition)
        }
    }

    static var defaultCompletionKind: CompletionKind { .custom(Candidates.topics) }

    /// How commands tell of one.
    static func help(_ text: String) -> ArgumentHelp { ArgumentHelp(text, valueName: "topic[:partition,…]") }

    /// The partitions that are meant; those that do not exist are an error.
    static func resolve(
        _ selections: [TopicSelection], _ admin: AdminClient
    ) async throws -> [TopicPartition] {
        var found: Set<TopicPartition> = []
        for selection in selections {
            found.formUnion(try await admin.partitions(selection.partitions, of: selection.topic))
        }
        return found.sorted()
    }
}
