import BrokerConsensus
import BrokerController
import BrokerMetadata
import BrokerPrimitives
import BrokerWire
import Logging

/// Who votes, and changes of that (KIP-853).
extension QuorumController {
    /// Whether no other node could lead.
    var isAlone: Bool { quorum.voters.ids == [settings.config.nodeID] }
    /// The node that leads the quorum, and where its controller is found; nil if it is not known, or this one: what a node sent
    /// to itself would pass for another's.
    var leader: KnownLeader? { quorum.leader.flatMap { $0.id == settings.config.nodeID ? nil : $0 } }

    /// A voter that cannot be reached would count, and never vote (KIP-853).
    func find(
        _ voter: VoterClaim, at endpoint: Endpoint, _ channel: ControllerChannel,
        then: @escaping @Sendable (QuorumController, KafkaError?) -> Void
    ) {
        let vote = BrokerConsensus.VoteRequest(
            clusterID: settings.clusterID, voterID: voter.id, voterDirectoryID: voter.directoryID,
            candidate: ReplicaKey(id: settings.config.nodeID, directoryID: .zero),
            epoch: quorum.status.description.leader.epoch,
            logEnd: OffsetAndEpoch(offset: 0, epoch: 0), isPreVote: true)
        channel.find(endpoint.host, endpoint.port, asking: BrokerWire.VoteRequest(vote)) { [bound] isThere in
            let message =
                "The controller of node \(voter.id) with directory \(voter.directoryID) does not answer at \(endpoint.address); it has not become a voter."
            bound.execute { then($0, isThere ? nil : KafkaError(.requestTimedOut, message)) }
        }
    }

    /// The answer with who leads, without which Kafka's voters ask again.
    func telling<Response>(_ response: Response) -> Response {
        guard var update = response as? UpdateRaftVoterResponse, let leader = quorum.leader else { return response }
        let endpoint = leader.endpoints.first ?? quorum.voters[leader.id]?.endpoints.first
        update.currentLeader = .init(
            leaderID: leader.id, leaderEpoch: quorum.status.description.leader.epoch, host: endpoint?.host ?? "",
            port: Int32(endpoint?.port ?? 0))
        return update as? Response ?? response
    }

    func voters(after change: any VoterChange) throws -> [VotersRecord.Voter] {
        let (status, now) = (quorum.status, now())
        return try change.voters(
            after: QuorumMembers(
                clusterID: settings.clusterID ?? "", kraftVersion: quorum.kraftVersion,
                voters: quorum.voters.record.voters,
                caughtUp: status.description.observers.filter { observer in
                    observer.lastCaughtUpAt.map { now - $0 < Self.longestAbsence } ?? false
                }.map { ($0.key.id, $0.key.directoryID) }))
    }

    func carryOut(_ change: any VoterChange) throws {
        let (status, now, next) = (quorum.status, now(), try voters(after: change))
        guard next != quorum.voters.record.voters else { return }
        let away = status.description.voters.filter { voter in
            guard next.contains(where: { $0.voterID == voter.key.id }) else { return false }
            return metadata.image.brokers[voter.key.id]?.isFenced == true
                || voter.lastCaughtUpAt.map { now - $0 >= Self.longestAbsence } ?? true
        }
        if next.count < quorum.voters.count, 2 * away.count >= next.count {
            throw KafkaError(
                .invalidRequest,
                "The voters that are left would have no majority: \(away.map(\.key.id)) are away. Start or remove those first."
            )
        }
        active?.appended(to: try quorum.change(to: VoterSet(VotersRecord(voters: next))))
        let addresses = next.map { voter in voter.endpoints.map { "\(voter.voterID)@\($0.host):\($0.port)" } }
        logger.notice("the voters change", metadata: ["voters": "\(addresses.joined().joined(separator: ","))"])
    }

    /// How long ago a new voter may have had the whole log, in milliseconds.
    private static let longestAbsence: Int64 = 10_000
}
