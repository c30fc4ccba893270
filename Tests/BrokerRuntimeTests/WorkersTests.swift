import BrokerRuntime
import Synchronization
import Testing

struct WorkersTests {
    @Test func `work that hands in more is done, while the threads end and after`() async {
        let workers = SideThreads(count: 1)
        let doneCount = Atomic(0)
        @Sendable func chain(_ left: Int) {
            doneCount.add(1, ordering: .relaxed)
            if left > 1 { workers.run { chain(left - 1) } }
        }
        chain(20_000)
        await workers.stop()
        await workers.idle()
        chain(2)
        #expect(doneCount.load(ordering: .relaxed) == 20_002)
    }
}
