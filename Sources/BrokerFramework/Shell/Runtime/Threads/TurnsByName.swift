internal import DequeModule
internal import Synchronization

/// Lets one at a time go on for each name, over as many steps and threads as it likes. Safe on any thread.
final class TurnsByName: Sendable {
    /// Lasts as long as somebody holds it.
    final class Turn: Sendable {
        private let end: @Sendable () -> Void

        fileprivate init(end: @escaping @Sendable () -> Void) { self.end = end }

        deinit { end() }
    }

    /// Has every name whose turn somebody has.
    private let waiting = Mutex<[String: Deque<@Sendable (Turn) -> Void>]>([:])

    /// So many wait for one name at most: their clients may have left long ago.
    private static let mostWaiting = 1_000

    /// Answers false, and does nothing, if too many wait.
    ///
    /// - Parameter begin: is called when all before it have let go of their turns, on the thread of the last: it must hand the
    ///   turn on to a queue.
    func wait(for name: String, _ begin: @escaping @Sendable (Turn) -> Void) -> Bool {
        let count = waiting.withLock { waiting in
            let count = waiting[name]?.count
            if count == nil { waiting[name] = [] } else if count != Self.mostWaiting { waiting[name]?.append(begin) }
            return count
        }
        if count == nil { begin(turn(of: name)) }
        return count != Self.mostWaiting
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
