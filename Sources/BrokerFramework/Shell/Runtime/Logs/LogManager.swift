package import BrokerCommitLog
package import BrokerMetadata
package import BrokerModel
internal import BrokerPluginAPI
internal import BrokerWorld
internal import Logging
internal import Synchronization

/// The logs in the broker's log directory and in the storages that topics have chosen instead.
///
/// Each storage is a log directory of its own, with its own checkpoints and its own mark of a clean stop, and is opened
/// when the first topic uses it. One that fails takes its topics' partitions offline until the broker starts again, and
/// nothing else; one that does not answer holds up the threads that it has for itself. Safe on any thread.
package final class LogManager: Sendable {
    /// What there is to choose from.
    package struct Choice: Sendable {
        /// The name of the broker's own storage.
        package var standard: String
        /// Whether the broker's own storage is there after a restart.
        package var isPersistent: Bool
        package var providers: StorageProviders

        /// Whether what a topic keeps in a storage, nil for the broker's own, goes with the process.
        func isFleeting(_ name: String?) -> Bool {
            guard let name, name != standard else { return !isPersistent }
            return providers.isPersistent(name) == false
        }

        /// Why a topic cannot be created in a storage, in words that say what to do; nil if it can.
        package func problem(choosing name: String) -> String? {
            guard name != standard else { return nil }
            do throws(PluginError) {
                guard try providers.provider(named: name).isPersistent, !isPersistent else { return nil }
            } catch { return "storage=\(name) cannot be used: \(error)" }
            return "storage=\(name) would outlive the broker's own data, which is in memory: leave 'storage' out, or "
                + "start the broker with a data directory."
        }
    }

    /// The broker's own log directory, which also has the cluster's metadata.
    package let main: DirectoryLogs
    package let choice: Choice
    /// The path of the broker's log directory, in which other storages have one of their own.
    private let directory: String
    /// Whose the log directory is.
    private let owner: MetaProperties
    private let metadata: MetadataCache
    private let containment: PluginContainment
    private let places = UnfairMutex<[String: Result<DirectoryLogs, LogError>]>([:])
    /// Held by whoever opens a storage.
    private let openings: [String: DirectoryLogs.Turn]

    init(_ basis: BrokerBasis, metadata: MetadataCache) {
        let (own, path, providers) = (basis.directory, basis.config.logDirectories[0], basis.plugins.topicStorages)
        let standard = basis.config.text(PluginKind.storage.prefix) ?? ""
        let isPersistent = !own.isEphemeral && providers.isPersistent(standard) ?? true
        main = DirectoryLogs(opened: own.opened, world: basis.world, logger: basis.logger)
        choice = Choice(standard: standard, isPersistent: isPersistent, providers: providers)
        directory = own.isEphemeral ? path : Machine.absolutePath(path)
        (owner, containment) = (own.owner, own.containment)
        self.metadata = metadata
        openings = Dictionary(uniqueKeysWithValues: providers.names.map { ($0, DirectoryLogs.Turn()) })
    }

    /// The threads on which alone a topic's logs are to be used; nil if any will do.
    package func threads(of topic: TopicImage) -> SideThreads? {
        chosen(by: topic).map(containment.threads(ofStorage:))?.requests
    }

    /// The logs of topics that chose that storage; nil for the broker's own. May block.
    ///
    /// - Throws: `.offline` if it cannot be opened, or could not earlier.
    package func logs(in name: String?) throws(LogError) -> DirectoryLogs {
        guard let name, name != choice.standard else { return main }
        if let place = places.withLock({ $0[name] }) { return try place.get() }
        guard let opening = openings[name] else {
            throw .offline(
                StorageError(.notFound, "this broker was assembled without a storage backend named '\(name)'"))
        }
        return try opening.mutex.withLock { _ throws(LogError) in
            // Another thread may have been faster.
            if let place = places.withLock({ $0[name] }) { return try place.get() }
            let place: Result<DirectoryLogs, LogError>
            do throws(StorageError) { place = .success(try open(name)) } catch {
                main.logger.error(
                    "a storage cannot be opened; its topics answer with KAFKA_STORAGE_ERROR until the broker starts again",
                    metadata: ["storage": "\(name)", "path": "\(path(of: name))", "error": "\(error)"])
                place = .failure(.offline(error))
            }
            places.withLock { $0[name] = place }
            return try place.get()
        }
    }

    private func open(_ name: String) throws(StorageError) -> DirectoryLogs {
        let provider = try choice.providers.providerToOpen(named: name)
        let storage = try containment.open(provider, named: name, at: path(of: name))
        try claim(storage)
        let manager = DirectoryLogs(
            opened: try LogDirectory.open(storage), storage: name, threads: containment.threads(ofStorage: name),
            world: main.world, logger: main.logger)
        manager.sweep(metadata.image) { self.chosen(by: $0) == name && self.isReplica($1) }
        return manager
    }

    /// Sees to it that the storage is this broker's: what another has written must not be taken for ours.
    private func claim(_ storage: any StorageBackend) throws(StorageError) {
        guard let bytes = try storage.readWhole(MetaProperties.fileName, limit: 1 << 16) else {
            var own = owner
            own.directoryID = main.world.randomID()
            return try LogDirectory.format(storage, own)
        }
        guard let meta = MetaProperties(bytes) else {
            throw StorageError(.failed, "\(MetaProperties.fileName) is damaged; restore it")
        }
        guard meta.clusterID == owner.clusterID, meta.nodeID == owner.nodeID else {
            throw StorageError(
                .failed,
                "it belongs to node \(meta.nodeID) of the cluster \(meta.clusterID), not to node \(owner.nodeID) of "
                    + "\(owner.clusterID)")
        }
    }

    /// Where a storage is, as the plug-in is told and as admin clients see it.
    package func path(of name: String?) -> String {
        guard let name, name != choice.standard else { return directory }
        return choice.isFleeting(name) ? "(\(name))" : "\(directory)/storage/\(name)"
    }

    /// The storage that a topic has chosen; nil for the broker's own.
    package func chosen(by topic: TopicImage) -> String? {
        let name = metadata.image.config(of: .topic(topic.name))[PluginKind.storage.prefix]
        return name == choice.standard ? nil : name
    }

    private func isReplica(_ partition: PartitionImage) -> Bool { partition.replicas.contains(owner.nodeID) }

    // MARK: All of them

    /// Those of which a call has been under way for a second: what asks their logs may have to wait.
    var silent: [DirectoryLogs] {
        open.filter { logs in logs.storage.map(containment.isWaiting(forStorage:)) ?? false }
    }

    /// Those that are open; the broker's own is the first.
    package var open: [DirectoryLogs] {
        [main] + places.withLock { places in places.sorted { $0.key < $1.key }.compactMap { try? $0.value.get() } }
    }

    /// The partitions whose logs are nowhere, because their storage cannot be opened.
    package var lostPartitionCount: Int {
        let failed = Set(places.withLock { $0 }.filter { (try? $0.value.get()) == nil }.keys)
        guard !failed.isEmpty else { return 0 }
        return metadata.image.topics.all.reduce(0) { count, topic in
            guard chosen(by: topic).map(failed.contains) == true else { return count }
            return count + topic.partitions.count(where: isReplica)
        }
    }

    /// What each of them does when the broker starts: sweeps its directory, and recovers after a crash.
    ///
    /// - Returns: the logs that may have lost records which clients have seen.
    package func start(
        _ image: MetadataImage, workers: any WorkThreads, progress: StartProgress,
        isCompacted: @Sendable (TopicImage) -> Bool,
        configuration: @escaping @Sendable (TopicImage) -> LogConfiguration
    ) async -> [RecoveredLog] {
        main.sweep(image) { self.chosen(by: $0) == nil && self.isReplica($1) }
        let known = image.brokers[owner.nodeID]
        let isKnown = known?.logDirectories.map { $0 == owner.directoryID } == [true]
        let isCurrent = isKnown && known?.epoch == main.opened.vouchedEpoch
        let wasReplaced = !isKnown && known?.logDirectories.isEmpty == false
        func recover(_ logs: DirectoryLogs) async -> [RecoveredLog] {
            await logs.recover(
                image, of: owner.nodeID, isCurrent: isCurrent, wasReplaced: wasReplaced,
                threads: logs.threads ?? workers, progress: progress, isCompacted: isCompacted,
                configuration: configuration)
        }
        var lost = await recover(main)
        let topics = Dictionary(grouping: image.topics.all) { chosen(by: $0) }
        for (name, topics) in topics {
            guard let name else { continue }
            let (logs, isPersistent) = (try? logs(in: name), !choice.isFleeting(name))
            if isPersistent, let logs {
                lost += await recover(logs)
                if logs.opened.wasClean { continue }
            }
            // What was not told above is empty, whatever it held before. Of the broker's own directory the controller knows that.
            // What cannot be opened may have everything, or nothing.
            let isUnknown = isPersistent && logs == nil
            for topic in topics {
                lost += topic.partitionNumbers.map {
                    RecoveredLog(topic.id, $0, ends: [isUnknown ? .unknown : .none], isDamaged: isUnknown)
                }
            }
        }
        return lost
    }

    /// Lets go of topics' logs, wherever they are: soon, where that may take its time.
    package func delete(_ topics: [TopicImage]) { forEach { $0.delete(topics) } }

    /// Lets go of what moved to other brokers, in the same way. The topic is asked for then: a replica may have come back.
    func deleteMoved(_ topic: @escaping @Sendable () -> TopicImage) {
        forEach { [owner] in $0.deleteMoved(topic(), from: owner.nodeID) }
    }

    private func forEach(_ body: @escaping @Sendable (DirectoryLogs) -> Void) {
        for logs in open {
            if let threads = logs.threads { threads.run { body(logs) } } else { body(logs) }
        }
    }

    /// Flushes and closes every log. None waits for another's storage.
    ///
    /// - Parameter brokerEpoch: nil if the broker has never served.
    package func close(brokerEpoch: Int64?, workers: any WorkThreads) async {
        await withTaskGroup(of: Void.self) { group in
            for logs in open {
                group.addTask { await logs.close(brokerEpoch: brokerEpoch, threads: logs.threads ?? workers) }
            }
        }
    }
}
