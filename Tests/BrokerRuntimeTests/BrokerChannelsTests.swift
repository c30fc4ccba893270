import BrokerMetadata
import BrokerModel
import BrokerNetwork
import BrokerPrimitives
import BrokerTestKit
import BrokerWire
import NIOCore
import Synchronization
import Testing

@testable import BrokerRuntime

@Suite(.timeLimit(.minutes(2)))
struct BrokerChannelsTests {
    @Test(arguments: [(1000, 1, 1, 17), (8, 1, 1, 1), (1000, 8, 1, 33), (1000, 32, 3, 57)])
    func `requests that wait for one topic, or some owners', at another broker hold up none for another`(
        allowed: Int, topics: Int, owners: Int, share: Int
    ) async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        try await client.create("t")
        let channels = broker.parts.data.channels
        channels.limit(to: ConnectionMaximum(total: .max, perHost: allowed))
        func isAnswered() async -> Bool {
            await withCheckedContinuation { continuation in
                channels.ask(MetadataRequest(topics: []), of: broker.nodeID, about: ["other"]) {
                    continuation.resume(returning: $0 != nil)
                }
            }
        }
        #expect(await isAnswered())
        var fetch = TestClient.fetchRequest("t", offset: 0, maxWait: 100_000)
        fetch.topics[0].topicID = try #require(broker.metadata.image.topics["t"]).id
        for number in 0..<64 * owners {
            channels.ask(fetch, of: broker.nodeID, about: ["t\(number % topics)"], for: "eve \(number / 64)") { _ in }
        }
        while broker.parts.clients.parked.count < share, !Task.isCancelled { await Task.yield() }
        #expect(await isAnswered())
        #expect(broker.parts.clients.parked.count == share)
        await broker.stop()
    }

    @Test func `what a connection has not sent when it is given up is not sent later`() async throws {
        let broker = try await TestBroker().start()
        let opened = Mutex<(any Channel)?>(nil)
        var configuration = OutboundConfiguration(clientID: "test", softwareName: "test", softwareVersion: "1")
        configuration.opened = { channel in
            opened.withLock { $0 = channel }
            try channel.pipeline.syncOperations.addHandler(EndlessFarewell())
        }
        let channels = BrokerChannels(
            metadata: broker.metadata, listener: broker.parts.data.config.file.interBrokerListener,
            configuration: configuration)
        try await TestClient(broker).create("t")
        var fetch = TestClient.fetchRequest("t", offset: 0, maxWait: 100_000)
        fetch.topics[0].topicID = try #require(broker.metadata.image.topics["t"]).id
        channels.ask(fetch, of: broker.nodeID, about: ["t"]) { _ in }
        while broker.parts.clients.parked.count == 0, !Task.isCancelled { await Task.yield() }
        let socket = try #require(opened.withLock { $0 } as? any SocketOptionProvider)
        let linger: (isOn: CInt, seconds: CInt) = try await socket.unsafeGetSocketOption(
            level: .socket, name: .so_linger
        ).get()
        #expect(linger.isOn != 0 && linger.seconds == 0)
        channels.stop()
        try await opened.withLock { $0 }?.closeFuture.get()
        await broker.stop()
    }
}

/// Waits for the other side before it closes, as TLS does.
private final class EndlessFarewell: ChannelOutboundHandler {
    typealias OutboundIn = Any

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        context.channel.closeFuture.cascade(to: promise)
    }
}
