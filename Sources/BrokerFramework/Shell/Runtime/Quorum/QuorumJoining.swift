import BrokerCommitLog
import BrokerConsensus
import BrokerController
import BrokerMetadata
import BrokerPrimitives
import BrokerWire
import BrokerWorld
import Logging
import Synchronization

/// Makes this node's controller a voter of the quorum that it follows, if the configuration wants that (KIP-1186), and lets the
/// quorum know when a voter is found somewhere else than before. A node that is no controller any more gives up its vote.
/// Also registers the controller, so that the others know what it can do.
final class QuorumJoining: Sendable {
    private let key: ReplicaKey
    private let clusterID: String
    private let endpoint: Endpoint
    private let isController: Bool
    private let joins: Bool
    /// Whether its configuration takes it for a voter.
    private let isNamed: Bool
    private let controller: ControllerDriver
    private let logger: Logger
    private let registration: ControllerRegistrationRequest
    private let awaitsVote: Atomic<Bool>
    private let isRegistered = Atomic(false)
    private let isStopped = Atomic(false)
    private let isPausing = Atomic(false)
    private let refusalCount = Atomic(0)
    private let pauseMilliseconds = Atomic<Int64>(5)
    /// When the voter with this id had last fetched, as of the first look.
    private let formerFetch = Atomic<Int64>(.max)

    /// - Parameter port: the one that the controller listens on.
    init(_ basis: BrokerBasis, port: Int?, _ controller: ControllerDriver) {
        let (config, directory) = (basis.config, basis.directory)
        var endpoint = ListenerPlan.controllerEndpoint(config)
        if endpoint.port == 0 { endpoint.port = port ?? 0 }
        self.endpoint = endpoint
        key = ReplicaKey(id: config.nodeID, directoryID: directory.id)
        clusterID = directory.owner.clusterID
        registration = ControllerRegistrationRequest(
            controllerID: config.nodeID, incarnationID: basis.world.randomID(),
            listeners: [
                .init(
                    name: endpoint.name, host: endpoint.host, port: UInt16(clamping: endpoint.port),
                    securityProtocol: endpoint.securityProtocol)
            ],
            features: BrokerFeatures.registered.map {
                .init(name: $0.name, minSupportedVersion: $0.minimum, maxSupportedVersion: $0.maximum)
            })
        isController = config.isController
        joins = config.flag("controller.quorum.auto.join.enable")
        awaitsVote = Atomic(config.isController && joins)
        isNamed = !config.list("controller.quorum.voters").isEmpty
        self.controller = controller
        logger = basis.logger
    }

    /// Who goes on to the next node once this one is ready must not take the quorum's majority by that.
    var health: HealthCheck {
        awaitsVote.load(ordering: .relaxed)
            ? HealthCheck("vote", isOK: false, "This node has not got its vote in the metadata quorum yet.")
            : HealthCheck("vote", isOK: true, "None is awaited.")
    }

    func stop() { isStopped.store(true, ordering: .relaxed) }

    /// Looks at how the quorum stands, and goes on until there is nothing to do.
    func begin() {
        isPausing.store(false, ordering: .relaxed)
        guard !isStopped.load(ordering: .relaxed) else { return }
        controller.describeQuorum { [self] quorum in
            let voter = quorum.voters[key.id]
            let hasVote = voter?.key == key
            guard isController else { return hasVote ? giveUpVote() : () }
            register()
            if quorum.kraftVersion == 0 || hasVote { awaitsVote.store(false, ordering: .relaxed) }
            guard quorum.kraftVersion > 0 else { return }
            if hasVote {
                guard voter?.endpoints.map(\.description) == ["\(endpoint)"] else {
                    return tellEndpoint(epoch: quorum.description.leader.epoch)
                }
                if !quorum.areVotersCommitted { again() }
            } else if joins {
                if let voter { takePlace(of: voter) } else { join() }
            } else if isNamed || voter != nil {
                logger.warning(
                    "this node has no vote, or its vote is with another directory; controller.quorum.auto.join.enable=true gets it"
                )
            }
        }
    }

    /// Nobody can ask a former controller for its vote, but it would count in each majority.
    private func giveUpVote() {
        let removal = RemoveRaftVoterRequest(clusterID: clusterID, voterID: key.id, voterDirectoryID: key.directoryID)
        controller.submit(removal) { [self] result in
            guard result.granted != nil else {
                if refusalCount.add(1, ordering: .relaxed).newValue % 60 == 10 {
                    logger.error(
                        "this node is a voter without the role 'controller', and the quorum does not let it go; add that role"
                    )
                }
                return again()
            }
            logger.notice("this node has given up its vote, since process.roles lacks 'controller'")
        }
    }

    private func register() {
        guard !isRegistered.exchange(true, ordering: .relaxed) else { return }
        controller.submit(registration) { [self] result in
            let code = (try? result.get())?.errorCode
            if code == ErrorCode.none || code == .unsupportedVersion { return }
            isRegistered.store(false, ordering: .relaxed)
            again()
        }
    }

    private func join() {
        let addition = AddRaftVoterRequest(
            clusterID: clusterID, timeoutMs: 10_000, voterID: key.id, voterDirectoryID: key.directoryID,
            listeners: [.init(name: endpoint.name, host: endpoint.host, port: UInt16(clamping: endpoint.port))])
        controller.submit(addition) { [self] result in
            guard result.granted != nil else { return again() }
            awaitsVote.store(false, ordering: .relaxed)
            logger.notice("this node is a voter of the metadata quorum now")
        }
    }

    /// The same node before it lost its directory; or another one, which must not lose its vote by that.
    private func takePlace(of former: Voter) {
        controller.ask(DescribeQuorumRequest.aboutMetadata, for: nil) { [self] answer in
            guard let quorum = answer?.topics.first?.partitions.first, quorum.errorCode == .none else { return again() }
            let voter = quorum.currentVoters.first { $0.replicaID == key.id }
            let newest = quorum.currentVoters.map(\.lastFetchTimestamp).max() ?? 0
            if let voter, voter.lastFetchTimestamp > 0, newest - voter.lastFetchTimestamp < Self.longestSilence {
                // One that has only just ended fetches no more, though its last fetch may still be answered.
                let first = formerFetch.min(voter.lastFetchTimestamp, ordering: .relaxed).newValue
                guard voter.lastFetchTimestamp - first > 1000 else { return again() }
                logger.error(
                    "another node with this id is a voter and runs; give this one its own node.id",
                    metadata: ["node.id": "\(key.id)"])
                return again()
            }
            let removal = RemoveRaftVoterRequest(
                clusterID: clusterID, voterID: key.id, voterDirectoryID: former.key.directoryID)
            controller.submit(removal) { [self] result in
                // At once: meanwhile the quorum bears one loss less.
                result.granted != nil ? join() : again()
            }
        }
    }

    /// In milliseconds: a voter asks its leader at least every half second.
    private static let longestSilence: Int64 = 5000

    private func tellEndpoint(epoch: Int32) {
        let update = UpdateRaftVoterRequest(
            clusterID: clusterID, currentLeaderEpoch: epoch, voterID: key.id, voterDirectoryID: key.directoryID,
            listeners: [.init(name: endpoint.name, host: endpoint.host, port: UInt16(clamping: endpoint.port))],
            kraftVersionFeature: .init(minSupportedVersion: 0, maxSupportedVersion: 1))
        controller.submit(update) { [self] result in
            // It is granted before it is committed, and the next leader may not have it.
            if result.granted == nil, refusalCount.add(1, ordering: .relaxed).newValue % 60 == 10 {
                logger.warning(
                    "the quorum does not reach this node at its new address, and keeps the old one; see advertised.listeners",
                    metadata: ["address": "\(endpoint.address)"])
            }
            again()
        }
    }

    private func again() {
        // The registration may fail beside the rest.
        if isPausing.exchange(true, ordering: .relaxed) { return }
        let pause = pauseMilliseconds.load(ordering: .relaxed)
        pauseMilliseconds.store(min(2 * pause, 1000), ordering: .relaxed)
        _ = controller.timers.schedule(afterMilliseconds: pause) { [weak self] in self?.begin() }
    }
}
