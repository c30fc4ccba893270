import BrokerCoordinators
import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld

/// Tells how far groups have read.
struct OffsetFetchHandler: APIHandler {
    private typealias Group = OffsetFetchResponse.OffsetFetchResponseGroup
    private typealias Topic = OffsetFetchResponse.OffsetFetchResponseTopics
    private typealias Partition = OffsetFetchResponse.OffsetFetchResponsePartitions
    private typealias Known = (
        stored: GroupOffsets?, isUndecided: (@Sendable (TopicPartition) -> Bool)?, refusal: ErrorCode?
    )

    let groups: GroupCoordinator
    let partitions: ReplicaManager
    private var metadata: MetadataCache { partitions.metadata }

    var mayBeOutdated: Bool { partitions.mayBeOutdated }

    static var waitsForShards: Bool { true }

    func actions(for request: OffsetFetchRequest) -> [AuthorizableAction] {
        let image = metadata.image
        var actions: [AuthorizableAction] = []
        // The version is not known here: what it does not have is empty.
        for group in request.groups.once(by: \.groupID) + [request.single] {
            actions.append(.group(.describe, group.groupID))
            actions += (group.topics ?? []).compactMap { name(of: $0, image) }.map { .topic(.describe, $0) }
        }
        return actions
    }

    /// Only what is named is bounded by the request.
    func isQuick(_ request: OffsetFetchRequest) -> Bool {
        request.groups.count <= 1 && (request.groups.first ?? request.single).topics != nil
    }

    func handle(_ request: OffsetFetchRequest, _ call: Call<OffsetFetchRequest>) {
        let wanted = call.version >= 8 ? request.groups.once(by: \.groupID) : [request.single]
        // A group may have gone on at another coordinator, and would process its records twice.
        let isInDoubt = request.requireStable && partitions.standstill.mayBeDeposed(at: partitions.timers.now())
        guard wanted.count == 1 else {
            return respond(to: request, wanted, call, refusal: isInDoubt ? .init(.coordinatorNotAvailable) : nil)
        }
        let id = wanted[0].groupID
        groups.pace(call, at: id)
        guard isInDoubt, call.rights.allows(.group(.describe, id))
        else { return groups.inTurn(of: id, answering: call) { respond(to: request, wanted, call) } }
        groups.submit(id, for: call) { shard, token, _ in
            shard.confirm(token)
        } answer: { reply in
            let refusal: KafkaError? = if case .ended(.none) = reply { nil } else { .init(.coordinatorNotAvailable) }
            groups.inTurn(of: id, answering: call) { respond(to: request, wanted, call, refusal: refusal) }
        } refusal: {
            respond(to: request, wanted, call, refusal: $0)
        }
    }

    private func respond(
        to request: OffsetFetchRequest, _ wanted: [OffsetFetchRequest.OffsetFetchRequestGroup],
        _ call: Call<OffsetFetchRequest>, refusal: KafkaError? = nil
    ) {
        func key(_ group: OffsetFetchRequest.OffsetFetchRequestGroup) throws(KafkaError) -> String {
            let id = try call.rights.describable(group: group.groupID)
            if let refusal { throw refusal }
            return id
        }
        let answers = groups.look(for: wanted, key: key) { shard, group -> Known in
            (
                shard.offsets[group.groupID], request.requireStable ? shard.isUndecided(in: group.groupID) : nil,
                shard.refusalToFetch(group.groupID, memberID: group.memberID, epoch: group.memberEpoch)
            )
        }.map { answer($0, $1, call) }
        guard call.version < 8, var only = answers.first else { return call.respond(.init(groups: answers)) }
        // Version 1 can only tell errors partition by partition.
        if call.version < 2, case let code = only.errorCode, code != .none {
            only.topics = (request.topics ?? []).map {
                Topic(name: $0.name, partitions: $0.partitionIndexes.map { Partition($0, nil, code) })
            }
        }
        var response = OffsetFetchResponse(errorCode: only.errorCode)
        response.topics = only.topics.map { topic in
            .init(
                name: topic.name,
                partitions: topic.partitions.map {
                    .init(
                        partitionIndex: $0.partitionIndex, committedOffset: $0.committedOffset,
                        committedLeaderEpoch: $0.committedLeaderEpoch, metadata: $0.metadata, errorCode: $0.errorCode)
                })
        }
        call.respond(response)
    }

    private func answer(
        _ wanted: OffsetFetchRequest.OffsetFetchRequestGroup, _ found: Result<Known, KafkaError>,
        _ call: Call<OffsetFetchRequest>
    ) -> Group {
        var answer = Group(groupID: wanted.groupID)
        do throws(KafkaError) {
            let (stored, isUndecided, refusal) = try found.get()
            if let refusal { throw KafkaError(refusal) }
            let image = metadata.image
            answer.topics = wanted.topics.map { topics($0, stored, image, call) } ?? all(stored, image, call)
            if let isUndecided { answer.hide(isUndecided, image, from: call.peer) }
        } catch {
            answer.errorCode = error.code
            // librdkafka looks for the coordinator anew, but asks it only about what it is told is undecided: it would never read.
            if error.code == .notCoordinator || error.code == .coordinatorNotAvailable,
                call.peer.isLibrdkafka
            {
                answer.topics = topics(wanted.topics ?? [], nil, metadata.image, call)
                answer.hide({ _ in true }, metadata.image, from: call.peer)
            }
        }
        return answer
    }

    private func topics(
        _ wanted: [OffsetFetchRequest.OffsetFetchRequestTopics], _ stored: GroupOffsets?, _ image: MetadataImage,
        _ call: Call<OffsetFetchRequest>
    ) -> [Topic] {
        var seen: Set<TopicPartition> = []
        return wanted.map { wanted in
            let name = name(of: wanted, image)
            let id = name.flatMap { image.topics[$0]?.id } ?? .zero
            let code =
                name.map { call.rights.allows(.topic(.describe, $0)) ? ErrorCode.none : .topicAuthorizationFailed }
                ?? .unknownTopicId
            return Topic(
                name: wanted.name, topicID: wanted.topicID,
                partitions: wanted.partitionIndexes.compactMap { number in
                    // What is asked for again and again is answered once.
                    let key = TopicPartition(topic: name ?? "\(wanted.topicID)", partition: number)
                    guard seen.insert(key).inserted else { return nil }
                    let offset = code == .none ? name.flatMap { stored?.offset($0, id, number) } : nil
                    return Partition(number, offset, code)
                })
        }
    }

    /// Every offset of the group, of topics that the client may know of.
    private func all(_ stored: GroupOffsets?, _ image: MetadataImage, _ call: Call<OffsetFetchRequest>) -> [Topic] {
        let names = stored?.topicNames ?? []
        let rights = call.rights { names.map { .topic(.describe, $0) } }
        return names.compactMap { name in
            // One that was deleted while the group had no coordinator has left its offsets.
            guard let id = image.topics[name]?.id, rights.allows(.topic(.describe, name)) else { return nil }
            return Topic(
                name: name, topicID: id,
                partitions: (stored?.partitions(of: name) ?? []).compactMap { number, _ in
                    stored?.offset(name, id, number).map { Partition(number, $0, .none) }
                })
        }
    }

    private func name(of topic: OffsetFetchRequest.OffsetFetchRequestTopics, _ image: MetadataImage) -> String? {
        topic.topicID == .zero ? (topic.name.isEmpty ? nil : topic.name) : image.topics[topic.topicID]?.name
    }
}

extension OffsetFetchRequest {
    /// The one group that versions before 8 ask about.
    fileprivate var single: OffsetFetchRequestGroup {
        OffsetFetchRequestGroup(
            groupID: groupID, topics: topics?.map { .init(name: $0.name, partitionIndexes: $0.partitionIndexes) })
    }
}

extension OffsetFetchResponse.OffsetFetchResponseGroup {
    /// What an open transaction may change is not told (KIP-447): the client asks again.
    fileprivate mutating func hide(_ isUndecided: (TopicPartition) -> Bool, _ image: MetadataImage, from peer: Peer) {
        // If its assignment has changed meanwhile, librdkafka begins at the offset that comes with the error: for −1 where
        // auto.offset.reset says. This is its name for the one that is stored, which it asks for anew.
        let unknown: Int64 = peer.isLibrdkafka ? -1000 : -1
        for topic in topics.indices {
            let name = topics[topic].name.isEmpty ? image.topics[topics[topic].topicID]?.name ?? "" : topics[topic].name
            for index in topics[topic].partitions.indices where topics[topic].partitions[index].errorCode == .none {
                let number = topics[topic].partitions[index].partitionIndex
                guard isUndecided(TopicPartition(topic: name, partition: number)) else { continue }
                topics[topic].partitions[index] = .init(number, nil, .unstableOffsetCommit)
                topics[topic].partitions[index].committedOffset = unknown
            }
        }
    }
}

extension OffsetFetchResponse.OffsetFetchResponsePartitions {
    fileprivate init(_ number: PartitionIndex, _ offset: CommittedOffset?, _ code: ErrorCode) {
        self.init(
            partitionIndex: number, committedOffset: offset?.offset ?? -1,
            committedLeaderEpoch: offset?.leaderEpoch ?? -1, metadata: offset?.metadata ?? "", errorCode: code)
    }
}
