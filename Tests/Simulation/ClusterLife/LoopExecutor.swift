import BrokerCLibrary
import NIOCore
import NIOPosix
import Synchronization

/// Runs everything of a life on one event loop, its own code included, so that a life is the same each time it is lived.
final class LoopExecutor: TaskExecutor {
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    var loop: any EventLoop { group.next() }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        loop.execute { [self] in job.runSynchronously(on: asUnownedTaskExecutor()) }
    }

    deinit { group.shutdownGracefully { _ in } }
}

/// Shows that a loop has looked at all of its sockets: what it sends to itself arrives after what was there before.
final class LoopPing: Sendable {
    private let (near, far): (any Channel, any Channel)
    private let socket: CInt
    private let waiting = Mutex<CheckedContinuation<Void, Never>?>(nil)

    static func make(on group: any EventLoopGroup) async throws -> LoopPing {
        let accepted = group.next().makePromise(of: (any Channel).self)
        let server = try await ServerBootstrap(group: group)
            .childChannelInitializer { channel in
                accepted.succeed(channel)
                return channel.eventLoop.makeSucceededVoidFuture()
            }.bind(host: "127.0.0.1", port: 0).get()
        let address = try SocketAddress(ipAddress: "127.0.0.1", port: server.localAddress?.port ?? 0)
        let near = try await ClientBootstrap(group: group).channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .connect(to: address).get()
        let socket = try await near.eventLoop.submit {
            try (near as? any NIOTransportAccessibleChannelCore<NIOBSDSocket.Handle>)?.withUnsafeTransport { $0 } ?? -1
        }.get()
        let ping = LoopPing(near, try await accepted.futureResult.get(), socket: socket)
        try await ping.far.pipeline.addHandler(Bell(ping)).get()
        try await server.close()
        return ping
    }

    private init(_ near: any Channel, _ far: any Channel, socket: CInt) {
        (self.near, self.far, self.socket) = (near, far, socket)
    }

    func callAsFunction() async {
        await withCheckedContinuation { continuation in
            waiting.withLock { $0 = continuation }
            // Not by way of the channel, which would be a tenth of a life's time.
            _ = write(socket, "!", 1)
        }
    }

    func end() { near.close(promise: nil) }

    private final class Bell: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer
        private let ping: LoopPing
        init(_ ping: LoopPing) { self.ping = ping }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            ping.waiting.withLock { waiting in
                defer { waiting = nil }
                return waiting
            }?.resume()
        }
    }
}
