package import BrokerWire
import NIOCore

/// The handlers of a broker, by API.
package struct HandlerTable: Sendable {
    struct Route: Sendable {
        /// What ApiVersions tells.
        let versions: ClosedRange<Int16>
        let metrics: RequestMetrics
        let take: @Sendable (Dispatcher, consuming Arrival, ByteBuffer) throws(WireError) -> Void
    }

    /// Indexed by the APIs' numbers.
    private(set) var routes: [Route?] = []
    /// Monotonic nanoseconds, on the clock of the connections.
    let now: @Sendable () -> Int64
    /// The versions of an API to serve, out of those its handler has; nil for none.
    let limit: @Sendable (APIKey, ClosedRange<Int16>) -> ClosedRange<Int16>?

    package mutating func add<Handler: APIHandler>(_ handler: Handler) {
        let key = Handler.Request.apiKey
        guard let versions = limit(key, Handler.versions) else { return }
        let metrics = RequestMetrics(key, now: now)
        let missing = Int(key.rawValue) + 1 - routes.count
        if missing > 0 { routes += Array(repeating: nil, count: missing) }
        routes[Int(key.rawValue)] = Route(versions: versions, metrics: metrics) {
            dispatcher, arrival, body throws(WireError) in
            try dispatcher.take(arrival, body, to: handler, metrics)
        }
    }

    subscript(key: APIKey) -> Route? { Int(key.rawValue) < routes.count ? routes[Int(key.rawValue)] : nil }

    /// The APIs with a handler, and their versions.
    package var served: [APIKey: ClosedRange<Int16>] {
        Dictionary(uniqueKeysWithValues: routes.compactMap { $0.map { ($0.metrics.key, $0.versions) } })
    }

    /// What is counted of each API's requests, by API.
    package var metrics: [RequestMetrics] { routes.compactMap { $0?.metrics } }
}
