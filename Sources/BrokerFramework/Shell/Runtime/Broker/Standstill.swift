import BrokerWorld
import NIOCore
import Synchronization

/// Notices when others may have given this broker up, or it could not hear of that, because one of its event loops stood still.
///
/// Until it can have heard, `acks=1` counts as `acks=all`: what it acknowledged alone would be cut off by the next leader.
final class Standstill: Sendable {
    /// From when on the lead is in doubt, in monotonic nanoseconds. Changed under the lock.
    private let doubtsFrom = Atomic(Int64.max)
    /// When all loops will have had to come round again, and when the broker has had time to catch up after they did not.
    private let times = Mutex((due: Int64.max, caughtUp: Int64.min))

    /// How long it takes to catch up with the metadata, in milliseconds.
    private static let catchingUp: Int64 = 3000

    /// Whether others may lead by then.
    func doubts(at time: @autoclosure () -> Int64) -> Bool {
        let from = doubtsFrom.load(ordering: .relaxed)
        return from < .max && time() >= from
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
    /// - Parameter matters: whether another broker could lead.
    func watch(_ loops: [any EventLoop], _ timers: Timers, while matters: @escaping @Sendable () -> Bool)
        -> Timers.Timer
    {
        timers.every(milliseconds: AnswerPulse.intervalMilliseconds) { [self] in
            guard matters() else { return cameRound(timers, nextWithin: .max) }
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
                times.caughtUp = max(times.caughtUp, timers.deadline(afterMilliseconds: Self.catchingUp))
            }
            times.due = timers.deadline(afterMilliseconds: milliseconds)
            doubtsFrom.store(now < times.caughtUp ? .min : times.due, ordering: .relaxed)
        }
    }
}
