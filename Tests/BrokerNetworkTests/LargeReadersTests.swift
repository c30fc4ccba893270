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

    @Test func `who has much makes no room at the cost of one whose answer has only begun`() {
        let (readers, second) = (LargeReaders(), Int64(1_000_000_000))
        readers.note(EmbeddedChannel(), of: "modest", holding: 10, idleAt: 0)
        readers.note(EmbeddedChannel(), of: "greedy", holding: 100, idleAt: nil)
        #expect(readers.evict(10, for: "greedy", at: 2 * second) == nil)
        #expect(readers.evict(10, for: "greedy", at: 3 * second)?.count == 1)
    }

    @Test func `a frame grows on its owner's credit while others keep all room`() {
        let budget = InFlightBudget(limit: 8 << 20)
        var frames = (0..<4).map { _ in HalfReadFrame(budget: budget, now: 0) }
        for index in frames.indices { frames[index].note(index == 0 ? 8 << 20 : 100 << 10) }
        let grows = [(0, 100 << 20, "a"), (1, 1 << 20, "b"), (2, 1 << 20, "b"), (3, 1 << 20, nil)].map {
            frames[$0].mayGrow(to: $1, of: $2)
        }
        #expect(grows == [true, true, false, false])
        frames[1].completed()
        let goesOn = frames[2].mayGrow(to: 1 << 20, of: "b")
        #expect(goesOn)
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

    @Test func `far beyond the budget there is no room even for a connection's first answer`() {
        let untaken = UntakenAnswers(budget: InFlightBudget(limit: 0))
        #expect(untaken.mayAdd(1 << 20) && !untaken.mayAdd(2 << 20))
        untaken.budget.take(512 << 20)
        #expect(!untaken.mayAdd(1 << 20))
    }
}
