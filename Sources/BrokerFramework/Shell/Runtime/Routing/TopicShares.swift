import BrokerModel
import BrokerPrimitives

/// What the routers of all topics have only so much of, and hold while they wait. Safe on any thread.
final class TopicShares: Sendable {
    private let limit: Int
    private let held = UnfairMutex<(all: Int, byTopic: [TopicID: Int], byOwner: [String: Int])>((0, [:], [:]))

    init(limit: Int) { self.limit = limit }

    /// Whether a topic may take more. One that has as much as is left leaves that to others; one that has nothing may go on until all
    /// have twice the limit, or those who have most would always be faster.
    func hasRoom(for topic: TopicID) -> Bool {
        held.withLock { $0.all + $0.byTopic[topic, default: -limit] < limit }
    }

    func holdsNothing(_ owner: String) -> Bool { held.withLock { $0.byOwner[owner] == nil } }

    /// Whether all of an owner's topics together hold so much that others' requests wait behind it: an eighth.
    func holdsPlenty(_ owner: String) -> Bool { held.withLock { $0.byOwner[owner, default: 0] > limit / 8 } }

    /// What could be let go and made again gets a quarter at most.
    func mayKeep(_ count: Int) -> Bool { held.withLock { $0.all + count < limit / 4 } }

    /// - Parameter count: negative for what is let go.
    func hold(_ count: Int, for topic: TopicID, of owner: String = "") {
        held.withLock { held in
            held.byTopic.add(count, to: topic)
            held.byOwner.add(count, to: owner)
            held.all += count
        }
    }
}
