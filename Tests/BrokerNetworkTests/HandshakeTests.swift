import BrokerNetwork
import BrokerPluginAPI
import BrokerTestKit
import BrokerWorld
import Dispatch
import NIOCore
import NIOPosix
import NIOTLS
import Synchronization
import Testing

/// Agrees with any client on its first bytes, which takes as long as a signature.
private final class SlowHandshakes: TLSEndpoint {
    let count = Atomic(0)
    /// Each handshake holds up its event loop until it gets one.
    let permits = DispatchSemaphore(value: 0)

    private final class Handler: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        typealias InboundOut = ByteBuffer
        private let endpoint: SlowHandshakes
        private var isOver = false
        init(_ endpoint: SlowHandshakes) { self.endpoint = endpoint }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard !isOver else { return context.fireChannelRead(data) }
            isOver = true
            endpoint.permits.wait()
            let end = ContinuousClock.now + .milliseconds(2)
            while ContinuousClock.now < end {}
            endpoint.count.wrappingAdd(1, ordering: .relaxed)
            context.fireUserInboundEventTriggered(TLSUserEvent.handshakeCompleted(negotiatedProtocol: nil))
            var bytes = unwrapInboundIn(data)
            bytes.moveReaderIndex(forwardBy: "hello".utf8.count)
            if bytes.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(bytes)) }
        }
    }

    func protect(_ channel: any Channel, host: String?) throws {
        try channel.pipeline.syncOperations.addHandler(Handler(self))
    }

    func renewed() -> (any TLSEndpoint)? { nil }
    func peer(of channel: any Channel) -> TLSPeer { TLSPeer() }
}

@Suite(.timeLimit(.minutes(2)))
struct HandshakeTests {
    @Test func `strangers who have all connections give one up for another host`() async throws {
        var (config, security) = (NetworkConfig.test(), ListenerSecurity())
        config.maximumConnections.total = 4
        security.securityProtocol = .ssl
        security.encryption = { SlowHandshakes() }
        try await withServer(TestHandler.echo(), config) { server, open in
            let guarded = try await server.listen(name: "SSL", host: "127.0.0.1", port: 0, security: security)
            var connections: [RawConnection] = []
            for _ in 0..<4 { connections.append(try await RawConnection.open(port: guarded)) }
            while server.connectionCount < 4 { await Task.yield() }
            #expect(try await RawConnection.open(port: guarded).ends())
            for host in 2..<6 {
                let other = try await RawConnection.open(port: open, from: "127.0.0.\(host)", sending: framed("x"))
                #expect(await other.frame() == ByteBuffer(string: "x"))
                connections.append(other)
            }
            for stranger in connections.prefix(4) { #expect(await stranger.ends()) }
            #expect(try await RawConnection.open(port: open, from: "127.0.0.6").ends())
        }
    }

    @Test func `of strangers with one connection each, the one that came first makes room`() async throws {
        var (config, security) = (NetworkConfig.test(), ListenerSecurity())
        config.maximumConnections.total = 3
        security.securityProtocol = .ssl
        security.encryption = { SlowHandshakes() }
        try await withServer(TestHandler.echo(), config) { server, _ in
            let port = try await server.listen(name: "SSL", host: "127.0.0.1", port: 0, security: security)
            var strangers: [RawConnection] = []
            for host in [5, 2, 9, 7] {
                strangers.append(try await RawConnection.open(port: port, from: "127.0.0.\(host)"))
                while server.connectionCount < min(strangers.count, 3) { await Task.yield() }
            }
            #expect(await strangers[0].ends())
        }
    }

    @Test func `who fills the brokers' own listener keeps nobody out of another`() async throws {
        var config = NetworkConfig.test()
        (config.maximumConnections.total, config.maximumConnections.reserved) = (4, ("INTERNAL", 50))
        try await withServer(TestHandler.echo(), config) { server, port in
            let own = try await server.listen(name: "INTERNAL", host: "127.0.0.1", port: 0)
            var connections: [RawConnection] = []
            for _ in 0..<50 {
                connections.append(try await RawConnection.open(port: own, from: "127.0.0.2", sending: framed("x")))
                #expect(await connections.last?.frame() != nil)
            }
            #expect(try await RawConnection.open(port: port, from: "127.0.0.3", sending: framed("x")).frame() != nil)
        }
    }

    @Test func `a host that has all it may have as a client still gets into the brokers' own listener`() async throws {
        var config = NetworkConfig.test()
        (config.maximumConnections.perHost, config.maximumConnections.reserved) = (1, ("INTERNAL", 50))
        try await withServer(TestHandler.echo(), config) { server, port in
            let own = try await server.listen(name: "INTERNAL", host: "127.0.0.1", port: 0)
            var connections: [RawConnection] = []
            for port in [port, own] {
                connections.append(try await RawConnection.open(port: port, sending: framed("x")))
                #expect(await connections.last?.frame() != nil)
                #expect(try await RawConnection.open(port: port).ends())
            }
        }
    }

    @Test(arguments: [
        (6, [1, 1, 1, 1, 1, 1, 1, 2, 3, 3, 4], [6, 10]),
        (70, (0..<70).map { 1 + $0 % 2 } + [1, 2, 3], [70, 71]),
    ])
    func `who has most connections gives some up for others, and gets no more`(total: Int, hosts: [Int], refused: [Int])
        async throws
    {
        var config = NetworkConfig.test()
        config.maximumConnections.total = total
        try await withServer(TestHandler.echo(), config) { server, port in
            var connections: [RawConnection] = []
            func isServed(_ host: Int) async -> Bool {
                while server.connectionCount > total { await Task.yield() }
                guard
                    let connection = try? await RawConnection.open(
                        port: port, from: "127.0.0.\(host)", sending: framed("x"))
                else { return false }
                connections.append(connection)
                return await connection.frame() != nil
            }
            var answers: [Bool] = []
            for host in hosts { answers.append(await isServed(host)) }
            #expect(answers.indices.filter { !answers[$0] } == refused)
        }
    }

    @Test(arguments: [("fd00::", 16), ("fd00:1:2:3:4:5:6:", 16), ("::ffff:10.0.0.", 200), ("10.0.0.", 200)])
    func `the addresses of an IPv6 subnet share sixteen turns at logging in`(prefix: String, count: Int) throws {
        let addresses = try (0..<200).map {
            try SocketAddress(ipAddress: prefix + String($0, radix: count == 16 ? 16 : 10), port: 0)
        }
        #expect(Set(addresses.map(\.stranger)).count == count)
    }

    @Test func `who is served does not wait for the handshakes of all who come`() async throws {
        let (group, endpoint) = (MultiThreadedEventLoopGroup(numberOfThreads: 1), SlowHandshakes())
        // How many handshakes there were before each request.
        let counts = Mutex<[String: Int]>([:])
        let handler = TestHandler { frame, _, reply in
            let (text, count) = (String(buffer: frame), endpoint.count.load(ordering: .relaxed))
            counts.withLock { $0[text] = count }
            reply.send(text)
        }
        let server = NetworkServer(
            group: group, handler: handler, config: .test(),
            timers: .eventLoops(group, now: World.system.monotonicNanoseconds))
        var security = ListenerSecurity()
        security.securityProtocol = .ssl
        security.encryption = { endpoint }
        let guarded = try await server.listen(name: "SSL", host: "127.0.0.1", port: 0, security: security)
        let open = try await server.listen(name: "PLAINTEXT", host: "127.0.0.1", port: 0)
        let served = try await RawConnection.open(port: open)
        var strangers: [RawConnection] = []
        for _ in 0..<200 { strangers.append(try await RawConnection.open(port: guarded)) }
        for stranger in strangers { try await stranger.send(ByteBuffer(string: "hello")) }
        for _ in 0..<10 { endpoint.permits.signal() }
        while endpoint.count.load(ordering: .relaxed) < 10 { await Task.yield() }
        try await served.send(framed("x"))
        // Nor does anybody who comes from elsewhere.
        let newcomer = try await RawConnection.open(port: guarded, from: "127.0.0.2")
        try await newcomer.send(ByteBuffer(string: "hello"))
        try await newcomer.send(framed("z"))
        for _ in 10..<201 { endpoint.permits.signal() }
        let answer = await served.frame()
        #expect(answer == ByteBuffer(string: "x"))
        let welcome = await newcomer.frame()
        #expect(welcome == ByteBuffer(string: "z"))
        let before = counts.withLock { $0 }
        #expect(before["x", default: .max] < 100)
        #expect(before["z", default: .max] < 200)
        // All of them have their turn.
        while endpoint.count.load(ordering: .relaxed) < 200 { await Task.yield() }
        try await strangers[199].send(framed("y"))
        let last = await strangers[199].frame()
        #expect(last == ByteBuffer(string: "y"))
        await server.stopAccepting()
        await server.drain(grace: .zero)
        try await group.shutdownGracefully()
    }
}
