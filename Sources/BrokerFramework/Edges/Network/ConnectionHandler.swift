import BrokerCLibrary
import BrokerPluginAPI
import BrokerWire
import BrokerWorld
import NIOCore
import NIOTLS
import Synchronization

/// One connection: cuts its bytes into frames, hands them on, and writes the answers in order.
///
/// Everything happens on the connection's event loop. Reading stops while too many requests are unanswered, too
/// many bytes are in hand, or the client does not take its answers; so a client can only exhaust itself.
final class ConnectionHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    let id: UInt64
    var session: Session
    private let encryption: (any TLSEndpoint)?
    let turnedAway: (String, AuthenticationContext) -> Void
    /// There on a listener whose clients log in.
    let login: ConnectionLogin?
    /// Whether the client was refused, and nothing it has sent counts any more.
    var isTurnedAway = false
    var arrivalCheck: Timers.Timer?
    let budgets: ConnectionBudgets
    private let identify: (AuthenticationContext) -> String?
    /// Who is served; nil until the client has shown who it is.
    var peer: Peer?
    let handler: any FrameHandler
    private let limits: ConnectionLimits
    var budget: InFlightBudget { budgets.inHand }
    let turns: LoopTurns
    var context: ChannelHandlerContext?
    /// This handler for other threads; there while it has a context.
    var bound: NIOLoopBound<ConnectionHandler>?
    var accumulator: FrameAccumulator
    var replies: ReplyQueue<ReplyOutcome>
    private var wantsRead = false
    /// Whether the client takes its answers.
    private var isWritable = true
    private var isHandlingFrames = false
    var isClosing = false
    private var isDraining = false
    private var isWaitingForBudget = false
    /// What the requests in hand have beyond the budget.
    private var credit: InFlightBudget.Credit?
    /// What they count once their client has left.
    var leftover: InFlightBudget.Credit?
    /// The request whose answer the next one waits for.
    var heldFor: UInt64?
    /// The next frame waits until others have had their turn.
    private var isWaitingForTurn = false
    /// The event loop, while frames of a client that has left are still to be carried out.
    var restLoop: (any EventLoop)?
    /// When they are given up, in the timers' nanoseconds.
    var restEnd: Int64 = 0
    let writer: ReplyWriter
    let timers: Timers
    private var pause: ConnectionPause
    var halfRead: HalfReadFrame
    /// When bytes came last, in the timers' nanoseconds.
    var lastRead: Int64
    /// When the reads began that are not complete yet.
    private var firstRead = Int64.max
    private var idleCheck: Timers.Timer?

    /// - Parameters:
    ///   - id: unique in the process.
    ///   - identify: says who a client is that has shown what its listener wants to see; nil if it is not to be served.
    init(
        id: UInt64, session: Session, security: ListenerSecurity, encryption: (any TLSEndpoint)?,
        writer: ReplyWriter, identify: @escaping (AuthenticationContext) -> String?, handler: any FrameHandler,
        limits: ConnectionLimits, budgets: ConnectionBudgets, turns: LoopTurns, timers: Timers
    ) {
        self.id = id
        self.session = session
        self.encryption = encryption
        self.writer = writer
        turnedAway = security.turnedAway
        login = session.facts.securityProtocol.usesSASL ? security.logins.map(ConnectionLogin.init) : nil
        self.identify = identify
        self.handler = handler
        self.limits = limits
        self.budgets = budgets
        self.turns = turns
        self.timers = timers
        replies = ReplyQueue(budget: budgets.held)
        pause = ConnectionPause(timers)
        accumulator = FrameAccumulator(
            maximumFrameByteCount: login?.handler.maximumFrameByteCount ?? limits.maximumFrameByteCount)
        accumulator.budget = budgets.halfRead
        lastRead = timers.now()
        halfRead = HalfReadFrame(budget: login == nil ? budgets.halfRead : budgets.strangers, now: lastRead)
    }

    deinit { halfRead.end() }

    func handlerAdded(context: ChannelHandlerContext) {
        (self.context, writer.context) = (context, context)
        bound = NIOLoopBound(self, eventLoop: context.eventLoop)
    }

    func handlerRemoved(context: ChannelHandlerContext) { (self.context, writer.context, bound) = (nil, nil, nil) }

    func channelActive(context: ChannelHandlerContext) {
        guard openSession() else { return context.close(promise: nil) }
        context.read()
        if peer == nil { watchArrival() }
        if let idle = limits.idleMilliseconds { checkIdle(afterMilliseconds: idle) }
    }

    /// Finds out who the client is, if it has shown all that its listener wants to see. False if it is not to be served.
    func openSession() -> Bool {
        guard session.stage == .authenticated else { return true }
        guard let principal = identify(session.facts) else { return false }
        session.identified()
        let peer = Peer(id: id, principal: principal, session.facts, untaken: writer.budget, loginEnd: session.end)
        // What is known of a connection outlasts the renewal of its login.
        if let known = self.peer, known.principal.utf8.elementsEqual(principal.utf8), known.hasProof == peer.hasProof {
            known.loginEnd.store(session.end ?? .max, ordering: .relaxed)
            return true
        }
        if let guest = login?.guest {
            peer.library.store(guest.library.load(ordering: .relaxed), ordering: .relaxed)
        }
        self.peer = peer
        writer.owner = peer.owner
        accumulator.maximumFrameByteCount = limits.maximumFrameByteCount
        if login != nil { halfRead.move(to: budgets.halfRead) }
        arrivalCheck.take()?.cancel()
        if waitsForLeftovers { pause(milliseconds: 500) }
        return true
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // What was never encrypted is nobody's request.
        guard session.stage != .handshaking || encryption == nil else { return }
        lastRead = timers.now()
        firstRead = min(firstRead, lastRead)
        // Strangers' logins are bounded here, read by read.
        if peer == nil, halfRead.hasNoRoom(for: accumulator.nextByteCount) { return endLargeLogin(context) }
        accumulator.append(unwrapInboundIn(data))
        handleFrames()
        guard accumulator.heldByteCount > 0, peer != nil, let socket = writer.socket else { return }
        if accumulator.extend(by: socket.receive) { handleFrames() }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        writer.flush()
        let now = timers.now()
        halfRead.stamp(now)
        turns.note(now &- exchange(&firstRead, with: .max), hasPolled: true)
        watchHalfReadFrame()
        wantsRead = true
        readIfAllowed()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        isWritable = context.channel.isWritable
        guard isWritable else { return }
        handleFrames()
        writer.flush()
        readIfAllowed()
    }

    func channelInactive(context: ChannelHandlerContext) {
        // Who was sent away has nothing more to say.
        restLoop = isClosing ? nil : context.eventLoop
        restEnd = timers.deadline(afterMilliseconds: 10_000)
        isClosing = true
        idleCheck?.cancel()
        arrivalCheck?.cancel()
        pause.cancel()
        replies.discardAnswers()
        if let peer { handler.disconnected(peer) }
        handleRest(mustWait: turns.isCrowded && accumulator.heldByteCount > 0)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is DrainEvent {
            isDraining = true
            closeIfDrained()
        } else if event is EndPauseEvent {
            endPause()
        } else if case .handshakeCompleted? = event as? TLSUserEvent {
            session.handshakeEnded(with: encryption?.peer(of: context.channel) ?? TLSPeer())
            if !openSession() { context.close(promise: nil) }
        } else {
            context.fireUserInboundEventTriggered(event)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if session.stage == .handshaking, !isClosing {
            turnedAway("the TLS handshake failed: \(error)", session.facts)
            isClosing = true
        } else if (error as? IOError)?.errnoCode == EIO {
            turnedAway(
                "the records of its fetch cannot be read; if this goes on, stop this broker and check its disk",
                session.facts)
        }
        context.close(promise: nil)
    }

    /// Looks after a while whether anything was asked meanwhile: cheaper than a timer that every read moves.
    private func checkIdle(afterMilliseconds delay: Int64) {
        idleCheck = after(milliseconds: delay) { $0.closeIfIdle() }
    }

    /// Calls `look` on the event loop after a while; nil if the connection is gone.
    func after(milliseconds: Int64, _ look: @escaping @Sendable (ConnectionHandler) -> Void) -> Timers.Timer? {
        guard let bound else { return nil }
        return timers.schedule(afterMilliseconds: milliseconds) { bound.eventLoop.execute { look(bound.value) } }
    }

    private func closeIfIdle() {
        guard let context, !isClosing, let idle = limits.idleMilliseconds else { return }
        let left = idle - (timers.now() - halfRead.lastSign) / 1_000_000
        // A client that waits for an answer is not idle.
        if left <= 0, replies.count == 0 { return context.close(promise: nil) }
        checkIdle(afterMilliseconds: left > 0 ? left : 1000)
    }

    // MARK: Requests

    private var mayHandle: Bool {
        !isClosing && !isTurnedAway && !isDraining && heldFor == nil && !isWaitingForTurn
            && replies.heldByteCount < Self.maximumHeldByteCount && replies.count < limits.maximumUnansweredRequests
            && !pause.isOn && isWritable && !writer.isBackedUp && (!budget.isExhausted || isModest())
            && (replies.count == 0 || mayOverlap)
    }

    /// Whether the next request is begun before those in hand are answered.
    ///
    /// A producer must not get far ahead of the followers that it waits for: they would fall out of sync, and it would send again.
    private var mayOverlap: Bool {
        replies.openByteCount < 256 << 10 && !replies.budget.isExhausted
            && accumulator.nextKey.map(handler.waitsForEarlier) != true
    }

    /// Whether it asks for so little that it is served whatever others have in hand: their requests may wait for days.
    ///
    /// The last of the room for that is for records: producers go on whatever else is asked. Followers need none:
    /// without them the others never end.
    @inline(never)
    private func isModest() -> Bool {
        guard replies.count == 0 else { return false }
        let (halves, largest) = accumulator.nextKey.map(handler.hasRecords) == false ? (3, 1 << 20) : (4, .max)
        let most = budget.isUsed(halves: halves) && !budget.mayLend(to: owner) ? Self.smallByteCount : largest
        if accumulator.nextByteCount <= min(hasLeftTooMuch ? 256 : most, budget.limit / 64) { return true }
        guard let peer, let key = accumulator.nextKey, accumulator.nextByteCount <= 2 << 20 else { return false }
        return handler.isAwaited(key, from: peer)
    }

    static let smallByteCount = 16 << 10

    /// So many bytes of answers may wait for one before them; no more requests are taken then.
    private static let maximumHeldByteCount = 4 << 20

    /// - Parameter hasWaited: whether this is its turn. If it queued again, those with many requests would keep the queue from ending.
    private func handleFrames(hasWaited: Bool = false) {
        guard !isHandlingFrames, let context, let bound, peer != nil || login != nil else { return }
        var (handled, begun) = (0, hasWaited ? timers.now() : nil)
        isHandlingFrames = true
        defer {
            isHandlingFrames = false
            halfRead.note(
                peer == nil ? accumulator.claimedByteCount : accumulator.heldByteCount,
                reserved: accumulator.reservedByteCount)
        }
        while mayHandle {
            if turns.isCrowded, !hasWaited, mustQueue { return turns.enqueue(of: owner, giveWay()) }
            switch accumulator.next() {
            case .needsMore:
                return
            case .badLength:
                isClosing = true
                return context.close(promise: nil)
            case .frame(let frame):
                halfRead.completed()
                if login != nil, takeLogin(frame, context, bound) { continue }
                let number = open(frame)
                guard let peer = peer ?? login?.guest else { return }
                handler.received(
                    frame, from: peer, reply: Reply(connection: bound, number: number, receivedAt: lastRead))
                guard accumulator.heldByteCount > 0 else { return }
                handled += 1
                // The clock is asked only where requests come in numbers.
                guard handled % 4 == 0 || hasWaited else { continue }
                let now = timers.now()
                if now - (begun ?? now) > turns.length { turns.waitAgain(of: owner, giveWay()) }
                begun = begun ?? now
            }
        }
        if budget.isExhausted { waitForBudget() }
    }

    /// Counts a request as being in hand; answers its number.
    func open(_ frame: ByteBuffer) -> UInt64 {
        let isPlain = frame.readableBytes <= Self.smallByteCount && replies.count == 0
        let byteCount = isPlain ? frame.readableBytes : weigh(frame)
        budget.take(byteCount)
        return replies.open(byteCount: byteCount)
    }

    /// A request is in hand no more.
    private func release(_ byteCount: Int) {
        budget.release(byteCount)
        if credit != nil, replies.openByteCount == 0 { credit = nil }
    }

    /// How much memory it may come to take when it is decoded; but no one request takes the room that is kept for records.
    /// Beyond the budget it counts against its owner.
    @inline(never)
    private func weigh(_ frame: ByteBuffer) -> Int {
        // A connection has a little of its own, but not for each of its requests.
        let (light, call) = replies.count == 0 ? (32 << 10, 0) : (0, 1024)
        var weight = frame.readableBytes + call
        if frame.readableBytes > light, let key: Int16 = frame.peekInteger(), !handler.hasRecords(key) {
            weight = max(weight, min(weight + 7 * (frame.readableBytes - light), budget.limit / 2))
        }
        if credit == nil, budget.isUsed(halves: 3) { credit = InFlightBudget.Credit(weight, of: owner, in: budget) }
        return weight
    }

    /// Other nodes ask for the versions to see whether this one still runs, and give it up when that takes seconds.
    /// They ask once at a time. Each that passes counts against its owner.
    private var mustQueue: Bool {
        guard let key = accumulator.nextKey else { return false }
        return key != APIKey.apiVersions.rawValue
            || accumulator.heldByteCount > min(1024, accumulator.nextByteCount) + 4 || !turns.letsPass(owner)
    }

    /// Takes no more frames; answers how to go on when the others of the event loop have had their turn.
    private func giveWay() -> @Sendable () -> Void {
        isWaitingForTurn = true
        return { [bound] in
            bound?.value.isWaitingForTurn = false
            bound?.value.resume(hasWaited: true)
        }
    }

    var owner: String { peer?.owner ?? session.facts.host }

    func takeTurn(_ work: @escaping @Sendable () -> Void) { turns.wait(of: owner, work) }

    func runUnlessCrowded(_ work: @escaping @Sendable () -> Void) {
        turns.runUnlessCrowded(of: owner, now: timers.now, work)
    }

    /// A fetch that is woken does not end the hold of a later request.
    func hold(until number: UInt64) { heldFor = max(heldFor ?? 0, number) }

    func endHold(for number: UInt64) {
        guard heldFor == number else { return }
        heldFor = nil
        if isClosing { handleRest() } else { resume() }
    }

    func count(_ number: UInt64, as byteCount: Int) {
        release(-replies.recount(number, as: byteCount))
        guard replies.openByteCount > 0 else { return leftover = nil }
        if credit != nil || budget.isUsed(halves: 3) { credit = .init(replies.openByteCount, of: owner, in: budget) }
    }

    private func readIfAllowed() {
        guard wantsRead, let context else { return }
        guard mayHandle else {
            // Nothing else would look again once the budget is free: it may be other connections that use it up.
            if budget.isExhausted { waitForBudget() }
            return
        }
        guard halfRead.mayGrow(to: accumulator.nextByteCount, of: peer?.owner) else { return waitForBudget() }
        wantsRead = false
        context.read()
    }

    /// Looks again a little later: the bytes that are in hand belong to other connections.
    private func waitForBudget() {
        guard let bound, !isClosing, !isWaitingForBudget else { return }
        isWaitingForBudget = true
        turns.poll {
            bound.value.isWaitingForBudget = false
            bound.value.resume()
        }
    }

    private func resume(hasWaited: Bool = false) {
        let begun = accumulator.heldByteCount > 0 ? timers.now() : nil
        handleFrames(hasWaited: hasWaited)
        writer.flush()
        if let begun { turns.note(timers.now() - begun) }
        readIfAllowed()
    }

    /// Sees to it that a large frame does not come to a standstill halfway while others want to be read.
    private func watchHalfReadFrame() {
        guard !isClosing, halfRead.beginsWatch() else { return }
        _ = after(milliseconds: HalfReadFrame.watchMilliseconds) {
            guard $0.halfRead.endsWatch() else { return $0.watchHalfReadFrame() }
            $0.context?.close(promise: nil)
        }
    }

    // MARK: Pauses

    private func pause(milliseconds: Int64) {
        guard milliseconds > 0, let bound, !isClosing else { return }
        pause.begin(milliseconds: milliseconds) { bound.eventLoop.execute { bound.value.endPauseIfOver() } }
    }

    private func endPauseIfOver() {
        guard pause.isOver else { return }
        if waitsForLeftovers { pause(milliseconds: 500) } else { endPause() }
    }

    private func endPause() {
        guard pause.isOn else { return }
        pause.cancel()
        resume()
    }

    // MARK: Answers

    /// Answers whether the bytes were taken, which they are if they are few and their turn has come.
    func completed(_ number: UInt64, with bytes: UnsafeRawBufferPointer, pausing milliseconds: Int64) -> Bool {
        guard !isClosing, replies.isNext(number), writer.gather(bytes) else { return false }
        completed(number, with: .nothing, pausing: milliseconds)
        return true
    }

    func completed(_ number: UInt64, with outcome: ReplyOutcome, pausing milliseconds: Int64) {
        if number == heldFor {
            heldFor = nil
            restLoop?.assumeIsolated().execute { self.handleRest() }
        }
        // What is still being worked on takes its memory, whether its client is there or not.
        guard !isClosing else { return count(number, as: 0) }
        if let byteCount = replies.endNext(number) {
            release(byteCount)
            give(outcome)
            while !isClosing, let outcome = replies.next() { give(outcome) }
            closeIfDrained()
        } else {
            // Many requests may have been begun while there was room still.
            let isLittle = replies.heldByteCount + outcome.memoryByteCount <= UntakenAnswers.small
            let outcome = isLittle || !replies.budget.isExhausted ? outcome : .close
            guard let byteCount = replies.complete(number, with: outcome, size: outcome.memoryByteCount) else { return }
            release(byteCount)
        }
        pause(milliseconds: milliseconds)
        // Answers given while frames are handled are flushed together, after the last of them.
        guard !isHandlingFrames else { return }
        guard accumulator.heldByteCount > 0, let bound else { return resume() }
        // Not on the stack of who answers: its next request may answer a third connection, and so on without end.
        bound.eventLoop.execute { bound.value.resume() }
    }

    /// Hands on an answer whose turn it is.
    private func give(_ outcome: ReplyOutcome) {
        switch outcome {
        case .send(let frame): writer.write(frame)
        case .sendLast(let frame):
            writer.write(frame)
            closeAfterFlush()
        case .nothing: break
        case .close: closeAfterFlush()
        }
    }

    private func closeAfterFlush() {
        isClosing = true
        writer.closeAfterFlush()
    }

    private func closeIfDrained() {
        guard isDraining, !isClosing, replies.count == 0 else { return }
        closeAfterFlush()
    }
}
