import BrokerCoordinators
import Testing

@testable import BrokerRuntime

struct UncommittedWritesTests {
    private var writes = UncommittedWrites(.init())

    @Test mutating func `writes count in the order of the log, in whichever order the news come`() {
        for number in 1...4 { writes.append(WriteToken(UInt64(number)), of: "", end: Int64(number * 10), byteCount: 1) }
        #expect(writes.decided(below: 20) == [1, 2])
        #expect(writes.decided(below: 10).isEmpty, "It has counted already.")
        #expect(writes.decided(below: 40) == [3, 4])
        #expect(writes.decided(below: 30).isEmpty)
        #expect(writes.isEmpty)
    }

    @Test mutating func `who has megabytes under way waits for them, and nobody else`() {
        for (number, owner) in ["a", "", "b", "a", ""].enumerated() {
            writes.append(WriteToken(UInt64(number)), of: owner, end: Int64(number), byteCount: 2 << 20)
        }
        #expect(["a", "b", ""].map(writes.isFarAhead) == [true, false, false])
        writes.decided(below: 0)
        #expect(!writes.isFarAhead("a"))
    }

    @Test func `what an owner has under way in all shards counts in each`() {
        var shards = Array(repeating: UncommittedWrites(.init()), count: 3)
        for index in 0..<2 { shards[index].append(WriteToken(1), of: "a", end: 1, byteCount: 5 << 20) }
        #expect(shards[2].isFarAhead("a") && !shards[2].isFarAhead("b"))
        shards[0].decided(below: .max)
        #expect(!shards[2].isFarAhead("a"))
    }

    @Test func `while many together are far ahead in any shard, each may have only a little under way`() {
        var other = writes
        for number in 1...17 {
            other.append(WriteToken(UInt64(number)), of: "\(number)", end: Int64(number), byteCount: 1 << 20)
        }
        #expect(["17", "new", ""].map(writes.isFarAhead) == [true, false, false])
        #expect(["new", ""].map(writes.room) == [64 << 10, .max])
        other.decided(below: 1)
        #expect(writes.isFarAhead("17") && writes.room(for: "new") == .max)
        other.decided(below: 9)
        #expect(!writes.isFarAhead("17"))
    }
}

extension UncommittedWrites {
    @discardableResult fileprivate mutating func decided(below end: Int64) -> [UInt64] {
        var tokens: [UInt64] = []
        while let write = popDecided(below: end) { tokens.append(write.token.value) }
        return tokens
    }
}
