import BrokerWorld

/// The time in which a connection that is over its quota takes no requests.
struct ConnectionPause {
    private let timers: Timers
    private var current: (end: Int64, timer: Timers.Timer)?

    init(_ timers: Timers) { self.timers = timers }

    var isOn: Bool { current != nil }

    /// Whether its time has come. A timer that comes from another thread may find a longer pause than it was for.
    var isOver: Bool { current.map { $0.end <= timers.now() } ?? false }

    /// Begins a pause, or prolongs the one there is; `then` is called when it is over, on any thread.
    mutating func begin(milliseconds: Int64, then: @escaping @Sendable () -> Void) {
        let end = timers.deadline(afterMilliseconds: milliseconds)
        if let current, current.end >= end { return }
        cancel()
        current = (end, timers.schedule(at: end, then))
    }

    mutating func cancel() { current.take()?.timer.cancel() }
}
