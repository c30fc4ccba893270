import BrokerPluginAPI
import BrokerWorld
import NIOCore

/// A client's way from its first byte to being served, and the renewal of its login.
extension ConnectionHandler {
    /// How long a client may take to be served, in milliseconds.
    private static let arrivalMilliseconds: Int64 = 60_000

    /// Who does not finish saying who it is would hold its connection for nothing.
    func watchArrival() {
        arrivalCheck = after(milliseconds: Self.arrivalMilliseconds) { connection in
            if connection.peer == nil { connection.context?.close(promise: nil) }
        }
    }

    var isLoginOver: Bool { session.isOver(readAt: lastRead / 1_000_000, takenUpAt: timers.now() / 1_000_000) }

    func belongsToLogin(_ frame: ByteBuffer) -> Bool {
        login?.takes(frame, isServed: peer != nil, ends: session.end != nil) ?? false
    }

    /// Takes a frame that belongs to a login, or that is not to be served. False if it is a request like any other.
    func takeLogin(
        _ frame: ByteBuffer, _ context: ChannelHandlerContext, _ bound: NIOLoopBound<ConnectionHandler>
    ) -> Bool {
        guard let login else { return false }
        guard belongsToLogin(frame) else {
            if peer == nil {
                login.greet(
                    Peer(
                        id: id, principal: PrincipalName.anonymous, session.facts, untaken: writer.budget, isGuest: true
                    ))
                return false
            }
            guard isLoginOver else { return false }
            endLogin("it has not logged in again in time", context)
            return true
        }
        guard frame.readableBytes <= login.handler.maximumFrameByteCount else {
            endLogin("its login is larger than sasl.server.max.receive.size", context)
            return true
        }
        // Those of the usual size must always get through.
        let weight = frame.readableBytes > 20 << 10 ? 2 * frame.readableBytes : 0
        guard weight == 0 || !budgets.strangers.isExhausted else {
            endLargeLogin(context)
            return true
        }
        budgets.strangers.take(weight)
        let number = replies.open(byteCount: 0)
        hold(until: number)
        let (facts, handler, progress) = (session.facts, login.handler, login.progress)
        handler.threads.run(for: context.remoteAddress?.stranger ?? "") { [channel = context.channel, budgets] in
            var progress = progress
            // No limit holds for connections that are gone.
            let step = channel.isActive ? await handler.answer(frame, from: facts, &progress) : .refusal(nil)
            budgets.strangers.release(weight)
            bound.eventLoop.execute { [progress] in bound.value.loginAnswered(number, step, progress) }
        }
        return true
    }

    func endLargeLogin(_ context: ChannelHandlerContext) { endLogin("too many large logins are under way", context) }

    /// Nothing that the client has sent counts any more.
    private func endLogin(_ reason: String, _ context: ChannelHandlerContext) {
        turnedAway(reason, session.facts)
        (isTurnedAway, isClosing) = (true, true)
        context.channel.closeAbruptly()
    }

    private func loginAnswered(_ number: UInt64, _ step: LoginStep, _ progress: LoginProgress) {
        login?.progress = progress
        switch step {
        case .answer(let frame): completed(number, with: .send(frame), pausing: 0)
        case .success(let own, let end, let frame):
            guard session.loggedIn(own, until: end), openSession() else {
                isTurnedAway = true
                return completed(number, with: .close, pausing: 0)
            }
            completed(number, with: .send(frame), pausing: 0)
        case .refusal(let frame):
            isTurnedAway = true
            completed(number, with: frame.map { .sendLast($0) } ?? .close, pausing: 0)
        }
    }
}
