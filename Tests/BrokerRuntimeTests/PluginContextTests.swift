import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerRuntime
import BrokerTestKit
import BrokerWire
import CoreMetrics
import Logging
import NIOCore
import Synchronization
import Testing

/// What surrounds an instance of a plug-in: a logger, metrics, and a task of its own.
@Suite(.timeLimit(.minutes(2)))
struct PluginContextTests {
    /// Refuses what stands on a list that it fetches beside its calls.
    private final class BlockList: RecordInterceptor, ContextualPlugin, BackgroundPlugin {
        static let name = "block-list"
        static let summary = "Refuses who is blocked."
        /// Hears when the task of an instance that has refused something ends.
        static let ends = AsyncStream.makeStream(of: Void.self)

        private let refused: Counter
        private let blocked = Mutex<Set<String>>([])
        private let hasRefused = Atomic(false)

        init(_ configuration: NoConfiguration, in context: PluginContext) {
            refused = Counter(
                label: "refused", dimensions: [("topic", "t"), ("reason", "list")], factory: context.metrics)
            for label in ["a", "b"] {
                Counter(label: "seen", dimensions: [(label, "x")], factory: context.metrics).increment()
            }
            for size in [5, 3] { Gauge(label: "size", factory: context.metrics).record(size) }
        }

        func run() async {
            blocked.withLock { $0 = ["mallory"] }
            try? await Task.sleep(for: .seconds(1000))
            if hasRefused.load(ordering: .acquiring) { Self.ends.continuation.yield() }
        }

        func intercept(_ record: Record, in context: RecordInterceptorContext) throws(PluginError) -> Record? {
            guard let key = record.key, blocked.withLock({ $0.contains(String(buffer: key)) }) else { return nil }
            refused.increment()
            hasRefused.store(true, ordering: .releasing)
            throw .reject("is blocked")
        }
    }

    @Test func `a plug-in counts for the metrics page, and its task ends with its use`() async throws {
        let broker = try await TestBroker(plugins: [Use(BlockList.self)]).start(["http.listener": "127.0.0.1:0"])
        let client = try await TestClient(broker)
        try await client.create("t", configs: [("interceptor", "block-list")])
        let record = RecordBatchBuilder.one(key: "mallory")
        // The list is fetched beside the calls.
        while try await client.produce(record, to: "t").errorCode == .none { try Task.checkCancellation() }
        let page = try await get("/metrics", of: broker)
        #expect(page.contains(#"plugin_size{plugin="block-list",topic="t"} 3\#n"#))
        #expect(page.contains(#"plugin_seen_total{plugin="block-list",topic="t",a="",b="x"}"#))
        #expect(page.contains("# TYPE plugin_refused_total counter"))
        #expect(page.contains(#"plugin_refused_total{plugin="block-list",topic="t",reason="list"} 1"#))
        _ = try await client.alter(.topic, "t", [("interceptor", nil)])
        for await _ in BlockList.ends.stream { break }
        await broker.stop()
    }
}

extension RecordBatchBuilder {
    fileprivate static func one(key: String) -> ByteBuffer {
        var builder = RecordBatchBuilder()
        builder.append(timestamp: 1000, key: ByteBuffer(string: key), value: nil)
        return builder.build()
    }
}
