import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld
import Synchronization

/// Tells the brokers, and the topics with their partitions and leaders; creates topics that are asked for, if allowed.
struct MetadataHandler: APIHandler {
    let cluster: ClusterInfo
    let metadata: MetadataCache
    let watch: BrokerWatch
    let endpoints: Endpoints
    let controller: ControllerDriver
    let policyReview: TopicPolicyReview
    let createsTopics: Bool
    /// Of topics that are created, where this broker's configuration says; else −1, and the controller's decides.
    let partitionCount: Int32
    let replicationFactor: Int16
    let timers: Timers
    let threads: any WorkThreads
    private let creations = PendingCreations()

    func actions(for request: MetadataRequest) -> [AuthorizableAction] {
        var actions: [AuthorizableAction] = []
        let image = metadata.image
        // No topics are all topics in version 0, which is not known here.
        let wanted = request.topics?.isEmpty == true ? nil : request.wanted
        let names = wanted?.compactMap { $0.name ?? image.topics[$0.topicID]?.name } ?? image.topics.names
        for name in names {
            actions.append(.topic(.describe, name))
            if wanted != nil, request.allowAutoTopicCreation { actions.append(.topic(.create, name)) }
            if request.includeTopicAuthorizedOperations { actions += AuthorizedOperations.actions(onTopic: name) }
        }
        if request.allowAutoTopicCreation { actions.append(.cluster(.create)) }
        if request.includeClusterAuthorizedOperations { actions += AuthorizedOperations.actionsOnCluster }
        return actions
    }

    func isQuick(_ request: MetadataRequest) -> Bool {
        let topics = metadata.image.topics
        // The authorizer is asked eight questions about each topic.
        let most = request.includeTopicAuthorizedOperations ? 100 : 1_000
        guard let wanted = request.topics, !wanted.isEmpty else { return topics.partitionCount <= most }
        let found = wanted.lazy.map { $0.name.flatMap { topics[$0] } ?? topics[$0.topicID] }
        return found.reduce(0) { $0 + ($1?.partitions.count ?? 1) } <= most
    }

    func handle(_ request: MetadataRequest, _ call: Call<MetadataRequest>) {
        let names = namesToCreate(request, call)
        let missing = names.isEmpty || controller.isBacklogged(by: call.context) ? [] : creations.begin(names)
        guard !missing.isEmpty else {
            return respond(request, call, by: timers.deadline(afterMilliseconds: Self.longestElection))
        }
        let creation = CreateTopicsRequest(
            topics: missing.map { .init(name: $0, numPartitions: partitionCount, replicationFactor: replicationFactor) }
        )
        // Programs ask until a topic that they have deleted is unknown, and make it anew by that.
        let before = missing.contains(where: metadata.wasDeleted) ? metadata.image : nil
        // No version knows the error for what is over the quota.
        let quota = call.mutationQuota(strictSince: .max)
        // Another node may be away for long, and answers about topics that are well wait behind this one.
        let patience = controller.standing == .active ? 5000 : controller.leader < 0 ? 0 : Self.longestElection
        var context = ControllerRequestContext(call, quota)
        // As large as another node will find it, or it would wait there on the connection for small ones.
        context.byteCount += 16 * (missing.count + 1) + creation.touchedByteCount(in: metadata.image)
        controller.submit(creation, for: context, givingUpAfter: patience) { result in
            creations.end(missing)
            let decided = (try? result.get())?.topics ?? []
            for topic in decided
            where [.policyViolation, .invalidReplicationFactor, .invalidConfig].contains(topic.errorCode) {
                policyReview.refusedSilently(topic.name, topic.errorMessage ?? "")
            }
            let wait = max(quota?.throttleMilliseconds ?? 0, (try? result.get())?.toldMilliseconds ?? 0)
            let answer: @Sendable () -> Void = {
                call.respond(response(request, call, before ?? metadata.image), throttleMilliseconds: wait) {
                    // What was given up on may still be made.
                    (decided.isEmpty ? missing : decided.filter { $0.errorCode == .none }.map(\.name)).map {
                        "topic \($0)"
                    }
                }
            }
            guard metadata.image.brokers.count > 1, !decided.isEmpty else { return goOn(with: request, call, answer) }
            // Its leader may not have heard of it yet, and what is sent with acks=0 is not sent again.
            _ = timers.schedule(afterMilliseconds: 100) { goOn(with: request, call, answer) }
        }
    }

    /// The controller and timers call back on threads that have no time for a large request, or a large answer.
    private func goOn(
        with request: MetadataRequest, _ call: Call<MetadataRequest>, _ work: @escaping @Sendable () -> Void
    ) {
        if call.byteCount > Self.quickByteCount { return call.runLarge(work) }
        if isQuick(request) { call.runUnlessCrowded(work) } else { threads.run(for: call.owner, work) }
    }

    /// Answers when those who led the topics' partitions on a broker that has just ended have successors, but soon. Whoever hears
    /// of no leader, or of one that is gone, asks again only after a second.
    private func respond(_ request: MetadataRequest, _ call: Call<MetadataRequest>, by deadline: Int64) {
        guard watch.isAnyoneAway, timers.now() < deadline, awaitsElection(request) else {
            return call.respond(response(request, call, metadata.image))
        }
        _ = timers.schedule(afterMilliseconds: 5) { goOn(with: request, call) { respond(request, call, by: deadline) } }
    }

    /// In milliseconds. Other answers on the connection wait, too.
    private static let longestElection: Int64 = 300

    private func awaitsElection(_ request: MetadataRequest) -> Bool {
        let topics = metadata.image.topics
        let wanted = request.wanted?.compactMap { $0.name.flatMap { topics[$0] } ?? topics[$0.topicID] } ?? []
        return wanted.contains { topic in
            topic.partitions.contains { watch.isAway($0.leader) && $0.isr.contains { !watch.isAway($0) } }
        }
    }

    private func namesToCreate(_ request: MetadataRequest, _ call: Call<MetadataRequest>) -> [String] {
        guard createsTopics, request.allowAutoTopicCreation, let topics = request.wanted else { return [] }
        let image = metadata.image
        var names: [String] = []
        for name in topics.compactMap(\.name)
        where image.topics[name] == nil && TopicName.problem(with: name) == nil && name != TopicName.clusterMetadata {
            // Coordinators make their topics, with settings of their own.
            if TopicName.isInternal(name) { continue }
            // The controller refuses them all, and need not look at more for that.
            if names.count > Controller.maximumPartitionsPerRequest { break }
            if mayCreate(name, call), call.rights.allows(.topic(.describe, name)) { names.append(name) }
        }
        return names
    }

    private func mayCreate(_ name: String, _ call: Call<MetadataRequest>) -> Bool {
        call.rights.allows(.cluster(.create)) || call.rights.allows(.topic(.create, name))
    }

    private func response(_ request: MetadataRequest, _ call: Call<MetadataRequest>, _ image: MetadataImage)
        -> MetadataResponse
    {
        let reachable = image.liveBrokers.filter { endpoints.address(of: $0, for: call.peer) != nil }.map(\.id)
        var response = MetadataResponse(
            clusterID: cluster.clusterID, controllerID: cluster.controller(among: reachable))
        // Who asks for the brokers alone is about to ask each of them.
        let asksForLeaders = request.topics?.isEmpty != true
        // Who answers is there, also while the cluster has yet to notice that it is back.
        let mentioned = image.brokers.values.filter {
            !$0.isFenced || $0.id == cluster.nodeID
                || asksForLeaders && watch.hasJustLeft($0.id) && call.peer.isLibrdkafka
        }
        response.brokers = mentioned.sorted { $0.id < $1.id }.compactMap { broker in
            guard let address = endpoints.address(of: broker, for: call.peer) else { return nil }
            return MetadataResponse.MetadataResponseBroker(
                nodeID: broker.id, host: address.host, port: Int32(address.port), rack: broker.rack)
        }
        // Version 0 has no way to ask for none.
        let wanted = call.version == 0 && request.topics?.isEmpty == true ? nil : request.wanted
        if let wanted {
            let creates = createsTopics && request.allowAutoTopicCreation
            response.topics = wanted.map { topic in
                var answer = answer(topic, image, call)
                if creates, answer.errorCode == .unknownTopicOrPartition, let name = topic.name, !mayCreate(name, call)
                {
                    answer.errorCode = .topicAuthorizationFailed
                }
                return answer
            }
        } else {
            response.topics = image.topics.names.compactMap { name in
                guard call.rights.allows(.topic(.describe, name)), let topic = image.topics[name] else { return nil }
                return describe(topic, image)
            }
        }
        for index in response.topics.indices where request.includeTopicAuthorizedOperations {
            guard let name = response.topics[index].name, response.topics[index].errorCode != .invalidRequest else {
                continue
            }
            let actions = AuthorizedOperations.actions(onTopic: name)
            response.topics[index].topicAuthorizedOperations = call.rights.bits(of: actions)
        }
        if response.brokers.count < mentioned.count {
            response.forgetUnlistedLeaders(call.version < 6 ? .leaderNotAvailable : .listenerNotFound)
        }
        if request.includeClusterAuthorizedOperations {
            response.clusterAuthorizedOperations = call.rights.bits(of: AuthorizedOperations.actionsOnCluster)
        }
        return response
    }

    private func answer(
        _ wanted: MetadataRequest.MetadataRequestTopic, _ image: MetadataImage, _ call: Call<MetadataRequest>
    ) -> MetadataResponse.MetadataResponseTopic {
        guard let name = wanted.name else {
            // Ids are in earlier requests, but not to ask by; and an answer must have a name.
            guard call.version >= 12 else {
                return .init(errorCode: .invalidRequest, name: "", topicID: wanted.topicID)
            }
            guard let topic = image.topics[wanted.topicID], call.rights.allows(.topic(.describe, topic.name)) else {
                return .init(errorCode: .unknownTopicId, name: nil, topicID: wanted.topicID)
            }
            return describe(topic, image)
        }
        guard call.rights.allows(.topic(.describe, name)) else {
            return .init(errorCode: .topicAuthorizationFailed, name: name)
        }
        guard let topic = image.topics[name] else { return .init(errorCode: .ofMissingTopic(name), name: name) }
        return describe(topic, image)
    }

    private func describe(_ topic: TopicImage, _ image: MetadataImage) -> MetadataResponse.MetadataResponseTopic {
        var answer = MetadataResponse.MetadataResponseTopic(
            name: topic.name, topicID: topic.id, isInternal: TopicName.isInternal(topic.name))
        answer.partitions = topic.partitions.enumerated().map { number, partition in
            // Nobody is sent to a broker that has just ended.
            let isGone =
                watch.isAway(partition.leader) || !image.isThere(partition.leader) && partition.leader != cluster.nodeID
            let leader = isGone ? -1 : partition.leader
            // Nor with its epoch: librdkafka 2.4 to 2.6 would not take the leader back without a higher one.
            let epoch = leader == partition.leader ? partition.leaderEpoch : -1
            return MetadataResponse.MetadataResponsePartition(
                errorCode: leader == -1 ? .leaderNotAvailable : .none, partitionIndex: Int32(number),
                leaderID: leader, leaderEpoch: epoch, replicaNodes: partition.replicas,
                isrNodes: partition.isr, offlineReplicas: image.offlineReplicas(of: partition))
        }
        return answer
    }
}

extension MetadataRequest {
    /// Each topic that is asked for, once; nil for all. Whoever names an id means that, whatever name comes with it:
    /// Java's admin client sends an empty one.
    fileprivate var wanted: [MetadataRequestTopic]? {
        guard var topics else { return nil }
        for index in topics.indices where topics[index].topicID != .zero { topics[index].name = nil }
        return topics.count == 1 ? topics : topics.once { [$0.name ?? "", $0.name == nil ? "\($0.topicID)" : ""] }
    }
}

extension MetadataResponse {
    /// A broker may lack the client's listener, as while one is brought in node by node.
    fileprivate mutating func forgetUnlistedLeaders(_ code: ErrorCode) {
        let listed = Set(brokers.map(\.nodeID) + [-1])
        for index in topics.indices {
            for (number, var told) in topics[index].partitions.enumerated() where !listed.contains(told.leaderID) {
                (told.errorCode, told.leaderID, told.leaderEpoch) = (code, -1, -1)
                topics[index].partitions[number] = told
            }
        }
    }
}

extension ErrorCode {
    static func ofMissingTopic(_ name: String) -> ErrorCode {
        TopicName.problem(with: name) == nil ? .unknownTopicOrPartition : .invalidTopicException
    }
}

extension MetadataImage {
    /// The replicas of a partition whose brokers are not there.
    func offlineReplicas(of partition: PartitionImage) -> [NodeID] { partition.replicas.filter { !isThere($0) } }
}

/// How many requests wait for each topic to be made: a fleet that wants one which is refused would keep the controller from all others.
private final class PendingCreations: Sendable {
    private let counts = Mutex<[String: Int]>([:])

    /// Answers those to ask for. Of the rest the client hears that they are unknown, and asks again.
    func begin(_ names: [String]) -> [String] {
        counts.withLock { counts in
            let begun = names.filter { counts[$0] ?? 0 < 4 }
            for name in begun { counts[name, default: 0] += 1 }
            return begun
        }
    }

    func end(_ names: [String]) {
        counts.withLock { counts in
            for name in names { counts.add(-1, to: name) }
        }
    }
}
