import BrokerWire
import BrokerWorld
import NIOCore

/// What remains of a connection whose client has left.
extension ConnectionHandler {
    /// What the client had sent when it left is carried out all the same, if it has an effect that nobody waits for. No limit holds
    /// for connections that are gone, so they get little time and room.
    func handleRest(mustWait: Bool = false) {
        let begun = timers.now()
        defer {
            let byteCount = min(replies.openByteCount, Self.smallByteCount)
            if byteCount > 0 { leftover = .init(byteCount + 2048, of: owner, in: replies.budget) }
        }
        guard let restLoop, let peer, !isTurnedAway, !isLoginOver, begun < restEnd else { return endRest() }
        if hasLeftTooMuch || budget.isUsed(halves: 6) && !budget.mayLend(to: owner) { return endRest() }
        let bound = NIOLoopBound(self, eventLoop: restLoop)
        while heldFor == nil, !mustWait, timers.now() - begun < LoopTurns.longest {
            guard case .frame(let frame) = accumulator.next(), !belongsToLogin(frame) else { return endRest() }
            guard handler.hasEffect(frame) else { continue }
            handler.received(
                frame, from: peer, reply: Reply(connection: bound, number: open(frame), receivedAt: lastRead))
        }
        halfRead.count(max(accumulator.heldByteCount, accumulator.reservedByteCount))
        turns.note(timers.now() - begun)
        if budgets.halfRead.isExhausted { return endRest() }
        if heldFor == nil { turns.wait { bound.value.handleRest() } }
    }

    /// Each of an owner's connections is served a small request whatever the budget says, and can leave it behind.
    var hasLeftTooMuch: Bool { replies.budget.credit(of: owner) > 16 << 20 }

    /// Not who may be a follower: without them what was left never ends.
    var waitsForLeftovers: Bool {
        hasLeftTooMuch && peer.map { handler.isAwaited(APIKey.fetch.rawValue, from: $0) } == false
    }

    private func endRest() {
        restLoop = nil
        accumulator = FrameAccumulator(maximumFrameByteCount: 0)
        halfRead.end()
    }
}
