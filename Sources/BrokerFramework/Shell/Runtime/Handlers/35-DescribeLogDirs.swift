import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Tells what lies in the log directories, how large it is, and how much room their volumes have (KIP-113, KIP-827).
struct DescribeLogDirsHandler: GuardedHandler {
    private typealias Topic = DescribeLogDirsResponse.DescribeLogDirsTopic

    let cluster: ClusterInfo
    let metadata: MetadataCache
    let storages: LogManager
    /// It takes one thread however many ask.
    let lane: SharedLane

    func actions(for request: DescribeLogDirsRequest) -> [AuthorizableAction] { [.cluster(.describe)] }

    func serve(_ request: DescribeLogDirsRequest, _ call: Call<DescribeLogDirsRequest>) {
        // Logs that are not open are measured by their files. Whoever asks waits for every storage, and nobody else.
        let work = call.unlessAbandoned { [self] in
            call.respond(DescribeLogDirsResponse(results: describe(request.topics)))
        }
        (storages.open.lazy.compactMap(\.ownThreads?.searches).first ?? lane).inTurn(for: call.owner, work)
    }

    /// Each storage that has topics is a directory of its own.
    private func describe(
        _ wanted: [DescribeLogDirsRequest.DescribableLogDirTopic]?
    ) -> [DescribeLogDirsResponse.DescribeLogDirsResult] {
        let image = metadata.image
        let partitions = wanted.map { wanted in
            Dictionary(grouping: wanted, by: \.topic).mapValues { Set($0.flatMap(\.partitions)) }
        }
        var topics = Dictionary(grouping: image.topics.all) { storages.chosen(by: $0) }
        topics[nil, default: []] += []
        return topics.sorted { ($0.key ?? "") < ($1.key ?? "") }.map { name, topics in
            describe(name, topics.filter { partitions?.keys.contains($0.name) ?? true }, partitions, image)
        }
    }

    private func describe(
        _ storage: String?, _ topics: [TopicImage], _ wanted: [String: Set<PartitionIndex>]?, _ image: MetadataImage
    ) -> DescribeLogDirsResponse.DescribeLogDirsResult {
        var result = DescribeLogDirsResponse.DescribeLogDirsResult(logDir: storages.path(of: storage))
        do {
            let logs = try storages.logs(in: storage)
            let space = try logs.space()
            result.totalBytes = space.total
            result.usableBytes = space.usable
            result.topics = try topics.compactMap { try describe($0, in: logs, wanted?[$0.name]) }
        } catch { result.errorCode = .kafkaStorageError }
        result.isCordoned = image.brokers[cluster.nodeID]?.cordonedLogDirectories?.isEmpty == false
        return result
    }

    private func describe(
        _ topic: TopicImage, in logs: DirectoryLogs, _ wanted: Set<PartitionIndex>?
    ) throws(StorageError) -> Topic? {
        var entry = Topic(name: topic.name)
        for (number, partition) in topic.partitions.enumerated() where partition.replicas.contains(cluster.nodeID) {
            let number = PartitionIndex(number)
            guard wanted?.contains(number) ?? true else { continue }
            let size = try logs.size(of: TopicPartition(topic: topic.name, partition: number))
            entry.partitions.append(
                .init(partitionIndex: number, partitionSize: size, offsetLag: 0, isFutureKey: false))
        }
        return entry.partitions.isEmpty ? nil : entry
    }
}
