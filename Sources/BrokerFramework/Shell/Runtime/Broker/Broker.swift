public import BrokerMetadata
public import BrokerPluginAPI
public import BrokerPrimitives
package import BrokerWorld
public import Logging
internal import Synchronization

/// A broker: everything between its sockets and its files.
///
/// Made by `start`, ended by `stop`. Safe on any thread.
public final class Broker: Sendable {
    public let clusterID: String
    public let nodeID: Int32
    /// The listeners for clients, with the ports that they got.
    public let listeners: [Endpoint]
    /// Where other nodes reach this one's controller, as bound; nil if they cannot.
    package let controllerListener: Endpoint?
    /// Where metrics and health are served; nil if they are not.
    public let httpListener: Endpoint?

    let parts: Parts
    let isStopped = Mutex(false)

    private let shutdown: Shutdown
    private let stops = TurnsByName()

    /// What it is made of, in the order in which it was started.
    struct Parts: Sendable {
        let operations: Operations
        let containment: PluginContainment
        let threads: BrokerThreads
        let data: BrokerData
        let controller: ControllerDriver
        let life: BrokerLifecycle
        let clients: ClientNetwork
        let periodicTasks: PeriodicTasks
    }

    init(
        clusterID: String, nodeID: Int32, listeners: [Endpoint], controllerListener: Endpoint?, httpListener: Endpoint?,
        parts: Parts,
        shutdown: Shutdown
    ) {
        self.clusterID = clusterID
        self.nodeID = nodeID
        self.listeners = listeners
        self.controllerListener = controllerListener
        self.httpListener = httpListener
        self.parts = parts
        self.shutdown = shutdown
    }

    /// Starts a broker. Returns when it serves.
    ///
    /// - Parameters:
    ///   - config: with every key that differs from Kafka's default.
    ///   - plugins: what the broker is assembled from.
    ///   - isEphemeral: whether everything is kept in memory and gone at the end.
    ///   - formatsEmptyDirectories: whether a directory that was never formatted is formatted now.
    /// - Throws: `BrokerStartError` with a message that says what to do.
    public static func start(
        config: BrokerConfig, plugins: BrokerPlugins, isEphemeral: Bool = false, formatsEmptyDirectories: Bool = true,
        logger: Logger
    ) async throws -> Broker {
        try await start(
            config: config, plugins: plugins, isEphemeral: isEphemeral,
            formatsEmptyDirectories: formatsEmptyDirectories, world: .system, hooks: BrokerHooks(), logger: logger)
    }

    /// Starts a broker that is assembled from plug-ins, with Kafka's configuration. Returns when it serves.
    ///
    /// ```swift
    /// let broker = try await Broker.start(
    ///     PluginSet { DefaultPlugins() }, configuration: ["listeners": "PLAINTEXT://127.0.0.1:0"], isEphemeral: true)
    /// ```
    ///
    /// - Parameters:
    ///   - configuration: the keys of `server.properties` that differ from Kafka's defaults, `log.dirs` among them.
    ///   - isEphemeral: whether everything is kept in memory and gone at the end.
    /// - Throws: an error with a message that says what to do.
    public static func start(
        _ plugins: PluginSet, configuration: [String: String] = [:], isEphemeral: Bool = false,
        logger: Logger = Logger(label: "broker")
    ) async throws -> Broker {
        var layers = [configuration]
        if isEphemeral, plugins[.storage, "memory"] != nil {
            layers.append(["storage": "memory", "log.dirs": "(memory)"])
        }
        let config = try BrokerConfig(layers: layers, plugins: plugins)
        return try await start(
            config: config, plugins: try BrokerPlugins(config, logger: logger), isEphemeral: isEphemeral,
            logger: logger)
    }

    /// - Parameters:
    ///   - world: time and chance.
    ///   - hooks: what else can be handed in.
    package static func start(
        config: BrokerConfig, plugins: BrokerPlugins, isEphemeral: Bool, formatsEmptyDirectories: Bool,
        world: World, hooks: BrokerHooks, logger: Logger
    ) async throws -> Broker {
        var assembly = BrokerAssembly(config: config, plugins: plugins, world: world, hooks: hooks, logger: logger)
        do {
            return try await assembly.start(isEphemeral: isEphemeral, formatsEmptyDirectories: formatsEmptyDirectories)
        } catch {
            await assembly.shutdown.run()
            throw error
        }
    }

    /// Whether the cluster goes on without it, so that it is to be ended: its copy of the metadata has failed, or another process has
    /// registered with its id.
    public var isLost: Bool { whyLost != nil }

    /// What has happened then, and what to do.
    package var whyLost: String? {
        if parts.life.isSuperseded {
            return
                "Another process has taken over node.id=\(nodeID) in this cluster. Give each its own id, and an empty directory."
        }
        // It would go by rights and passwords that others revoke.
        let hasCompany = parts.data.metadata.image.brokers.keys.contains { $0 != nodeID }
        guard parts.controller.isLeftBehind || parts.controller.standing == .failed && hasCompany else { return nil }
        return
            "The metadata log of this node has failed, and the cluster goes on without it. See to its disk, and start it again."
    }

    /// Ends the broker in order: no more connections, every request under way answered, every log on the disk.
    /// What was acknowledged is there after the next start. May be called more than once.
    public func stop() async {
        await stops.run {
            guard isStopped.withLock({ !exchange(&$0, with: true) }) else { return }
            parts.operations.progress.enter(.stopping)
            await shutdown.run()
        }
    }
}

/// Why a broker could not start, and what to do about it.
public struct BrokerStartError: Error, Sendable, CustomStringConvertible {
    public let description: String

    package init(_ description: String) { self.description = description }
}
