/// A value that is complete when a number of things have happened, on whatever threads.
final class Gathering<Value: Sendable>: Sendable {
    private let state: UnfairMutex<(value: Value, left: Int)>

    init(_ value: Value, left: Int) { state = UnfairMutex((value, left)) }

    /// Looks at the value as it is so far.
    func peek(_ look: (Value) -> Void) { state.withLock { look($0.value) } }

    /// Notes one of them; answers the value after the last.
    func settle(_ note: (inout Value) -> Void) -> Value? {
        state.withLock { state in
            note(&state.value)
            state.left -= 1
            return state.left == 0 ? state.value : nil
        }
    }
}
