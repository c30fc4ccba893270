import BrokerWorld
import NIOCore
import NIOEmbedded
import Testing

@testable import BrokerHTTP

struct HostSharesTests {
    /// Takes as many milliseconds of the processor as it is told.
    private final class Costly: ChannelInboundHandler {
        typealias InboundIn = Int

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let end = Machine.threadMilliseconds + unwrapInboundIn(data)
            while Machine.threadMilliseconds < end {}
        }
    }

    @Test func `a host that has had its share of the thread is let go for a while, and no other`() throws {
        let (loop, shares) = (EmbeddedEventLoop(), HostShares())
        func isServed(_ host: String, milliseconds: Int = 0) throws -> Bool {
            let channel = EmbeddedChannel(handlers: [shares, Costly()], loop: loop)
            try channel.connect(to: SocketAddress(ipAddress: host, port: 1)).wait()
            channel.pipeline.fireChannelRead(milliseconds)
            return channel.isActive
        }
        #expect(try isServed("192.0.2.1", milliseconds: 500) && isServed("192.0.2.1", milliseconds: 600))
        #expect(try !isServed("192.0.2.1") && isServed("192.0.2.2"))
        loop.advanceTime(by: .seconds(2))
        #expect(try isServed("192.0.2.1"))
    }
}
