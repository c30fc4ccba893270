public import CoreMetrics
public import Logging

/// A plug-in that has something to say: its instances are made with a logger and metrics of the broker's.
///
/// ```swift
/// struct BlockList: RecordInterceptor, ContextualPlugin {
///     let refused: Counter
///     init(_ configuration: NoConfiguration, in context: PluginContext) {
///         refused = Counter(label: "refused", factory: context.metrics)
///         context.logger.info("the block list is in use")
///     }
///     …
/// ```
public protocol ContextualPlugin: Plugin {
    /// Makes an instance, as ``Plugin/init(_:)`` does.
    init(_ configuration: Configuration, in context: PluginContext) throws(PluginError)
}

extension ContextualPlugin {
    /// An instance that nobody hears.
    public init(_ configuration: Configuration) throws(PluginError) {
        try self.init(configuration, in: PluginContext())
    }

    public static func instance(
        _ configuration: Configuration, in context: PluginContext
    ) throws(PluginError) -> Self { try Self(configuration, in: context) }
}

/// What surrounds an instance of a plug-in.
public struct PluginContext: Sendable {
    /// Writes where the broker does, in the same format and from the same level on; names the plug-in and its topic.
    public var logger: Logger
    /// Keeps counters, gauges and timers for `/metrics`: the counter `refused` is `plugin_refused_total` there, with the
    /// plug-in's name and topic as labels. A new instance goes on with the counters of the old one.
    public var metrics: any MetricsFactory
    /// The memory that the whole process may have, in bytes: the machine's, or its container's. `Int.max` outside a broker.
    public var memoryByteCount = Int.max

    /// - Parameters: without them nothing is written and nothing is kept.
    public init(
        logger: Logger = Logger(label: "plugin") { _ in SwiftLogNoOpLogHandler() },
        metrics: any MetricsFactory = NOOPMetricsHandler.instance
    ) {
        self.logger = logger
        self.metrics = metrics
    }
}

/// A plug-in with a task of its own: one that holds a connection, or refreshes what its calls look up.
///
/// Calls must not wait for anything slow. So what they need is fetched here, and kept where they find it.
public protocol BackgroundPlugin: Plugin {
    /// Runs beside the instance's calls from when it is made on, and is cancelled when nothing uses the instance any more. If it
    /// returns earlier, the instance goes on without it. Instances that are only made to try options may run for a moment.
    func run() async
}
