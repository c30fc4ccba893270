package import BrokerMetadata
internal import BrokerPrimitives
internal import Synchronization

/// The newest committed image of the cluster's metadata, for everyone to read.
///
/// Reading costs a lock and a reference; an image that was read stays as it is.
package final class MetadataCache: Sendable {
    private final class Box: Sendable {
        let image: MetadataImage
        init(_ image: MetadataImage) { self.image = image }
    }

    private let box = UnfairMutex(Box(MetadataImage()))
    private let news = Mutex<(since: Int64, topics: [(name: String, offset: Int64)])>((0, []))
    private let deleted = Mutex<Set<String>>([])
    /// Of this process's registration; −1 before it.
    let brokerEpoch = Atomic<Int64>(-1)

    /// Who this process registers as, and whether an image has shown that.
    let own = Mutex<(id: Int32, incarnation: KafkaUUID, wasSeen: Bool)?>(nil)
    /// Whether the cluster takes another process for this broker by now.
    let isSuperseded = Atomic(false)

    package init() {}

    /// Whether the broker may hear of an image. From its successor's registration on it would take that one's lead for its own.
    func admits(_ image: MetadataImage) -> Bool {
        own.withLock { own in
            guard let process = own, let known = image.brokers[process.id] else { return }
            if known.incarnation == process.incarnation {
                own?.wasSeen = true
            } else if process.wasSeen {
                isSuperseded.store(true, ordering: .relaxed)
            }
        }
        return !isSuperseded.load(ordering: .relaxed)
    }

    package var image: MetadataImage { box.withLock { $0 }.image }

    package func publish(_ image: MetadataImage, _ delta: MetadataDelta = MetadataDelta()) {
        let before = self.image.topics
        let made = delta.changedTopics.compactMap { before[$0] == nil ? image.topics[$0]?.name : nil }
        news.withLock { news in
            news.topics += made.map { ($0, image.offset) }
            if news.topics.count > 5000 { news = (image.offset, []) }
            // Who has looked at this very image may have asked the authorizer before that had them.
            if !delta.addedAcls.isEmpty || !delta.removedAcls.isEmpty { news = (image.offset + 1, []) }
        }
        deleted.withLock { names in
            if names.count > 5000 { names = [] }
            names.formUnion(delta.removedTopics.map(\.name))
        }
        box.withLock { $0 = Box(image) }
    }

    /// Whether a topic of that name was among the last to be deleted.
    func wasDeleted(_ name: String) -> Bool { deleted.withLock { $0.contains(name) } }

    /// The topics that were made after the image of an offset; nil if that is long ago, or if ACLs may have shown others since.
    package func topicsMade(after offset: Int64) -> [String]? {
        news.withLock { $0.since <= offset ? $0.topics.reversed().prefix { $0.offset > offset }.map(\.name) : nil }
    }
}
