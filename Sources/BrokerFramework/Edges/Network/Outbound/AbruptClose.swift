package import NIOCore

/// Closes a connection at once, and drops what has not been sent. TLS would wait for the other side's farewell, and the system
/// would go on sending for minutes.
package final class AbruptClose: ChannelOutboundHandler {
    package typealias OutboundIn = Any

    package init() {}

    package func handlerAdded(context: ChannelHandlerContext) { context.channel.dropUnsentAtClose(true) }

    package func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        context.channel.closeAbruptly(mode: mode, promise: promise)
    }
}

extension Channel {
    /// Also where it is the end of the process that closes.
    func dropUnsentAtClose(_ drops: Bool) {
        let linger: (isOn: CInt, seconds: CInt) = (drops ? 1 : 0, 0)
        _ = (self as? any SocketOptionProvider)?.unsafeSetSocketOption(level: .socket, name: .so_linger, value: linger)
    }

    /// Closes past TLS, whose farewell would keep the connection for seconds. On its event loop.
    func closeAbruptly(mode: CloseMode = .all, promise: EventLoopPromise<Void>? = nil) {
        _channelCore.close0(error: ChannelError.ioOnClosedChannel, mode: mode, promise: promise)
    }
}
