import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerTestKit
import BrokerWire
import NIOCore
import Testing

@testable import BrokerRuntime

@Suite(.timeLimit(.minutes(2)))
struct BrokerChannelsTests {
    @Test func `a request that waits at another broker holds up no other`() async throws {
        let broker = try await TestBroker().start()
        let client = try await TestClient(broker)
        try await client.create("t")
        let channels = broker.parts.data.channels
        func isAnswered() async -> Bool {
            await withCheckedContinuation { continuation in
                channels.ask(MetadataRequest(topics: []), of: broker.nodeID) {
                    continuation.resume(returning: $0 != nil)
                }
            }
        }
        #expect(await isAnswered())
        var fetch = TestClient.fetchRequest("t", offset: 0, maxWait: 100_000)
        fetch.topics[0].topicID = try #require(broker.metadata.image.topics["t"]).id
        channels.ask(fetch, of: broker.nodeID) { _ in }
        while broker.waitingFetchCount == 0, !Task.isCancelled { await Task.yield() }
        #expect(await isAnswered())
        #expect(broker.waitingFetchCount == 1)
        await broker.stop()
    }
}
