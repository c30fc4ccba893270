import BrokerMetadata
import BrokerNetwork
import BrokerWorld
import NIOCore
import NIOPosix

/// The threads of a broker, by what may be done on them, and its timers.
struct BrokerThreads: Sendable {
    /// Serve connections; nothing may block them.
    let network: MultiThreadedEventLoopGroup
    /// Has the metadata quorum and its controller, and waits for their disk.
    let controller: MultiThreadedEventLoopGroup
    /// Has the connections by which nodes know that others are there. It waits for no disk and serves no records.
    let controlPlane: MultiThreadedEventLoopGroup
    let timers: Timers
    /// For everything that may block: flushing, deleting, recovering.
    let workers: any WorkThreads
    /// For requests that take long.
    let side: any WorkThreads
    /// For those of the controllers' listeners: heartbeats must not wait behind what waits for a log.
    /// The look for failed logs has one of them at most.
    let controlSide: any WorkThreads
    /// For the steps of the coordinators' shards. Producers wait for those of transactions, and must not wait for groups.
    let groups: any WorkThreads
    let transactions: any WorkThreads
    /// For requests that wait for one shard after the other.
    let inquiries: any WorkThreads
    /// For leaders' answers that take long to copy. Producers wait for them, and must not wait for thousands of flushes.
    let copying: any WorkThreads
    /// For followers' cuts. An election brings thousands, and those that wait for the disk together share its flushes.
    let cutting: any WorkThreads
    /// For those of the coordinators' logs that replay: anybody can make them, and everybody waits for them.
    let coordinatorCuts: any WorkThreads
    /// For replicas that take up their roles: a failover must not wait for flushes.
    let replicas: any WorkThreads
    /// For the controller's large decisions and snapshots: all changes wait for those, and must not wait for flushes.
    let metadata: any WorkThreads
    /// For cleanup policies, whose rounds may take hours.
    let cleaning: any WorkThreads
    /// For what takes seconds and cannot be interrupted. Owners have one each, so it is the system that lets them take turns.
    let longRequests: any WorkThreads
    let cleanupRequests: any WorkThreads

    /// Whether the event loops go on without this broker.
    let areShared: Bool
    private let end = Timers.End()
    private let opened: ChannelHook?
    private let security: NodeSecurity

    init(_ config: BrokerConfig, _ security: NodeSecurity, _ hooks: BrokerHooks, _ world: World) {
        self.security = security
        network = hooks.eventLoop ?? MultiThreadedEventLoopGroup(numberOfThreads: Self.networkCount(config))
        controller = hooks.eventLoop ?? MultiThreadedEventLoopGroup(numberOfThreads: 1)
        controlPlane = hooks.eventLoop ?? MultiThreadedEventLoopGroup(numberOfThreads: 1)
        timers = hooks.timers ?? .eventLoops(network, now: world.monotonicNanoseconds, until: end)
        let borrowed: (any WorkThreads)? = hooks.eventLoop.map { loops in
            BorrowedThreads { work in hooks.beforeWork { loops.next().execute(work) } }
        }
        func make(_ count: Int) -> any WorkThreads { borrowed ?? SideThreads(count: count) }
        workers = make(Self.workerCount(config))
        (side, groups, transactions, inquiries, coordinatorCuts) = (make(4), make(4), make(4), make(4), make(2))
        (controlSide, copying, replicas, cleaning) = (make(4), make(4), make(4), make(4))
        (metadata, longRequests, cleanupRequests, cutting) = (make(4), make(8), make(8), make(64))
        areShared = hooks.eventLoop != nil
        opened = hooks.opened
    }

    /// Of a kind, whatever the configuration says: the system has only so many, and a broker that does not get one ends.
    private static let maximumCount = 1_000

    static func networkCount(_ config: BrokerConfig) -> Int {
        min(config.text("num.network.threads").flatMap { Int($0) } ?? max(1, System.coreCount), maximumCount)
    }

    static func workerCount(_ config: BrokerConfig) -> Int {
        min(max(1, config.int("background.threads")), maximumCount)
    }

    /// All but the event loops and the workers.
    var pools: [any WorkThreads] { [side, controlSide, inquiries, longRequests] + awaitedPools }

    /// Those whose work a stop waits for: it answers by an event loop.
    private var awaitedPools: [any WorkThreads] {
        [transactions, groups, copying, cutting, coordinatorCuts, replicas, metadata, cleaning, cleanupRequests]
    }

    /// How this broker speaks to other nodes, on its own threads.
    ///
    /// - Parameters:
    ///   - requestTimeout: in milliseconds.
    ///   - party: whom it speaks to, brokers or controllers.
    ///   - loops: nil for those of the network.
    func outbound(
        _ config: BrokerConfig, requestTimeout: Int64, to party: KeyPath<NodeSecurity, OutboundSecurity> = \.brokers,
        on loops: MultiThreadedEventLoopGroup? = nil
    ) -> OutboundConfiguration {
        var outbound = OutboundConfiguration(config, requestTimeout: requestTimeout)
        outbound.security = security[keyPath: party]
        outbound.group = loops ?? network
        outbound.followsNames = !areShared
        // TCP doubles its pauses: after a cut it would stay silent for as long again.
        outbound.userTimeout = areShared ? 0 : 8000
        // Only where nothing runs beside the clock can it not overtake an answer.
        if areShared { outbound.timers = timers }
        if let opened { outbound.opened = opened }
        return outbound
    }

    /// All event loops.
    var loops: [any EventLoop] {
        Array(network.makeIterator()) + (areShared ? [] : [controlPlane.next(), controller.next()])
    }

    /// A busy thread answers within milliseconds; the controller's may wait for a slow disk.
    func watch(by operations: Operations) {
        for (number, eventLoop) in network.makeIterator().enumerated() {
            operations.watch("network thread \(number)", eventLoop, limitMilliseconds: 10_000)
        }
        operations.watch("control plane thread", controlPlane.next(), limitMilliseconds: 10_000)
        operations.watch("controller thread", controller.next(), limitMilliseconds: 60_000)
    }

    /// Runs work on every thread that serves requests.
    func runOnEach(_ work: @escaping @Sendable () -> Void) {
        for eventLoop in loops { eventLoop.execute(work) }
        for case let threads as SideThreads in pools { threads.runOnEach(work) }
    }

    func stop() async {
        for threads in pools { await threads.stop() }
        guard !areShared else { return }
        await workers.idle()
        await workers.stop()
        for threads in awaitedPools + [workers] { await threads.idle() }
        end.come()
        for loops in [controller, controlPlane, network] { try? await loops.shutdownGracefully() }
    }
}

extension OutboundConfiguration {
    /// How long another node may take to be reached and to say what it speaks, in milliseconds: it is asked again, or another.
    private static let longestGreeting: Int64 = 5000

    /// How a broker names itself to other nodes.
    ///
    /// - Parameter requestTimeout: in milliseconds.
    init(_ config: BrokerConfig, requestTimeout: Int64) {
        self.init(
            clientID: "broker-\(config.nodeID)", softwareName: "BrokerFramework", softwareVersion: BrokerRelease.version
        )
        connectTimeoutMilliseconds = min(requestTimeout, Self.longestGreeting)
        requestTimeoutMilliseconds = requestTimeout
    }

    /// Nodes ask what clients ask, too; and any client can use up the quota of their client ids.
    static func isOfNode(_ id: String?) -> Bool {
        id.map { $0.utf8.starts(with: "broker-".utf8) && Int32($0.dropFirst(7)) != nil } ?? false
    }
}
