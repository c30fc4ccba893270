import BrokerCoordinators
import BrokerMetadata
package import BrokerModel
internal import BrokerPrimitives
internal import BrokerWire
internal import BrokerWorld
internal import Synchronization

/// How far the groups of this broker are behind, for whoever scrapes the metrics. Safe on any thread.
///
/// Where another broker leads a partition, it is asked for the end of the log when somebody wants to know: what is told then is what it
/// answered the last time.
package final class GroupLags: Sendable {
    /// What a group has still to read of a partition.
    package struct Lag: Hashable, Sendable {
        package var group: String
        package var partition: TopicPartition
        package var recordCount: Offset
        /// For how long the oldest of them has been there, at least: somebody must have looked since it came.
        package var milliseconds: Int64
    }

    private struct State {
        var ends: [TopicPartition: EndHistory] = [:]
        var asked: Set<NodeID> = []
    }

    private let groups: GroupCoordinator
    private let partitions: ReplicaManager
    private let channels: BrokerChannels
    private let state = Mutex(State())

    package init(groups: GroupCoordinator, partitions: ReplicaManager, channels: BrokerChannels) {
        self.groups = groups
        self.partitions = partitions
        self.channels = channels
    }

    /// The lags that are known, by group and partition.
    ///
    /// - Parameter limit: how many committed offsets are looked at.
    package func current(limit: Int) -> [Lag] {
        guard let shards = try? groups.askAll({ shard, _ in shard.committed(limit: limit) }) else { return [] }
        let (topics, nodeID) = (partitions.metadata.image.topics, partitions.nodeID)
        let committed = shards.joined().prefix(limit).filter { offset in
            topics[offset.partition.topic].map { offset.isOf($0.id) } == true
                && topics.partition(offset.partition) != nil
        }
        let wanted = Set(committed.map(\.partition))
        let led = Dictionary(grouping: wanted) {
            topics.partition($0)?.leader ?? -1
        }
        let own = led[nodeID, default: []].compactMap { name in
            partitions.onOwnDisk(topics[name.topic], name.partition).map { (name, $0.highWatermark) }
        }
        let now = partitions.world.monotonicMilliseconds
        let ends = state.withLock { state in
            state.ends = state.ends.filter { wanted.contains($0.key) }
            for (partition, end) in own { state.ends[partition, default: EndHistory()].note(end, at: now) }
            return state.ends
        }
        for (leader, partitions) in led where leader >= 0 && leader != nodeID { ask(leader, partitions) }
        return committed.compactMap { offset in
            // Clients may commit any number; a negative one is no place in a log.
            guard offset.offset >= 0, let history = ends[offset.partition], let end = history.end else { return nil }
            return Lag(
                group: offset.group, partition: offset.partition, recordCount: max(0, end - offset.offset),
                milliseconds: history.age(of: offset.offset, at: now))
        }
    }

    private func ask(_ leader: NodeID, _ wanted: [TopicPartition]) {
        guard state.withLock({ $0.asked.insert(leader).inserted }) else { return }
        let latest: Int64 = -1
        let request = ListOffsetsRequest(
            replicaID: -1,
            topics: wanted.byTopic.map { topic, numbers in
                .init(name: topic, partitions: numbers.map { .init(partitionIndex: $0, timestamp: latest) })
            })
        channels.ask(request, of: leader, about: Set(request.topics.map(\.name))) { [self] response in
            let now = partitions.world.monotonicMilliseconds
            state.withLock { state in
                state.asked.remove(leader)
                for topic in response?.topics ?? [] {
                    for partition in topic.partitions where partition.errorCode == .none {
                        state.ends[
                            TopicPartition(topic: topic.name, partition: partition.partitionIndex),
                            default: EndHistory()
                        ].note(partition.offset, at: now)
                    }
                }
            }
        }
    }
}
