import BrokerMetadata
import BrokerModel

extension TopicImage {
    var partitionNumbers: Range<PartitionIndex> { 0..<PartitionIndex(partitions.count) }

    /// Under which a broker keeps its replicas of the topic, in the order of `partitions`.
    var partitionKeys: some Sequence<ReplicaManager.Key> {
        partitionNumbers.lazy.map { [id] number in ReplicaManager.Key(topic: id, partition: number) }
    }
}
