import BrokerPrimitives
import BrokerWorld

/// What was deleted and stays on the disk for a while, for readers that still use it.
///
/// Safe on any thread.
final class PendingDeletes: Sendable {
    private struct Delete: Sendable {
        var due: Int64
        var remove: @Sendable () throws -> Void
    }

    private let world: World
    private let all = UnfairMutex<[Delete]>([])

    init(_ world: World) { self.world = world }

    /// Has something removed by the first ``removeDue(while:_:)`` after so many milliseconds.
    func add(after milliseconds: Int64, _ remove: @escaping @Sendable () throws -> Void) {
        let due = world.monotonicMilliseconds.later(by: milliseconds)
        all.withLock { $0.append(Delete(due: due, remove: remove)) }
    }

    /// Removes what is due. May block, for long.
    ///
    /// - Parameters:
    ///   - goesOn: asked before each; what is left then stays due.
    ///   - failed: told of what cannot be removed now, which is tried again a minute later.
    func removeDue(while goesOn: () -> Bool, _ failed: (any Error) -> Void) {
        let now = world.monotonicMilliseconds
        let due = all.withLock { all in
            let due = all.filter { $0.due <= now }
            all.removeAll { $0.due <= now }
            return due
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
