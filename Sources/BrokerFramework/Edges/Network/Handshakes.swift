package import BrokerPluginAPI
package import NIOCore
internal import NIOTLS
internal import Synchronization

/// Keeps the TLS handshakes of strangers from costing those who are being served.
///
/// Each takes a millisecond for its signature, and many may come at once: those of an event loop take turns. A certificate is parsed
/// before it is judged, which can take twenty times its bytes and a time that grows with their square: their size is bounded, and
/// a host that has been costly waits.
package final class Handshakes: Sendable {
    private let turns = Mutex<[ObjectIdentifier: LoopTurns]>([:])
    /// For what handshakes have beyond their first piece, which is all of an ordinary one.
    private let budget = InFlightBudget(limit: 2 << 20)
    private static let pieceByteCount = 8 << 10
    /// Until when hosts wait.
    private let costly = Mutex<[String: NIODeadline]>([:])

    package init() {}

    /// Encrypts a connection that was just accepted. On its event loop.
    package func protect(_ channel: any Channel, by endpoint: any TLSEndpoint) throws {
        let loop = channel.eventLoop
        let turns = turns.withLock { all in
            let own = all[ObjectIdentifier(loop)] ?? LoopTurns(loop)
            all[ObjectIdentifier(loop)] = own
            return own
        }
        let gate = Gate(self, turns, host: channel.remoteAddress?.ipAddress ?? "")
        try endpoint.protect(channel, host: nil)
        try channel.pipeline.syncOperations.addHandler(gate, position: .first)
        try channel.pipeline.syncOperations.addHandler(Completion(gate))
    }

    /// A turn has not ended the handshake.
    private func charge(_ host: String, from begun: NIODeadline, to now: NIODeadline) {
        guard now - begun > .milliseconds(20) else { return }
        costly.withLock { costly in
            costly = costly.filter { $0.value > now }
            costly[host] = now + min(10 * (now - begun), .seconds(3))
        }
    }

    /// Stands before the encryption.
    private final class Gate: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        /// Whether the client has agreed; from then on nothing waits.
        var isOver = false { didSet { all.budget.release(exchange(&takenByteCount, with: 0)) } }
        private let all: Handshakes
        private let turns: LoopTurns
        private let host: String
        private var waiting: [ByteBuffer] = []
        private var takenByteCount = 0
        private var passedByteCount = 0

        init(_ all: Handshakes, _ turns: LoopTurns, host: String) {
            (self.all, self.turns, self.host) = (all, turns, host)
        }

        deinit { all.budget.release(takenByteCount) }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard !isOver || !waiting.isEmpty else { return context.fireChannelRead(data) }
            waiting.append(unwrapInboundIn(data))
            if waiting.count == 1 { awaitTurn(context) }
        }

        func channelReadComplete(context: ChannelHandlerContext) {
            if waiting.isEmpty { context.fireChannelReadComplete() }
        }

        private func awaitTurn(_ context: ChannelHandlerContext) {
            let bound = NIOLoopBound((gate: self, context: context), eventLoop: context.eventLoop)
            turns.wait(of: host) { [all, host] in
                guard bound.value.context.channel.isActive else { return }
                guard let end = all.costly.withLock({ $0[host] }), end > bound.eventLoop.now else {
                    return bound.value.gate.goOn(bound.value.context)
                }
                bound.eventLoop.scheduleTask(deadline: end) { bound.value.gate.awaitTurn(bound.value.context) }
            }
        }

        private func goOn(_ context: ChannelHandlerContext) {
            let begun = context.eventLoop.now
            // So few bytes cannot be what took long.
            defer { if !isOver, passedByteCount > 3000 { all.charge(host, from: begun, to: context.eventLoop.now) } }
            for var bytes in exchange(&waiting, with: []) {
                while !isOver, bytes.readableBytes > 0 {
                    guard case let count = min(room(), bytes.readableBytes), count > 0,
                        let piece = bytes.readSlice(length: count)
                    else {
                        context.fireErrorCaught(PluginError.reject("the client sends more than there is room for"))
                        return context.close(promise: nil)
                    }
                    passedByteCount += count
                    context.fireChannelRead(NIOAny(piece))
                }
                if bytes.readableBytes > 0 { context.fireChannelRead(NIOAny(bytes)) }
            }
            context.fireChannelReadComplete()
        }

        /// How many more bytes the handshake may have; takes its second piece when the first is used.
        private func room() -> Int {
            if passedByteCount == Handshakes.pieceByteCount, !all.budget.isExhausted {
                takenByteCount = Handshakes.pieceByteCount
                all.budget.take(takenByteCount)
            }
            return Handshakes.pieceByteCount + takenByteCount - passedByteCount
        }
    }

    /// Stands behind it.
    private final class Completion: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private let gate: Gate

        init(_ gate: Gate) { self.gate = gate }

        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            if case .handshakeCompleted? = event as? TLSUserEvent { gate.isOver = true }
            context.fireUserInboundEventTriggered(event)
        }
    }
}
