package import BrokerWorld
internal import HeapModule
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
            let current = MultiThreadedEventLoopGroup.currentEventLoop
            let loop = current ?? group.any()
            let timer = LoopTimers.Entry(at: loop.now + .nanoseconds(delay), work)
            if current != nil {
                LoopTimers.of(loop).add(timer)
            } else {
                end.hasCome.withLock { if !$0 { loop.execute { LoopTimers.of(loop).add(timer) } } }
            }
            return Timer { _ = timer.take() }
        }
    }
}

/// The timers of one event loop, behind a single one of SwiftNIO's: that looks through all of a loop's timers to cancel one, and
/// clients can have a hundred thousand set. Here what is cancelled stays, empty, until it is due or swept out.
private final class LoopTimers {
    final class Entry: Comparable, Sendable {
        /// A bare function would be wrapped once more by each look at it.
        struct Work { let run: @Sendable () -> Void }

        let deadline: NIODeadline
        let work: Mutex<Work?>

        init(at deadline: NIODeadline, _ work: @escaping @Sendable () -> Void) {
            self.deadline = deadline
            self.work = Mutex(Work(run: work))
        }

        var isSet: Bool { work.withLock { $0 != nil } }
        func take() -> Work? { work.withLock { $0.take() } }

        static func < (left: Entry, right: Entry) -> Bool { left.deadline < right.deadline }
        static func == (left: Entry, right: Entry) -> Bool { left.deadline == right.deadline }
    }

    // No thread sees another's value.
    nonisolated(unsafe) private static let ofThread = ThreadSpecificVariable<LoopTimers>()
    private let loop: any EventLoop
    private var heap: Heap<Entry> = []
    private var sweepCount = 64
    private var alarm: (deadline: NIODeadline, task: Scheduled<Void>)?

    private init(_ loop: any EventLoop) { self.loop = loop }

    /// Only on that loop.
    static func of(_ loop: any EventLoop) -> LoopTimers {
        if let known = ofThread.currentValue, known.loop === loop { return known }
        ofThread.currentValue = LoopTimers(loop)
        return of(loop)
    }

    func add(_ timer: Entry) {
        if heap.count >= sweepCount {
            heap = Heap(heap.unordered.filter(\.isSet))
            sweepCount = 2 * heap.count + 64
        }
        heap.insert(timer)
        wake(by: timer.deadline)
    }

    private func wake(by deadline: NIODeadline) {
        if let alarm, alarm.deadline <= deadline { return }
        alarm?.task.cancel()
        let task = loop.assumeIsolated().scheduleTask(deadline: deadline) { [self] in
            // One that was cancelled when it was due runs all the same.
            guard alarm?.deadline == deadline, case let now = loop.now else { return }
            while let first = heap.min, first.deadline <= now || !first.isSet { heap.removeMin().take()?.run() }
            alarm = nil
            if let first = heap.min { wake(by: first.deadline) }
        }
        alarm = (deadline, task)
    }
}
