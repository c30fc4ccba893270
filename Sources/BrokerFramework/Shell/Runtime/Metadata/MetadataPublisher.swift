internal import BrokerCommitLog
internal import BrokerConsensus
package import BrokerMetadata
internal import BrokerModel

/// Follows what is committed in the metadata log, and tells everyone on this node of it: the one owner of the committed
/// metadata, whether the node leads or not.
///
/// Confined to the controller's thread; may block.
package final class MetadataPublisher {
    /// Hears of every change, in order, on the controller's thread.
    package typealias Subscriber = @Sendable (MetadataDelta, MetadataImage) -> Void

    private let log: MetadataLog
    private let subscribers: [Subscriber]
    private var loader: MetadataLoader
    private var hasBegun = false

    /// - Parameter schemas: by which configs are spelled.
    package init(log: MetadataLog, schemas: ConfigSchemas = .kafka, subscribers: [Subscriber]) {
        self.log = log
        self.subscribers = subscribers
        loader = MetadataLoader(schemas: schemas)
    }

    /// What is committed, as far as it was told.
    package var image: MetadataImage { loader.image }
    /// Whether records up to the image's offset are not in it, since their transaction has not ended.
    var isInTransaction: Bool { loader.open != nil }

    /// Tells all that is known so far, and each change from now on.
    func begin() {
        hasBegun = true
        publish(MetadataDelta(from: MetadataImage(), to: image))
    }

    /// Goes over to what a snapshot says.
    func load(_ snapshot: OffsetAndEpoch) throws {
        let before = image
        loader = MetadataLoader(schemas: loader.schemas)
        try log.snapshots.load(snapshot, into: &loader)
        publish(MetadataDelta(from: before, to: image))
    }

    /// Applies what is committed below `end`.
    func advance(to end: Offset) throws {
        var delta = MetadataDelta()
        try log.forEachBatch(from: max(image.offset + 1, log.log.logStartOffset), to: end) { batch in
            try loader.apply(batch, to: &delta)
        }
        publish(delta)
    }

    private func publish(_ delta: MetadataDelta) {
        guard hasBegun else { return }
        for subscriber in subscribers { subscriber(delta, image) }
    }
}
