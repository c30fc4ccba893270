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
        let from = used.withLock { max($0[host] ?? now, now) }
        guard from < now + .seconds(4) else { return context.close(promise: nil) }
        work()
        // By the clock, since a busy machine gives the thread less; but a pause of the process is nobody's fault.
        let until = from + 4 * min(context.eventLoop.now - now, .milliseconds(100))
        used.withLock { used in
            if used.updateValue(until, forKey: host) == nil { used = used.filter { $1 > now } }
        }
    }
}
