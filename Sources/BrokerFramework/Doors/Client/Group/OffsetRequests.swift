import BrokerModel
import BrokerPrimitives
import BrokerWire

/// The requests about a group's offsets, for members and administrators alike.
enum OffsetRequests {
    /// Commits, once.
    ///
    /// - Parameter ids: of the topics that the offsets are in. Without one for each partition, or before version 10, their names count.
    /// - Returns: what went wrong, if anything; an error that lasts before one that passes.
    static func commit(
        _ offsets: [TopicPartition: CommittedOffset], in ids: [TopicPartition: TopicID] = [:], to group: String,
        as member: GroupMember.Identity = .nobody, over connection: BrokerConnection
    ) async throws(ClientError) -> (partition: TopicPartition, error: ErrorCode)? {
        var topics: [OffsetCommitRequest.OffsetCommitRequestTopic] = []
        for (partition, offset) in offsets.sorted(by: { $0.key < $1.key }) {
            let id = ids[partition] ?? .zero
            if topics.last?.name != partition.topic || topics.last?.topicID != id {
                topics.append(.init(name: partition.topic, topicID: id))
            }
            topics[topics.count - 1].partitions.append(
                .init(
                    partitionIndex: partition.partition, committedOffset: offset.offset,
                    committedLeaderEpoch: offset.leaderEpoch, committedMetadata: offset.metadata))
        }
        let names = Dictionary(topics.map { ($0.topicID, $0.name) }) { first, _ in first }
        let response = try await connection.send(
            OffsetCommitRequest(
                groupID: group, generationIDOrMemberEpoch: member.generation, memberID: member.memberID,
                groupInstanceID: member.instanceID, topics: topics),
            within: (member.instanceID == nil ? 2 : 7)...(names[.zero] == nil ? 10 : 9))
        let failures = response.topics.flatMap { topic in
            let name = topic.topicID == .zero ? topic.name : names[topic.topicID] ?? ""
            return topic.partitions.filter { $0.errorCode != .none }.map {
                (TopicPartition(topic: name, partition: $0.partitionIndex), $0.errorCode)
            }
        }
        return failures.first { !$0.1.isRetriable } ?? failures.first
    }

    /// What a group has committed, once; partitions it has nothing for are missing.
    ///
    /// - Parameters:
    ///   - partitions: nil for all.
    ///   - isStable: whether to wait for open transactions that commit offsets.
    static func fetch(
        _ partitions: [TopicPartition]?, of group: String, over connection: BrokerConnection, isStable: Bool
    ) async throws(ClientError) -> [TopicPartition: CommittedOffset] {
        let oldest: Int16 = isStable ? 7 : partitions == nil ? 2 : 1
        // Later versions name topics by ids only.
        let version = try connection.version(of: OffsetFetchRequest.self, within: oldest...9)
        let topics = partitions?.byTopic
        var request = OffsetFetchRequest(requireStable: isStable)
        if version >= 8 {
            request.groups = [.init(groupID: group, topics: topics?.map { .init(name: $0, partitionIndexes: $1) })]
        } else {
            request.groupID = group
            request.topics = topics?.map { .init(name: $0, partitionIndexes: $1) }
        }
        let response = try await connection.send(request, within: version...version)
        return try read(response, of: group, version: version)
    }

    private static func read(
        _ response: OffsetFetchResponse, of group: String, version: Int16
    ) throws(ClientError) -> [TopicPartition: CommittedOffset] {
        // Since version 8 they stand under their group, and the response has none itself.
        let answer = response.groups.first { $0.groupID == group }
        guard answer != nil || version < 8 else { throw AdminClient.unanswered(group) }
        let code: ErrorCode = answer?.errorCode ?? response.errorCode
        guard code == .none else { throw GroupMember.explained(code, "offsets of group '\(group)'") }
        let newer = (answer?.topics ?? []).flatMap { topic in
            topic.partitions.map {
                (topic.name, $0.partitionIndex, $0.committedOffset, $0.committedLeaderEpoch, $0.metadata, $0.errorCode)
            }
        }
        let older = response.topics.flatMap { topic in
            topic.partitions.map {
                (topic.name, $0.partitionIndex, $0.committedOffset, $0.committedLeaderEpoch, $0.metadata, $0.errorCode)
            }
        }
        var found: [TopicPartition: CommittedOffset] = [:]
        for (topic, number, offset, epoch, metadata, error) in newer + older {
            let partition = TopicPartition(topic: topic, partition: number)
            if error != .none { throw GroupMember.explained(error, "offset of \(partition) in group '\(group)'") }
            if offset >= 0 { found[partition] = CommittedOffset(offset, leaderEpoch: epoch, metadata: metadata ?? "") }
        }
        return found
    }
}
