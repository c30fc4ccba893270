package import BrokerPluginAPI
internal import BrokerWorld
package import NIOCore
internal import NIOTLS
internal import Synchronization

/// Keeps the TLS handshakes of strangers from costing those who are being served.
///
/// Each takes a millisecond for its signature, and many may come at once: those of an event loop take turns. Certificates are parsed
/// before they are judged, with time and memory that grow with the square of their bytes, and SwiftNIO shows them to nobody before
/// that: so their size is bounded, and one that was costly ends, and others like it are refused for a while.
package final class Handshakes: Sendable {
    private let turns = Mutex<[ObjectIdentifier: LoopTurns]>([:])
    /// The most bytes of a handshake without certificates, and of an ordinary one. A large one has twice that, while the budget lasts.
    private static let (plainByteCount, smallByteCount) = (2 << 10, 6 << 10)
    private let budget = InFlightBudget(limit: 4 << 20)
    /// Until when a host shows no certificates. Under the empty name: until when nobody has a large handshake.
    private let rests = Mutex<[String: NIODeadline]>([:])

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

    /// Stands before the encryption.
    private final class Gate: ChannelDuplexHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundIn = ByteBuffer

        /// Whether the client has agreed; from then on it waits only where the loop is crowded.
        private var isOver: Bool { overAt != nil }
        /// The thread's milliseconds at that moment: what follows, such as building the principal, is not the client's doing.
        var overAt: Int? { didSet { takenByteCount = 0 } }
        private var isAnswered = false
        private let all: Handshakes
        private let turns: LoopTurns
        private let host: String
        private var waiting: [ByteBuffer] = []
        private var takenByteCount = 0 { didSet { all.budget.take(takenByteCount - oldValue) } }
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
            // A listener that reads by itself would go on doing so. No other limit counts the turns of those who have left.
            let mayWait = waiting.count < 32 && (isOver || all.budget.credit(of: host) < 20_000)
            guard mayWait else { return context.refuse("its host sends more than is worked off") }
            waiting.append(bytes)
            if waiting.count == 1 { awaitTurn(context) }
        }

        /// A hello counts only for its last piece: Java's has a ticket that is as large as its certificates.
        func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
            if !isAnswered { (isAnswered, passedByteCount) = (true, min(passedByteCount, 1 << 10)) }
            context.write(data, promise: promise)
        }

        private func awaitTurn(_ context: ChannelHandlerContext) {
            let work = { [weak self, weak context] in if let context { self?.goOn(context) } }
            let place = InFlightBudget.Credit(1, of: host, in: all.budget)
            let bound = NIOLoopBound((work: work, place: place), eventLoop: context.eventLoop)
            let turn: @Sendable () -> Void = { bound.value.work() }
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

        /// Turns go by time, since a byte of new keys takes two hundred times as long as one of records. What comes in one piece
        /// with a hello is worked on later, where `pass` does not time it.
        private func nextPiece() -> ByteBuffer? {
            guard let count = waiting.first?.readableBytes else { return nil }
            let most = isOver ? 4 << 10 : isAnswered ? 64 << 10 : 1 << 10
            return count > most ? waiting[0].readSlice(length: most) : waiting.removeFirst()
        }

        private func goOn(_ context: ChannelHandlerContext) {
            guard context.channel.isActive, var bytes = nextPiece() else { return }
            while !isOver, bytes.readableBytes > 0 {
                if pass(&bytes, context) { continue }
                return context.refuse("its certificates are too large or too costly, or others' have been just now")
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
            let (small, loop) = (Handshakes.smallByteCount, context.eventLoop)
            if passedByteCount == small, !all.budget.isExhausted { takenByteCount = small }
            let count = min(small + takenByteCount - passedByteCount, bytes.readableBytes)
            guard count > 0, let piece = bytes.readSlice(length: count) else { return false }
            passedByteCount += count
            // A hello takes as long as the server's own key and authorities make it, and is not refused for that.
            let isPlain = !isAnswered || passedByteCount <= Handshakes.plainByteCount
            let party = passedByteCount > small ? "" : host
            guard isPlain || all.rests.withLock({ $0[party] }) ?? .distantPast <= loop.now else { return false }
            let begun = Machine.threadMilliseconds
            context.fireChannelRead(NIOAny(piece))
            let took = Int64((overAt ?? Machine.threadMilliseconds) - begun)
            // Each millisecond can leave 100 KB behind, so what is missing has to come the sooner.
            if took > 1, !isOver {
                loop.assumeIsolated().scheduleTask(in: .milliseconds(40_000 / min(took, 20))) { [weak context] in
                    if (context?.handler as? Gate)?.isOver == false { context?.refuse("it has stalled") }
                }
            }
            if took <= 50 || isPlain { return true }
            let (now, end) = (loop.now, loop.now + .milliseconds(100 * (took - 50)))
            all.rests.withLock { $0 = $0.filter { $0.value > now }.merging([party: end], uniquingKeysWith: max) }
            return false
        }
    }

    /// Stands behind it.
    private final class Completion: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private let gate: Gate

        init(_ gate: Gate) { self.gate = gate }

        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            if case .handshakeCompleted? = event as? TLSUserEvent { gate.overAt = Machine.threadMilliseconds }
            context.fireUserInboundEventTriggered(event)
        }
    }
}

extension ChannelHandlerContext {
    fileprivate func refuse(_ reason: String) {
        fireErrorCaught(PluginError.reject(reason))
        close(promise: nil)
    }
}
