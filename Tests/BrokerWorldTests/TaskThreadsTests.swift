import BrokerWorld
import Synchronization
import Testing

struct TaskThreadsTests {
    @Test func `a task that has begun ends before the next begins, as long as it can go on`() async {
        let (threads, steps) = (TaskThreads(count: 1), Steps())
        await withCheckedContinuation { done in
            threads.run(for: "first") {
                for owner in 0..<3 {
                    threads.run(for: "\(owner)") {
                        for _ in 0..<2 {
                            steps.all.withLock { $0.append(owner) }
                            await Task.yield()
                        }
                        if owner == 2 { done.resume() }
                    }
                }
            }
        }
        #expect(steps.all.withLock { $0 } == [0, 0, 1, 1, 2, 2])
    }

    private final class Steps: Sendable { let all = Mutex<[Int]>([]) }
}
