import BrokerWorld
import BrokerRuntime
import Dispatch
import Synchronization
import Testing

@Suite(.timeLimit(.minutes(1)))
struct SideThreadsTests {
    @Test func `a long lane is worked off after the end`() async {
        let threads = SideThreads()
        @Sendable func chain(_ left: Int) { if left > 0 { threads.run { chain(left - 1) } } }
        chain(100_000)
        await threads.stop()
        await threads.idle()
        #expect(threads.begunCount == 100_000)
    }

    @Test func `other nodes leave threads to clients, however much they ask for`() async {
        let threads = SideThreads()
        let isServed = Atomic(false)
        @Sendable func ask() { if !isServed.load(ordering: .relaxed) { threads.runFirst(ask) } }
        for _ in 0..<16 { ask() }
        threads.run { isServed.store(true, ordering: .relaxed) }
        await threads.idle()
        await threads.stop()
    }

    @Test func `an owner has several threads, and with what takes long leaves some to the others`() async {
        let (threads, gate, begun) = (SideThreads(), DispatchSemaphore(value: 0), AsyncStream<String>.makeStream())
        var owners = begun.stream.makeAsyncIterator()
        for _ in 0..<20 {
            threads.run(for: "a") {
                begun.continuation.yield("a")
                gate.wait()
            }
        }
        for _ in 0..<3 { #expect(await owners.next() == "a") }
        for _ in 0..<2 { threads.runLong { gate.wait() } }
        for _ in 0..<10 { threads.run(for: "b") { begun.continuation.yield("b") } }
        for _ in 0..<10 { #expect(await owners.next() == "b") }
        for _ in 0..<22 { gate.signal() }
        await threads.idle()
        await threads.stop()
    }

    @Test func `what takes long leaves threads to the others`() async {
        let threads = SideThreads()
        let gate = DispatchSemaphore(value: 0)
        for _ in 0..<8 { threads.runLong { gate.wait() } }
        await threads.perform {}
        for _ in 0..<8 { gate.signal() }
        await threads.idle()
        await threads.stop()
    }

    @Test func `what takes long is done beside another, though there is always something short`() async {
        let threads = SideThreads()
        @Sendable func goOn(_ end: DispatchSemaphore) {
            if end.wait(timeout: .now()) == .timedOut { threads.run { goOn(end) } }
        }
        let end = DispatchSemaphore(value: 0)
        for _ in 0..<8 { threads.run { goOn(end) } }
        let gate = DispatchSemaphore(value: 0)
        threads.runLong { gate.wait() }
        await withCheckedContinuation { continuation in threads.runLong { continuation.resume() } }
        gate.signal()
        for _ in 0..<8 { end.signal() }
        await threads.idle()
        await threads.stop()
    }

    @Test func `what goes first is done though all the others are held up`() async {
        let threads = SideThreads()
        let gate = DispatchSemaphore(value: 0)
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            let begun = Atomic(0)
            let hold: @Sendable () -> Void = {
                if begun.wrappingAdd(1, ordering: .relaxed).newValue == 6 { continuation.resume() }
                gate.wait()
            }
            for _ in 0..<2 { threads.runLong(hold) }
            for _ in 0..<4 { threads.run(hold) }
        }
        await withCheckedContinuation { continuation in threads.runFirst { continuation.resume() } }
        for _ in 0..<8 { gate.signal() }
        await threads.idle()
        await threads.stop()
    }

    @Test(.timeLimit(.minutes(2))) func `tasks that fill their own threads hold up no others, and all get done`() async
    {
        let (threads, gate) = (TaskThreads(count: 2), DispatchSemaphore(value: 0))
        let doneCount = Atomic(0)
        @Sendable func block() { gate.wait() }
        for _ in 0..<200 {
            threads.run(for: "a") {
                block()
                doneCount.add(1, ordering: .relaxed)
            }
        }
        asynchronously { for _ in 0..<200 { gate.signal() } }
        while doneCount.load(ordering: .relaxed) < 200 { await Task.yield() }
    }

    @Test func `owners take turns to begin their tasks`() async {
        let (threads, gate) = (TaskThreads(count: 1), DispatchSemaphore(value: 0))
        @Sendable func block() { gate.wait() }
        for _ in 0..<200 { threads.run(for: "a") { block() } }
        await withCheckedContinuation { continuation in
            threads.run(for: "b") { continuation.resume() }
            for _ in 0..<2 { gate.signal() }
        }
        for _ in 0..<200 { gate.signal() }
    }
}
