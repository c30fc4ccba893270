import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerReplication
import BrokerWire
import BrokerWorld
import Synchronization

/// Reads records; waits for them if there are too few (KIP-227 sessions, KIP-320 truncation detection).
///
/// A class, since every fetch keeps it.
final class FetchHandler: APIHandler {
    let partitions: ReplicaManager
    let sessions: FetchSessions
    let parked: FetchPurgatory
    let metadata: MetadataCache
    let endpoints: Endpoints
    let inSync: InSyncReplicas
    /// Chooses what consumers read from; nil for the leaders.
    let selector: ContainedReplicaSelector?
    /// `fetch.max.bytes`.
    let maxResponseByteCount: Int
    let timers: Timers
    /// For fetches of many partitions.
    let threads: any WorkThreads

    init(
        _ basis: BrokerBasis, _ data: BrokerData, sessions: FetchSessions, parked: FetchPurgatory, endpoints: Endpoints,
        inSync: InSyncReplicas
    ) {
        (self.sessions, self.parked, self.endpoints, self.inSync) = (sessions, parked, endpoints, inSync)
        (partitions, metadata, selector) = (data.partitions, data.metadata, data.replicaSelector)
        (timers, threads) = (basis.threads.timers, basis.threads.side)
        maxResponseByteCount = basis.config.int("fetch.max.bytes")
    }

    func actions(for request: FetchRequest) -> [AuthorizableAction] {
        if request.follower >= 0 { return [.cluster(.clusterAction)] }
        let image = metadata.image
        // A fetch that continues a session names only what has changed, and reads all of the session.
        let named = request.topics.map { FetchSession.Key(topicID: $0.topicID, topic: $0.topic, partition: 0) }
        let continued = request.sessionEpoch > 0 ? sessions.keys(of: request.sessionID) : []
        let names = (named + continued).compactMap { key in
            key.topicID == .zero ? key.topic : image.topics[key.topicID]?.name
        }
        return Set(names).map { .topic(.read, $0) }
    }

    func isFromNode(_ request: FetchRequest) -> Bool { request.follower >= 0 }

    /// Many partitions are read elsewhere: see `FetchOperation`.
    func isQuick(_ request: FetchRequest) -> Bool { true }

    func handle(_ request: FetchRequest, _ call: Call<FetchRequest>) {
        let usesTopicIDs = call.version >= 13
        var plan: FetchSessions.Plan
        do throws(KafkaError) {
            plan = try sessions.plan(
                of: call.peer.id, sessionID: request.sessionID, epoch: request.sessionEpoch, usesTopicIDs: usesTopicIDs,
                requests: request.sessionRequests, forgotten: request.forgottenKeys,
                isPrivileged: request.follower >= 0 && call.rights.allows(.cluster(.clusterAction)))
        } catch {
            return call.respond(FetchResponse(errorCode: error.code))
        }
        if case let hash = call.peer.passedOver.exchange(0, ordering: .relaxed), hash != 0 { plan.begin(with: hash) }
        FetchOperation(handler: self, request: request, call: call, plan: plan).attempt()
    }
}

extension FetchRequest {
    fileprivate var sessionRequests: [FetchSession.Request] {
        var all: [FetchSession.Request] = []
        for topic in topics {
            for partition in topic.partitions {
                all.append(
                    FetchSession.Request(
                        key: .init(topicID: topic.topicID, topic: topic.topic, partition: partition.partition),
                        currentLeaderEpoch: partition.currentLeaderEpoch, fetchOffset: partition.fetchOffset,
                        lastFetchedEpoch: partition.lastFetchedEpoch, maxBytes: partition.partitionMaxBytes,
                        logStartOffset: partition.logStartOffset))
            }
        }
        return all.count > 100 ? all.once(by: \.key) : all
    }

    fileprivate var forgottenKeys: [FetchSession.Key] {
        forgottenTopicsData.flatMap { topic in
            topic.partitions.map { .init(topicID: topic.topicID, topic: topic.topic, partition: $0) }
        }
    }

    /// The follower that asks; negative for a consumer.
    var follower: NodeID { replicaState.replicaID >= 0 ? replicaState.replicaID : replicaID }
}
