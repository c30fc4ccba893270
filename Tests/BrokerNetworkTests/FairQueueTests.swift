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

    @Test func `small pieces of work do not each wait for a large one of another's`() {
        var queue = FairQueue()
        for owner in "LLLsssssss" { queue.append({}, of: "\(owner)") }
        let order = (0..<queue.count).map { _ in
            let owner = queue.first?.owner ?? ""
            queue.popFirst(after: owner == "L" ? 30_000_000 : 1_000_000)
            return owner
        }
        #expect(order.joined() == "LsssssLssL")
    }
}
