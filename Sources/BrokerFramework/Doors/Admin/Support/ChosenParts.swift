import BrokerClient
import BrokerModel

extension AdminClient {
    /// Of all topics, as a broker knows them.
    func findPartitions(where isWanted: (TopicPartition, PartitionMetadata) -> Bool) async throws -> [TopicPartition] {
        let all = try await listTopics(includingInternal: true).flatMap(\.namedPartitions)
        return all.filter { isWanted($0.name, $0.partition) }.map(\.name)
    }

    /// The partitions of a topic that are meant, all if none is named; those that do not exist are an error.
    func partitions(_ named: [PartitionIndex], of topic: String) async throws -> [TopicPartition] {
        let known = try await describeTopic(topic)
        if let missing = named.first(where: { known[$0] == nil }) {
            throw CommandFailure(
                "Topic '\(topic)' has no partition \(missing).", kind: .notFound,
                advice: "It has partitions 0 to \(known.partitions.count - 1).")
        }
        let chosen = named.isEmpty ? known.partitions.map(\.index) : Set(named).sorted()
        return chosen.map { TopicPartition(topic: topic, partition: $0) }
    }
}

extension Cluster {
    /// Says so if one of the brokers is not there, which the client would wait for otherwise.
    func check(_ brokers: [NodeID]) async throws {
        try await retrying { () async throws(ClientError) in try await refresh([]) }
        try CommandFailure.check(brokers, among: metadata.brokers.keys.sorted())
    }
}

extension CommandFailure {
    static func check(_ brokers: [NodeID], among known: [NodeID]) throws(CommandFailure) {
        guard let missing = brokers.first(where: { !known.contains($0) }) else { return }
        throw CommandFailure(
            "There is no broker \(missing).", kind: .notFound,
            advice: "The cluster's brokers are \(known.map(String.init).joined(separator: ", ")).")
    }
}
