import BrokerPluginAPI
import BrokerWorld
import NIOCore

/// What waits for an answer: its correlation id, and what to do with the body or the failure. Called once, on the
/// connection's event loop.
struct PendingRequest {
    let correlationID: Int32
    let name: String
    let timeoutMilliseconds: Int64
    let complete: (Result<ByteBuffer, OutboundError>) -> Void
}

/// One connection's requests in flight. A broker answers in the order it was asked, so answers meet a queue.
///
/// Whatever is not as it must be ends the connection: after a timeout or an answer to something else, nothing that
/// follows can be trusted to belong to what waits for it. And what is given up must not arrive after what is sent in its place: a
/// marker would end the next transaction, a deletion take the topic that was made anew, a commit undo a later one.
final class OutboundHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let address: String
    private var frames: FrameAccumulator
    private var pending: CircularBuffer<(request: PendingRequest, deadline: Int64)> = []
    private var context: ChannelHandlerContext?
    private var failure: OutboundError?
    private let timers: Timers
    private var timer: (task: Timers.Timer, deadline: Int64)?
    /// How much of the next answer had come when it was last overdue.
    private var overdueByteCount = 0
    private var needsFlush = false
    private var hasSentUnanswered = false
    /// When to log in anew (KIP-368), in the timers' nanoseconds, and what does it.
    private var renewal: (due: Int64, begin: () -> Void)?
    /// Requests that wait for that.
    private var held: [() -> Void] = []

    init(address: String, maximumResponseByteCount: Int, timers: Timers) {
        self.timers = timers
        self.address = address
        frames = FrameAccumulator(maximumFrameByteCount: maximumResponseByteCount)
    }

    /// Writes the pieces of one request.
    func send(_ pieces: [ByteBuffer], expecting request: PendingRequest) {
        guard let context, failure == nil else { return request.complete(.failure(failure ?? closedError())) }
        let deadline = timers.deadline(afterMilliseconds: request.timeoutMilliseconds)
        pending.append((request, deadline))
        if timer.map({ deadline < $0.deadline }) ?? true { scheduleTimer(context) }
        write(pieces, context, promise: nil)
    }

    /// Writes the pieces of a request that gets no answer.
    ///
    /// - Parameter written: called once, on the event loop, when the system has taken all of it, or will not.
    func send(_ pieces: [ByteBuffer], written: @escaping @Sendable (Result<Void, OutboundError>) -> Void) {
        guard let context, failure == nil else { return written(.failure(failure ?? closedError())) }
        let promise = context.eventLoop.makePromise(of: Void.self)
        let closed = closedError()
        if !exchange(&hasSentUnanswered, with: true) { context.channel.dropUnsentAtClose(false) }
        promise.futureResult.whenComplete { result in written(result.mapError { _ in closed }) }
        write(pieces, context, promise: promise)
    }

    /// - Parameter promise: fulfilled with the last piece.
    private func write(_ pieces: [ByteBuffer], _ context: ChannelHandlerContext, promise: EventLoopPromise<Void>?) {
        for piece in pieces.dropLast() { context.write(wrapOutboundOut(piece), promise: nil) }
        context.write(wrapOutboundOut(pieces.last ?? ByteBuffer()), promise: promise)
        // Requests submitted in one burst leave in one write.
        guard !needsFlush else { return }
        needsFlush = true
        context.eventLoop.assumeIsolated().execute {
            self.needsFlush = false
            self.context?.flush()
        }
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }
    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        frames.append(unwrapInboundIn(data))
        while failure == nil {
            switch frames.next() {
            case .frame(let frame): answer(frame)
            case .needsMore: return
            case .badLength(let length): end(error(forLength: length))
            }
        }
    }

    /// What a length that cannot be shows of whoever sent it.
    private func error(forLength length: Int32) -> OutboundError {
        switch UInt32(bitPattern: length) {
        // An alert of TLS 1.0 to 1.3: 15 03 0x.
        case 0x1503_0000...0x1503_FFFF:
            OutboundError(.notAuthenticated, "\(address) wants connections to be encrypted with TLS")
        // "HTTP", as an answer begins.
        case 0x4854_5450: OutboundError(.malformedResponse, "\(address) answers in HTTP, not in Kafka's protocol")
        default: OutboundError(.malformedResponse, "\(address) sent a frame of length \(length)")
        }
    }

    private func answer(_ frame: ByteBuffer) {
        var frame = frame
        guard let correlationID: Int32 = frame.readInteger() else {
            return end(OutboundError(.malformedResponse, "\(address) sent an answer without a correlation id"))
        }
        guard let head = pending.first, head.request.correlationID == correlationID else {
            return end(
                OutboundError(.malformedResponse, "\(address) answered request \(correlationID), which is not the next")
            )
        }
        pending.removeFirst()
        overdueByteCount = 0
        head.request.complete(.success(frame))
        renewIfIdle()
    }

    /// Calls `send` now, or after logging in anew if that is due. On this connection: a full listener would take no other.
    func whenLoggedIn(_ send: @escaping () -> Void) {
        guard failure == nil, !held.isEmpty || renewal.map({ $0.due <= timers.now() }) == true else { return send() }
        held.append(send)
        renewIfIdle()
    }

    private func renewIfIdle() { if !held.isEmpty, pending.isEmpty { renewal.take()?.begin() } }

    /// - Parameter lifetime: in milliseconds; 0 for ever.
    func loggedIn(for lifetime: Int64, renew: @escaping () -> Void) {
        if lifetime > 0 { renewal = (timers.deadline(afterMilliseconds: lifetime - lifetime / 5), renew) }
        for send in exchange(&held, with: []) { send() }
    }

    func channelInactive(context: ChannelHandlerContext) {
        end(closedError())
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if let error = error as? PluginError {
            return end(OutboundError(.notAuthenticated, "cannot agree on TLS with \(address): \(error.message)"))
        }
        end(OutboundError(.connectionClosed, "the connection to \(address) failed: \(error)", underlying: error))
    }

    /// Fails everything that waits and closes the connection. Only the first reason counts.
    func end(_ error: OutboundError) {
        guard failure == nil else { return }
        failure = error
        timer.take()?.task.cancel()
        let givesUp = error.reason == .timedOut || !pending.isEmpty && !hasSentUnanswered
        context?.channel.dropUnsentAtClose(givesUp)
        for (request, _) in exchange(&pending, with: []) { request.complete(.failure(error)) }
        for send in exchange(&held, with: []) { send() }
        if givesUp { context?.channel.closeAbruptly() } else { context?.close(promise: nil) }
    }

    private func closedError() -> OutboundError {
        OutboundError(.connectionClosed, "\(address) closed the connection")
    }

    /// One timer serves all requests: it is set to the first deadline, and set anew when it goes off.
    private func scheduleTimer(_ context: ChannelHandlerContext) {
        timer.take()?.task.cancel()
        guard let next = pending.lazy.map(\.deadline).min() else { return }
        let bound = NIOLoopBound(self, eventLoop: context.eventLoop)
        timer = (timers.schedule(at: next) { bound.eventLoop.execute { bound.value.timerFired() } }, next)
    }

    private func timerFired() {
        guard let context, failure == nil else { return }
        let now = timers.now()
        if let late = pending.first(where: { $0.deadline <= now }) {
            let milliseconds = late.request.timeoutMilliseconds
            // Who takes answers of any size would ask for the same one for ever.
            let arrived = frames.heldByteCount - exchange(&overdueByteCount, with: frames.heldByteCount)
            if frames.maximumFrameByteCount == .max, arrived >= 1 << 20 {
                for index in pending.indices { pending[index].deadline = now + milliseconds * 1_000_000 }
                return scheduleTimer(context)
            }
            return end(
                OutboundError(.timedOut, "\(address) did not answer \(late.request.name) within \(milliseconds) ms"))
        }
        scheduleTimer(context)
    }
}
