internal import BrokerWorld
import NIOCore
internal import Synchronization

/// Gives each host a quarter of the server's thread, and a second beyond that, whatever it sends. Then its connections are closed.
final class HostShares: ChannelInboundHandler, Sendable {
    typealias InboundIn = NIOAny

    /// Until when each host has used up its share.
    private let used = Mutex<[String?: NIODeadline]>([:])

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { charge(context) { context.fireChannelRead(data) } }

    func channelReadComplete(context: ChannelHandlerContext) { charge(context) { context.fireChannelReadComplete() } }

    private func charge(_ context: ChannelHandlerContext, for work: () -> Void) {
        let (host, now) = (context.channel.remoteAddress?.ipAddress, context.eventLoop.now)
        let (from, begun) = (used.withLock { max($0[host] ?? now, now) }, Machine.threadMilliseconds)
        guard from < now + .seconds(4) else { return context.close(promise: nil) }
        work()
        let until = from + .milliseconds(4 * Int64(Machine.threadMilliseconds - begun))
        if until > from { used.withLock { $0 = $0.filter { $1 > now }.merging([host: until]) { $1 } } }
    }
}
