package import NIOCore

/// Closes a connection at once, and drops what has not been sent. TLS would wait for the other side's farewell, and the system
/// would go on sending for minutes.
package final class AbruptClose: ChannelOutboundHandler {
    package typealias OutboundIn = Any

    package init() {}

    package func handlerAdded(context: ChannelHandlerContext) {
        let linger: (isOn: CInt, seconds: CInt) = (1, 0)
        _ = (context.channel as? any SocketOptionProvider)?.unsafeSetSocketOption(
            level: .socket, name: .so_linger, value: linger)
    }

    package func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        context.channel.closeAbruptly(mode: mode, promise: promise)
    }
}

extension Channel {
    /// Closes past TLS, whose farewell would keep the connection for seconds. On its event loop.
    func closeAbruptly(mode: CloseMode = .all, promise: EventLoopPromise<Void>? = nil) {
        _channelCore.close0(error: ChannelError.ioOnClosedChannel, mode: mode, promise: promise)
    }
}
