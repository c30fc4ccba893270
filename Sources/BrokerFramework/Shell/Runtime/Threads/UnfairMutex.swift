import NIOConcurrencyHelpers

/// A lock that goes to whoever runs, for what several threads take once for each of many partitions.
///
/// On Linux `Mutex` is handed to a thread that sleeps. Where processors are busy, each turn then costs a wait for one, and the
/// queue never ends.
struct UnfairMutex<Value: Sendable>: Sendable {
    private let box: NIOLockedValueBox<Value>

    init(_ value: Value) { box = NIOLockedValueBox(value) }

    func withLock<Result>(_ body: (inout Value) throws -> Result) rethrows -> Result { try box.withLockedValue(body) }
}
