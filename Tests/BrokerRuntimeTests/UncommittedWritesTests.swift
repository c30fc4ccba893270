import BrokerCoordinators
import BrokerRuntime
import Testing

struct UncommittedWritesTests {
    private var writes = UncommittedWrites()

    @Test mutating func `writes count in the order of the log, in whichever order the news come`() {
        for number in 1...4 { writes.append(WriteToken(UInt64(number)), of: "", end: Int64(number * 10)) }
        #expect(writes.decided(below: 20).map(\.token.value) == [1, 2])
        #expect(writes.decided(below: 10).isEmpty, "It has counted already.")
        #expect(writes.decided(below: 40).map(\.token.value) == [3, 4])
        #expect(writes.decided(below: 30).isEmpty)
        #expect(writes.isEmpty)
    }
}
