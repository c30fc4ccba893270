import NIOCore
import NIOEmbedded
import Testing

@testable import BrokerNetwork

struct LargeReadersTests {
    @Test func `without room a connection is handed a megabyte, in however many answers`() {
        var untaken = UntakenAnswers(budget: InFlightBudget(limit: 0))
        #expect(untaken.mayAdd(900_000))
        _ = untaken.add(900_000)
        #expect(!untaken.mayAdd(900_000))
    }

    @Test(arguments: [true, false]) func `who has a new answer to take at every look is not given up`(reads: Bool) {
        var untaken = UntakenAnswers(budget: InFlightBudget(limit: 0))
        _ = untaken.add(250_000)
        let verdicts = (0..<3).map { _ in
            if reads {
                untaken.remove(250_000)
                _ = untaken.add(250_000)
            }
            return untaken.judge(waiting: 200_000)
        }
        #expect(verdicts.last == (reads ? .isWatched : .isGivenUp))
    }

    @Test func `who stands still makes room first, then who has far more than others, and no other that reads`() {
        let (readers, second) = (LargeReaders(), Int64(1_000_000_000))
        let (idle, modest) = (EmbeddedChannel(), EmbeddedChannel())
        let greedy = (0..<5).map { _ in EmbeddedChannel() }
        readers.note(idle, of: "a", holding: 10, idleAt: 0)
        readers.note(modest, of: "b", holding: 10, idleAt: nil)
        for channel in greedy { readers.note(channel, of: "c", holding: 6, idleAt: nil) }
        #expect(readers.evict(10, for: "d", at: second)?.map { $0 === idle } == [true])
        #expect(readers.evict(10, for: "c", at: second) == nil)
        #expect(
            readers.evict(10, for: "d", at: second)?.map { other in greedy.contains { $0 === other } } == [true, true])
        #expect(readers.evict(10, for: "d", at: second) == nil)
    }
}
