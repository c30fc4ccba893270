internal import Synchronization

/// Lets the first of several answer, on whatever threads they are.
final class Once: Sendable {
    private let state = Atomic(false)

    var isClaimed: Bool { state.load(ordering: .relaxed) }

    func claim() -> Bool { !state.exchange(true, ordering: .relaxed) }
}
