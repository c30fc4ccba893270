package import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import Synchronization

/// A small HTTP/1.1 server for operators and their tools, on one thread of its own.
///
/// It reads GET and HEAD, no bodies, and gives whole answers. What a client can take is bounded: connections, headers,
/// and the time for a request and for taking the answer.
package final class HTTPServer: Sendable {
    /// Answers a request; called on the server's thread, which it must not block for long.
    package typealias Handler = @Sendable (HTTPRequest, any EventLoop) -> EventLoopFuture<HTTPResponse>

    /// What clients may take.
    package struct Limits: Sendable {
        package var maximumConnections = 64
        package var headerByteCount = 16 << 10
        package var headerCount = 64
        /// How long the first request of a connection may take to arrive.
        package var requestTime = TimeAmount.seconds(10)
        /// How long a connection may stay between an answer and the end of the next request.
        package var idleTime = TimeAmount.seconds(75)
        /// How long a client may take over an answer.
        package var answerTime = TimeAmount.seconds(30)

        package init() {}
    }

    private let group: MultiThreadedEventLoopGroup
    private let limits: Limits
    private let handler: Handler
    private let protect: @Sendable (any Channel) throws -> Void
    private let door: WebSocketDoor?
    private let listening = Mutex<(any Channel)?>(nil)
    private let open = Mutex(Open())
    private let shares = HostShares()

    /// The connections, and in which order they were last heard of.
    private struct Open {
        var channels: [ObjectIdentifier: (channel: any Channel, host: String?, heard: UInt64)] = [:]
        var next: UInt64 = 0

        mutating func heard(_ channel: any Channel) {
            channels[ObjectIdentifier(channel)] = (channel, channel.remoteAddress?.ipAddress, next)
            next += 1
        }

        /// Takes out the one that has been silent for longest, of the hosts that have most.
        mutating func evict() -> (any Channel)? {
            let crowds = Dictionary(grouping: channels.values, by: \.host).values
            let most = crowds.map(\.count).max()
            let silent = crowds.filter { $0.count == most }.joined().min { $0.heard < $1.heard }
            return silent.flatMap { channels.removeValue(forKey: ObjectIdentifier($0.channel))?.channel }
        }
    }

    /// - Parameters:
    ///   - protect: sees each connection before anything goes over it, to encrypt it.
    ///   - door: for those who do not want to stay with HTTP.
    package init(
        limits: Limits = Limits(), protect: @escaping @Sendable (any Channel) throws -> Void = { _ in },
        door: WebSocketDoor? = nil, handler: @escaping Handler
    ) {
        self.protect = protect
        self.door = door
        group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        self.limits = limits
        self.handler = handler
    }

    /// Listens on an address, port 0 for any free one; answers the port. Called again after a failure, not after
    /// success.
    ///
    /// - Parameter handlers: for the listening channel.
    package func listen(at address: SocketAddress, handlers: [any ChannelHandler & Sendable] = []) async throws -> Int {
        let channel = try await ServerBootstrap(group: group)
            .serverChannelInitializer { $0.pipeline.addHandlers(handlers) }
            .serverChannelOption(.backlog, value: 4096)
            // A probe must get in among a stranger's connections, and be read before half of the places are given to newer ones.
            .serverChannelOption(.maxMessagesPerRead, value: 32)
            // All that a client has left behind is read in one go.
            .serverChannelOption(.socketOption(.so_rcvbuf), value: 64 << 10)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            // Who sends much must not keep a probe waiting.
            .childChannelOption(.maxMessagesPerRead, value: 1)
            .childChannelOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 1024))
            .childChannelInitializer { channel in self.initialize(channel) }
            .bind(to: address).get()
        listening.withLock { $0 = channel }
        return channel.localAddress?.port ?? 0
    }

    private func initialize(_ channel: any Channel) -> EventLoopFuture<Void> {
        let key = ObjectIdentifier(channel)
        let silent = open.withLock { open -> (any Channel)? in
            defer { open.heard(channel) }
            // A supervisor must get its answer while strangers hold on.
            return open.channels.count >= limits.maximumConnections ? open.evict() : nil
        }
        // Past TLS, whose farewell would keep the descriptor for seconds. All are on this thread.
        silent?._channelCore.close0(error: ChannelError.ioOnClosedChannel, mode: .all, promise: nil)
        channel.closeFuture.whenComplete { [self] _ in open.withLock { $0.channels[key] = nil } }
        return channel.eventLoop.makeCompletedFuture {
            try protect(channel)
            let pipeline = channel.pipeline.syncOperations
            try pipeline.addHandler(shares, position: .first)
            let allowance = NIOLoopBound(RequestAllowance(), eventLoop: channel.eventLoop)
            try pipeline.addHandler(allowance.value)
            var decoding = NIOHTTPDecoderLimitConfiguration()
            decoding.maxHeaderFieldSize = limits.headerByteCount
            decoding.maxHeaderListSize = limits.headerByteCount
            decoding.maxHeaderFieldCount = limits.headerCount
            let connection = HTTPConnection(limits: limits) { [self, weak channel] request, eventLoop in
                open.withLock { open in
                    if let channel, open.channels[key] != nil { open.heard(channel) }
                }
                allowance.value.renew()
                return handler(request, eventLoop)
            }
            let bound = NIOLoopBound(connection, eventLoop: channel.eventLoop)
            let upgraded: @Sendable (ChannelHandlerContext) -> Void = { context in
                context.pipeline.syncOperations.removeHandler(allowance.value, promise: nil)
                context.pipeline.syncOperations.removeHandler(bound.value, promise: nil)
            }
            try pipeline.configureHTTPServerPipeline(
                withPipeliningAssistance: true, withServerUpgrade: door.map { ([$0.upgrader], upgraded) },
                withErrorHandling: true, withEncoderConfiguration: .init(), withDecoderLimitConfiguration: decoding)
            try pipeline.addHandler(connection)
        }
    }

    /// Closes everything and ends the thread.
    package func stop() async {
        let channel = listening.withLock { $0.take() }
        try? await channel?.close()
        for channel in open.withLock({ $0.channels.values.map(\.channel) }) { channel.close(promise: nil) }
        try? await group.shutdownGracefully()
    }
}
