import BrokerWorld
import NIOCore
import Synchronization

/// Lets the connections of one event loop that have much to do take turns, between two looks at the sockets.
///
/// An event loop does whatever is due before it looks at a socket again, so connections that each came back by themselves
/// could keep it from that for good.
final class LoopTurns: Sendable {
    private typealias Turn = @Sendable () -> Void

    private let eventLoop: any EventLoop
    private let waiting = Mutex(FairQueue())
    /// For how many nanoseconds connections have had the event loop since it last showed that it gets to other things.
    private let busy = Atomic<Int64>(0)
    /// Those who found the loop crowded.
    private let queue = Mutex(FairQueue())
    /// Whether any stand in the queue, and it is not their turn.
    private let isQueueing = Atomic(false)
    /// How many nanoseconds each owner has had past the queue since that last moved.
    private let passing = Mutex<[String: Int64]>([:])
    /// How many connections wait that have used up a turn.
    private let backlogCount = Atomic(0)
    /// How often turns were left over for later.
    private let sliceCount = Atomic(0)
    /// Those who want to look again.
    private let polling = Mutex<[Turn]>([])

    /// Whether each turn may take milliseconds, or leave that much for later: the sockets are looked at after every such one.
    private let areLong: Bool

    init(_ eventLoop: any EventLoop, areLong: Bool = false) { (self.eventLoop, self.areLong) = (eventLoop, areLong) }

    /// Whether so many had much to do at the same moment that others are to queue. Nobody passes while any do.
    var isCrowded: Bool { busy.load(ordering: .relaxed) > 250_000_000 || isQueueing.load(ordering: .relaxed) }

    /// Whether it has not got to other things for so long that what cannot queue is to be given up.
    var isOverrun: Bool { busy.load(ordering: .relaxed) > 300_000_000 }

    /// How long a client with many requests may have the event loop for itself, in nanoseconds.
    static let longest: Int64 = 2_000_000

    /// The same now: the more of them wait, the shorter, or a round would take seconds.
    var length: Int64 { max(Self.longest / Int64(1 + backlogCount.load(ordering: .relaxed) / 16), 50_000) }

    /// The same as `wait`, for one who has had the event loop for so long.
    func waitAgain(of owner: String, _ turn: @escaping @Sendable () -> Void) {
        backlogCount.add(1, ordering: .relaxed)
        wait(of: owner) { [self] in
            backlogCount.subtract(1, ordering: .relaxed)
            turn()
        }
    }

    /// A connection has had the event loop for so many nanoseconds.
    ///
    /// - Parameter hasPolled: whether that was for what its socket has just brought. Tasks may follow one another for ever.
    func note(_ nanoseconds: Int64, hasPolled: Bool = false) {
        let (before, after) = busy.wrappingAdd(max(0, nanoseconds), ordering: .relaxed)
        guard before < 50_000_000, after >= 50_000_000 else { return }
        let reset: @Sendable () -> Void = { [self] in busy.store(0, ordering: .relaxed) }
        if hasPolled { eventLoop.execute(reset) } else { eventLoop.afterPoll(reset) }
    }

    /// Does at once what is cheap by itself, and may come by the thousand; in its turn if the loop is crowded. On the event loop.
    ///
    /// - Parameter now: in nanoseconds.
    func runUnlessCrowded(
        of owner: String? = nil, now: @escaping @Sendable () -> Int64, _ work: @escaping @Sendable () -> Void
    ) {
        if isCrowded { return enqueue(of: owner) { [self] in runUnlessCrowded(of: owner, now: now, work) } }
        let begun = now()
        work()
        note(now() - begun)
    }

    /// Whether what cannot wait may pass the queue. Anybody can bring such, on thousands of connections, so an owner has 50 ms of it.
    ///
    /// - Parameter nanoseconds: count against those; where nothing is measured, so many that four pass.
    func letsPass(_ owner: String, counting nanoseconds: Int64 = 12_500_000) -> Bool {
        passing.withLock { passing in
            passing[owner, default: 0] += nanoseconds
            return passing[owner, default: 0] <= 50_000_000
        }
    }

    /// Calls `turn`, which notes its time, after those who found the loop crowded before. On the event loop.
    func enqueue(of owner: String? = nil, _ turn: @escaping @Sendable () -> Void) {
        guard queue.withLock({ $0.append(turn, of: owner) }) else { return }
        isQueueing.store(true, ordering: .relaxed)
        scheduleQueue()
    }

    private func scheduleQueue() {
        eventLoop.afterPoll { [self] in
            isQueueing.store(false, ordering: .relaxed)
            busy.store(0, ordering: .relaxed)
            passing.withLock { $0 = [:] }
            while case let before = busy.load(ordering: .relaxed), before < 20_000_000,
                let turn = queue.withLock({ $0.first?.work })
            {
                turn()
                queue.withLock { _ = $0.popFirst(after: busy.load(ordering: .relaxed) - before) }
            }
            guard queue.withLock({ $0.first != nil }) else { return }
            isQueueing.store(true, ordering: .relaxed)
            eventLoop.execute { [self] in scheduleQueue() }
        }
    }

    /// Calls `turn` after a few milliseconds, with all others that do so; the later the more they are. On the event loop.
    func poll(_ turn: @escaping @Sendable () -> Void) {
        let isFirst = polling.withLock { polling in
            defer { polling.append(turn) }
            return polling.isEmpty
        }
        guard isFirst else { return }
        // The pause begins when the round is over.
        eventLoop.execute { [self] in
            eventLoop.scheduleTask(in: .microseconds(5000 + 10 * polling.withLock { Int64($0.count) })) { [self] in
                for turn in polling.withLock({ exchange(&$0, with: []) }) { turn() }
            }
        }
    }

    /// Calls `turn` on the event loop, when those who came before have had theirs.
    func wait(of owner: String? = nil, _ turn: @escaping @Sendable () -> Void) {
        if waiting.withLock({ $0.append(turn, of: owner) }) { scheduleNext() }
    }

    /// Turns get half as much time as the rest of the loop has had since the last: on a busy one, each would cost a whole round.
    private func scheduleNext() {
        let due = eventLoop.now + .microseconds(100)
        eventLoop.scheduleTask(deadline: due) { [self] in
            let now = eventLoop.now
            takeTurns(
                until: now + .nanoseconds(min((now - due).nanoseconds / 2, 50_000_000) + (areLong ? 1_000_000 : 0)))
        }
    }

    private func takeTurns(until end: NIODeadline) {
        var (isMore, count) = (true, 0)
        // A few at a time: what they leave for later is a part of them, and comes before the next.
        repeat {
            let begun = eventLoop.now
            waiting.withLock { $0.first }?.work()
            isMore = waiting.withLock { waiting in
                waiting.popFirst(after: areLong ? 0 : (eventLoop.now - begun).nanoseconds)
                return waiting.first != nil
            }
            count += 1
        } while isMore && count < (areLong ? 1 : 16) && eventLoop.now < end
        guard isMore else { return }
        eventLoop.execute { [self] in
            if eventLoop.now < end { return takeTurns(until: end) }
            // Now and then for certain: with others that take turns, a timer is always due.
            let isDue = areLong || sliceCount.wrappingAdd(1, ordering: .relaxed).newValue % 8 == 0
            if isDue {
                eventLoop.afterPoll(within: .milliseconds(100)) { [self] in scheduleNext() }
            } else {
                scheduleNext()
            }
        }
    }
}
