import BrokerTestKit
import BrokerWorld
import Dispatch
import NIOCore
import NIOEmbedded
import NIOPosix
import Synchronization
import Testing

@testable import BrokerNetwork

@Suite(.timeLimit(.minutes(1)))
struct LoopTurnsTests {
    private final class Progress: Sendable {
        let count = Atomic<Int64>(0)
    }

    @Test func `of much that comes together some is done at once, and the rest in turns`() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let (turns, done) = (LoopTurns(loop), Progress())
        let end = loop.makePromise(of: Void.self)
        let atOnce = try await loop.submit { () -> Int64 in
            // Each takes a tenth of a second.
            @Sendable func now() -> Int64 { done.count.load(ordering: .relaxed) * 100_000_000 }
            for _ in 0..<10 {
                turns.runUnlessCrowded(now: now) {
                    if done.count.wrappingAdd(1, ordering: .relaxed).newValue == 10 { end.succeed() }
                }
            }
            return done.count.load(ordering: .relaxed)
        }.get()
        #expect(atOnce == 3)
        try await end.futureResult.get()
    }

    @Test func `however many look again, the loop has a pause between their rounds`() async throws {
        let loop = NIOAsyncTestingEventLoop()
        let (turns, done) = (LoopTurns(loop), Progress())
        @Sendable func look() {
            if done.count.wrappingAdd(1, ordering: .relaxed).newValue <= 30_000 { turns.poll(look) }
        }
        try await loop.executeInContext { for _ in 0..<10_000 { turns.poll(look) } }
        await loop.advanceTime(by: .milliseconds(250))
        #expect(done.count.load(ordering: .relaxed) == 20_000)
        await loop.advanceTime(by: .seconds(1))
    }

    @Test func `each owner has one place at a time`() async throws {
        let loop = NIOAsyncTestingEventLoop()
        let turns = LoopTurns(loop)
        let order = Mutex("")
        try await loop.executeInContext {
            for owner in ["a", "a", "a", "b", "b"] { turns.wait(of: owner) { order.withLock { $0 += owner } } }
        }
        await loop.advanceTime(by: .seconds(1))
        #expect(order.withLock { $0 } == "ababa")
    }

    @Test func `nobody overtakes those who found the loop crowded`() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let (turns, done) = (LoopTurns(loop), Progress())
        let end = loop.makePromise(of: Void.self)
        // Twenty clients, each back with its next request as soon as the last is done, which takes a tenth of a second.
        @Sendable func ask(_ number: Int64) {
            turns.runUnlessCrowded(now: { done.count.load(ordering: .relaxed) * 100_000_000 }) {
                let count = done.count.wrappingAdd(1, ordering: .relaxed).oldValue
                #expect(count == number)
                if number + 20 < 100 { loop.execute { ask(number + 20) } }
                if count == 99 { end.succeed() }
            }
        }
        loop.execute { for number in 0..<20 { ask(Int64(number)) } }
        try await end.futureResult.get()
    }

    @Test func `few of an owner pass the queue until it moves, and take nothing from others`() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let (turns, later) = (LoopTurns(loop), loop.makePromise(of: Bool.self))
        try await loop.submit {
            turns.enqueue { later.succeed(turns.letsPass("greedy")) }
            #expect((0..<1000).count { _ in turns.letsPass("greedy") } == 4)
            #expect((0..<1000).count { _ in turns.letsPass("leaving", counting: 1_000_000) } == 50)
            #expect(turns.letsPass("node"))
        }.get()
        #expect(try await later.futureResult.get())
    }

    @Test func `who asks for the versions on many connections of a crowded loop does not go before all others`()
        async throws
    {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let (done, go) = (Progress(), DispatchSemaphore(value: 0))
        let handler = TestHandler { _, _, reply in
            done.count.add(1, ordering: .relaxed)
            reply.send("done")
        }
        // Each request takes a third of a second.
        let timers = Timers.eventLoops(group) { done.count.load(ordering: .relaxed) * 333_000_000 }
        let server = NetworkServer(group: group, handler: handler, config: .test(), timers: timers)
        let port = try await server.listen(name: "TEST", host: "127.0.0.1", port: 0)
        var clients: [RawConnection] = []
        for number in 0...40 {
            clients.append(try await RawConnection.open(port: port, from: number > 0 ? "127.0.0.1" : "127.0.0.2"))
            try await clients[number].send(framed("hello"))
            _ = await clients[number].frame()
        }
        await withCheckedContinuation { standing in
            group.next().execute {
                standing.resume()
                go.wait()
            }
        }
        for client in clients.dropFirst() { try await client.send(framed("\0\u{12}")) }
        try await clients[0].send(framed("other"))
        go.signal()
        let order = await handler.requests.first(82).suffix(41).map(\.text)
        #expect(try #require(order.firstIndex(of: "other")) < 20)
        await server.stopAccepting()
        await server.drain(grace: .zero)
        try await group.shutdownGracefully()
    }

    @Test func `cheap turns do not each wait for a round of a busy loop`() async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let loop = group.next()
        let (turns, rounds) = (LoopTurns(loop), Progress())
        let others = loop.scheduleRepeatedTask(initialDelay: .zero, delay: .microseconds(10)) { _ in
            let end = loop.now + .milliseconds(20)
            while loop.now < end {}
            rounds.count.add(1, ordering: .relaxed)
        }
        let end = loop.makePromise(of: Int64.self)
        loop.execute {
            rounds.count.store(0, ordering: .relaxed)
            for _ in 0..<200 { turns.wait {} }
            turns.wait { end.succeed(rounds.count.load(ordering: .relaxed)) }
        }
        #expect(try await end.futureResult.get() < 100)
        others.cancel()
        try await group.shutdownGracefully()
    }

    @Test func `work that always brings more does not keep the loop from its sockets`() async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let loop = group.next()
        let (turns, done, accepted) = (LoopTurns(loop), Progress(), Progress())
        let server = try await ServerBootstrap(group: loop).childChannelInitializer { channel in
            accepted.count.store(1, ordering: .relaxed)
            return channel.close()
        }.bind(host: "127.0.0.1", port: 0).get()
        let (address, end) = (try #require(server.localAddress), loop.makePromise(of: Bool.self))
        // Each takes a millisecond.
        @Sendable func ask() {
            turns.runUnlessCrowded(now: { done.count.load(ordering: .relaxed) * 1_000_000 }) {
                if accepted.count.load(ordering: .relaxed) == 1 { return end.succeed(true) }
                if done.count.add(1, ordering: .relaxed).newValue < 100_000 {
                    loop.execute(ask)
                } else {
                    end.succeed(false)
                }
            }
        }
        loop.execute {
            _ = ClientBootstrap(group: loop).connect(to: address)
            ask()
        }
        #expect(try await end.futureResult.get())
        try await group.shutdownGracefully()
    }
}
