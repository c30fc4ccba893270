import BrokerWorld
import NIOCore
import Synchronization

/// Notices when others may have given this broker up, or it could not hear of that, because it stood still or is cut off.
///
/// Until it can have heard, `acks=1` counts as `acks=all`: what it acknowledged alone would be cut off by the next leader. And who
/// asks where logs end, or what groups have committed, waits.
final class Standstill: Sendable {
    /// From when on the lead is in doubt, in monotonic nanoseconds. Changed under the lock.
    private let doubtsFrom = Atomic(Int64.max)
    /// When all loops will have had to come round again, and when the broker has had time to catch up after they did not;
    /// how often they were found overdue since they last did.
    private let times = Mutex((due: Int64.max, caughtUp: Int64.min, overdueCount: Int64(0)))

    /// When it was last seen not to be cut off, and until when it may not have heard all since, in nanoseconds.
    private let contact = Mutex((at: Int64.min, missedUntil: Int64.min))

    /// When the loops last went on after they had stood, and for how long they had; in nanoseconds.
    private let last = Mutex((end: Int64.min, length: Int64(0)))
    /// Whether it has been cut off for so long that others will have given it up, if they can decide anything.
    let isForsaken = Atomic(false)

    /// Whether it hears of no active controller, be there one or not, or has yet to catch up with it.
    private let isUninformed = Atomic(false)

    /// How long it takes to catch up with the metadata, in milliseconds.
    private static let catchingUp: Int64 = 3000

    /// Whether others may lead by then.
    func doubts(at time: @autoclosure () -> Int64) -> Bool {
        let from = doubtsFrom.load(ordering: .relaxed)
        return from < .max && time() >= from
    }

    /// Whether others may have gone on without this broker's knowing: it has stood still, or was cut off.
    func mayBeOutdated(at now: Int64) -> Bool {
        doubts(at: now) && times.withLock { $0.caughtUp < .max } || now < contact.withLock { $0.missedUntil }
    }

    /// The same for however long no controller is heard of: what would make a client give up its position is not said meanwhile.
    func mayBeDeposed(at now: Int64) -> Bool { isUninformed.load(ordering: .relaxed) || mayBeOutdated(at: now) }

    /// Whether a loop has stood still until just now.
    func hasStood(at now: Int64) -> Bool { times.withLock { now >= $0.due || now < $0.caughtUp && $0.caughtUp < .max } }

    /// For how many milliseconds a request that was read then may have waited for a loop that stood.
    func delay(ofReadAt time: Int64) -> Int64 {
        last.withLock { time - 500_000_000 < $0.end ? $0.length / 1_000_000 : 0 }
    }

    /// For how many of these calls a loop has stood by now. A pause of the whole process counts once, however long.
    func countOverdue(at now: Int64) -> Int64 {
        times.withLock { times in
            // Nothing is due for a broker that was alone, and it stays so if a loop stands before the first round with company.
            if now >= times.due || times.due == .max { times.overdueCount += 1 }
            return times.overdueCount
        }
    }

    /// From now on others may lead at any moment.
    func doubtForGood() {
        times.withLock { times in
            times.caughtUp = .max
            doubtsFrom.store(.min, ordering: .relaxed)
        }
    }

    /// Watches until the timer is cancelled.
    ///
    /// - Parameters:
    ///   - isCutOff: whether a quorum may be at work of which this node hears nothing.
    ///   - matters: whether another broker could lead.
    func watch(
        _ loops: [any EventLoop], _ timers: Timers, isCutOff: @escaping @Sendable () -> Bool,
        isInformed: @escaping @Sendable () -> Bool, while matters: @escaping @Sendable () -> Bool
    ) -> Timers.Timer {
        timers.every(milliseconds: AnswerPulse.intervalMilliseconds) { [self] in
            isUninformed.store(!isInformed(), ordering: .relaxed)
            var isForsaken = false
            defer { self.isForsaken.store(isForsaken, ordering: .relaxed) }
            guard matters() else { return cameRound(timers, nextWithin: .max) }
            contact.withLock { contact in
                guard isCutOff() else { return contact.at = timers.now() }
                // Not for long: there may be none at all. By then Kafka, too, has brokers that are cut off and do not know.
                isForsaken = timers.now() - 10_000_000_000 >= contact.at
                if !isForsaken { contact.missedUntil = timers.deadline(afterMilliseconds: 1000) }
            }
            let round = Gathering((), left: loops.count)
            for loop in loops {
                loop.execute {
                    if round.settle({ _ in }) != nil { self.cameRound(timers, nextWithin: AnswerPulse.shortestSilence) }
                }
            }
        }
    }

    private func cameRound(_ timers: Timers, nextWithin milliseconds: Int64) {
        times.withLock { times in
            let now = timers.now()
            if now >= times.due {
                last.withLock { [due = times.due] in $0 = (now, now - due + AnswerPulse.shortestSilence * 1_000_000) }
                times.caughtUp = max(times.caughtUp, timers.deadline(afterMilliseconds: Self.catchingUp))
            }
            (times.due, times.overdueCount) = (timers.deadline(afterMilliseconds: milliseconds), 0)
            let certainFrom = max(times.caughtUp, contact.withLock { $0.missedUntil })
            doubtsFrom.store(now < certainFrom ? .min : times.due, ordering: .relaxed)
        }
    }
}

extension ReplicaManager {
    var mayBeOutdated: Bool { standstill.mayBeOutdated(at: timers.now()) }
}
