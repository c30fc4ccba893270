import BrokerModel

/// The bytes that routers hold while they wait. Safe on any thread.
final class RoutedMemory: Sendable {
    private static let limit = 128 << 20

    private let held = UnfairMutex<(all: Int, byTopic: [TopicID: Int])>((0, [:]))

    /// Whether a topic's routers may read on. One that has as much as is left leaves that to others.
    func hasRoom(for topic: TopicID) -> Bool { held.withLock { $0.all + $0.byTopic[topic, default: 0] < Self.limit } }

    /// Those who wait for their intakes keep a quarter at most: they can read again.
    func mayKeep(_ byteCount: Int) -> Bool { held.withLock { $0.all + byteCount < Self.limit / 4 } }

    /// - Parameter byteCount: negative for what is let go.
    func hold(_ byteCount: Int, for topic: TopicID) {
        held.withLock { held in
            let own = held.byTopic[topic, default: 0] + byteCount
            held.byTopic[topic] = own == 0 ? nil : own
            held.all += byteCount
        }
    }
}
