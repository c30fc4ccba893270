import BrokerWorld
import Testing

struct FairQueueTests {
    @Test func `nobody waits for all that another owner has brought`() {
        var queue = FairQueue()
        for owner in ["eve", "eve", "eve", nil, nil, "bob"] { queue.append({}, of: owner) }
        let order = (0..<queue.count).map { _ in
            defer { queue.popFirst() }
            return queue.first?.owner
        }
        #expect(order == ["eve", nil, nil, "bob", "eve", "eve"] && queue.count == 0)
    }
}
