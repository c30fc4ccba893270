import NIOCore

/// Ends a connection that sends much without finishing a request.
///
/// The decoder's limits leave out the blanks that it skips, and all behind an upgrade that is not granted; it keeps both.
final class RequestAllowance: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer

    private static let byteCount = 128 << 10
    private var left = RequestAllowance.byteCount

    /// A request is whole.
    func renew() { if left >= 0 { left = Self.byteCount } }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // What is not ASCII is rare here, and weighs more: to compare combining marks takes quadratic time.
        // So do lines: all requests that a client has left behind are decoded in one go.
        for byte in unwrapInboundIn(data).readableBytesView { left -= byte == 0x0A ? 512 : byte < 0x80 ? 1 : 64 }
        guard left >= 0 else { return context.close(promise: nil) }
        context.fireChannelRead(data)
    }
}
