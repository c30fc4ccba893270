import BrokerNetwork
import BrokerWorld
import NIOCore
import NIOPosix
import Testing

struct TimersTests {
    @Test func `a thread that outlasts the event loops may still set a timer`() async throws {
        let (group, end) = (MultiThreadedEventLoopGroup(numberOfThreads: 1), Timers.End())
        let timers = Timers.eventLoops(group, now: World.system.monotonicNanoseconds, until: end)
        await withCheckedContinuation { due in _ = timers.schedule(afterMilliseconds: 0) { due.resume() } }
        end.come()
        try await group.shutdownGracefully()
        _ = timers.schedule(afterMilliseconds: 0) { Issue.record("it is done") }
    }
}
