internal import DequeModule
internal import Synchronization

/// Lets one at a time go on for each name, over as many steps and threads as it likes. Safe on any thread.
final class TurnsByName: Sendable {
    typealias Work = @Sendable () -> Void

    /// Lasts as long as somebody holds it.
    final class Turn: Sendable {
        private let handOn: Work
        private let ending = Once()

        fileprivate init(handOn: @escaping Work) { self.handOn = handOn }

        deinit { end() }

        fileprivate func end() { if ending.claim() { handOn() } }
    }

    /// Has every name whose turn somebody has.
    private let waiting = Mutex<[String: Deque<@Sendable (Turn) -> Void>]>([:])

    /// Hands `work` to a queue in which each name has one place at a time, so that nobody waits for all that another has sent.
    ///
    /// - Parameter queue: is called here, or where the name's work before it begins.
    func hand(_ work: @escaping Work, of name: String, to queue: @escaping @Sendable (@escaping Work) -> Void) {
        _ = wait(for: name, mostWaiting: .max) { turn in
            queue {
                turn.end()
                work()
            }
        }
    }

    /// The same for what must overtake nothing that is waiting by now, under whichever name.
    func handLast(_ work: @escaping Work, to queue: @escaping @Sendable (@escaping Work) -> Void) {
        let names = waiting.withLock { $0.keys.sorted() }
        if names.isEmpty { return queue(work) }
        let gathering = Gathering((), left: names.count)
        for name in names { hand({ if gathering.settle({ _ in }) != nil { work() } }, of: name, to: queue) }
    }

    /// How many wait behind the one whose turn it is.
    func count(of name: String) -> Int { waiting.withLock { $0[name]?.count ?? 0 } }

    /// Answers false, and does nothing, if too many wait: their clients may have left long ago.
    ///
    /// - Parameter begin: is called when all before it have let go of their turns, on the thread of the last: it must hand the
    ///   turn on to a queue.
    func wait(for name: String, mostWaiting: Int = 1_000, _ begin: @escaping @Sendable (Turn) -> Void) -> Bool {
        let count = waiting.withLock { waiting in
            let count = waiting[name]?.count
            if count == nil { waiting[name] = [] } else if count != mostWaiting { waiting[name]?.append(begin) }
            return count
        }
        if count == nil { begin(turn(of: name)) }
        return count != mostWaiting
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
