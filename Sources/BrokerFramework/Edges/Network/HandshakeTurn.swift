import BrokerPluginAPI
import NIOCore

/// Lets the TLS handshakes of an event loop take turns: each takes a millisecond for its signature, and many clients may come at
/// once, while others are being served.
///
/// Also bounds their size: certificates can take twenty times their bytes when they are parsed, which is before they are judged.
final class HandshakeTurn: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    /// Whether the client has agreed; from then on nothing waits.
    var isOver = false { didSet { budget.release(exchange(&takenByteCount, with: 0)) } }
    private let turns: LoopTurns
    private let host: String
    private var waiting: [NIOAny] = []
    /// For what handshakes have beyond their first piece, which is all of an ordinary one.
    private let budget: InFlightBudget
    private var takenByteCount = 0
    private var room = pieceByteCount
    private static let pieceByteCount = 8 << 10
    /// What Java takes.
    private static let mostByteCount = 32 << 10

    deinit { budget.release(takenByteCount) }

    init(_ turns: LoopTurns, host: String, budget: InFlightBudget) {
        self.budget = budget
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

    private func makeRoom() -> Bool {
        guard takenByteCount + Self.pieceByteCount < Self.mostByteCount, !budget.isExhausted else { return false }
        room = Self.pieceByteCount
        takenByteCount += room
        budget.take(room)
        return true
    }

    private func goOn(_ context: ChannelHandlerContext) {
        let data = exchange(&waiting, with: [])
        guard context.channel.isActive else { return }
        for var bytes in data.map(unwrapInboundIn) {
            while !isOver, bytes.readableBytes > 0 {
                guard room > 0 || makeRoom(), let piece = bytes.readSlice(length: min(room, bytes.readableBytes)) else {
                    context.fireErrorCaught(PluginError.reject("the client sends more than there is room for"))
                    return context.close(promise: nil)
                }
                room -= piece.readableBytes
                context.fireChannelRead(NIOAny(piece))
            }
            if bytes.readableBytes > 0 { context.fireChannelRead(NIOAny(bytes)) }
        }
        context.fireChannelReadComplete()
    }
}
