package import BrokerWorld
package import Logging
internal import Synchronization

/// Lets through so many events in a time and counts the others: bad input must not fill the log.
package final class RateLimit: Sendable {
    private struct State {
        var period: Int64 = 0
        var admitted = 0
        var suppressed = 0
    }

    private let count: Int
    private let milliseconds: Int64
    private let world: World
    private let state = Mutex(State())

    package init(_ count: Int, perMilliseconds milliseconds: Int64 = 1000, _ world: World) {
        self.count = count
        self.milliseconds = milliseconds
        self.world = world
    }

    /// Writes a line into the log if the event is admitted, with the number of those before it that were not.
    package func log(
        _ level: Logger.Level, _ message: @autoclosure () -> Logger.Message,
        _ metadata: @autoclosure () -> Logger.Metadata = [:], to logger: Logger
    ) {
        guard let suppressed = admit() else { return }
        var metadata = metadata()
        if suppressed > 0 { metadata["suppressed"] = "\(suppressed)" }
        logger.log(level: level, message(), metadata: metadata)
    }

    /// How many events were suppressed since the last one admitted; nil to suppress this one too.
    package func admit() -> Int? {
        let period = world.monotonicMilliseconds / milliseconds
        return state.withLock { state in
            if state.period != period {
                state.period = period
                state.admitted = 0
            }
            guard state.admitted < count else {
                state.suppressed += 1
                return nil
            }
            state.admitted += 1
            return exchange(&state.suppressed, with: 0)
        }
    }
}
