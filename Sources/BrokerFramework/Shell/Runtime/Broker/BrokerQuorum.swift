import BrokerCommitLog
import BrokerConsensus
import BrokerController
import BrokerMetadata
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWorld
import NIOCore
import NIOPosix

/// This node's part in the metadata quorum: its replica of the metadata log, and the controller that leads where it does.
struct BrokerQuorum: Sendable {
    let controller: ControllerDriver
    let log: PartitionLog
    let policyReview: TopicPolicyReview
    let inSync: InSyncReplicas
    /// Nil if the controllers' listener takes no logins by the cluster's users.
    let formerLogins: FormerLogins?
    private let peers: NetworkPeers
    private let channel: ControllerChannel

    /// Opens the metadata log and begins to take part in the quorum. Where this node is the only voter, `data` has everything
    /// that is committed when this returns; with others, when the controller has joined.
    ///
    /// - Throws: `BrokerStartError` if the directory has partitions but no metadata, or does not fit the quorum.
    static func start(_ basis: BrokerBasis, _ data: BrokerData) async throws -> BrokerQuorum {
        let (directory, config, threads) = (basis.directory, basis.config, basis.threads)
        let (world, logger) = (basis.world, basis.logger)
        let (opened, clusterID) = (directory.opened, directory.owner.clusterID)
        let partition = opened.owned.subtracting([MetadataLog.partition]).min()
        // Its checkpoints would forget them, and its stop would vouch for logs that it has never read.
        if let partition, !config.isBroker {
            throw BrokerStartError(
                "There are partitions (\(partition), …), but process.roles lacks 'broker'. Add it, or move their directories away."
            )
        }
        let (configuration, raft) = (config.metadataLogConfiguration, config.raftConfiguration)
        let policy = MetadataSnapshotter.Policy(
            byteCountBetween: config.long("metadata.log.max.record.bytes.between.snapshots"),
            intervalMilliseconds: config.long("metadata.log.max.snapshot.interval.ms"),
            retentionByteCount: config.long("metadata.max.retention.bytes"))
        let configured = try config.configuredVoters(self: ListenerPlan.controllerEndpoint(config))
        let local = ReplicaKey(id: config.nodeID, directoryID: directory.id)
        let (loop, timers) = (threads.controller.next(), threads.timers)
        let policyReview = TopicPolicyReview(
            basis.plugins.policies.topicPolicies, containment: directory.containment, timers: timers, world: world,
            logger: logger)
        let settings = settings(basis, data)
        let outbound = threads.outbound(
            config, requestTimeout: raft.requestTimeoutMilliseconds, to: \.controllers, on: threads.controlPlane)
        let (made, isAlone) = try await loop.submit {
            let log = try MetadataLog(
                storage: opened.directory.storage, reserve: basis.directory.reserve, configuration: configuration,
                facts: opened.facts(for: MetadataLog.partition),
                hasOthers: !config.isController || configured.voters.count > 1, now: world.wallTime())
            let isEmpty = try log.log.logEndOffset == 0 && log.snapshots.list().allSatisfy { $0.offset == 0 }
            // A node that never votes gets another copy.
            if isEmpty, config.isController, let partition {
                throw BrokerStartError(
                    "There are partitions (\(partition), …) but no metadata: \(MetadataLog.directory) is empty or "
                        + "missing. Restore it from a copy; to begin anew, move the partitions' directories away.")
            }
            let bootstrap = try MetadataBootstrap.records(storage: opened.directory.storage)
            let users = config.controllersKnowUsers ? try log.users(startingWith: bootstrap) : nil
            if let users { data.metadata.publish(users) }
            let logins = users.map { FormerLogins(by: $0.scram) }
            let first: MetadataPublisher.Subscriber = { _, image in logins?.metadataChanged(image) }
            // Where the file alone says how to find the voters, it counts for more than what they call themselves.
            let named = config.list("controller.quorum.bootstrap.servers").isEmpty ? configured : nil
            let peers = NetworkPeers(
                outbound, named: named, bootstrap: config.isController ? [] : configured.voters.flatMap(\.endpoints))
            let quorum = try QuorumDriver(
                directory: opened.directory, log: log, clusterID: clusterID, local: local, voters: configured,
                configuration: raft, snapshotPolicy: policy, peers: peers, world: world)
            // It would elect itself and have other metadata than the rest for good, or join them with the default retention.
            let lacksFile = quorum.voters.count > 1 && config.values["controller.listener.names"] == nil
            if quorum.hadConfiguredOthers || lacksFile, named != nil, config.list("controller.quorum.voters").isEmpty {
                throw BrokerStartError(
                    "This directory belongs to a cluster, but neither controller.quorum.voters nor .bootstrap.servers is set. "
                        + "Start the node with its properties file.")
            }
            if !config.isController, quorum.voters.count == 1, quorum.voters[local.id]?.key == local {
                throw BrokerStartError(
                    "This directory is that of its cluster's only controller. Give the node that role, or an empty directory to join others."
                )
            }
            let channel = ControllerChannel(
                threads.outbound(
                    config, requestTimeout: config.long("controller.socket.timeout.ms"), to: \.controllers),
                controlPlane: threads.controlPlane, named: named,
                heartbeatTimeout: max(2000, config.long("broker.session.timeout.ms") / 2),
                senderID: Int64(truncatingIfNeeded: world.random()))
            let controller = ControllerDriver(
                QuorumController(
                    eventLoop: loop, quorum: quorum,
                    metadata: MetadataPublisher(
                        log: log, schemas: settings.config.schemas, subscribers: [first, data.subscriber]),
                    settings: settings, bootstrapRecords: bootstrap, policyReview: policyReview, channel: channel,
                    watch: data.watch, workers: threads.metadata, world: world, timers: timers, logger: logger))
            peers.whenAnswered { [weak controller] in controller?.answered($0, $1) }
            quorum.whenHeard = data.watch.heard
            data.watch.whenGone { [weak controller] in controller?.isGone($0) }
            let made = BrokerQuorum(
                controller: controller, log: log.log, policyReview: policyReview,
                inSync: InSyncReplicas(controller: controller, metadata: data.metadata, nodeID: config.nodeID),
                formerLogins: logins, peers: peers, channel: channel)
            return (made, quorum.voters.isOnly(local))
        }.get()
        if isAlone { try await BootstrapServers(config, security: outbound.security).confirmSoleVoter(basis.cluster) }
        try await loop.submit { try made.controller.start() }.get()
        return made
    }

    private static func settings(_ basis: BrokerBasis, _ data: BrokerData) -> Controller.Settings {
        let plugins = basis.plugins
        var settings = Controller.Settings(
            config: basis.config,
            placer: plugins.policies.replicaPlacer.map {
                ContainedReplicaPlacer(placer: $0, use: basis.use(of: .replicaPlacer))
            })
        settings.clusterID = basis.cluster.clusterID
        settings.memoryByteCount = Machine.usableByteCount
        settings.keepsAcls = basis.keepsAcls
        settings.scram = { [mechanisms = plugins.mechanisms] in mechanisms[$0.mechanism] as? any ScramMechanism }
        settings.tokenSecrets = plugins.tokenSecrets
        settings.wallTime = { [world = basis.world] in world.wallTime() }
        settings.storageProblem = data.storages.choice.problem
        settings.address = { try? SocketAddress(ipAddress: $0, port: 0).ipAddress }
        return settings
    }

    /// Ends what this node has to do with the metadata; another node may lead when this returns.
    func stop() async {
        await controller.stop()
        peers.stop()
        channel.stop()
    }
}

extension BrokerConfig {
    fileprivate var metadataLogConfiguration: LogConfiguration {
        var configuration = LogConfiguration()
        configuration.segmentBytes = int("metadata.log.segment.bytes")
        configuration.segmentMilliseconds = long("metadata.log.segment.ms")
        return configuration
    }

    fileprivate var raftConfiguration: RaftConfiguration {
        var raft = RaftConfiguration()
        raft.listener = controllerListener
        if !list("controller.quorum.bootstrap.servers").isEmpty {
            raft.endpoint = ListenerPlan.controllerListener(self).flatMap {
                $0.hasEveryAddress || $0.port == 0 ? nil : $0
            }
        }
        raft.electionTimeoutMilliseconds = long("controller.quorum.election.timeout.ms")
        raft.electionBackoffMaxMilliseconds = long("controller.quorum.election.backoff.max.ms")
        raft.fetchTimeoutMilliseconds = long("controller.quorum.fetch.timeout.ms")
        raft.requestTimeoutMilliseconds = long("controller.quorum.request.timeout.ms")
        raft.retryBackoffMilliseconds = long("controller.quorum.retry.backoff.ms")
        raft.fetchMaxBytes = Int32(clamping: int("controller.quorum.fetch.max.bytes"))
        raft.fetchSnapshotMaxBytes = Int32(clamping: int("controller.quorum.fetch.snapshot.max.bytes"))
        // Of an even number, neither those with a log nor those without one might be a majority.
        raft.abstainsWhileEmpty = list("controller.quorum.voters").count % 2 == 1
        return raft
    }

    /// The voters of a quorum whose log does not name them: those of `controller.quorum.voters`, or this node alone. A node
    /// that is none itself may know only where to ask for them.
    fileprivate func configuredVoters(self endpoint: Endpoint) throws(BrokerStartError) -> VoterSet {
        let texts = list("controller.quorum.voters")
        guard !texts.isEmpty else {
            if isController, list("controller.quorum.bootstrap.servers").isEmpty {
                return VoterSet([Voter(key: ReplicaKey(id: nodeID), endpoints: [endpoint])])
            }
            return VoterSet(try bootstrapVoters(listener: endpoint.name))
        }
        let voters = try texts.map { text throws(BrokerStartError) in
            let parts = text.split(separator: "@", maxSplits: 1)
            guard parts.count == 2, let id = Int32(parts[0]), let found = Endpoint("\(endpoint.name)://\(parts[1])")
            else {
                throw BrokerStartError("'\(text)' in controller.quorum.voters is not of the form id@host:port.")
            }
            return Voter(key: ReplicaKey(id: id), endpoints: [found])
        }
        let isNamed = voters.contains { $0.key.id == nodeID }
        if isController, !isNamed {
            throw BrokerStartError(
                "controller.quorum.voters does not name this node, whose node.id is \(nodeID) and whose process.roles has "
                    + "'controller'. Add it, or take that role away.")
        }
        if isNamed, !isController {
            throw BrokerStartError(
                "controller.quorum.voters names this node, whose node.id is \(nodeID), but its process.roles lacks 'controller'. "
                    + "Add that role, or give the node an id of its own.")
        }
        return VoterSet(voters)
    }

    /// Whoever is asked names the leader. Their own ids are not known, so they have some that no node has.
    private func bootstrapVoters(listener: String) throws(BrokerStartError) -> [Voter] {
        let addresses = list("controller.quorum.bootstrap.servers")
        guard !addresses.isEmpty else {
            throw BrokerStartError(
                "A broker that is no controller must know where the controllers are: set "
                    + "controller.quorum.bootstrap.servers=host:port,… or controller.quorum.voters=id@host:port,….")
        }
        return try addresses.enumerated().map { number, address throws(BrokerStartError) in
            guard let found = Endpoint("\(listener)://\(address)") else {
                throw BrokerStartError(
                    "'\(address)' in controller.quorum.bootstrap.servers is not of the form host:port.")
            }
            return Voter(key: ReplicaKey(id: -2 - Int32(number)), endpoints: [found])
        }
    }
}
