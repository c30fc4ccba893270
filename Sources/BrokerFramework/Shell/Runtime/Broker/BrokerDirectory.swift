import BrokerCommitLog
import BrokerMetadata
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWorld
import Logging
import NIOCore

/// A broker's log directory, opened and locked, and the containment of all plug-ins: what they did before stands there.
struct BrokerDirectory {
    let opened: LogDirectory.Opened
    let owner: MetaProperties
    let id: KafkaUUID
    let isEphemeral: Bool
    let containment: PluginContainment
    /// Nil where nothing outlasts the process.
    let reserve: DiskReserve?

    /// - Parameter formats: whether a directory that was never formatted is formatted now.
    static func open(
        _ config: BrokerConfig, _ plugins: BrokerPlugins, isEphemeral: Bool, formats: Bool, clusterID: String?,
        world: World, logger: Logger
    ) throws -> BrokerDirectory {
        let path = config.logDirectories[0]
        let backend: any StorageBackend
        do throws(StorageError) {
            backend = isEphemeral ? try plugins.topicStorages.open("memory", at: "") : try plugins.storage(path)
        } catch { throw BrokerStartError("The log directory \(path) cannot be used: \(error)") }
        let containment = PluginContainment(
            world: world, logger: logger,
            quarantined: quarantined(backend, limit: config.int("plugin.quarantine.crashes"), world, logger),
            metrics: plugins.metrics)
        let name = isEphemeral ? "memory" : config.text(PluginKind.storage.prefix) ?? PluginKind.storage.rawValue
        let use = containment.use(.storage, name, topic: nil)
        let storage: any StorageBackend = ContainedStorage(backend: backend, use: use, isSampled: true)
        let reserve = isEphemeral ? nil : DiskReserve(on: storage, for: MetadataLog.directory)
        let opened = try open(reserve ?? storage, config, formats: formats || isEphemeral, clusterID, world)
        guard let owner = opened.meta, let id = owner.directoryID else {
            opened.directory.abandon()
            throw BrokerStartError("meta.properties of \(path) is missing or damaged.")
        }
        return BrokerDirectory(
            opened: opened, owner: owner, id: id, isEphemeral: isEphemeral, containment: containment, reserve: reserve)
    }

    /// Under the lock: two brokers that start at once would both find the directory empty, and both format it.
    private static func open(
        _ storage: any StorageBackend, _ config: BrokerConfig, formats: Bool, _ clusterID: String?, _ world: World
    ) throws -> LogDirectory.Opened {
        let path = config.logDirectories[0]
        do {
            let lock = try LogDirectory.lock(storage)
            do {
                try LogDirectoryFormat.check(
                    storage, config: config, formats: formats, clusterID: clusterID, path: path, world: world)
                return try LogDirectory.open(storage, holding: lock)
            } catch {
                lock.release()
                throw error
            }
        } catch let error as StorageError {
            guard error.code == .locked else {
                throw BrokerStartError("The log directory \(path) cannot be used: \(error)")
            }
            throw BrokerStartError(
                "Another process is using \(path). Stop it, or choose another directory with --data.")
        }
    }

    /// The plug-ins that are off because they have ended the process again and again.
    private static func quarantined(
        _ storage: any StorageBackend, limit: Int, _ world: World, _ logger: Logger
    ) -> [(PluginKind, String)] {
        let file = storage.file(PluginCrashes.fileName)
        defer { file.close() }
        guard let size = try? file.size(), size > 0,
            let bytes = try? file.read(at: max(0, size - 65_536), count: 65_536)
        else { return [] }
        let (crashes, now) = (String(buffer: bytes), world.wallTime())
        let quarantined = PluginCrashes.quarantined(crashes, limit: limit, now: now)
        if let (kind, name) = PluginCrashes.latest(crashes, now: now),
            !quarantined.contains(where: { $0 == (kind, name) })
        {
            logger.warning(
                "the process has lately ended while a plug-in was at work: standard error of that time tells where",
                metadata: ["plugin": "\(kind.words) \(name)"])
        }
        for (kind, name) in quarantined {
            logger.error(
                """
                a plug-in has ended the process again and again and is off. Mend it, delete the file \
                \(PluginCrashes.fileName) in the log directory, and start again
                """, metadata: ["plugin": "\(kind.words) \(name)"])
        }
        return quarantined
    }
}
