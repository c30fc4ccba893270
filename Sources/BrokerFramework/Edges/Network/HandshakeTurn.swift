import NIOCore

/// Lets the TLS handshakes of an event loop take turns: each takes a millisecond for its signature, and many clients may come at
/// once, while others are being served.
final class HandshakeTurn: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    /// Whether the client has agreed; from then on nothing waits.
    var isOver = false
    private let turns: LoopTurns
    private let host: String
    private var waiting: [NIOAny] = []

    init(_ turns: LoopTurns, host: String) {
        self.turns = turns
        self.host = host
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isOver || !waiting.isEmpty else { return context.fireChannelRead(data) }
        waiting.append(data)
        guard waiting.count == 1 else { return }
        let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        turns.wait(of: host) {
            let (handler, context) = bound.value
            handler.goOn(context)
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        if waiting.isEmpty { context.fireChannelReadComplete() }
    }

    private func goOn(_ context: ChannelHandlerContext) {
        let data = exchange(&waiting, with: [])
        guard context.channel.isActive else { return }
        for data in data { context.fireChannelRead(data) }
        context.fireChannelReadComplete()
    }
}
