import NIOCore
import NIOEmbedded
import Testing

@testable import BrokerHTTP

struct HostSharesTests {
    /// Takes as many milliseconds as it is told.
    private final class Costly: ChannelInboundHandler {
        typealias InboundIn = Int64

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            (context.eventLoop as? EmbeddedEventLoop)?.advanceTime(by: .milliseconds(unwrapInboundIn(data)))
        }
    }

    @Test func `a host that has had its share of the thread is let go for a while, and no other`() throws {
        let (loop, shares) = (EmbeddedEventLoop(), HostShares())
        func isServed(_ host: String, milliseconds: Int64 = 0) throws -> Bool {
            let channel = EmbeddedChannel(handlers: [shares, Costly()], loop: loop)
            defer {
                channel.close(promise: nil)
                loop.run()
            }
            try channel.connect(to: SocketAddress(ipAddress: host, port: 1)).wait()
            channel.pipeline.fireChannelRead(milliseconds)
            return channel.isActive
        }
        // As a pause of the process would.
        #expect(try isServed("192.0.2.1", milliseconds: 60_000) && isServed("192.0.2.1"))
        #expect(try (0..<100).count { _ in try isServed("192.0.2.1", milliseconds: 100) } == 14)
        #expect(try isServed("192.0.2.2"))
        loop.advanceTime(by: .seconds(2))
        #expect(try isServed("192.0.2.1"))
    }
}
