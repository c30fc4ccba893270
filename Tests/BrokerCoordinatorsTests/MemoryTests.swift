import BrokerPrimitives
import BrokerWire
import Testing

@testable import BrokerCoordinators

/// What coordinators do when they have as much as they may keep.
struct MemoryTests {
    /// Commits to new groups until one is refused; answers how many were not.
    private func fill(_ bench: GroupBench, metadata: String = "") -> Int {
        (0..<1_000).prefix { bench.committed(bench.commit("filler\($0)", 1, metadata: metadata)) == ErrorCode.none }
            .count
    }

    @Test func `groups that have come to nothing leave no room behind in their shard`() {
        let bench = GroupBench()
        for number in 0..<1_000 { _ = bench.join("g\(number)") }
        #expect(bench.shard.groups.count == 1_000)
        for _ in 0..<5 { bench.advance(11_000) }
        #expect(bench.shard.groups.capacity <= 12)
    }

    @Test func `offsets that are there can be committed again, and a deleted group makes room`() throws {
        let bench = GroupBench(room: 100_000)
        #expect((15...25).contains(fill(bench, metadata: String(repeating: "m", count: 4_000))))
        for _ in 0..<2 {
            let large = String(repeating: "n", count: 4_000)
            #expect(bench.committed(bench.commit("new", 1, metadata: large)) == .groupMaxSizeReached)
            #expect(bench.committed(bench.commit("filler0", 2, metadata: large)) == ErrorCode.none)
            #expect(bench.committed(bench.commit("filler0", 3, metadata: large, by: 7)) == ErrorCode.none)
            bench.end(transactionOf: 7, commits: true)
            try bench.crash()
        }
        _ = bench.delete("filler1")
        #expect(bench.committed(bench.commit("new", 1)) == ErrorCode.none)
    }

    @Test func `rebalances that end together do so a few at a time, and within the bound`() {
        let bench = GroupBench(room: 4 << 20) { $0.initialRebalanceDelay = 1_000 }
        let names = (0..<8_000).map(String.init).joined(separator: " ")
        let calls = (0..<40).map { bench.joinNew("g\($0)", protocols: [("range", names)]) }
        let waiting = calls.filter { bench.joined($0) == nil }
        bench.now.monotonic += 1_000
        bench.shard.passed(to: bench.now)
        bench.settle()
        #expect((1..<waiting.count).contains(waiting.compactMap(bench.joined).count))
        bench.advance(1)
        #expect(waiting.allSatisfy { bench.joined($0)?.errorCode == ErrorCode.none })
        #expect(bench.shard.memory.byteCount <= 5 << 20)
    }

    @Test func `the groups that a transaction makes count before its commit`() {
        let bench = GroupBench(room: 100_000)
        for number in 0..<1_000 { bench.commit("g\(number)", 1, by: 7) }
        bench.end(transactionOf: 7, commits: true)
        #expect((50_000...125_000).contains(bench.shard.memory.byteCount))
    }

    @Test func `a long group id counts eightfold for lists, and once more with each offset`() {
        let (bench, name) = (GroupBench(room: 1 << 20), String(repeating: "g", count: 30_000))
        _ = bench.commit(name, 1)
        let before = bench.shard.memory.byteCount
        #expect((8 * name.count + 28_000..<10 * name.count).contains(before))
        _ = bench.delete(name)
        #expect(bench.shard.memory.byteCount == 0)
    }

    @Test func `an id that is not ASCII counts as one that is sixteen times as long`() {
        let counts = [String(repeating: "\u{1F82}", count: 20), String(repeating: "g", count: 960)].map { name in
            let bench = GroupBench(room: 1 << 20)
            bench.commit(name, 1)
            return bench.shard.memory.byteCount
        }
        // But for the one copy that is in memory.
        #expect(counts[1] - counts[0] == 900)
    }

    @Test func `who has used up the room leaves a little to each other user`() throws {
        let bench = GroupBench(room: 16 << 20)
        func count(of owner: String) -> Int {
            bench.shard.memory.owner = owner
            return (0...).prefix { bench.committed(bench.commit("\(owner)\($0)", 1)) == ErrorCode.none }.count
        }
        #expect(count(of: "a") > 10_000)
        #expect((5...8).contains(count(of: "b")))
        try bench.crash()
        #expect((5...8).contains(count(of: "c")))
    }

    @Test func `open transactions cannot pile up offsets, and give their room back`() {
        let bench = GroupBench(room: 100_000)
        _ = bench.commit("g", 1)
        let (before, large) = (bench.shard.memory.byteCount, String(repeating: "m", count: 4_000))
        let taken = (1...100).filter {
            bench.committed(bench.commit("g", 2, metadata: large, by: $0)) == ErrorCode.none
        }
        #expect((20...35).contains(taken.count))
        for producer in taken { bench.end(transactionOf: producer, commits: false) }
        #expect(bench.shard.memory.byteCount == before)
    }

    @Test func `a classic group rebalances on a full broker, where no other begins`() throws {
        let bench = GroupBench(room: 100_000)
        let member = try #require(bench.joined(bench.joinNew())).memberID
        let share = String(repeating: "a", count: 5_000)
        bench.sync("g", member, 1, assigning: [member: share])
        #expect(fill(bench) < 100)
        func join(_ group: String, _ byteCount: Int) -> ErrorCode? {
            bench.joined(bench.join(group, protocols: [("range", String(repeating: "t", count: byteCount))]))?.errorCode
        }
        #expect(join("new", 2_000) == .groupMaxSizeReached)
        #expect(join("g", 30_000) == .coordinatorLoadInProgress)
        #expect(bench.joined(bench.join(member: member))?.generationID == 2)
        let huge = String(repeating: share, count: 8)
        #expect(
            bench.synced(bench.sync("g", member, 2, assigning: [member: huge]))?.errorCode == .coordinatorLoadInProgress
        )
        #expect(
            bench.synced(bench.sync("g", member, 2, assigning: [member: share + share]))?.errorCode == ErrorCode.none)
        bench.advance(60_000)
        #expect(bench.joined(bench.joinNew("new"))?.errorCode == ErrorCode.none)
    }

    @Test func `large transactions leave room for small ones and for new ids`() throws {
        let bench = TransactionBench(room: 1_000_000)
        func transact(_ id: String, _ count: Int32) -> Bool {
            bench.producer(bench.begin(id)).map { bench.code(bench.add(Array(0..<count), $0, to: id)) }
                == ErrorCode.none
        }
        #expect((20...30).contains((0..<100).prefix { transact("large\($0)", 66) }.count))
        #expect((0..<100).allSatisfy { transact("small\($0)", 1) })
    }

    @Test func `idle ids do not stop a large transaction, time and again`() throws {
        let bench = TransactionBench(room: 6_000_000, takenByOthers: 5_900_000)
        for _ in 0..<3 {
            let producer = try #require(bench.producer(bench.begin("large")))
            #expect(bench.code(bench.add(Array(0..<66), producer, to: "large")) == .concurrentTransactions)
            #expect(bench.code(bench.add(Array(0..<40), producer, to: "large")) == ErrorCode.none)
            bench.end(producer, of: "large")
            bench.deliver()
        }
    }

    @Test func `a group with offsets gets its consumer back on a full broker`() {
        let bench = GroupBench(room: 100_000)
        _ = bench.commit("g", 1)
        #expect(fill(bench) < 100)
        let protocols = [("range", String(repeating: "t", count: 17_000))]
        #expect(bench.joined(bench.join("new", protocols: protocols))?.errorCode == .groupMaxSizeReached)
        #expect(bench.joined(bench.join("g", protocols: protocols))?.errorCode == .memberIdRequired)
    }

    @Test func `transactional ids that are there go on when no new one is let in, until they expire`() throws {
        let bench = TransactionBench(room: 10_000)
        let count = (0..<1_000).prefix { bench.producer(bench.begin("id\($0)")) != nil }.count
        #expect((20...50).contains(count))
        #expect(bench.code(bench.begin("new")) == .policyViolation)
        let producer = try #require(bench.producer(bench.begin("id0")))
        #expect(bench.code(bench.add(Array(0..<100), producer, to: "id0")) == .concurrentTransactions)
        #expect(bench.code(bench.add([0, 1], producer, to: "id0")) == ErrorCode.none)
        bench.end(producer, of: "id0")
        bench.deliver()
        bench.advance(bench.settings.expiration + bench.settings.expirationInterval)
        #expect(bench.shard.memory.byteCount == 0)
    }

    @Test(arguments: [0, 200 << 20]) func `a shard takes a quarter of the bound beyond what it has loaded`(loaded: Int)
    {
        var share = MemoryShare(limit: 512 << 20)
        share.add(loaded, for: "g")
        share.loaded()
        while share.hasRoom(for: 1 << 20, .small) { share.add(1 << 20, for: "g") }
        #expect(share.byteCount == loaded + 128 << 20)
        #expect(!share.hasRoom(for: 1000, .small) && share.hasRoom(for: 1000, .atWork))
        share.owner = "another"
        #expect(share.hasRoom(for: 1000, .small))
    }

    @Test func `what a broker adds for a client counts as the client's`() throws {
        let bench = TransactionBench(room: 16 << 20, takenByOthers: 21 << 20)
        for user in ["a", "b", "c"] {
            bench.shard.memory.owner = user
            let producer = try #require(bench.producer(bench.begin(user)))
            bench.shard.memory.owner = "broker"
            #expect(bench.code(bench.add(Array(0..<13), producer, to: user)) == ErrorCode.none)
        }
    }

    @Test func `after a load a broker tells whose a transaction is, and nobody's wait by their width`() throws {
        let bench = TransactionBench()
        let producers = try ["told", "narrow", "wide"].map { try #require(bench.producer(bench.begin($0))) }
        bench.add([0], producers[1], to: "narrow")
        bench.add(Array(0..<100), producers[2], to: "wide")
        try bench.crash()
        bench.shard.memory.owner = "broker"
        bench.add([0], producers[0], to: "told", for: "user")
        bench.shard.memory.owner = ""
        bench.advance(70_000)
        let owners = Set(bench.markers.map(\.owner))
        #expect(owners.count == 3 && owners.contains("user"))
    }

    @Test func `a transaction stays its user's, in whosever step it is aborted`() throws {
        let bench = TransactionBench()
        bench.shard.memory.owner = "user"
        let producer = try #require(bench.producer(bench.begin()))
        bench.add([0], producer)
        bench.shard.memory.owner = "another"
        bench.advance(70_000)
        #expect(bench.markers.map(\.owner) == ["user"])
    }

    @Test func `who has used up the room of those at work stops no wide transaction of another`() throws {
        let bench = TransactionBench(room: 16 << 20, takenByOthers: 20 << 20)
        func transact(_ id: String, of owner: String) -> Bool {
            bench.shard.memory.owner = owner
            return bench.producer(bench.begin(id)).map { bench.code(bench.add(Array(0..<100), $0, to: id)) }
                == ErrorCode.none
        }
        for id in 0..<5 { bench.begin("\(id)") }
        #expect((0..<5).prefix { transact("\($0)", of: "greedy") }.count == 1)
        #expect(transact("wide", of: "other"))
    }

    @Test func `on a full broker each transaction gives back what its user has taken`() throws {
        let bench = TransactionBench(room: 16 << 20, takenByOthers: 21 << 20)
        for _ in 0..<50 {
            bench.shard.memory.owner = "modest"
            let producer = try #require(bench.producer(bench.begin("t")))
            #expect(bench.code(bench.add(Array(0..<3), producer, to: "t")) == ErrorCode.none)
            bench.end(producer, of: "t")
            bench.shard.memory.owner = ""
            bench.deliver()
        }
    }
}
