import BrokerFramework
import Foundation
import Synchronization

/// Refuses records of customers who are blocked. Who is, stands in a file that others write.
public final class BlockList: RecordInterceptor, ContextualPlugin, BackgroundPlugin {
    public static let name = "block-list"
    public static let summary = "Refuses records of customers who are blocked."

    public struct Configuration: PluginConfiguration {
        public var interval = Duration.seconds(30)
        public init() {}
        public static let schema = PluginSchema<Configuration> {
            ConfigKey("interval", \.interval, "How often the list is read.", in: .seconds(1) ... .seconds(86_400))
        }
    }

    /// A customer's key in each line. No option: whoever may create a topic could have any file read.
    private static let file = "/etc/shop/blocked"
    private let configuration: Configuration
    private let logger: Logger
    private let refused: Counter
    private let blocked = Mutex<Set<ByteBuffer>?>(nil)

    public init(_ configuration: Configuration, in context: PluginContext) {
        self.configuration = configuration
        logger = context.logger
        refused = Counter(label: "refused_records", factory: context.metrics)
    }

    /// Reads the file again and again, beside the calls: no record waits for it.
    public func run() async {
        while !Task.isCancelled {
            do {
                let text = try String(contentsOfFile: Self.file, encoding: .utf8)
                blocked.withLock { $0 = Set(text.split(whereSeparator: \.isNewline).map { ByteBuffer(substring: $0) }) }
            } catch { logger.warning("the block list cannot be read", metadata: ["error": "\(error)"]) }
            try? await Task.sleep(for: configuration.interval)
        }
    }

    public func intercept(_ record: Record, in context: RecordInterceptorContext) throws(PluginError) -> Record? {
        guard let blocked = blocked.withLock({ $0 }) else { throw .retry("The block list is not there yet.") }
        guard let key = record.key, blocked.contains(key) else { return nil }
        refused.increment()
        throw .reject("The customer is blocked.")
    }
}
