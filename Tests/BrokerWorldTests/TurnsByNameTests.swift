import BrokerWorld
import Synchronization
import Testing

struct TurnsByNameTests {
    @Test func `many small pieces of work do not each wait for a large one of another's`() {
        let turns = TurnsByName()
        let time = Atomic<Int64>(0)
        let queue = Mutex<[TurnsByName.Work]>([])
        let done = Mutex("")
        func hand(_ name: String, taking nanoseconds: Int64) {
            let work: TurnsByName.Work = {
                time.add(nanoseconds, ordering: .relaxed)
                done.withLock { $0 += name }
            }
            turns.hand(work, of: name, now: { time.load(ordering: .relaxed) }) { turn in
                queue.withLock { $0.append(turn) }
            }
        }
        for _ in 0..<4 { hand("L", taking: 200_000_000) }
        for _ in 0..<12 { hand("s", taking: 10_000_000) }
        while let turn = queue.withLock({ $0.isEmpty ? nil : $0.removeFirst() }) { turn() }
        // A quarter of the time that it has waited, of two.
        #expect(done.withLock { $0 } == "LsssssLsssssLssL")
    }

    @Test(arguments: [0, 1]) func `a name takes one thread, however often it asks while that waits`(mostWaiting: Int) {
        let turns = TurnsByName()
        let queue = Mutex<[TurnsByName.Work]>([])
        let done = Mutex("")
        let enqueue: TurnsByName.Queue = { work in queue.withLock { $0.append(work) } }
        for name in ["a", "a", "a", "b"] {
            turns.run(name, mostWaiting: mostWaiting, on: enqueue) { done.withLock { $0 += name } }
        }
        #expect(queue.withLock { $0.count } == 2)
        while let work = queue.withLock({ $0.isEmpty ? nil : $0.removeFirst() }) { work() }
        #expect(done.withLock { $0 } == ["ab", "aba"][mostWaiting])
    }
}
