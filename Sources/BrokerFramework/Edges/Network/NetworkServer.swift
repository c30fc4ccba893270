package import BrokerPluginAPI
package import BrokerWorld
package import NIOCore
internal import NIOPosix
internal import Synchronization

/// How the sockets are set up.
package struct NetworkConfig: Sendable {
    package var limits: ConnectionLimits
    package var maximumConnections: ConnectionMaximum
    /// Bytes of requests in hand over all connections.
    package var maximumInFlightByteCount: Int
    package var backlog: Int
    /// SO_SNDBUF and SO_RCVBUF; nil leaves them to the system.
    package var sendBufferByteCount: Int?
    package var receiveBufferByteCount: Int?
    package var opened: ChannelHook?

    package init(
        limits: ConnectionLimits, maximumConnections: ConnectionMaximum, maximumInFlightByteCount: Int, backlog: Int,
        sendBufferByteCount: Int?, receiveBufferByteCount: Int?
    ) {
        self.limits = limits
        self.maximumConnections = maximumConnections
        self.maximumInFlightByteCount = maximumInFlightByteCount
        self.backlog = backlog
        self.sendBufferByteCount = sendBufferByteCount
        self.receiveBufferByteCount = receiveBufferByteCount
    }
}

/// Listens, accepts and serves connections.
package final class NetworkServer: Sendable {
    private let group: any EventLoopGroup
    private let handler: any FrameHandler
    private let config: NetworkConfig
    private let timers: Timers
    private let budgets: ConnectionBudgets
    private let largeReaders = LargeReaders()
    private let refusal: @Sendable (_ host: String) -> Int64?
    private let identify: @Sendable (AuthenticationContext) -> String?
    private let refused = Atomic<Int>(0)
    private let counts: ConnectionCounts
    private let turns: [ObjectIdentifier: LoopTurns]
    private let nextPeerID = Atomic<UInt64>(1)
    private let securities = Mutex<[String: ListenerSecurity]>([:])
    private let isAccepting = Atomic(true)
    private let listening = Mutex<[any Channel]>([])

    /// - Parameters:
    ///   - refusal: asked for each new connection, on its event loop: nil to serve it, or for how many milliseconds to
    ///     leave it unserved before it is closed.
    ///   - identify: says who a client is that has shown what its listener wants to see, on the connection's event loop; nil
    ///     closes the connection.
    package init(
        group: any EventLoopGroup, handler: any FrameHandler, config: NetworkConfig, timers: Timers,
        refusal: @escaping @Sendable (_ host: String) -> Int64? = { _ in nil },
        identify: @escaping @Sendable (AuthenticationContext) -> String? = { _ in PrincipalName.anonymous }
    ) {
        self.group = group
        self.refusal = refusal
        self.identify = identify
        self.handler = handler
        self.config = config
        self.timers = timers
        budgets = ConnectionBudgets(limit: config.maximumInFlightByteCount)
        counts = ConnectionCounts(config.maximumConnections)
        turns = Dictionary(uniqueKeysWithValues: group.makeIterator().map { (ObjectIdentifier($0), LoopTurns($0)) })
    }

    /// Whether connections are accepted, or left to wait in the system's queue; also for listeners that are opened later.
    package func setAccepting(_ accepts: Bool) {
        isAccepting.store(accepts, ordering: .relaxed)
        for channel in listening.withLock({ $0 }) { _ = channel.setOption(.autoRead, value: accepts) }
    }

    /// From now on accepts so many connections; those that are open stay.
    package func limitConnections(to maximum: ConnectionMaximum) { counts.limit(to: maximum) }

    /// Listens on `host` and `port` for the listener `name`; an empty host or 0.0.0.0 means every address, port 0 any free port.
    /// Answers the port. A listener that is opened again keeps the protection that it had.
    package func listen(
        name: String, host: String, port: Int, security: ListenerSecurity = .plaintext
    ) async throws -> Int {
        let security = securities.withLock { known in
            let kept = known[name] ?? security
            known[name] = kept
            return kept
        }
        let handshakes = Handshakes()
        let bootstrap = ServerBootstrap(group: group)
            // Kafka's 50 makes bursts of connections wait for seconds; more costs nothing.
            .serverChannelOption(.backlog, value: Int32(clamping: max(config.backlog, 4096)))
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelOption(.autoRead, value: isAccepting.load(ordering: .relaxed))
            .serverChannelInitializer { [config] channel in
                channel.eventLoop.makeCompletedFuture {
                    try config.opened?(channel)
                    try channel.pipeline.syncOperations.addHandler(AcceptPause())
                }
            }
            .serverChannelOption(.maxMessagesPerRead, value: UInt(AcceptPause.countAtOnce))
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            // A connection whose request waits is never idle, though its client may have vanished.
            .childChannelOption(.socketOption(.so_keepalive), value: 1)
            .childChannelOption(.autoRead, value: false)
            .childChannelOption(.maxMessagesPerRead, value: 4)
            .childChannelOption(
                .writeBufferWaterMark, value: ChannelOptions.Types.WriteBufferWaterMark(low: 1 << 20, high: 4 << 20)
            )
            .childChannelInitializer { channel in self.initialize(channel, listener: name, security, handshakes) }
        let channel = try await SocketAddress.listen(at: host, port: port) { try await bootstrap.bind(to: $0).get() }
        listening.withLock { $0.append(channel) }
        return channel.localAddress?.port ?? port
    }

    private func initialize(
        _ channel: any Channel, listener: String, _ security: ListenerSecurity, _ handshakes: Handshakes
    ) -> EventLoopFuture<Void> {
        // One that was reset before it was accepted has no address, but its requests can be read: no ACL of a host would hold.
        guard let remote = channel.remoteAddress else { return channel.close() }
        let host = Self.address(of: remote)
        let facts = AuthenticationContext(
            listener: listener, host: host, localHost: Self.address(of: channel.localAddress),
            localPort: channel.localAddress?.port ?? 0, securityProtocol: security.securityProtocol)
        guard counts.open(channel, from: host, on: listener) else {
            security.turnedAway(Self.noRoom, facts)
            return channel.close()
        }
        let key = ObjectIdentifier(channel)
        // Not when the handler sees the connection end: one that fails before it is active is never seen.
        channel.closeFuture.whenComplete { [counts] _ in counts.close(key) }
        if let delay = refusal(host) { return refuse(channel, after: delay) }
        let id = nextPeerID.wrappingAdd(1, ordering: .relaxed).oldValue
        return channel.eventLoop.makeCompletedFuture {
            try config.opened?(channel)
            // It keeps up to four such buffers, and fills them before any budget is asked.
            let most = counts.count <= budgets.inHand.limit >> 21 ? 256 << 10 : 16 << 10
            try channel.syncOptions?.setOption(
                .recvAllocator, value: AdaptiveRecvByteBufferAllocator(minimum: 1024, initial: 8192, maximum: most))
            if let size = config.sendBufferByteCount {
                try channel.syncOptions?.setOption(.socketOption(.so_sndbuf), value: .init(size))
            }
            if let size = config.receiveBufferByteCount {
                try channel.syncOptions?.setOption(.socketOption(.so_rcvbuf), value: .init(size))
            }
            let turns = self.turns[ObjectIdentifier(channel.eventLoop)] ?? LoopTurns(channel.eventLoop)
            let encryption = security.securityProtocol.usesTLS ? security.encryption() : nil
            if let encryption {
                try handshakes.protect(channel, by: encryption)
                // What waits is in memory, encrypted.
                try channel.syncOptions?.setOption(.writeBufferWaterMark, value: .init(low: 256 << 10, high: 1 << 20))
            }
            try channel.pipeline.syncOperations.addHandler(
                ConnectionHandler(
                    id: id, session: Session(facts), security: security, encryption: encryption,
                    writer: ReplyWriter(
                        socket: encryption == nil && config.opened == nil ? PlainSocket(channel) : nil,
                        untakenBudget: budgets.untaken, largeReaders: largeReaders, turns: turns, timers: timers),
                    identify: { [counts, identify] facts in
                        guard let principal = identify(facts) else { return nil }
                        if counts.keep(key, of: PrincipalName.owner(principal, at: host), on: listener) {
                            return principal
                        }
                        security.turnedAway(Self.noRoom, facts)
                        return nil
                    }, handler: handler, limits: config.limits, budgets: budgets, turns: turns, timers: timers))
        }
    }

    private static let noRoom =
        "there are as many connections as max.connections, max.connections.per.ip or ulimit -n allow"

    /// The most connections that wait to be closed; more are closed at once.
    private static let maximumRefused = 1000

    /// Closes a connection after a while: a client that connects too often is slowed most by waiting for that.
    private func refuse(_ channel: any Channel, after milliseconds: Int64) -> EventLoopFuture<Void> {
        guard refused.wrappingAdd(1, ordering: .relaxed).newValue <= Self.maximumRefused else {
            refused.wrappingSubtract(1, ordering: .relaxed)
            return channel.close()
        }
        channel.closeFuture.whenComplete { [self] _ in refused.wrappingSubtract(1, ordering: .relaxed) }
        _ = timers.schedule(afterMilliseconds: milliseconds) { channel.close(promise: nil) }
        return channel.eventLoop.makeSucceededVoidFuture()
    }

    /// Lets every connection be served that waits out a pause, as when quotas have changed.
    package func endPauses() {
        for channel in counts.all { channel.pipeline.fireUserInboundEventTriggered(EndPauseEvent()) }
    }

    /// An IPv4 address that came in through an IPv6 socket is told as what it is.
    private static func address(of address: SocketAddress?) -> String {
        let text = address?.ipAddress ?? ""
        return text.hasPrefix("::ffff:") ? String(text.dropFirst(7)) : text
    }

    /// Accepts no more connections.
    package func stopAccepting() async {
        let channels = listening.withLock { exchange(&$0, with: []) }
        for channel in channels { try? await channel.close() }
    }

    /// Lets every connection answer what it has been asked, then closes it; those that take longer than `grace`
    /// are cut off.
    ///
    /// - Parameter ready: what must be done before the time begins to count; no requests are taken meanwhile.
    package func drain(grace: TimeAmount, after ready: () async -> Void = {}) async {
        let channels = counts.all
        for channel in channels { channel.pipeline.fireUserInboundEventTriggered(DrainEvent()) }
        await ready()
        let cutOff = group.next().scheduleTask(in: grace) {
            for channel in channels { channel.close(promise: nil) }
        }
        for channel in channels { try? await channel.closeFuture.get() }
        cutOff.cancel()
    }

    /// Closes every connection at once, whatever is unanswered.
    package func disconnectAll() async {
        for channel in counts.all { try? await channel.close() }
    }

    /// How many connections were accepted since the start.
    package var acceptedCount: UInt64 { nextPeerID.load(ordering: .relaxed) - 1 }

    /// How many connections are open.
    package var connectionCount: Int { counts.count }
}

/// Tells a connection to take no more requests and to close when the last answer is sent.
struct DrainEvent: Sendable {}

/// Tells a connection to take requests again, though its pause is not over.
struct EndPauseEvent: Sendable {}
