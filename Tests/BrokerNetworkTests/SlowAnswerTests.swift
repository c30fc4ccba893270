import BrokerWorld
import NIOCore
import NIOEmbedded
import Testing

@testable import BrokerNetwork

struct SlowAnswerTests {
    @Test(arguments: [(Int.max, 1 << 20, true), (.max, 1000, false), (100 << 20, 1 << 20, false)])
    func `an answer that may have any size is waited for while it flows`(limit: Int, piece: Int, arrives: Bool) throws {
        let loop = EmbeddedEventLoop()
        let timers = Timers(
            now: { Int64(loop.now.uptimeNanoseconds) },
            schedule: { deadline, work in
                let task = loop.scheduleTask(deadline: .uptimeNanoseconds(UInt64(deadline)), work)
                return Timers.Timer { task.cancel() }
            })
        let handler = OutboundHandler(address: "leader", maximumResponseByteCount: limit, timers: timers)
        let channel = EmbeddedChannel(handler: handler, loop: loop)
        var hasArrived: Bool?
        let request = PendingRequest(correlationID: 0, name: "Fetch", timeoutMilliseconds: 1000) {
            hasArrived = (try? $0.get()) != nil
        }
        handler.send([], expecting: request)
        try channel.writeInbound(ByteBuffer(integer: Int32(5 * piece)))
        for _ in 0..<5 where hasArrived == nil {
            try channel.writeInbound(ByteBuffer(repeating: 0, count: piece))
            loop.advanceTime(by: .seconds(1))
        }
        #expect(hasArrived == arrives)
    }
}
