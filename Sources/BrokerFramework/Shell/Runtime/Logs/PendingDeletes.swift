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
    ///   - lacksRoom: if so, or if 100,000 wait, nothing waits for more than a minute, whatever its topic's owner has chosen.
    ///   - failed: told of what cannot be removed now, which is tried again a minute later.
    func removeDue(while goesOn: () -> Bool, lacksRoom: () -> Bool, _ failed: (any Error) -> Void) {
        let now = world.monotonicMilliseconds
        let longCount = all.withLock { $0.count { $0.delay > 60_000 } }
        let longest: Int64 = longCount > 100_000 || longCount > 0 && lacksRoom() ? 60_000 : .max
        func isDue(_ delete: Delete) -> Bool { now - delete.since >= min(delete.delay, longest) }
        let due = all.withLock { all in
            defer { all.removeAll(where: isDue) }
            return all.filter(isDue)
        }
        for (index, delete) in due.enumerated() {
            guard goesOn() else { return all.withLock { $0 += due[index...] } }
            do { try delete.remove() } catch {
                failed(error)
                add(after: 60_000, delete.remove)
            }
        }
    }
}
