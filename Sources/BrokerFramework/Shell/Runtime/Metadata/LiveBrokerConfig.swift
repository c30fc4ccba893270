internal import BrokerModel
package import BrokerMetadata
internal import Synchronization

/// The configuration that holds on this broker now: what it was started with, and what was changed since (KIP-226).
///
/// A publisher: it follows the cluster's metadata. Safe on any thread.
package final class LiveBrokerConfig: Sendable {
    package typealias Observer = @Sendable (BrokerConfig) -> Void

    /// What the broker was started with.
    package let file: BrokerConfig

    private let config: UnfairMutex<BrokerConfig>
    /// Held while they are told: an older configuration must not come last.
    private let observers = Mutex<[Observer]>([])

    package init(_ file: BrokerConfig) {
        self.file = file
        config = UnfairMutex(file)
    }

    package var current: BrokerConfig { config.withLock { $0 } }

    /// Calls `observer` with the configuration that holds now, and after each change. It must not block.
    package func onChange(_ observer: @escaping Observer) {
        observers.withLock { observers in
            observers.append(observer)
            observer(current)
        }
    }

    /// Follows the metadata: changes for this broker and for all of them.
    package func metadataChanged(_ delta: MetadataDelta, _ image: MetadataImage) {
        let own = ConfigResource.broker(file.nodeID)
        guard delta.configsChanged.contains(own) || delta.configsChanged.contains(.allBrokers) else { return }
        observers.withLock { observers in
            let next = file.changed(by: image)
            config.withLock { $0 = next }
            for observer in observers { observer(next) }
        }
    }
}
