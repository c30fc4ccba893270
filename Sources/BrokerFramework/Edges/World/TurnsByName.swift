internal import NIOCore
internal import Synchronization

/// Lets one at a time go on for each name, over as many steps and threads as it likes. Safe on any thread.
package final class TurnsByName: Sendable {
    package typealias Work = @Sendable () -> Void
    package typealias Queue = @Sendable (@escaping Work) -> Void

    /// Lasts as long as somebody holds it.
    package final class Turn: Sendable {
        private let handOn: Work
        private let hasEnded = Atomic(false)

        fileprivate init(handOn: @escaping Work) { self.handOn = handOn }

        deinit { end() }

        package func end() { if !hasEnded.exchange(true, ordering: .relaxed) { handOn() } }
    }

    /// Has every name whose turn somebody has.
    private let waiting = Mutex<[String: CircularBuffer<(begin: @Sendable (Turn) -> Void, handed: Work?)>]>([:])

    package init() {}

    /// How long a turn may go on with further work, in nanoseconds, that was waited for so long among so many: half of what the others
    /// have had, each. With one piece a turn, who has many small ones would wait for as many of another's large ones.
    package static func allowance(waited: Int64, among count: Int) -> Int64 {
        min(waited / Int64(2 * max(1, count)), 500_000_000)
    }

    /// Hands `work` to a queue in which each name has one place at a time, so that nobody waits for all that another has sent.
    ///
    /// - Parameters:
    ///   - now: in nanoseconds, where a turn has its `allowance`.
    ///   - queue: is called here, or where the name's work before it begins or ends.
    package func hand(
        _ work: @escaping Work, of name: String, now: @escaping @Sendable () -> Int64 = { 0 }, to queue: @escaping Queue
    ) {
        wait(for: name, handed: work) { [self] turn in
            let queued = now()
            queue { [self] in
                defer { turn.end() }
                let begun = now()
                guard begun - queued > 1_000_000 else {
                    turn.end()
                    return work()
                }
                let end = begun + Self.allowance(waited: begun - queued, among: waiting.withLock { $0.count })
                work()
                while now() < end, let next = waiting.withLock({ $0[name]?.popFirst()?.handed }) { next() }
            }
        }
    }

    /// How many wait behind the one whose turn it is.
    package func count(of name: String) -> Int { waiting.withLock { $0[name]?.count ?? 0 } }

    /// Answers false, and does nothing, if too many wait: their clients may have left long ago.
    ///
    /// - Parameters:
    ///   - handed: what an earlier turn may do in its place; for all of a name's or none.
    ///   - begin: is called when all before it have let go of their turns, on the thread of the last: it must hand the turn on to a queue.
    @discardableResult
    package func wait(
        for name: String, mostWaiting: Int = .max, handed: Work? = nil, _ begin: @escaping @Sendable (Turn) -> Void
    ) -> Bool {
        let count = waiting.withLock { waiting in
            let count = waiting[name]?.count
            if count == nil { waiting[name] = .init(initialCapacity: 1) }
            if let count, count < mostWaiting { waiting[name]?.append((begin, handed)) }
            return count
        }
        if let count { return count < mostWaiting }
        begin(turn(of: name))
        return true
    }

    /// The same for work that is done in one go, on a queue: each name takes one of its threads at most.
    @discardableResult
    package func run(_ name: String, mostWaiting: Int = .max, on queue: @escaping Queue, _ work: @escaping Work) -> Bool
    {
        wait(for: name, mostWaiting: mostWaiting) { turn in
            queue {
                work()
                turn.end()
            }
        }
    }

    /// Runs `work` when all that came this way before is done, even if its task is cancelled meanwhile.
    package func run<Failure: Error>(_ work: () async throws(Failure) -> Void) async throws(Failure) {
        let turn = await told { wait(for: "", $0) }
        defer { turn.end() }
        try await work()
    }

    private func turn(of name: String) -> Turn {
        Turn { [self] in
            let next = waiting.withLock { waiting in
                let next = waiting[name]?.popFirst()
                if next == nil { waiting[name] = nil }
                return next
            }
            next?.begin(turn(of: name))
        }
    }
}
