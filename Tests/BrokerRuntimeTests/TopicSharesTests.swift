import BrokerPrimitives
import Testing

@testable import BrokerRuntime

struct TopicSharesTests {
    @Test func `a topic that takes all it can leaves room for another`() {
        let (memory, greedy, other) = (
            TopicShares(limit: 128 << 20), KafkaUUID(high: 0, low: 1), KafkaUUID(high: 0, low: 2)
        )
        while memory.hasRoom(for: greedy) { memory.hold(1 << 20, for: greedy) }
        #expect(memory.hasRoom(for: other))
        memory.hold(-1 << 20, for: greedy)
        #expect(memory.hasRoom(for: greedy))
    }

    @Test func `an owner holds nothing once all of its topics have let go`() {
        let (shares, topics) = (TopicShares(limit: 10), [KafkaUUID.one, .zero])
        for topic in topics { shares.hold(20, for: topic, of: "greedy") }
        for topic in topics {
            #expect(!shares.holdsNothing("greedy") && shares.holdsNothing("other"))
            shares.hold(-20, for: topic, of: "greedy")
        }
        #expect(shares.holdsNothing("greedy"))
    }

    @Test func `a topic that holds nothing goes on where others hold all, up to twice the limit`() {
        let (shares, greedy, other) = (TopicShares(limit: 10), KafkaUUID(high: 0, low: 1), KafkaUUID(high: 0, low: 2))
        shares.hold(19, for: greedy)
        #expect(shares.hasRoom(for: other) && !shares.hasRoom(for: greedy))
        shares.hold(1, for: greedy)
        #expect(!shares.hasRoom(for: other))
    }
}
