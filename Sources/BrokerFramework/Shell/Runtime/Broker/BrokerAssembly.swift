import BrokerCommitLog
import BrokerController
import BrokerMetadata
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWorld
import Logging
import Synchronization

/// Puts a broker together and starts it, part by part, in the order in which they need each other. Each part says how it
/// ends; that is done in the reverse order, whether the start fails or the broker stops.
struct BrokerAssembly {
    let config: BrokerConfig
    let plugins: BrokerPlugins
    let world: World
    let hooks: BrokerHooks
    let logger: Logger
    var shutdown = Shutdown()

    /// - Throws: `shutdown` ends what was begun then, and leaves the directories in order.
    mutating func start(isEphemeral: Bool, formatsEmptyDirectories: Bool) async throws -> Broker {
        let operations = Operations(world: world)
        let door = try await OperationsServer.start(operations, config: config, tls: plugins.tls, logger: logger)
        shutdown.add { await door?.stop() }
        try config.refuseWhatIsNotServed()
        let listeners = try ListenerPlan(config)
        for warning in config.warnings + config.warnings(exceptOf: listeners.names) { logger.warning("\(warning)") }
        let security = try NodeSecurity(config, plugins, listeners: listeners.names, world: world, logger: logger)
        operations.watch(security.encryptions)

        var clusterID = hooks.clusterID
        if clusterID == nil, !isEphemeral, formatsEmptyDirectories {
            clusterID = await BootstrapServers(config, security: security.controllers).clusterID(logger) {
                [plugins, config] in
                try plugins.storage(config.logDirectories[0])
            }
            // One that was not to wait any longer begins no cluster of its own.
            try Task.checkCancellation()
        }
        let directory = try BrokerDirectory.open(
            config, plugins, isEphemeral: isEphemeral, formats: formatsEmptyDirectories, clusterID: clusterID,
            world: world, logger: logger)
        shutdown.add { [opened = directory.opened] in opened.directory.abandon() }
        directory.reserve?.makeRoomForStart()

        let threads = BrokerThreads(config, security, hooks, world)
        threads.watch(by: operations)
        shutdown.add {
            operations.unwatch()
            await threads.stop()
        }
        watchPlugins(directory.containment, threads)
        let isRenewing = Atomic(false)
        // Also while it waits for a quorum, which its old certificate may keep it from.
        let renewal = threads.timers.every(milliseconds: 10_000) { [logger] in
            guard !isRenewing.exchange(true, ordering: .relaxed) else {
                return logger.warning("keys and certificates are still being read; does their volume hang?")
            }
            // No stop waits for these threads.
            threads.longRequests.run {
                defer { isRenewing.store(false, ordering: .relaxed) }
                let console = operations.console?.encryption
                security.renewCertificates(and: [console?.own, console?.others, door?.encryption], logger)
            }
        }
        shutdown.add { renewal.cancel() }

        let basis = BrokerBasis(
            directory: directory, config: config, plugins: plugins, threads: threads, hooks: hooks, world: world,
            logger: logger)
        let data = BrokerData(basis)
        data.config.onChange { (threads.workers as? SideThreads)?.resize(to: BrokerThreads.workerCount($0)) }
        let quorum = try await BrokerQuorum.start(basis, data)
        let controllers = ControllerNetwork(basis, data, quorum)
        // Other nodes need to hear from this one until it has handed everything over.
        shutdown.add { await controllers.stop() }
        let life = BrokerLifecycle(basis, data, quorum.controller)
        closeAtTheEnd(basis, data, quorum, life)
        let protection = { name throws(BrokerStartError) in
            try security.listener(name, basis, metadata: data.metadata)
        }
        if quorum.formerLogins != nil { quorum.controller.trustsLoginsSince.store(.max, ordering: .relaxed) }
        let controllerListener = try await controllers.server.listen(on: listeners.controllerListeners, protection)
            .first { $0.name == config.controllerListener }
        try await quorum.controller.join(logger)
        if let logins = quorum.formerLogins {
            if logins.areOutdated.load(ordering: .sequentiallyConsistent) { await controllers.disconnectAll() }
            logins.areOutdated.store(false, ordering: .sequentiallyConsistent)
            quorum.controller.trustsLoginsSince.store(world.monotonicNanoseconds(), ordering: .relaxed)
        }
        try refuseVoidProtection(data.metadata.image)
        if plugins.authorizer.allowsEverything, data.metadata.image.acls.count > 0 {
            logger.warning("the cluster has ACLs, but this node allows everything; authorizer=acl heeds them")
        }
        let isBroker = config.isBroker
        let recovered = isBroker ? await data.recover(basis, progress: operations.progress) : []

        operations.progress.enter(.joining)
        shutdown.add { await life.leave() }
        let clients = ClientNetwork(basis, listeners, data, quorum)
        shutdown.add { await clients.stop(data) }
        if isBroker {
            let controller = quorum.controller
            let watch = data.partitions.standstill.watch(
                threads.loops, threads.timers, isCutOff: { controller.isCutOff },
                isInformed: { controller.isInformed },
                while: { [weak partitions = data.partitions] in partitions?.hasSuccessors == true })
            shutdown.add {
                await data.partitions.handover.run(data.partitions, on: threads.network, leave: life.leave)
                watch.cancel()
            }
        }
        // Who waits for the port would be told that there are no brokers. But nobody is left without an answer for long.
        clients.server.setAccepting(false)
        let bound = try await clients.server.listen(on: listeners.brokerListeners, protection)
        if isBroker {
            let impatience = threads.timers.schedule(afterMilliseconds: 2000) { clients.server.setAccepting(true) }
            defer { impatience.cancel() }
            try await life.begin(endpoints: listeners.endpoints(bound), recovered: recovered)
            clients.server.setAccepting(true)
            warnOfVoidConfig(data.metadata.image)
            warnOfBlindElections(data.metadata.image)
            for logs in data.storages.open { try? logs.checkpointIfNeeded() }
            data.partitions.beginLeading()
            data.groups.start()
            data.transactions.start()
            threads.workers.run { [partitions = data.partitions] in
                partitions.beginFollowing()
                partitions.beginRouting()
            }
        }

        // Not before it serves: the quorum would count on a node that could not start.
        let joining = QuorumJoining(basis, port: controllerListener?.port, quorum.controller)
        joining.begin()
        shutdown.add { joining.stop() }
        let periodicTasks = PeriodicTasks(basis, data, quorum.inSync)
        periodicTasks.start()
        shutdown.add { periodicTasks.stop() }
        operations.collect(
            by: BrokerCollectors(
                basis: basis, data: data, quorum: quorum, clients: clients, life: life, joining: joining))
        if let exporter = try MetricsExporter(config, clusterID: directory.owner.clusterID, operations, logger: logger)
        {
            let exports = threads.timers.every(milliseconds: config.long("otlp.interval.ms")) {
                threads.workers.run { exporter.export() }
            }
            shutdown.add { exports.cancel() }
        }
        do throws(PluginError) {
            operations.open(try ConsoleDoor(data.config, bound: bound, plugins: plugins, metadata: data.metadata))
        } catch { logger.error("there is no console", metadata: ["problem": "\(error.message)"]) }
        operations.progress.enter(.started)
        return Broker(
            clusterID: directory.owner.clusterID, nodeID: config.nodeID, listeners: bound,
            controllerListener: controllerListener, httpListener: door?.listener,
            parts: .init(
                operations: operations, containment: directory.containment, threads: threads, data: data,
                controller: quorum.controller, life: life, clients: clients, periodicTasks: periodicTasks),
            shutdown: shutdown)
    }

    /// Kafka lets passwords and authorities be changed while it runs, and goes by that rather than by its file from then on.
    private func refuseVoidProtection(_ image: MetadataImage) throws(BrokerStartError) {
        let names = config.protectionOverridden(in: image)
        guard !names.isEmpty else { return }
        throw BrokerStartError(
            "\(names.joined(separator: ", ")): changed for this broker while Kafka ran. Here only the file counts, which may let in "
                + "whom that has shut out. Put the same values into the file; or do so and, with Kafka, take them away by "
                + "'kafka-configs.sh --entity-type brokers --entity-name \(config.nodeID) --alter --delete-config NAME'."
        )
    }

    /// A cluster begins with what its first controller says of it, and records depend on it.
    private func warnOfVoidConfig(_ image: MetadataImage) {
        let name = "min.insync.replicas"
        guard let own = config.values[name], let shared = image.config(of: .allBrokers)[name],
            own != shared
        else { return }
        logger.warning(
            "\(name)=\(own) changes nothing: the cluster has \(shared). 'broker configs set --all-brokers \(name)=\(own)' sets it."
        )
    }

    /// A cluster that Kafka 4.0 or older has begun.
    private func warnOfBlindElections(_ image: MetadataImage) {
        let name = BrokerFeatures.eligibleLeaders
        guard image.brokers.count > 1, image.features[name, default: 0] == 0 else { return }
        logger.warning(
            "\(name) is 0: after an outage the last replica in sync leads, whatever it has lost. 'kafka-features.sh upgrade --feature \(name)=1' ends that."
        )
    }

    private mutating func watchPlugins(_ containment: PluginContainment, _ threads: BrokerThreads) {
        containment.watch(threads.timers)
        for problem in plugins.problems {
            logger.error("a plug-in cannot be used", metadata: ["problem": "\(problem)"])
        }
        containment.report(plugins.problems, of: nil)
        shutdown.add { await containment.stop() }
    }

    /// The logs are closed last: until then something may be written to them.
    private mutating func closeAtTheEnd(
        _ basis: BrokerBasis, _ data: BrokerData, _ quorum: BrokerQuorum, _ life: BrokerLifecycle
    ) {
        data.storages.main.watch(metadataLog: quorum.log)
        let isBroker = config.isBroker
        shutdown.add {
            data.partitions.isFollowing.store(false, ordering: .releasing)
            data.partitions.fetchers.stop()
            data.watch.stop()
            data.channels.stop()
            data.partitions.channels.stop()
            await quorum.stop()
            let hasServed = !isBroker || data.partitions.isLeading.load(ordering: .acquiring)
            await data.storages.close(brokerEpoch: hasServed ? life.brokerEpoch : nil, workers: basis.threads.workers)
        }
    }
}
