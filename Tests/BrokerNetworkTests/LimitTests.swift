import BrokerNetwork
import BrokerPluginAPI
import BrokerTestKit
import Foundation
import BrokerWire
import BrokerWorld
import NIOCore
import Synchronization
import Testing

/// A client can only exhaust itself.
@Suite(.timeLimit(.minutes(2)))
struct LimitTests {
    /// Counts up and down and keeps the highest count.
    private final class Level: Sendable {
        private let state = Mutex((now: 0, highest: 0))
        func rise(_ amount: Int = 1) {
            state.withLock { state in
                state.now += amount
                state.highest = max(state.highest, state.now)
            }
        }
        func fall(_ amount: Int = 1) { state.withLock { $0.now -= amount } }
        var highest: Int { state.withLock { $0.highest } }
    }

    @Test(arguments: [1, 3]) func `no more requests are taken than may be unanswered`(limit: Int) async throws {
        let level = Level()
        let handler = TestHandler { _, _, _ in level.rise() }
        try await withServer(handler, .test(maximumUnanswered: limit)) { _, port in
            let connection = try await RawConnection.open(port: port)
            var all = ByteBuffer()
            for number in 0..<50 { all.writeImmutableBuffer(framed("\(number)")) }
            try await connection.send(all)
            for number in 0..<50 {
                let request = await handler.requests.first(1)
                #expect(request.map(\.text) == ["\(number)"])
                level.fall()
                request.first?.reply.send("\(number)")
            }
            for number in 0..<50 {
                let answer = await connection.frame()
                #expect(answer == ByteBuffer(string: "\(number)"))
            }
            #expect(level.highest <= limit && level.highest > 0)
        }
    }

    /// By their bytes alone all thirty would be begun.
    @Test(arguments: [("?", nil, 5), ("r", 100_000, 3)] as [(String, Int?, Int)])
    func `requests that wait together count for what they take when decoded`(
        letter: String, counted: Int?, most: Int
    ) async throws {
        let level = Level()
        let handler = TestHandler { _, _, reply in
            level.rise()
            if let counted { reply.count(as: counted) }
        }
        try await withServer(handler) { _, port in
            let connection = try await RawConnection.open(port: port)
            for _ in 0..<30 { try await connection.send(framed(String(repeating: letter, count: 8000))) }
            var waiting = await handler.requests.first(most - 1)
            for _ in most...30 {
                waiting += await handler.requests.first(1)
                level.fall()
                waiting.removeFirst().reply.sendNothing()
            }
            #expect(level.highest == most)
            for request in waiting { request.reply.sendNothing() }
        }
    }

    /// Without back-pressure all answers would be in memory before the client has read one.
    @Test func `a client that is slow to read is not answered faster than it reads`() async throws {
        let (size, count) = (256 << 10, 200)
        let ahead = Atomic(0)
        let answered = Atomic(0)
        let received = Mutex<(@Sendable () -> Int)?>(nil)
        let big = framed(ByteBuffer(repeating: 1, count: size))
        let handler = TestHandler { _, _, reply in
            let total = answered.add(size, ordering: .relaxed).newValue
            let taken = received.withLock { $0 }?() ?? 0
            if total - taken > ahead.load(ordering: .relaxed) { ahead.store(total - taken, ordering: .relaxed) }
            reply.send(OutboundFrame(big))
        }
        try await withServer(handler, .test(maximumUnanswered: 1000, sendBuffer: 64 << 10)) { _, port in
            let connection = try await RawConnection.open(port: port)
            received.withLock { $0 = connection.receivedByteCount }
            var all = ByteBuffer()
            for _ in 0..<count { all.writeImmutableBuffer(framed("x")) }
            try await connection.send(all)
            for _ in 0..<count {
                let answer = await connection.frame()
                #expect(answer?.readableBytes == size)
            }
            // 4 MB wait for the socket at most; the rest lies in the system's buffers.
            #expect(ahead.load(ordering: .relaxed) < 24 << 20)
        }
    }

    @Test func `bytes and ranges of files stay in order when the socket takes only some of them`() async throws {
        let file = try #require(tmpfile())
        defer { fclose(file) }
        let content = (0..<300_000).map { UInt8($0 % 251) }
        fwrite(content, 1, content.count, file)
        fflush(file)
        let descriptor = StorageDescriptor(number: fileno(file)) { _ in }
        let handler = TestHandler { frame, _, reply in
            let count = Int(String(buffer: frame)) ?? 0
            let region = StorageRegion(descriptor: descriptor, offset: 7, count: count)
            reply.send(
                OutboundFrame(
                    ByteBuffer(integer: Int32(2 * count)),
                    splices: [
                        .init(offset: 4, payload: .deferred(byteCount: count)),
                        .init(offset: 4, payload: .bytes(ByteBuffer(bytes: content[..<count]))),
                    ], regions: [region]))
        }
        try await withServer(handler, .test(maximumUnanswered: 1000, sendBuffer: 32 << 10)) { _, port in
            let connection = try await RawConnection.open(port: port)
            for counts in [[1, 290_000, 2], [40_000, 3, 50_000, 200_000, 4], [5]] {
                try await connection.send(
                    counts.reduce(into: ByteBuffer()) { $0.writeImmutableBuffer(framed("\($1)")) })
                for count in counts {
                    let answer = await connection.frame()
                    #expect(answer == ByteBuffer(bytes: content[7..<7 + count] + content[..<count]))
                }
            }
        }
    }

    @Test func `a connection is closed whose answer lies in a file that was cut`() async throws {
        let file = try #require(tmpfile())
        defer { fclose(file) }
        let region = StorageRegion(descriptor: StorageDescriptor(number: fileno(file)) { _ in }, offset: 0, count: 10)
        let handler = TestHandler { _, _, reply in
            let splice = EncodedBytes.Splice(offset: 4, payload: .deferred(byteCount: 10))
            reply.send(OutboundFrame(ByteBuffer(integer: Int32(10)), splices: [splice], regions: [region]))
        }
        try await withServer(handler) { _, port in
            let connection = try await RawConnection.open(port: port)
            try await connection.send(framed("x"))
            let answer = await connection.frame()
            #expect(answer == nil)
        }
    }

    @Test func `requests wait while the bytes in hand are used up by others`() async throws {
        let order = Mutex<[String]>([])
        let handler = TestHandler { frame, _, _ in order.withLock { $0.append(String(buffer: frame)) } }
        try await withServer(handler, .test(inFlight: 10)) { _, port in
            let first = try await RawConnection.open(port: port)
            let second = try await RawConnection.open(port: port)
            try await first.send(framed("0123456789"))
            let held = await handler.requests.first(1)
            try await second.send(framed("second"))
            for _ in 0..<2000 { await Task.yield() }
            order.withLock { $0.append("answered") }
            held.first?.reply.send("first")
            let answer = await first.frame()
            #expect(answer == ByteBuffer(string: "first"))
            let waiting = await handler.requests.first(1)
            waiting.first?.reply.send("second")
            let late = await second.frame()
            #expect(late == ByteBuffer(string: "second"))
            #expect(order.withLock { $0 } == ["0123456789", "answered", "second"])
        }
    }

    @Test func `requests that wait with all of the budget keep nobody from a small one`() async throws {
        let handler = TestHandler { _, _, _ in }
        try await withServer(handler, .test(inFlight: 640)) { _, port in
            let hoarder = try await RawConnection.open(port: port)
            try await hoarder.send(framed(ByteBuffer(repeating: 0, count: 640)))
            let held = await handler.requests.first(1)
            let other = try await RawConnection.open(port: port)
            try await other.send(framed("small"))
            await handler.requests.first(1).first?.reply.send("served")
            #expect(await other.frame() == ByteBuffer(string: "served"))
            held.first?.reply.sendNothing()
        }
    }

    @Test func `answers behind one that waits keep to their budget though all were begun before`() async throws {
        let handler = TestHandler { _, _, _ in }
        try await withServer(handler, .test(inFlight: 100_000)) { _, port in
            let client = try await RawConnection.open(port: port)
            for _ in 0..<6 { try await client.send(framed("x")) }
            let requests = await handler.requests.first(6)
            for request in requests.dropFirst() + requests.prefix(1) {
                request.reply.send(String(repeating: "x", count: 60_000))
            }
            var count = 0
            while count < 6, await client.frame() != nil { count += 1 }
            #expect(count == 3)
        }
    }

    @Test func `what a client has left behind takes its memory until it is done`() async throws {
        let order = Mutex<[String]>([])
        let handler = TestHandler { frame, _, _ in order.withLock { $0.append(String(buffer: frame)) } }
        try await withServer(handler, .test(inFlight: 10)) { _, port in
            let first = try await RawConnection.open(port: port)
            try await first.send(framed("0123456789"))
            let held = await handler.requests.first(1)
            try await first.close()
            _ = await handler.departures.first(1)
            let second = try await RawConnection.open(port: port)
            try await second.send(framed("second"))
            for _ in 0..<2000 { await Task.yield() }
            order.withLock { $0.append("done") }
            held.first?.reply.sendNothing()
            let waiting = await handler.requests.first(1)
            waiting.first?.reply.sendNothing()
            #expect(order.withLock { $0 } == ["0123456789", "done", "second"])
        }
    }

    @Test func `an owner that has left too much behind waits until that is done`() async throws {
        let kept = Mutex<[Reply]>([])
        let handler = TestHandler { frame, _, reply in
            if frame.readableBytes > 10 { kept.withLock { $0.append(reply) } } else { reply.send("served") }
        }
        try await withServer(handler, .test(inFlight: 1 << 30)) { _, port in
            for _ in 0..<1_000 {
                let connection = try await RawConnection.open(port: port)
                try await connection.send(framed(ByteBuffer(repeating: 0, count: 16 << 10)))
                try await connection.close()
                _ = await handler.departures.first(1)
            }
            #expect((900..<950).contains(kept.withLock { $0.count }))
            let next = try await RawConnection.open(port: port)
            try await next.send(framed("small"))
            for reply in kept.withLock({ $0 }) { reply.sendNothing() }
            #expect(await next.frame() == ByteBuffer(string: "served"))
        }
    }

    @Test func `what a client has left behind gets ten seconds`() async throws {
        let lost = Atomic<Int64>(0)
        let handler = TestHandler { frame, _, _ in
            if String(buffer: frame) == "slow" { lost.add(4_000_000_000, ordering: .relaxed) }
        }
        let now: @Sendable () -> Int64 = { World.system.monotonicNanoseconds() + lost.load(ordering: .relaxed) }
        try await withServer(handler, .test(maximumUnanswered: 1), now: now) { _, port in
            let connection = try await RawConnection.open(port: port)
            var frames = framed("first")
            for _ in 0..<60 { frames.writeImmutableBuffer(framed("slow")) }
            try await connection.send(frames)
            _ = await handler.requests.first(1)
            try await connection.close()
            _ = await handler.requests.first(1)
        }
        #expect(lost.load(ordering: .relaxed) <= 12_000_000_000)
    }

    @Test func `records are taken when other requests have all the room that they get`() async throws {
        let handler = TestHandler()
        let sizes = [900_000, 900_000] + [Int](repeating: 40_000, count: 40)
        try await withServer(handler, .test(inFlight: 64 * 40_000)) { _, port in
            var connections: [RawConnection] = []
            for (number, size) in sizes.enumerated() {
                connections.append(try await RawConnection.open(port: port))
                try await connections[number].send(framed(String(repeating: "?", count: size)))
                if number < 16 { _ = await handler.requests.first(1) }
            }
            let producer = try await RawConnection.open(port: port)
            try await producer.send(framed(String(repeating: "r", count: 40_000)))
            for await request in handler.requests where request.text.first == "r" { break }
            for connection in connections { try await connection.close() }
        }
    }

    @Test func `records of more than a megabyte are taken while long requests have the budget`() async throws {
        let handler = TestHandler { _, _, _ in }
        try await withServer(handler, .test(maximumFrame: 10 << 20, inFlight: 128 << 20)) { _, port in
            var connections: [RawConnection] = []
            for (letter, count) in [("?", 9 << 20), ("?", 9 << 20), ("r", 3 << 19)] {
                connections.append(try await RawConnection.open(port: port))
                try await connections.last?.send(framed(String(repeating: letter, count: count)))
                #expect(await handler.requests.first(1).first?.frame.readableBytes == count)
            }
            for connection in connections { try await connection.close() }
        }
    }

    @Test func `answers on their way to the event loop are bounded, and leave room for another host's`() async throws {
        let handler = TestHandler { _, _, _ in }
        try await withServer(handler, .test(inFlight: 8 << 20)) { _, port in
            var peers: [Peer] = []
            for host in ["127.0.0.1", "127.0.0.2"] {
                let connection = try await RawConnection.open(port: port, from: host)
                try await connection.send(framed("x"))
                peers += await handler.requests.first(1).map(\.peer)
                try await connection.close()
            }
            var held = (0..<100).compactMap { _ in peers[0].room(for: 1 << 20) }
            #expect(held.count == 8)
            #expect(peers[0].room(for: 1000) != nil && peers[1].room(for: 50 << 20) != nil)
            held.removeLast()
            withExtendedLifetime(held) { #expect(peers[0].room(for: 1 << 20) != nil) }
        }
    }

    @Test func `one host's requests leave room for another's`() async throws {
        let handler = TestHandler()
        try await withServer(handler, .test(inFlight: 64 * 40_000)) { _, port in
            var connections: [RawConnection] = []
            for (number, size) in ([900_000, 900_000] + [Int](repeating: 40_000, count: 40)).enumerated() {
                connections.append(try await RawConnection.open(port: port))
                try await connections[number].send(framed(String(repeating: "?", count: size)))
                if number < 18 { _ = await handler.requests.first(1) }
            }
            let other = try await RawConnection.open(port: port, from: "127.0.0.2")
            for _ in 0..<20 {
                try await other.send(framed(String(repeating: "?", count: 39_000)))
                for await request in handler.requests where request.frame.readableBytes == 39_000 {
                    request.reply.send("served")
                    break
                }
                #expect(await other.frame() == ByteBuffer(string: "served"))
            }
            for connection in connections { try await connection.close() }
        }
    }

    @Test func `one host gets so many connections, and one more when one has gone`() async throws {
        try await withServer(TestHandler.echo(), .test(perHost: 2)) { server, port in
            let kept = try await RawConnection.open(port: port)
            let leaving = try await RawConnection.open(port: port)
            for connection in [kept, leaving] {
                try await connection.send(framed("a"))
                let answer = await connection.frame()
                #expect(answer == ByteBuffer(string: "a"))
            }
            for _ in 0..<3 {
                let tooMany = try await RawConnection.open(port: port)
                let refused = await tooMany.ends()
                #expect(refused)
            }
            #expect(server.connectionCount == 2)
            try await leaving.close()
            while server.connectionCount > 1 { await Task.yield() }
            let next = try await RawConnection.open(port: port)
            try await next.send(framed("b"))
            let answer = await next.frame()
            #expect(answer == ByteBuffer(string: "b"))
        }
    }

    @Test func `an idle connection is closed, one that waits for an answer is not`() async throws {
        let handler = TestHandler()
        try await withServer(handler, .test(idle: 200)) { _, port in
            let waiting = try await RawConnection.open(port: port, sending: framed("a"))
            let request = await handler.requests.first(1)
            // Two idle connections, one after the other: twice the time goes by.
            for _ in 0..<2 {
                let idle = try await RawConnection.open(port: port)
                let ended = await idle.ends()
                #expect(ended)
            }
            request.first?.reply.send("a")
            let answer = await waiting.frame()
            #expect(answer == ByteBuffer(string: "a"))
            let ended = await waiting.ends()
            #expect(ended)
        }
    }
}
