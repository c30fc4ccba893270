public import BrokerPluginAPI

/// Keeps data in memory, until the process ends.
public struct MemoryStorage: StorageProvider, ContextualPlugin {
    public static let name = "memory"
    public static let summary = "Memory: fast, and gone when the broker ends."

    public struct Configuration: PluginConfiguration {
        public var capacity = ByteCount(1 << 30)

        public init() {}

        public static let schema = PluginSchema<Configuration> {
            ConfigKey(
                "capacity", \.capacity,
                "The most bytes to keep, but no more than half of the machine's or the container's memory. "
                    + "Writing more fails as on a full disk.", in: ByteCount(1 << 20)...ByteCount(1 << 40))
        }
    }

    private let capacity: Int64

    public init(_ configuration: Configuration = Configuration(), in context: PluginContext = PluginContext()) {
        capacity = min(configuration.capacity.bytes, Int64(context.memoryByteCount / 2))
    }

    public var isPersistent: Bool { false }

    /// A new one, whatever the directory.
    public func open(_ directory: String) throws(StorageError) -> any StorageBackend {
        MemoryStorageBackend(capacity: capacity)
    }
}
