import BrokerRuntime
import Testing

struct WorkersTests {
    @Test func `work that hands in more is done, while the threads end and after`() async {
        let workers = Workers(count: 1)
        @Sendable func chain(_ left: Int) { if left > 0 { workers.run { chain(left - 1) } } }
        chain(20_000)
        await workers.stop()
        chain(2)
        #expect(workers.begunCount == 20_002)
    }
}
