internal import BrokerMetrics
internal import BrokerPluginAPI
internal import BrokerWorld
internal import CoreMetrics
internal import Logging

/// What a broker's plug-ins count and measure themselves, for `/metrics`.
///
/// Safe on any thread. A series stays when its plug-in's instance goes: the next one goes on with it.
package final class PluginMetrics: Sendable {
    fileprivate struct Key: Hashable {
        var metric: Metric
        var dimensions: [String: String]
    }

    /// Nobody's dimensions may fill the memory: what is made beyond is kept by no one.
    private static let seriesLimit = 10_000
    private let series = UnfairMutex<[Key: PluginSeries]>([:])

    package init() {}

    /// What surrounds an instance of a plug-in.
    ///
    /// - Parameter topic: nil for one of the whole broker.
    func context(of kind: PluginKind, _ name: String, topic: String?, _ logger: Logger) -> PluginContext {
        var logger = logger
        logger[metadataKey: "plugin"] = "\(kind.prefix) \(name)"
        if let topic { logger[metadataKey: "topic"] = "\(topic)" }
        var dimensions = [("plugin", name)]
        if let topic { dimensions.append(("topic", topic)) }
        let metrics = PluginMetricsFactory(metrics: self, dimensions: dimensions)
        var context = PluginContext(logger: logger, metrics: metrics)
        context.memoryByteCount = Machine.usableByteCount
        return context
    }

    /// Lets go of what was told for a topic that is gone.
    func forget(topic: String) {
        series.withLock { $0 = $0.filter { $0.key.dimensions["topic"] != topic } }
    }

    func collect(into page: inout MetricsPage) {
        for (first, all) in Dictionary(grouping: series.withLock { $0 }, by: \.key.metric) {
            // Plug-ins can give one name different labels. To Prometheus an empty one is none.
            let labels = Set(all.map(\.key.metric.labels)).sorted { $0.lexicographicallyPrecedes($1) }.flatMap(\.self)
                .once { $0 }
            let metric = Metric(first.name, first.kind, labels: labels, first.help)
            let rows = all.map { key, series in (labels.map { key.dimensions[$0] ?? "" }, series) }
            for (values, series) in rows.sorted(by: { $0.0.lexicographicallyPrecedes($1.0) }) {
                series.add(to: &page, metric, values)
            }
        }
    }

    fileprivate func series(of key: Key) -> PluginSeries {
        series.withLock { series in
            if let known = series[key] { return known }
            let new = PluginSeries(isGauge: key.metric.kind == .gauge)
            if series.count < Self.seriesLimit { series[key] = new }
            return new
        }
    }
}

/// Makes the series of one plug-in.
private struct PluginMetricsFactory: MetricsFactory {
    let metrics: PluginMetrics
    /// What says whose they are.
    let dimensions: [(String, String)]

    private func series(_ label: String, _ suffix: String, _ kind: Metric.Kind, _ own: [(String, String)])
        -> PluginSeries
    {
        // A label that stands twice would spoil the whole page.
        let all = (dimensions + own).once { Self.label($0.0) }
        let metric = Metric(
            "plugin_\(Self.name(label))\(suffix)", kind, labels: all.map { Self.label($0.0) }, "Told by a plug-in.")
        return metrics.series(
            of: .init(metric: metric, dimensions: Dictionary(uniqueKeysWithValues: zip(metric.labels, all.map(\.1)))))
    }

    /// What Prometheus takes for a name.
    private static func name(_ text: String) -> String {
        String(text.lowercased().map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "_" })
    }

    private static func label(_ text: String) -> String { (name(text).first?.isLetter == true ? "" : "x") + name(text) }

    func makeCounter(label: String, dimensions: [(String, String)]) -> any CounterHandler {
        series(label, "_total", .counter, dimensions)
    }

    func makeFloatingPointCounter(label: String, dimensions: [(String, String)]) -> any FloatingPointCounterHandler {
        series(label, "_total", .counter, dimensions)
    }

    func makeMeter(label: String, dimensions: [(String, String)]) -> any MeterHandler {
        series(label, "", .gauge, dimensions)
    }

    func makeRecorder(label: String, dimensions: [(String, String)], aggregate: Bool) -> any RecorderHandler {
        series(label, "", aggregate ? .summary : .gauge, dimensions)
    }

    func makeTimer(label: String, dimensions: [(String, String)]) -> any TimerHandler {
        series(label, "_seconds", .summary, dimensions)
    }

    func destroyCounter(_ handler: any CounterHandler) {}
    func destroyFloatingPointCounter(_ handler: any FloatingPointCounterHandler) {}
    func destroyMeter(_ handler: any MeterHandler) {}
    func destroyRecorder(_ handler: any RecorderHandler) {}
    func destroyTimer(_ handler: any TimerHandler) {}
}

/// One series of values.
private final class PluginSeries: CounterHandler, FloatingPointCounterHandler, MeterHandler, RecorderHandler,
    TimerHandler
{
    private let state = UnfairMutex((value: 0.0, count: 0))
    private let isGauge: Bool

    init(isGauge: Bool) { self.isGauge = isGauge }

    func add(to page: inout MetricsPage, _ metric: Metric, _ labels: [String]) {
        let (value, count) = state.withLock { $0 }
        if metric.kind == .summary {
            page.add(metric, of: labels, sum: value, count: count)
        } else {
            page.add(metric, of: labels, value)
        }
    }

    private func add(_ value: Double) { state.withLock { $0 = ($0.value + value, $0.count + 1) } }

    func increment(by amount: Int64) { add(Double(amount)) }
    func increment(by amount: Double) { add(amount) }
    func reset() { state.withLock { $0 = (0, 0) } }
    func set(_ value: Int64) { set(Double(value)) }
    func set(_ value: Double) { state.withLock { $0.value = value } }
    func decrement(by amount: Double) { add(-amount) }
    func record(_ value: Int64) { record(Double(value)) }
    func record(_ value: Double) { isGauge ? set(value) : add(value) }
    func recordNanoseconds(_ duration: Int64) { add(Double(duration) / 1e9) }
}
