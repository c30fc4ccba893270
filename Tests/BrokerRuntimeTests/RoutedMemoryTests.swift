import BrokerPrimitives
import Testing

@testable import BrokerRuntime

struct RoutedMemoryTests {
    @Test func `a topic that takes all it can leaves room for another`() {
        let (memory, greedy, other) = (RoutedMemory(), KafkaUUID(high: 0, low: 1), KafkaUUID(high: 0, low: 2))
        while memory.hasRoom(for: greedy) { memory.hold(1 << 20, for: greedy) }
        #expect(memory.hasRoom(for: other))
        memory.hold(-1 << 20, for: greedy)
        #expect(memory.hasRoom(for: greedy))
    }
}
