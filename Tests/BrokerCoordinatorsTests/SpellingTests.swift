import BrokerCoordinators
import BrokerModel
import BrokerPrimitives
import Testing

/// Two ids that are one text to Swift are two to clients.
struct SpellingTests {
    private let first = "caf\u{E9}"
    private let second = "cafe\u{301}"

    @Test(arguments: [nil, ProducerID(7)], [false, true])
    func `a group's id is taken from its first commit on`(producer: ProducerID?, isUnderWay: Bool) throws {
        let bench = GroupBench()
        bench.holdsWrites = isUnderWay
        try bench.shard.checkSpelling(of: second)
        bench.commit(first, 1, by: producer)
        try bench.shard.checkSpelling(of: first)
        #expect(throws: KafkaError.self) { try bench.shard.checkSpelling(of: second) }
    }

    @Test(arguments: [false, true])
    func `a transactional id is taken from its first request on`(isUnderWay: Bool) throws {
        let bench = TransactionBench()
        bench.holdsWrites = isUnderWay
        bench.begin(first)
        try bench.shard.checkSpelling(of: first)
        #expect(throws: KafkaError.self) { try bench.shard.checkSpelling(of: second) }
    }
}
