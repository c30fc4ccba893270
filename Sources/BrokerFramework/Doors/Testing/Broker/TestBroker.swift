public import Authorizers
public import BrokerClient
internal import BrokerMetadata
public import BrokerPluginAPI
internal import BrokerRuntime
internal import BrokerWorld
internal import DefaultPlugins
internal import Logging
internal import MemoryStorage
internal import Synchronization

/// A broker in this process, for tests: made by `withTestBroker`, or by `start` where set-up and tear-down are apart.
///
/// Safe on any thread.
public final class TestBroker: Sendable {
    /// What to let go wrong.
    public let faults = Faults()
    /// What clients asked, and what they were answered.
    public let requests = RequestLog()
    /// 1 for a broker that is alone, and for the first of a cluster.
    public let nodeID: Int

    /// A broker has a place from its first start on, which it keeps when it is started again.
    private struct State {
        var running: Broker?
        var port = 0
        var controllerPort = 0
        /// The other nodes of its cluster.
        var others: [TestBroker] = []
        var cluster: Cluster?
        var isShutDown = false
    }

    private let config: [String: String]
    private let authorizer: any Authorizer
    private let storage: MemoryStorageBackend
    /// All that the broker can be configured with.
    private let composition: PluginSet
    private let virtualClock: VirtualClock?
    private let versions: APIVersions
    private let state = Mutex(State())
    /// A start or stop at a time.
    private let turns = TurnsByName()
    let world: World
    /// Of how many nodes its cluster is made, and the way between them; nil for a broker that is alone.
    private let membership: Membership?

    private struct Membership {
        var count: Int
        var network: NodeNetwork
        /// Nil for the first node.
        var first: Broker?
    }

    private init(
        config: [String: String], clock: TestClock, versions: APIVersions, authorizer: any Authorizer,
        composition: PluginSet, nodeID: Int = 1, membership: Membership? = nil
    ) {
        self.nodeID = nodeID
        self.membership = membership
        let virtualClock = clock.makeClock()
        let world = virtualClock?.world ?? .system
        var defaults = Self.defaults
        // A client that the test holds is not idle because the test lets an hour pass.
        if virtualClock != nil { defaults["connections.max.idle.ms"] = "-1" }
        if membership != nil { defaults["offsets.topic.replication.factor"] = nil }
        // An address can be only one node's.
        self.config = defaults.merging(config.filter { nodeID == 1 || $0.key != "http.listener" }) { _, given in given }
        self.virtualClock = virtualClock
        self.versions = versions
        self.composition = composition
        self.world = world
        self.authorizer = authorizer
        storage = MemoryStorageBackend(now: world.wallTime)
        faults.attach(self)
        virtualClock?.attach { [weak self] in await self?.settle() }
    }

    /// Starts a broker that somebody must `shutDown`. Prefer `withTestBroker`, which does; its parameters are the same.
    public static func start(
        nodes: Int = 1, topics: [TestTopic] = [], config: [String: String] = [:], clock: TestClock = .system,
        apiVersions: APIVersions = .all, authorizer: any Authorizer = AllowAll(), plugins: [any PluginComponent] = []
    ) async throws -> TestBroker {
        let composition: PluginSet
        do throws(PluginSetError) {
            composition = try PluginSet(edits: DefaultPlugins().edits + plugins.flatMap(\.edits))
        } catch { throw TestBrokerError("\(error)") }
        let network = NodeNetwork()
        func make(_ nodeID: Int, joining first: Broker?) -> TestBroker {
            TestBroker(
                config: config, clock: clock, versions: apiVersions, authorizer: authorizer, composition: composition,
                nodeID: nodeID,
                membership: nodes > 1 ? Membership(count: nodes, network: network, first: first) : nil)
        }
        let broker = make(1, joining: nil)
        guard nodes == 1 || nodes > 1 && broker.virtualClock == nil else {
            throw TestBrokerError("A cluster has 2 nodes or more, and follows the system's clock.")
        }
        do {
            try await broker.start()
            if nodes > 1 {
                let first = try broker.running()
                let others = (2...nodes).map { make($0, joining: first) }
                broker.state.withLock { $0.others = others }
                for other in others { try await other.start() }
                await LocalCluster.becomeOne(try broker.nodes.map { try $0.running() })
            }
            try await broker.createTopics(topics)
        } catch {
            await broker.shutDown()
            throw error
        }
        return broker
    }

    private static let defaults: [String: String] = [
        "num.network.threads": "1", "background.threads": "1", "log.dirs": "memory", "http.listener": "off",
        "group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1",
        "offsets.topic.replication.factor": "1",
    ]

    // MARK: Where it is

    /// The port on 127.0.0.1. The same after a restart.
    public var port: Int { state.withLock { $0.port } }

    /// What Kafka clients call `bootstrap.servers`: `127.0.0.1:` and the port, of each node.
    public var bootstrapServers: String { nodes.map { "127.0.0.1:\($0.port)" }.joined(separator: ",") }

    /// This broker, and those that it has started. Each can be stopped and started, and has faults and a log of requests of its own.
    public var nodes: [TestBroker] { [self] + state.withLock { $0.others } }

    /// The time that passes when the test says so.
    ///
    /// - Precondition: the broker was made with `clock: .virtual`.
    public var clock: VirtualClock {
        guard let virtualClock else {
            preconditionFailure("This broker follows the system's clock; make it withTestBroker(clock: .virtual).")
        }
        return virtualClock
    }

    // MARK: Life

    /// Whether it serves.
    public var isRunning: Bool { state.withLock { $0.running != nil } }

    /// Ends the broker in order and keeps its data, so that `start` brings it back where it was.
    public func stop() async { await turns.run { await stopNow() } }

    /// Starts the broker again after `stop`, on the same port and with the same data. Without effect while it runs.
    ///
    /// Starts and stops that overlap are carried out in the order of their calls, each to its end.
    public func start() async throws { try await turns.run { try await startNow() } }

    /// Stops and starts: clients lose their connections, and find everything that was acknowledged.
    public func restart() async throws {
        try await turns.run {
            await stopNow()
            try await startNow()
        }
    }

    /// Cuts the broker off from the other nodes of its cluster; clients still reach it.
    public func isolate() { membership?.network.isolate(Int32(nodeID)) }

    /// Ends `isolate()`. What was held up arrives now.
    public func reconnect() { membership?.network.heal(Int32(nodeID)) }

    /// The built-in ones, and those that the test has brought.
    var codecs: [any CompressionCodec] {
        composition.all(.codec).compactMap { try? $0.instance(of: (any CompressionCodec).self) { config[$0] } }
    }

    /// Ends the broker for good, with the clients it made and the other nodes. `withTestBroker` does so by itself.
    public func shutDown() async {
        membership?.network.heal()
        await withTaskGroup(of: Void.self) { group in
            for other in state.withLock({ $0.others }) { group.addTask { await other.shutDown() } }
        }
        let cluster = state.withLock { state in
            state.isShutDown = true
            return state.cluster.take()
        }
        faults.removeAll()
        await cluster?.close()
        await stop()
    }

    private func stopNow() async {
        let running = state.withLock { $0.running.take() }
        await running?.stop()
    }

    private func startNow() async throws {
        guard !isRunning else { return }
        guard !state.withLock({ $0.isShutDown }) else { throw TestBrokerError("The broker was shut down for good.") }
        var hooks = BrokerHooks()
        hooks.timers = virtualClock?.timers
        hooks.versions = try versions.limit
        hooks.interceptor = { [faults, requests, world] metadata, timers in
            TestInterceptor(faults: faults, log: requests, metadata: metadata, world: world, timers: timers)
        }
        if let membership {
            hooks.opened = membership.network.hook(of: Int32(nodeID))
            hooks.clusterID = membership.first?.clusterID
        }
        let running: Broker
        do {
            let config = try BrokerConfig(layers: [place(), self.config], plugins: composition)
            var plugins = try BrokerPlugins(config)
            // Nothing of a test gets to a disk.
            plugins.storage = { [storage] _ throws(StorageError) in storage }
            plugins.topicStorages = StorageProviders()
            if !(authorizer is AllowAll) { plugins.authorizer = authorizer }
            running = try await Broker.start(
                config: config, plugins: plugins, isEphemeral: false,
                formatsEmptyDirectories: true, world: world, hooks: hooks,
                logger: Logger(label: "test-broker") { _ in SwiftLogNoOpLogHandler() })
        } catch {
            throw TestBrokerError("The test broker could not start: \(error)")
        }
        state.withLock { state in
            state.running = running
            state.port = running.listeners.first?.port ?? 0
            state.controllerPort = running.controllerListener?.port ?? 0
            membership?.network.note(state.port, of: Int32(nodeID))
            membership?.network.note(state.controllerPort, of: Int32(nodeID))
        }
    }

    /// Where it listens, and with whom it is one cluster.
    private func place() -> [String: String] {
        let (port, controllerPort) = state.withLock { ($0.port, $0.controllerPort) }
        guard let membership else { return ["listeners": "PLAINTEXT://127.0.0.1:\(port)"] }
        return LocalCluster.settings(
            of: Int32(nodeID), among: membership.count, clients: "127.0.0.1:\(port)", controllerPort: controllerPort,
            joining: membership.first?.controllerListener)
    }

    // MARK: Inside

    func running() throws(TestBrokerError) -> Broker {
        guard let running = state.withLock({ $0.running }) else {
            throw TestBrokerError("The broker is stopped; start it first.")
        }
        return running
    }

    /// The connections and metadata that the clients made here share.
    public var cluster: Cluster {
        let new = Cluster(clientConfiguration)
        return state.withLock { state in
            if state.cluster == nil { state.cluster = new }
            return state.cluster ?? new
        }
    }

    /// Returns once everything that the broker has begun is done, but for what waits for time or for a client.
    public func settle() async { await state.withLock({ $0.running })?.settle() }
}
