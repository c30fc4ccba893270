internal import BrokerMetrics
package import BrokerWorld
package import NIOCore
internal import Synchronization

/// What operators can see of a broker: its metrics and its health. It is there before anything else of the broker, and
/// is told of the parts as they come to be.
///
/// Safe on any thread; nothing here waits for the broker's own threads.
package final class Operations: Sendable {
    package let progress = StartProgress()
    let world: World

    private struct State: Sendable {
        var pulses: [ThreadPulse] = []
        var collectors: BrokerCollectors?
        var console: ConsoleDoor?
        var encryptions: [String: Encryption] = [:]
    }

    private let state = Mutex(State())

    package init(world: World) { self.world = world }

    /// From now on `/livez` wants an answer from `eventLoop` within `limitMilliseconds`.
    package func watch(_ name: String, _ eventLoop: any EventLoop, limitMilliseconds: Int64) {
        let pulse = ThreadPulse(name, eventLoop, limitMilliseconds: limitMilliseconds, world: world)
        state.withLock { $0.pulses.append(pulse) }
    }

    /// From now on the metrics tell when the certificates of these listeners expire.
    func watch(_ encryptions: [String: Encryption]) { state.withLock { $0.encryptions.merge(encryptions) { $1 } } }

    var encryptions: [String: Encryption] { state.withLock { $0.encryptions } }

    /// Watches nobody any more: the threads are about to end.
    package func unwatch() { state.withLock { $0.pulses = [] } }

    /// Serves people from now on.
    func open(_ console: ConsoleDoor?) { state.withLock { $0.console = console } }

    var console: ConsoleDoor? { state.withLock { $0.console } }

    /// From now on the metrics of all parts are told, and `/readyz` knows how the broker stands.
    func collect(by collectors: BrokerCollectors) { state.withLock { $0.collectors = collectors } }

    /// The metrics as of now. Unlike the rest, this may wait for the broker's threads.
    func scrape() -> MetricsPage {
        var page = MetricsPage()
        collectOwn(into: &page)
        state.withLock { $0.collectors }?.collect(into: &page)
        return page
    }

    package var readiness: HealthReport {
        let phase = progress.snapshot.phase
        let standing = state.withLock { $0.collectors }?.standing(in: phase)
        return .readiness(standing ?? .init(phase: phase, registration: .absent, controller: .inactive))
    }

    package var startup: HealthReport { .startup(progress.snapshot) }

    /// Asks every thread, gives them a moment to answer, and judges. On `eventLoop`, which must be none of theirs.
    package func liveness(on eventLoop: any EventLoop) -> EventLoopFuture<HealthReport> {
        let pulses = state.withLock { $0.pulses }
        for pulse in pulses { pulse.ask() }
        return Self.wait(for: pulses, milliseconds: 1, eventLoop)
    }

    /// Looks again after 1, 2, 4, … ms, half a second in all.
    private static func wait(
        for pulses: [ThreadPulse], milliseconds: Int64, _ eventLoop: any EventLoop
    ) -> EventLoopFuture<HealthReport> {
        eventLoop.flatScheduleTask(in: .milliseconds(milliseconds)) { () -> EventLoopFuture<HealthReport> in
            let now = pulses.map(\.pulse)
            if milliseconds >= 256 || now.allSatisfy({ $0.silentMilliseconds == nil }) {
                return eventLoop.makeSucceededFuture(.liveness(now))
            }
            return wait(for: pulses, milliseconds: milliseconds * 2, eventLoop)
        }.futureResult
    }
}
