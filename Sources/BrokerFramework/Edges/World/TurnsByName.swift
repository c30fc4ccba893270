internal import NIOCore
internal import Synchronization

/// Lets one at a time go on for each name, over as many steps and threads as it likes. Safe on any thread.
package final class TurnsByName: Sendable {
    package typealias Work = @Sendable () -> Void

    /// Lasts as long as somebody holds it.
    package final class Turn: Sendable {
        private let handOn: Work
        private let hasEnded = Atomic(false)

        fileprivate init(handOn: @escaping Work) { self.handOn = handOn }

        deinit { end() }

        package func end() { if !hasEnded.exchange(true, ordering: .relaxed) { handOn() } }
    }

    /// Has every name whose turn somebody has.
    private let waiting = Mutex<[String: CircularBuffer<@Sendable (Turn) -> Void>]>([:])

    package init() {}

    /// Hands `work` to a queue in which each name has one place at a time, so that nobody waits for all that another has sent.
    ///
    /// - Parameter queue: is called here, or where the name's work before it begins.
    package func hand(_ work: @escaping Work, of name: String, to queue: @escaping @Sendable (@escaping Work) -> Void) {
        wait(for: name) { turn in
            queue {
                turn.end()
                work()
            }
        }
    }

    /// How many wait behind the one whose turn it is.
    package func count(of name: String) -> Int { waiting.withLock { $0[name]?.count ?? 0 } }

    /// Answers false, and does nothing, if too many wait: their clients may have left long ago.
    ///
    /// - Parameter begin: is called when all before it have let go of their turns, on the thread of the last: it must hand the
    ///   turn on to a queue.
    @discardableResult
    package func wait(for name: String, mostWaiting: Int = .max, _ begin: @escaping @Sendable (Turn) -> Void) -> Bool {
        let count = waiting.withLock { waiting in
            let count = waiting[name]?.count
            if count == nil {
                waiting[name] = .init(initialCapacity: 1)
            } else if count != mostWaiting {
                waiting[name]?.append(begin)
            }
            return count
        }
        if count == nil { begin(turn(of: name)) }
        return count != mostWaiting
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
            next?(turn(of: name))
        }
    }
}
