import BrokerConsensus
import BrokerController
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Tells how the metadata quorum stands: its leader, its voters, and how far each of them is (KIP-595, KIP-853).
struct DescribeQuorumHandler: APIHandler {
    private typealias Partition = DescribeQuorumResponse.PartitionData

    let controller: ControllerDriver
    /// Whether the leader is asked where this node does not lead. The controllers' own listener says so.
    let isForClients: Bool

    /// There is one partition to ask about, and the controller's thread answers for each that is named.
    static var largestByteCount: Int { quickByteCount }

    func actions(for request: DescribeQuorumRequest) -> [AuthorizableAction] { [.cluster(.describe)] }

    func handle(_ request: DescribeQuorumRequest, _ call: Call<DescribeQuorumRequest>) {
        answer(request, call.version, call.rights, for: call) { call.respond($0) }
    }

    func answer(
        _ request: DescribeQuorumRequest, _ version: Int16, _ rights: Rights, for payer: (any Payer)? = nil,
        _ then: @escaping @Sendable (DescribeQuorumResponse) -> Void
    ) {
        guard rights.allows(.cluster(.describe)) else { return then(.init(KafkaError.noRight)) }
        guard request.topics.reduce(0, { $0 + max(1, $1.partitions.count) }) <= 8 else {
            return then(.init(KafkaError(.invalidRequest, "The quorum has one partition.")))
        }
        controller.describeQuorum { [controller, isForClients] quorum in
            @Sendable func respond(_ answer: DescribeQuorumResponse) {
                var answer = answer
                if version < 2 { Self.leaveOutDirectories(&answer) }
                then(answer)
            }
            let own = Self.answer(request, quorum)
            let asked = request.topics.flatMap { topic in topic.partitions.map { (topic.topicName, $0.partitionIndex) }
            }
            guard isForClients, quorum.description.role != .leader, asked.count == 1,
                asked[0] == (TopicName.clusterMetadata, 0)
            else { return respond(own) }
            controller.ask(DescribeQuorumRequest.aboutMetadata, for: payer) { respond($0 ?? own) }
        }
    }

    private static func answer(_ request: DescribeQuorumRequest, _ quorum: QuorumStatus) -> DescribeQuorumResponse {
        var response = DescribeQuorumResponse(errorMessage: nil)
        response.topics = request.topics.map { topic in
            let partitions = topic.partitions.map { wanted in
                let isMetadata = topic.topicName == TopicName.clusterMetadata && wanted.partitionIndex == 0
                return isMetadata
                    ? partition(quorum)
                    : Partition(
                        partitionIndex: wanted.partitionIndex, errorCode: .unknownTopicOrPartition, errorMessage: nil)
            }
            return .init(topicName: topic.topicName, partitions: partitions)
        }
        response.nodes = quorum.voters.voters.map { voter in
            .init(
                nodeID: voter.key.id,
                listeners: voter.endpoints.map { .init(name: $0.name, host: $0.host, port: UInt16($0.port)) })
        }
        return response
    }

    private static func partition(_ quorum: QuorumStatus) -> Partition {
        let description = quorum.description
        var answer = Partition(
            partitionIndex: 0, errorCode: .notLeaderOrFollower, errorMessage: nil,
            leaderID: description.leader.leaderID ?? -1, leaderEpoch: description.leader.epoch)
        guard description.role == .leader else { return answer }
        (answer.errorCode, answer.highWatermark) = (.none, description.highWatermark)
        answer.currentVoters = description.voters.map { replica($0, quorum) }
        answer.observers = description.observers.map { replica($0, quorum) }
        return answer
    }

    private static func replica(
        _ replica: ReplicaProgress, _ quorum: QuorumStatus
    ) -> DescribeQuorumResponse.ReplicaState {
        .init(
            replicaID: replica.key.id, replicaDirectoryID: replica.key.directoryID,
            logEndOffset: replica.logEndOffset, lastFetchTimestamp: quorum.wallTime(replica.lastFetchAt).milliseconds,
            lastCaughtUpTimestamp: quorum.wallTime(replica.lastCaughtUpAt).milliseconds)
    }

    /// What came with version 2 (KIP-853) and cannot be said before.
    private static func leaveOutDirectories(_ response: inout DescribeQuorumResponse) {
        response.nodes = []
        for topic in response.topics.indices {
            for partition in response.topics[topic].partitions.indices {
                var told = response.topics[topic].partitions[partition]
                for index in told.currentVoters.indices { told.currentVoters[index].replicaDirectoryID = .zero }
                for index in told.observers.indices { told.observers[index].replicaDirectoryID = .zero }
                response.topics[topic].partitions[partition] = told
            }
        }
    }
}

extension DescribeQuorumRequest {
    /// The question about the one partition there is.
    static let aboutMetadata = DescribeQuorumRequest(
        topics: [.init(topicName: TopicName.clusterMetadata, partitions: [.init(partitionIndex: 0)])])
}
