import BrokerWorld

/// What was deleted and stays on the disk for a while, for readers that still use it.
///
/// Safe on any thread.
final class PendingDeletes: Sendable {
    private struct Delete: Sendable {
        var since: Int64
        var delay: Int64
        var remove: @Sendable () throws -> Void
    }

    private let world: World
    private let all = UnfairMutex<[Delete]>([])

    init(_ world: World) { self.world = world }

    /// Has something removed by the first ``removeDue(while:lacksRoom:_:)`` after so many milliseconds.
    func add(after milliseconds: Int64, _ remove: @escaping @Sendable () throws -> Void) {
        all.withLock { $0.append(Delete(since: world.monotonicMilliseconds, delay: milliseconds, remove: remove)) }
    }

    /// Removes what is due. May block, for long.
    ///
    /// - Parameters:
    ///   - goesOn: asked before each; what is left then stays due.
    ///   - lacksRoom: if so, nothing waits for more than 2 s, and if 100,000 wait, for a minute, whatever its topic's owner has chosen.
    ///   - failed: told of what cannot be removed now, which is tried again a minute later.
    func removeDue(while goesOn: () -> Bool, lacksRoom: () -> Bool, _ failed: (any Error) -> Void) {
        let now = world.monotonicMilliseconds
        let count = all.withLock { $0.count }
        let longest: Int64 = count > 0 && lacksRoom() ? 2000 : count > 100_000 ? 60_000 : .max
        func isDue(_ delete: Delete) -> Bool { now - delete.since >= min(delete.delay, longest) }
        let due = all.withLock { all in
            defer { all.removeAll(where: isDue) }
            return all.filter(isDue)
        }
        for (index, delete) in due.enumerated() {
            guard goesOn() else { return all.withLock { $0 += due[index...] } }
            do { try delete.remove() } catch {
                failed(error)
                all.withLock { $0.append(Delete(since: now + 60_000, delay: 0, remove: delete.remove)) }
            }
        }
    }
}
