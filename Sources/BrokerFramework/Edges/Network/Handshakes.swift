package import BrokerPluginAPI
internal import BrokerWorld
package import NIOCore
internal import NIOTLS
internal import Synchronization

/// Keeps the TLS handshakes of strangers from costing those who are being served.
///
/// Each takes a millisecond for its signature, and many may come at once: those of an event loop take turns. A certificate is parsed
/// before it is judged, which can take twenty times its bytes and a time that grows with their square: their size is bounded, and
/// one that was costly ends, and leaves its host only small ones for a while.
package final class Handshakes: Sendable {
    private let turns = Mutex<[ObjectIdentifier: LoopTurns]>([:])
    /// An ordinary handshake has no more bytes; others may have so many beyond them, while the budget lasts.
    private static let (smallByteCount, extraByteCount) = (6 << 10, 10 << 10)
    private let budget = InFlightBudget(limit: 4 << 20)
    /// Until when hosts have no large handshakes.
    private let costly = Mutex<[String: NIODeadline]>([:])

    package init() {}

    /// Encrypts a connection that was just accepted. On its event loop.
    package func protect(_ channel: any Channel, by endpoint: any TLSEndpoint) throws {
        let loop = channel.eventLoop
        let turns = turns.withLock { all in
            let own = all[ObjectIdentifier(loop)] ?? LoopTurns(loop, areLong: true)
            all[ObjectIdentifier(loop)] = own
            return own
        }
        let gate = Gate(self, turns, host: channel.remoteAddress?.stranger ?? "")
        try endpoint.protect(channel, host: nil)
        try channel.pipeline.syncOperations.addHandler(gate, position: .first)
        try channel.pipeline.syncOperations.addHandler(Completion(gate))
    }

    private func noteCostly(_ host: String, at now: NIODeadline) {
        costly.withLock { costly in
            costly = costly.filter { $0.value > now }
            costly[host] = now + .seconds(3)
        }
    }

    /// Answers how many bytes more a handshake may have, which are to be released.
    private func takeExtra(for host: String, at now: NIODeadline) -> Int {
        guard !budget.isExhausted, costly.withLock({ $0[host] }) ?? now <= now else { return 0 }
        budget.take(Self.extraByteCount)
        return Self.extraByteCount
    }

    /// Stands before the encryption.
    private final class Gate: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        /// Whether the client has agreed; from then on it waits only where the loop is crowded.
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
            let bytes = unwrapInboundIn(data)
            // So little is what other nodes ask to see whether this one runs.
            if isOver, waiting.isEmpty, !turns.isCrowded || bytes.readableBytes <= 1024 && turns.letsPass(host) {
                return decrypt(bytes, context)
            }
            // A listener that reads by itself would go on doing so.
            guard waiting.count < 32 else { return context.close(promise: nil) }
            waiting.append(bytes)
            if waiting.count == 1 { awaitTurn(context) }
        }

        private func awaitTurn(_ context: ChannelHandlerContext) {
            let bound = NIOLoopBound((gate: self, context: context), eventLoop: context.eventLoop)
            let turn: @Sendable () -> Void = { bound.value.gate.goOn(bound.value.context) }
            if isOver { turns.enqueue(of: host, turn) } else { turns.wait(of: host, turn) }
        }

        /// What holds no request, such as new keys again and again, takes its time, too.
        private func decrypt(_ bytes: ByteBuffer, _ context: ChannelHandlerContext) {
            let begun = context.eventLoop.now
            context.fireChannelRead(NIOAny(bytes))
            turns.note((context.eventLoop.now - begun).nanoseconds)
        }

        func channelReadComplete(context: ChannelHandlerContext) {
            if waiting.isEmpty { context.fireChannelReadComplete() }
        }

        /// A producer that wants no answers may leave at once; but thousands may, and these cannot wait for turns.
        func channelInactive(context: ChannelHandlerContext) {
            if isOver, !waiting.isEmpty {
                var took: Int64 = 0
                while !turns.isOverrun, turns.letsPass(host, counting: took), let piece = nextPiece() {
                    let begun = context.eventLoop.now
                    decrypt(piece, context)
                    took = (context.eventLoop.now - begun).nanoseconds
                }
                context.fireChannelReadComplete()
            }
            context.fireChannelInactive()
        }

        /// Turns go by time, since a byte of new keys takes two hundred times as long as one of records.
        private func nextPiece() -> ByteBuffer? {
            guard let count = waiting.first?.readableBytes else { return nil }
            let most = isOver ? 4 << 10 : 64 << 10
            return count > most ? waiting[0].readSlice(length: most) : waiting.removeFirst()
        }

        private func goOn(_ context: ChannelHandlerContext) {
            guard context.channel.isActive, var bytes = nextPiece() else { return }
            while !isOver, bytes.readableBytes > 0 {
                guard pass(&bytes, context) else {
                    context.fireErrorCaught(
                        PluginError.reject(
                            "the client's certificates are too large or too costly, or too many large ones are under way"
                        ))
                    return context.close(promise: nil)
                }
            }
            let end = context.eventLoop.now + .microseconds(500)
            if bytes.readableBytes > 0 { decrypt(bytes, context) }
            while context.eventLoop.now < end, context.channel.isActive, isOver, let piece = nextPiece() {
                decrypt(piece, context)
            }
            if waiting.isEmpty { context.fireChannelReadComplete() } else { awaitTurn(context) }
        }

        /// Hands on as much as the handshake may have; false if that is nothing, or was too costly.
        private func pass(_ bytes: inout ByteBuffer, _ context: ChannelHandlerContext) -> Bool {
            let small = Handshakes.smallByteCount
            if passedByteCount == small { takenByteCount = all.takeExtra(for: host, at: context.eventLoop.now) }
            let count = min(small + takenByteCount - passedByteCount, bytes.readableBytes)
            guard count > 0, let piece = bytes.readSlice(length: count) else { return false }
            passedByteCount += count
            let begun = Machine.threadMilliseconds
            context.fireChannelRead(NIOAny(piece))
            guard passedByteCount > small, Machine.threadMilliseconds - begun > 50 else { return true }
            all.noteCostly(host, at: context.eventLoop.now)
            return false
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
