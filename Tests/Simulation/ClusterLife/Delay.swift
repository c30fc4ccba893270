import BrokerWorld
import NIOCore

/// Lets what comes in on a connection arrive later, in its order. What has not arrived when the connection ends is lost.
final class Delay: ChannelInboundHandler {
    typealias InboundIn = NIOAny

    private let timers: Timers
    private let milliseconds: () -> Int64
    private var held: [NIOAny] = []

    /// - Parameter milliseconds: asked each time.
    init(_ timers: Timers, milliseconds: @escaping () -> Int64) {
        self.timers = timers
        self.milliseconds = milliseconds
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard held.isEmpty else { return held.append(data) }
        // What a listener reads are connections.
        guard case let delay = milliseconds(), delay > 0, context.remoteAddress != nil else {
            return context.fireChannelRead(data)
        }
        held = [data]
        let own = OnLoop((self, context))
        _ = timers.schedule(afterMilliseconds: delay) { own.value.0.deliver(own.value.1) }
    }

    private func deliver(_ context: ChannelHandlerContext) {
        let due = held
        held = []
        guard context.channel.isActive else { return }
        for data in due { context.fireChannelRead(data) }
        context.fireChannelReadComplete()
    }
}
