import BrokerPrimitives
import Testing

struct RecentHashesTests {
    @Test(arguments: [10, 11, 19, 20, 21, 1000])
    func `the last ones are known, and no more than twice as many`(count: Int) {
        var hashes = RecentHashes(capacity: 10)
        for hash in 0..<count { hashes.insert(hash) }
        let known = (0..<count).filter { hashes.remove($0) }
        #expect(known.suffix(10).elementsEqual(count - 10..<count))
        #expect(known.count <= 20)
    }

    @Test func `one that is put in again is not new, and is gone when it was removed once`() {
        var hashes = RecentHashes(capacity: 2)
        #expect([1, 2, 3, 1].map { hashes.insert($0) } == [true, true, true, false])
        #expect([1, 1].map { hashes.remove($0) } == [true, false])
    }
}
