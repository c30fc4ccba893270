import BrokerNetwork
import BrokerWorld
import NIOCore
import NIOPosix
import Testing

struct TimersTests {
    @Test func `of many timers those that are not cancelled run once, in their order, and none early`() async throws {
        let (loop, now) = (MultiThreadedEventLoopGroup.singleton.any(), World.system.monotonicNanoseconds)
        let timers = Timers.eventLoops(loop, now: now)
        let (ran, tell) = AsyncStream.makeStream(of: Int.self)
        let never = timers.schedule(afterMilliseconds: .max) { tell.yield(-1) }
        defer { never.cancel() }
        try await loop.submit {
            // Each is earlier than those before it.
            let begun = now()
            for step in (0..<4).reversed() {
                let deadline = begun + Int64(step + 1) * 200_000_000
                for index in 0..<300 {
                    let timer = timers.schedule(at: deadline) { tell.yield(now() < deadline ? -1 : step) }
                    if index % 100 != 0 { timer.cancel() }
                }
            }
            _ = timers.schedule(at: begun + 1_000_000_000) { tell.finish() }
        }.get()
        #expect(await ran.reduce(into: []) { $0.append($1) } == [0, 0, 0, 1, 1, 1, 2, 2, 2, 3, 3, 3])
    }

    @Test func `a thread that outlasts the event loops may still set a timer`() async throws {
        let (group, end) = (MultiThreadedEventLoopGroup(numberOfThreads: 1), Timers.End())
        let timers = Timers.eventLoops(group, now: World.system.monotonicNanoseconds, until: end)
        await withCheckedContinuation { due in _ = timers.schedule(afterMilliseconds: 0) { due.resume() } }
        end.come()
        try await group.shutdownGracefully()
        _ = timers.schedule(afterMilliseconds: 0) { Issue.record("it is done") }
    }
}
