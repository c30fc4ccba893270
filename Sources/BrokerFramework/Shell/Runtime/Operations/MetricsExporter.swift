import BrokerHTTP
import BrokerMetadata
import BrokerMetrics
import BrokerModel
import BrokerPrimitives
import BrokerWorld
import Logging
import NIOCore
import Synchronization

/// Tells an OpenTelemetry collector the metrics, from time to time.
final class MetricsExporter: Sendable {
    private let collector: Endpoint
    private let resource: [(name: String, value: String)]
    private let operations: Operations
    private let begun: Int64
    private let logger: Logger
    /// Whether the last attempt has failed: only the first of a row is told.
    private let hasFailed = Atomic(false)
    private let isUnderWay = Atomic(false)

    /// Nil if nobody wants it.
    init?(
        _ config: BrokerConfig, clusterID: String, _ operations: Operations, logger: Logger
    ) throws(BrokerStartError) {
        guard let text = config.text("otlp.endpoint"), !text.isEmpty else { return nil }
        guard text.hasPrefix("http://"), let collector = Endpoint(text), !collector.host.isEmpty, !text.contains("@")
        else {
            throw BrokerStartError(
                "otlp.endpoint must be http://host:port, without a password, such as http://127.0.0.1:4318. "
                    + "A collector beside the broker can send the metrics on encrypted.")
        }
        self.collector = collector
        self.operations = operations
        self.logger = logger
        begun = operations.world.wallTime().milliseconds
        resource = [
            ("service.name", "broker"), ("service.namespace", clusterID), ("service.instance.id", "\(config.nodeID)"),
            ("service.version", BrokerRelease.version),
        ]
    }

    func export() {
        guard !isUnderWay.exchange(true, ordering: .relaxed) else { return }
        let now = operations.world.wallTime().milliseconds
        let page = operations.scrape().openTelemetry(of: resource, since: begun, at: now)
        HTTPAnswer.of(
            "/v1/metrics", host: collector.host, port: collector.port, posting: ByteBuffer(bytes: page),
            timeout: .seconds(10)
        ).map { $0.status / 100 == 2 ? nil : "it answered \($0.status)" }.recover { "\($0)" }.whenSuccess { [self] in
            isUnderWay.store(false, ordering: .relaxed)
            if !hasFailed.exchange($0 != nil, ordering: .relaxed), let problem = $0 {
                logger.warning(
                    "the metrics cannot be told to the collector; it is tried again",
                    metadata: ["collector": "\(collector.address)", "error": "\(problem)"])
            }
        }
    }
}
