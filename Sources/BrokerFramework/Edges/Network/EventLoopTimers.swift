package import BrokerWorld
package import NIOCore
internal import NIOPosix
internal import Synchronization

extension Timers {
    /// Of event loops that other threads may outlast: SwiftNIO traps where a loop that has ended is given a timer.
    package final class End: Sendable {
        fileprivate let hasCome = Mutex(false)

        package init() {}

        /// What other threads schedule from now on is never done.
        package func come() { hasCome.withLock { $0 = true } }
    }

    /// The system's timers: on the event loop that schedules them, from elsewhere on one of `group`.
    ///
    /// - Parameters:
    ///   - now: the nanoseconds of the system's monotonic clock.
    ///   - end: says when `group` takes no more.
    package static func eventLoops(
        _ group: any EventLoopGroup, now: @escaping @Sendable () -> Int64, until end: End = End()
    ) -> Timers {
        Timers(now: now) { deadline, work in
            // A wait without an end is cut to a year, within what a loop can count.
            let delay = min(max(0, deadline.subtractingReportingOverflow(now()).partialValue), 365 * 86_400_000_000_000)
            let scheduled =
                MultiThreadedEventLoopGroup.currentEventLoop?.scheduleTask(in: .nanoseconds(delay), work)
                ?? end.hasCome.withLock { $0 ? nil : group.any().scheduleTask(in: .nanoseconds(delay), work) }
            return Timer { scheduled?.cancel() }
        }
    }
}
