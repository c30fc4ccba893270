import NIOCore
import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerTesting
import BrokerWire
import Synchronization
import Testing

@testable import BrokerRuntime

/// How the end of another broker is noticed.
struct BrokerWatchTests {
    @Test func `a broker that was never reached does not count as gone, however long it refuses`() async throws {
        let broker = try await TestBroker().start()
        var registration = try #require(broker.metadata.image.brokers[1]).record
        await broker.stop()
        registration.endPoints[0].port = 1
        var (image, delta) = (MetadataImage(), MetadataDelta())
        try image.apply(.registerBroker(registration), to: &delta)
        let clock = VirtualClock(start: nil)
        let attempts = Atomic(0)
        var configuration = OutboundConfiguration(clientID: "test", softwareName: "test", softwareVersion: "1")
        configuration.opened = { _ in attempts.add(1, ordering: .relaxed) }
        let watch = BrokerWatch(nodeID: 9, configuration: configuration, timers: clock.timers)
        watch.metadataChanged(delta, image)
        while attempts.load(ordering: .relaxed) < 30 { await clock.advance(by: .seconds(1)) }
        #expect(watch.gone.isEmpty)
        watch.stop()
    }

    @Test func `a broker is watched where brokers find it, whatever it tells clients first, and missed for a moment`()
        async throws
    {
        let broker = try await TestBroker().start()
        var registration = try #require(broker.metadata.image.brokers[1]).record
        registration.endPoints.insert(
            .init(name: "ELSEWHERE", host: "127.0.0.1", port: 1, securityProtocol: 0), at: 0)
        var (image, delta) = (MetadataImage(), MetadataDelta())
        try image.apply(.registerBroker(registration), to: &delta)
        let clock = VirtualClock(start: nil)
        let answers = AsyncStream.makeStream(of: Void.self)
        var configuration = OutboundConfiguration(clientID: "test", softwareName: "test", softwareVersion: "1")
        configuration.opened = {
            try $0.pipeline.syncOperations.addHandler(Heard(answers.continuation), position: .first)
        }
        let watch = BrokerWatch(nodeID: 9, configuration: configuration, timers: clock.timers)
        watch.metadataChanged(delta, image)
        // One that has never answered is not missed.
        for await _ in answers.stream { break }
        await broker.stop()
        while !watch.isAway(1) { await Task.yield() }
        // The controller still counts on it, so others reach it.
        await clock.advance(by: .seconds(4))
        #expect(!watch.isAway(1))
        watch.stop()
    }
}

/// Tells when something was read and handed on.
private final class Heard: ChannelInboundHandler {
    typealias InboundIn = Any
    private let tell: AsyncStream<Void>.Continuation

    init(_ tell: AsyncStream<Void>.Continuation) { self.tell = tell }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        context.fireChannelRead(data)
        tell.yield()
    }
}
