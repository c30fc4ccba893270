import BrokerCoordinators
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import BrokerWire
import NIOCore
import Testing

/// Groups that go from one protocol to the other while they work (KIP-848).
@Suite struct MigrationTests {
    private let topics = BenchTopics(["t": 6])

    /// Clients of both kinds, and what must hold of them at any time.
    private struct Crowd {
        var old: [ClassicConsumer] = []
        var new: [BenchConsumer] = []

        mutating func act(_ bench: GroupBench, _ topics: BenchTopics) {
            for index in old.indices { old[index].act(in: bench, topics) }
            for index in new.indices where new[index].call == nil { bench.heartbeat(&new[index], topics) }
        }

        /// Whoever the group counts among its members has partitions that no other such client has.
        func check(_ bench: GroupBench) {
            var owners: [AssignablePartition: String] = [:]
            let group = bench.shard.consumerGroups["g"]
            let classic = Set(bench.shard.describe("g")?.members.map(\.memberID) ?? [])
            func note(_ owned: Set<AssignablePartition>, of id: String) {
                for partition in owned {
                    let other = owners.updateValue(id, forKey: partition)
                    #expect(other == nil, "partition \(partition.partition) is with \(other ?? "") and \(id)")
                }
            }
            for consumer in new where group?.members[consumer.id] != nil { note(consumer.owned, of: consumer.id) }
            for consumer in old where group?.members[consumer.id] != nil || classic.contains(consumer.id) {
                note(consumer.owned, of: consumer.id)
            }
        }

        var owned: [Int] { old.map(\.owned.count) + new.map(\.owned.count) }
    }

    private func settle(_ crowd: inout Crowd, _ bench: GroupBench, rounds: Int = 30) {
        for _ in 0..<rounds {
            crowd.act(bench, topics)
            crowd.check(bench)
            bench.advance(200)
        }
    }

    @Test func `classic members that join a large group together bring no assignment each`() throws {
        let bench = GroupBench()
        var crowd = Crowd(new: (0..<101).map { BenchConsumer(id: "m\($0)") })
        settle(&crowd, bench, rounds: 6)
        crowd.old = (0..<10).map { _ in ClassicConsumer(isCooperative: true) }
        settle(&crowd, bench, rounds: 3)
        let group = try #require(bench.shard.consumerGroups["g"])
        #expect(group.members.count == 111 && group.state == .assigning)
        settle(&crowd, bench, rounds: 15)
        #expect(bench.shard.consumerGroups["g"]?.state == .stable && crowd.owned.reduce(0, +) == 6)
    }

    @Test func `a converted group has few partitions that the broker does not know`() throws {
        let bench = GroupBench()
        var old = ClassicConsumer(isCooperative: true)
        while !old.isStable {
            old.act(in: bench, BenchTopics(["t": 5_000]))
            bench.advance(200)
        }
        var new = BenchConsumer(id: "a")
        bench.heartbeat(&new, topics)
        let member = try #require(bench.shard.consumerGroups["g"]?.members[old.id])
        #expect(member.partitions.count + member.revoked.count == 1_006)
    }

    @Test(arguments: [false, true])
    func `a classic member that was expelled within a rebalance comes back as another`(forgetsID: Bool) {
        let bench = GroupBench()
        var crowd = Crowd(old: [ClassicConsumer(isCooperative: true)], new: [BenchConsumer(id: "a")])
        settle(&crowd, bench)
        crowd.new.append(BenchConsumer(id: "b"))
        while crowd.old[0].isStable { settle(&crowd, bench, rounds: 1) }
        let id = crowd.old[0].id
        bench.leave(crowd.old[0])
        if forgetsID { crowd.old[0].id = "" }
        for _ in 0..<10 { crowd.act(bench, topics) }
        settle(&crowd, bench)
        #expect(crowd.old[0].id != id && crowd.owned == [2, 2, 2])
    }

    @Test func `who joins in the classic way while an empty group of the newer one is deleted is answered`() {
        let bench = GroupBench()
        var consumer = BenchConsumer(id: "a")
        bench.heartbeat(&consumer, topics)
        bench.leave(consumer)
        bench.holdsWrites = true
        _ = bench.delete("g")
        let join = bench.join("g", version: 3)
        bench.holdsWrites = false
        bench.decide(nil)
        bench.advance(10)
        #expect(bench.joined(join)?.errorCode == ErrorCode.none)
    }

    @Test(arguments: [false, true])
    func `an application is brought from one protocol to the other process by process, and back`(
        isCooperative: Bool
    ) throws {
        let bench = GroupBench()
        var crowd = Crowd()
        crowd.old = (0..<3).map { _ in ClassicConsumer(isCooperative: isCooperative) }
        settle(&crowd, bench)
        #expect(crowd.owned == [2, 2, 2] && bench.shard.groups["g"]?.state == .stable)
        for number in 0..<3 {
            bench.leave(crowd.old.removeFirst())
            crowd.new.append(BenchConsumer(id: "new \(number)"))
            settle(&crowd, bench)
            #expect(crowd.owned == [2, 2, 2], "after \(number + 1) of 3")
            #expect(bench.shard.groups["g"] == nil && bench.shard.consumerGroups["g"]?.members.count == 3)
            try bench.crash()
        }
        for number in 0..<3 {
            bench.leave(crowd.new.removeFirst())
            crowd.old.append(ClassicConsumer(isCooperative: isCooperative))
            settle(&crowd, bench, rounds: 100)
            #expect(crowd.owned == [2, 2, 2], "after \(number + 1) of 3 back")
            #expect((bench.shard.consumerGroups["g"] == nil) == (number == 2))
            try bench.crash()
            for index in crowd.old.indices { crowd.old[index].disconnected() }
        }
        settle(&crowd, bench)
        #expect(crowd.owned == [2, 2, 2] && bench.shard.groups["g"]?.state == .stable)
    }

    @Test(arguments: [false, true], ["a", "z"])
    func `the only member of the newer protocol starts anew, and gets nothing that others still have`(
        isCooperative: Bool, name: String
    ) {
        let bench = GroupBench()
        var crowd = Crowd(old: [ClassicConsumer(isCooperative: isCooperative)], new: [BenchConsumer(id: "first")])
        settle(&crowd, bench)
        #expect(crowd.owned == [3, 3])
        bench.leave(crowd.new.removeFirst())
        crowd.new = [BenchConsumer(id: name)]
        bench.heartbeat(&crowd.new[0], topics)
        crowd.check(bench)
        settle(&crowd, bench, rounds: 100)
        #expect(crowd.owned == [3, 3])
    }

    @Test func `a static member that comes back with the older protocol takes its group along if it is the last`() {
        let bench = GroupBench()
        var crowd = Crowd()
        crowd.new = [BenchConsumer(id: "new", instance: "one")]
        settle(&crowd, bench)
        #expect(crowd.owned == [6])
        crowd = Crowd()
        crowd.old = [ClassicConsumer(isCooperative: false, instance: "one")]
        settle(&crowd, bench)
        #expect(bench.shard.consumerGroups["g"] == nil && bench.shard.groups["g"]?.state == .stable)
        #expect(crowd.owned == [6])
    }

    @Test func `the others keep their partitions when it does that with other topics`() {
        let bench = GroupBench()
        var crowd = Crowd()
        crowd.new = [BenchConsumer(id: "new", instance: "one")]
        crowd.new[0].topics = ["other"]
        settle(&crowd, bench)
        crowd.old = [ClassicConsumer(isCooperative: true)]
        settle(&crowd, bench)
        var back = ClassicConsumer(isCooperative: true, instance: "one")
        back.act(in: bench, topics)
        crowd.old[0].act(in: bench, topics)
        #expect(bench.shard.consumerGroups["g"] == nil && crowd.old[0].owned.count == 6)
    }

    @Test func `a static member that is not heard of any more comes back with the newer protocol at once`() {
        let bench = GroupBench()
        var crowd = Crowd()
        crowd.old = [ClassicConsumer(isCooperative: false, instance: "one")]
        settle(&crowd, bench)
        crowd = Crowd()
        crowd.new = [BenchConsumer(id: "new", instance: "one")]
        settle(&crowd, bench, rounds: 3)
        #expect(crowd.owned == [6], "\(String(describing: crowd.new[0].refusal))")
    }

    @Test func `who takes the place of a member with a pattern by the older protocol has the topics that it names`() {
        let bench = GroupBench()
        topics["other"] = 3
        var stays = BenchConsumer(id: "stays")
        var goes = BenchConsumer(id: "goes", instance: "one", topics: nil, pattern: ".*")
        for _ in 0..<5 {
            bench.heartbeat(&stays, topics)
            bench.heartbeat(&goes, topics)
        }
        #expect(goes.owned.contains { $0.topicID == BenchTopics.id(of: "other") })
        bench.leave(goes, forGood: false)
        var crowd = Crowd(old: [ClassicConsumer(isCooperative: true, instance: "one")], new: [stays])
        settle(&crowd, bench)
        #expect(crowd.owned == [3, 3])
    }

    @Test func `a group stays what it is where the configuration says so`() {
        let bench = GroupBench { $0.upgradesGroups = false }
        var crowd = Crowd()
        crowd.old = [ClassicConsumer(isCooperative: false)]
        settle(&crowd, bench)
        var new = BenchConsumer(id: "new")
        bench.heartbeat(&new, topics)
        #expect(new.refusal == .groupIdNotFound && bench.shard.groups["g"]?.state == .stable)
    }

    /// Both kinds come, go, are slow and forget; writes are held back and fail; the broker crashes.
    @Test(arguments: 0..<100)
    func `whoever comes and goes, no partition is with two members, and in the end all are with somebody`(
        seed: UInt64
    ) throws {
        var random = SeededChance(seed: seed)
        let bench = GroupBench()
        var (crowd, count) = (Crowd(), 0)
        let isCooperative = seed % 2 == 0
        for _ in 0..<500 {
            switch random.number(0...15) {
            case 0:
                count += 1
                if crowd.new.count < 3 { crowd.new.append(BenchConsumer(id: "new \(count)")) }
            case 1: if crowd.old.count < 3 { crowd.old.append(ClassicConsumer(isCooperative: isCooperative)) }
            case 2: if let gone = crowd.new.popLast() { bench.leave(gone) }
            case 3: if let gone = crowd.old.popLast() { bench.leave(gone) }
            // Gone without a word.
            case 4: if random.number(0...1) == 0 { _ = crowd.new.popLast() } else { _ = crowd.old.popLast() }
            case 5: bench.advance(Int64(random.number(1...6_000)))
            case 6: bench.holdsWrites = random.number(0...1) == 0
            case 7: if !bench.held.isEmpty { bench.decide(random.number(0...4) == 0 ? .kafkaStorageError : nil) }
            case 8:
                guard random.number(0...9) == 0 else { continue }
                try bench.crash()
                for index in crowd.new.indices { crowd.new[index].call = nil }
                for index in crowd.old.indices { crowd.old[index].disconnected() }
            default:
                let index = random.number(0...5)
                if crowd.old.indices.contains(index) { crowd.old[index].act(in: bench, topics) }
                if crowd.new.indices.contains(index), crowd.new[index].call == nil {
                    bench.heartbeat(&crowd.new[index], topics)
                }
            }
            if !bench.holdsWrites { while !bench.held.isEmpty { bench.decide(nil) } }
            for index in crowd.new.indices { bench.hear(&crowd.new[index]) }
            crowd.check(bench)
        }
        bench.holdsWrites = false
        while !bench.held.isEmpty { bench.decide(nil) }
        for index in crowd.new.indices { bench.hear(&crowd.new[index]) }
        if random.number(0...1) == 0 { crowd.new.append(BenchConsumer(id: "last")) }
        if crowd.new.isEmpty { crowd.old.append(ClassicConsumer(isCooperative: isCooperative)) }
        settle(&crowd, bench, rounds: 500)
        #expect(crowd.owned.reduce(0, +) == 6, "\(crowd.owned)")
        #expect(bench.answeredTwice.isEmpty)
    }

    @Test(arguments: [false, true])
    func `a group keeps its protocol where its assignor's data would be missed`(isSticky: Bool) {
        let bench = GroupBench()
        var crowd = Crowd(old: [ClassicConsumer(isCooperative: isSticky)])
        crowd.old[0].userData = ByteBuffer(string: "tasks")
        settle(&crowd, bench)
        var newcomer = BenchConsumer(id: "a")
        bench.heartbeat(&newcomer, topics)
        let refusal: ErrorCode? = isSticky ? nil : .groupIdNotFound
        #expect(newcomer.refusal == refusal)
    }

    @Test func `a group with huge subscriptions keeps its protocol while it rebalances`() {
        let bench = GroupBench { $0.initialRebalanceDelay = 3_000 }
        for _ in 0..<40 { _ = bench.join(protocols: [("range", String(repeating: "t", count: 30_000))], version: 3) }
        var newcomer = BenchConsumer(id: "a")
        bench.heartbeat(&newcomer, topics)
        #expect(newcomer.refusal == .coordinatorLoadInProgress)
    }

    @Test func `the last member of the newer protocol comes back without waiting for a silent one of the older`() {
        let bench = GroupBench()
        var crowd = Crowd(old: [ClassicConsumer(isCooperative: true)], new: [BenchConsumer(id: "a")])
        settle(&crowd, bench)
        bench.leave(crowd.new[0], topics: topics)
        #expect(bench.shard.consumerGroups["g"] == nil)
        crowd.new = [BenchConsumer(id: "b")]
        for _ in 0..<3 { bench.heartbeat(&crowd.new[0], topics) }
        crowd.check(bench)
        #expect(crowd.owned == [3, 3])
    }

    @Test func `what a cooperative member is letting go of at an upgrade is nobody else's before it joins again`() {
        let bench = GroupBench()
        var crowd = Crowd(old: [ClassicConsumer(isCooperative: true)])
        settle(&crowd, bench)
        crowd.old.append(ClassicConsumer(isCooperative: true))
        for _ in 0..<30 where crowd.owned[0] == 6 { crowd.act(bench, topics) }
        crowd.new = [BenchConsumer(id: "a")]
        for _ in 0..<3 { bench.heartbeat(&crowd.new[0], topics) }
        #expect(bench.shard.consumerGroups["g"] != nil && crowd.owned == [3, 0, 0])
        settle(&crowd, bench)
        #expect(crowd.owned == [2, 2, 2])
    }

    @Test func `a classic member needs an assignor that all other classic members of a mixed group know`() {
        let bench = GroupBench()
        var crowd = Crowd(new: [BenchConsumer(id: "a")])
        settle(&crowd, bench)
        func join(_ names: String..., as member: String = "") -> JoinGroupResponse? {
            bench.joined(bench.join(member: member, protocols: names.map { ($0, "t") }, version: 3))
        }
        let first = join("x", "y", "y")?.memberID ?? ""
        #expect(join("z")?.errorCode == .inconsistentGroupProtocol)
        #expect(join("z", "y")?.errorCode == ErrorCode.none)
        #expect(join("x", as: first)?.errorCode == .inconsistentGroupProtocol)
        #expect(join("z", as: first)?.errorCode == ErrorCode.none)
        #expect(join("y")?.errorCode == .inconsistentGroupProtocol)
    }
}
