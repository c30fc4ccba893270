import BrokerCoordinators
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import BrokerWire
import Synchronization
import Testing

@Suite struct ConsumerGroupTests {
    private let topics = BenchTopics(["t": 6])

    private func group(_ bench: GroupBench) -> ConsumerGroup? { bench.shard.consumerGroups["g"] }

    @Test func `one member has everything, two have half each, and nothing is with both`() throws {
        let bench = GroupBench()
        var consumers = [BenchConsumer(id: "a")]
        bench.heartbeat(&consumers[0], topics)
        #expect(consumers[0].owned == topics.partitions)
        #expect(group(bench)?.state == .stable)

        consumers.append(BenchConsumer(id: "b"))
        bench.heartbeat(&consumers[1], topics)
        #expect(consumers[1].owned.isEmpty, "the other has not let go of anything")
        bench.heartbeat(&consumers[0], topics)
        #expect(consumers[0].owned.count == 3)
        bench.heartbeat(&consumers[1], topics)
        #expect(consumers[1].owned.isEmpty, "the other has been told, and has not said yet that it is done")
        bench.heartbeat(&consumers[0], topics)
        bench.heartbeat(&consumers[1], topics)
        #expect(consumers[1].owned.count == 3 && consumers[0].owned.isDisjoint(with: consumers[1].owned))
        #expect(group(bench)?.state == .stable)
    }

    @Test func `on a full broker a group at work grows a little, then is told to ask again, and is never ended`() throws
    {
        let topics = BenchTopics(["t": 200, "u": 20, "v": 200])
        let bench = GroupBench(room: 48_000)
        var consumers = ["a", "b"].map { BenchConsumer(id: $0) }
        bench.reconcile(&consumers, topics)
        try bench.crash()
        var (modest, greedy) = (BenchConsumer(id: "c", topics: ["u"]), BenchConsumer(id: "d", topics: ["v"]))
        bench.heartbeat(&modest, topics)
        #expect(modest.owned.count == 20)
        bench.heartbeat(&greedy, topics)
        #expect(greedy.refusal == .coordinatorLoadInProgress)
        #expect(group(bench)?.members.count == 3)

        bench.leave(consumers.removeLast())
        bench.reconcile(&consumers, topics)
        #expect(consumers[0].owned.count == 200)
        bench.leave(consumers[0])
        bench.leave(modest)
        bench.heartbeat(&greedy, topics)
        #expect(greedy.owned.count == 200)
    }

    @Test func `a group whose epochs are used up does not end the broker`() throws {
        let bench = GroupBench()
        var value = ConsumerGroupMetadataValue()
        value.epoch = .max
        bench.entries = [.record(.consumerGroupMetadata(.init(groupID: "g"), value))]
        try bench.crash()
        var consumer = BenchConsumer(id: "a")
        bench.heartbeat(&consumer, topics)
        #expect(group(bench)?.epoch == .max && group(bench)?.members.count == 1)
    }

    @Test func `names that no topic can have are not kept as a subscription`() {
        let bench = GroupBench()
        var consumer = BenchConsumer(
            id: "a", topics: ["t", "a\u{344}\u{344}", String(repeating: "x", count: 250), "later"])
        bench.heartbeat(&consumer, BenchTopics(["t": 1]))
        #expect(group(bench)?.members["a"]?.topics == ["later", "t"])
    }

    @Test func `after a change of the metadata a topic is looked up once, however many subscribe to it`() {
        let bench = GroupBench()
        var consumers = ["a", "b", "c"].map { BenchConsumer(id: $0) }
        bench.reconcile(&consumers, topics)
        let count = Mutex(0)
        let later = SubscribableTopics(version: 2) { name in
            count.withLock { $0 += 1 }
            return name == "t" ? (BenchTopics.id(of: name), 6) : nil
        }
        let heartbeat = ConsumerHeartbeat(
            request: consumers[0].request(), client: GroupClient(id: "c", address: "192.0.2.1"), topics: later,
            newID: "", sessionTimeout: 45_000, interval: 5_000)
        bench.shard.heartbeat(heartbeat, bench.call(), at: bench.now)
        #expect(count.withLock { $0 } == 1)
    }

    @Test(arguments: [(200_000, ErrorCode.invalidRequest), (1_000_000, .groupMaxSizeReached)])
    func `a member names eight megabytes of topics at most, and a group a million`(count: Int, refusal: ErrorCode) {
        let bench = GroupBench()
        var consumers = [BenchConsumer(id: "a"), BenchConsumer(id: "b", topics: .init(repeating: "t", count: count))]
        for index in consumers.indices { bench.heartbeat(&consumers[index], topics) }
        #expect(consumers.map(\.refusal) == [nil, refusal])
    }

    @Test func `who leaves, or is not heard of, leaves its partitions to the others`() throws {
        let bench = GroupBench()
        var consumers = ["a", "b", "c"].map { BenchConsumer(id: $0) }
        bench.reconcile(&consumers, topics)
        #expect(consumers.map(\.owned.count) == [2, 2, 2])
        bench.leave(consumers.removeLast())
        bench.reconcile(&consumers, topics)
        #expect(consumers.map(\.owned.count) == [3, 3])
        bench.advance(40_000)
        bench.heartbeat(&consumers[0], topics)
        bench.advance(6_000)
        bench.heartbeat(&consumers[0], topics)
        #expect(consumers[0].owned == topics.partitions)
        bench.heartbeat(&consumers[1], topics)
        #expect(consumers[1].refusal == .unknownMemberId)
    }

    @Test func `members that fall silent together go together`() throws {
        let bench = GroupBench()
        var consumers = (0..<30).map { BenchConsumer(id: "\($0)") }
        bench.reconcile(&consumers, topics)
        bench.advance(40_000)
        bench.heartbeat(&consumers[0], topics)
        bench.advance(5_050)
        #expect(group(bench)?.members.count == 1)
        try bench.crash()
        #expect(group(bench)?.members.count == 1)
    }

    @Test func `who does not let go in time is put out`() throws {
        let bench = GroupBench()
        var consumers = [BenchConsumer(id: "a")]
        bench.reconcile(&consumers, topics)
        consumers.append(BenchConsumer(id: "b"))
        bench.heartbeat(&consumers[1], topics)
        // It keeps saying that it has everything.
        for _ in 0..<3 {
            var stubborn = consumers[0]
            bench.heartbeat(&stubborn, topics)
            bench.advance(2_000)
        }
        bench.heartbeat(&consumers[1], topics)
        #expect(consumers[1].owned == topics.partitions)
        bench.heartbeat(&consumers[0], topics)
        #expect(consumers[0].refusal == .unknownMemberId)
    }

    @Test func `a static member that comes back has what it had, and nobody else notices`() throws {
        let bench = GroupBench()
        var consumers = [BenchConsumer(id: "a", instance: "one"), BenchConsumer(id: "b")]
        bench.reconcile(&consumers, topics)
        let (epoch, owned) = (group(bench)?.epoch, consumers[0].owned)
        var early = BenchConsumer(id: "c", instance: "one")
        bench.heartbeat(&early, topics)
        #expect(early.refusal == .unreleasedInstanceId)
        bench.leave(consumers[0], forGood: false)
        consumers[0] = BenchConsumer(id: "d", instance: "one")
        bench.heartbeat(&consumers[0], topics)
        #expect(consumers[0].owned == owned && group(bench)?.epoch == epoch)
    }

    @Test func `a static member that leaves has nothing to let go of any more`() {
        let bench = GroupBench()
        var consumers = [BenchConsumer(id: "a", instance: "one")]
        bench.reconcile(&consumers, topics)
        var other = BenchConsumer(id: "b")
        bench.heartbeat(&other, topics)
        bench.heartbeat(&consumers[0], topics)
        #expect(group(bench)?.members["a"]?.state == .unrevoked)
        bench.leave(consumers[0], forGood: false)
        #expect(group(bench)?.members["a"]?.state == .stable)
    }

    @Test func `a member cannot take the place of another beside its own`() {
        let bench = GroupBench()
        var consumers = [BenchConsumer(id: "a", instance: "one"), BenchConsumer(id: "b", instance: "two")]
        bench.reconcile(&consumers, topics)
        bench.leave(consumers[1], forGood: false)
        var both = BenchConsumer(id: "a", instance: "two")
        bench.heartbeat(&both, topics)
        #expect(both.refusal == .invalidRequest)
    }

    /// Leaves nothing for the others.
    private struct FirstTakesAll: GroupAssignor {
        func assign(_ request: GroupAssignmentRequest) -> [String: Set<AssignablePartition>] {
            request.members.first.map { [$0.id: Set(request.partitions)] } ?? [:]
        }
    }

    @Test func `static members that come back with another assignor are shared out by that`() throws {
        let bench = GroupBench(assignors: GroupAssignors([("first", FirstTakesAll()), ("all", FirstTakesAll())]))
        func come(_ generation: String, _ assignor: String) -> [BenchConsumer] {
            var consumers = ["a", "b"].map { BenchConsumer(id: $0 + generation, instance: $0, assignor: assignor) }
            for _ in 0..<3 { bench.reconcile(&consumers, topics) }
            return consumers
        }
        let before = come("1", "first")
        let epoch = try #require(group(bench)?.epoch)
        #expect(before.map(\.owned.count) == [6, 0])
        for consumer in before { bench.leave(consumer, forGood: false) }
        _ = come("2", "first")
        #expect(group(bench)?.epoch == epoch, "nothing has changed")
        for consumer in before {
            bench.leave(BenchConsumer(id: consumer.instance! + "2", instance: consumer.instance), forGood: false)
        }
        _ = come("3", "all")
        #expect(group(bench)?.epoch ?? 0 > epoch)
    }

    @Test func `topics that come and grow are shared out, and patterns find them`() throws {
        let bench = GroupBench()
        var consumers = [BenchConsumer(id: "a", topics: nil, pattern: "t.*"), BenchConsumer(id: "b", topics: ["t"])]
        bench.reconcile(&consumers, topics)
        #expect(consumers.map(\.owned.count) == [3, 3])
        topics["t"] = 8
        topics["t2"] = 3
        topics["other"] = 5
        bench.reconcile(&consumers, topics)
        #expect(consumers.reduce(0) { $0 + $1.owned.count } == 11)
        #expect(consumers[1].owned.allSatisfy { $0.topicID == BenchTopics.id(of: "t") })
        #expect(abs(consumers[0].owned.count - consumers[1].owned.count) <= 1)
    }

    @Test func `new partitions are shared out, though the first attempt could not be written down`() {
        let bench = GroupBench(assignors: GroupAssignors([("first", FirstTakesAll())]))
        var consumers = [BenchConsumer(id: "a")]
        bench.reconcile(&consumers, topics)
        topics["t"] = 8
        bench.holdsWrites = true
        var unanswered = consumers[0]
        bench.heartbeat(&unanswered, topics)
        bench.decide(.kafkaStorageError)
        bench.holdsWrites = false
        bench.reconcile(&consumers, topics)
        #expect(consumers[0].owned.count == 8)
        #expect(bench.shard.consumerGroup("g")?.assignor == "first")
    }

    @Test func `patterns are matched again after a while, since rights may change without the topics`() throws {
        let bench = GroupBench()
        var consumers = [BenchConsumer(id: "a", topics: nil, pattern: "t.*")]
        bench.reconcile(&consumers, topics)
        #expect(bench.shard.outdatedPatterns(of: "g", topics.now, at: bench.now).isEmpty)
        bench.now.monotonic += bench.settings.patternRefreshInterval
        let outdated = bench.shard.outdatedPatterns(of: "g", topics.now, at: bench.now)
        #expect(outdated.map(\.pattern) == ["t.*"])
        var request = consumers[0].request()
        request.groupID = "g"
        var heartbeat = ConsumerHeartbeat(
            request: request, client: GroupClient(id: "c", address: "192.0.2.1"), topics: topics.now, newID: "",
            sessionTimeout: 45_000, interval: 5_000)
        heartbeat.matchers = TopicSearch(
            outdated, among: [], version: topics.now.version, at: bench.now.monotonic
        ).finished()
        bench.shard.heartbeat(heartbeat, bench.call(), at: bench.now)
        bench.settle()
        #expect(group(bench)?.targets["a"]?.isEmpty == true, "it may know of no topic any more")
    }

    @Test func `a member may change its pattern as often as it likes`() {
        let bench = GroupBench()
        var consumer = BenchConsumer(id: "a", topics: nil)
        for number in 0..<150 {
            (consumer.pattern, consumer.hasToldAll) = ("t\(number)", false)
            bench.heartbeat(&consumer, topics)
            #expect(consumer.refusal == nil)
        }
    }

    @Test func `a static member with a pattern gets its partitions back at once`() {
        let bench = GroupBench()
        var consumers = [BenchConsumer(id: "a", instance: "i", topics: nil, pattern: "t.*")]
        bench.reconcile(&consumers, topics)
        consumers[0].epoch = -2
        bench.heartbeat(&consumers[0], topics)
        var again = BenchConsumer(id: "b", instance: "i", topics: nil, pattern: "t.*")
        bench.heartbeat(&again, topics)
        #expect(again.owned.count == 6)
    }

    @Test func `a group subscribes to a hundred patterns, and not to one more`() throws {
        let bench = GroupBench()
        var consumers = (0...100).map { BenchConsumer(id: "\($0)", topics: nil, pattern: "t\($0)") }
        for index in consumers.indices { bench.heartbeat(&consumers[index], topics) }
        #expect(consumers.map(\.refusal).count { $0 == nil } == 100)
        #expect(consumers[100].refusal == .invalidRegularExpression)
        consumers[100].pattern = "t1"
        bench.heartbeat(&consumers[100], topics)
        #expect(consumers[100].refusal == nil)
    }

    @Test func `hundreds of members that come at once cost few assignments`() throws {
        let (bench, topics) = (GroupBench(), BenchTopics(["t": 600]))
        var consumers = (0..<300).map { BenchConsumer(id: "\($0)") }
        func assignmentCount() -> Int {
            bench.log.count { if case .consumerGroupTargetAssignmentMetadata = $0 { true } else { false } }
        }
        for index in consumers.indices { bench.heartbeat(&consumers[index], topics) }
        #expect(assignmentCount() <= 102)
        #expect(consumers[299].interval == 1_000, "it is told to ask again when partitions are shared out")
        bench.now.monotonic += 1_000
        bench.reconcile(&consumers, topics)
        #expect(assignmentCount() <= 103)
        #expect(consumers.allSatisfy { $0.owned.count == 2 })
        #expect(group(bench)?.state == .stable)
    }

    @Test func `who loads the log goes on where the group was`() throws {
        let bench = GroupBench()
        var consumers = ["a", "b"].map { BenchConsumer(id: $0) }
        bench.reconcile(&consumers, topics)
        consumers.append(BenchConsumer(id: "c"))
        bench.heartbeat(&consumers[2], topics)
        bench.heartbeat(&consumers[0], topics)
        try bench.crash()
        bench.reconcile(&consumers, topics)
        #expect(consumers.map(\.owned.count) == [2, 2, 2])
        #expect(consumers.allSatisfy { $0.refusal == nil })
    }

    @Test func `an offset counts from every epoch since which its member has had the partition`() {
        let bench = GroupBench()
        var consumers = [BenchConsumer(id: "a")]
        bench.reconcile(&consumers, topics)
        let epoch = consumers[0].epoch
        func commit() -> ErrorCode? {
            bench.committed(
                bench.commit("g", 1, member: "a", generation: epoch, topicID: BenchTopics.id(of: "t"), version: 9))
        }
        for id in ["b", "c"] {
            consumers.append(BenchConsumer(id: id, topics: ["other"]))
            bench.reconcile(&consumers, topics)
        }
        #expect(consumers[0].epoch == epoch + 2)
        consumers[0].topics = ["t", "more"]
        consumers[0].hasToldAll = false
        bench.reconcile(&consumers, BenchTopics(["t": 6, "more": 1]))
        #expect(consumers[0].owned.count == 7 && commit() == ErrorCode.none)
        for name in ["other", "t"] {
            consumers[0].topics = [name]
            consumers[0].hasToldAll = false
            bench.reconcile(&consumers, topics)
        }
        #expect(consumers[0].owned == topics.partitions)
        #expect(commit() == .staleMemberEpoch)
    }

    @Test func `offsets are for members of the right epoch, and keep the group when it is empty`() throws {
        let bench = GroupBench()
        var consumers = [BenchConsumer(id: "a")]
        bench.reconcile(&consumers, topics)
        let epoch = consumers[0].epoch
        #expect(bench.committed(bench.commit("g", 1, member: "a", generation: epoch, version: 9)) == ErrorCode.none)
        #expect(
            bench.committed(bench.commit("g", 1, member: "a", generation: epoch + 1, version: 9)) == .staleMemberEpoch)
        #expect(bench.committed(bench.commit("g", 1, member: "b", generation: epoch, version: 9)) == .unknownMemberId)
        // The partition goes to another member and comes back: what was sent before that is late.
        for _ in 0..<2 {
            consumers.append(BenchConsumer(id: "b\(consumers.count)"))
            (consumers[0].topics, consumers[0].hasToldAll) = (["other"], false)
            bench.reconcile(&consumers, topics)
            #expect(consumers[1].owned == topics.partitions)
            bench.leave(consumers.removeLast())
            (consumers[0].topics, consumers[0].hasToldAll) = (["t"], false)
            bench.reconcile(&consumers, topics)
        }
        let late = bench.commit("g", 0, member: "a", generation: epoch, topicID: BenchTopics.id(of: "t"), version: 9)
        #expect(bench.committed(late) == .staleMemberEpoch)
        #expect(bench.committed(bench.commit("g", 1, version: 9)) == .unknownMemberId)
        #expect(bench.deleted(bench.delete("g")) == .nonEmptyGroup)
        bench.leave(consumers[0])
        #expect(group(bench)?.state == .empty)
        #expect(bench.shard.committed("g", "t", 0)?.offset == 1)
        #expect(bench.deleted(bench.delete("g")) == ErrorCode.none)
        try bench.crash()
        #expect(group(bench) == nil && bench.shard.offsets["g"] == nil)
    }

    @Test func `an empty group may turn to the other protocol, and back`() throws {
        let bench = GroupBench()
        bench.commit("g", 1)
        var consumers = [BenchConsumer(id: "a")]
        bench.heartbeat(&consumers[0], topics)
        #expect(consumers[0].refusal == nil && bench.shard.groups["g"] == nil)

        bench.leave(consumers[0])
        let join = bench.join("g", version: 3)
        bench.advance(10)
        #expect(bench.joined(join)?.errorCode == ErrorCode.none)
        #expect(group(bench) == nil)
        bench.heartbeat(&consumers[0], topics)
        #expect(consumers[0].refusal == .groupIdNotFound)
        try bench.crash()
        #expect(group(bench) == nil && bench.shard.committed("g", "t", 0)?.offset == 1)
    }

    /// Members come, go, are slow and forget; writes are held back and fail; the broker crashes.
    @Test(arguments: 0..<30)
    func `no partition is ever with two members, and in the end all are with somebody`(seed: UInt64) throws {
        var random = SeededChance(seed: seed)
        let bench = GroupBench()
        let topics = BenchTopics(["t": 5, "u": 3])
        var consumers: [BenchConsumer] = []
        var count = 0
        for _ in 0..<600 {
            switch random.number(0...15) {
            case 0, 1:
                guard consumers.count < 6 else { continue }
                count += 1
                consumers.append(
                    BenchConsumer(
                        id: "m\(count)", topics: [["t"], ["u"], ["t", "u"]][random.number(0...2)],
                        pattern: random.number(0...4) == 0 ? "[tu]" : nil))
            case 2: if !consumers.isEmpty { bench.leave(consumers.remove(at: random.number(0...consumers.count - 1))) }
            // Gone without a word.
            case 3: if !consumers.isEmpty { consumers.remove(at: random.number(0...consumers.count - 1)) }
            case 4: bench.advance(Int64(random.number(1...10_000)))
            case 5: bench.holdsWrites = random.number(0...1) == 0
            case 6: if !bench.held.isEmpty { bench.decide(random.number(0...4) == 0 ? .kafkaStorageError : nil) }
            case 7: if random.number(0...9) == 0 { topics["t"] = (topics["t"] ?? 0) + 1 }
            case 8:
                guard random.number(0...9) == 0 else { continue }
                try bench.crash()
                for index in consumers.indices { consumers[index].call = nil }
            default:
                guard !consumers.isEmpty else { continue }
                let index = random.number(0...consumers.count - 1)
                if consumers[index].call == nil { bench.heartbeat(&consumers[index], topics) }
            }
            if !bench.holdsWrites { while !bench.held.isEmpty { bench.decide(nil) } }
            for index in consumers.indices { bench.hear(&consumers[index]) }
            var owners: [AssignablePartition: String] = [:]
            for consumer in consumers where group(bench)?.members[consumer.id] != nil {
                for partition in consumer.owned {
                    let other = owners.updateValue(consumer.id, forKey: partition)
                    #expect(other == nil, "a partition is with \(other ?? "") and \(consumer.id)")
                }
            }
        }
        bench.holdsWrites = false
        while !bench.held.isEmpty { bench.decide(nil) }
        for index in consumers.indices { bench.hear(&consumers[index]) }
        consumers.append(BenchConsumer(id: "last", topics: ["t", "u"]))
        // Those that are gone are missed after a while.
        for _ in 0..<12 {
            bench.reconcile(&consumers, topics)
            bench.advance(5_000)
        }
        bench.reconcile(&consumers, topics)
        #expect(Set(consumers.flatMap(\.owned)) == topics.partitions)
        #expect(consumers.reduce(0) { $0 + $1.owned.count } == topics.partitions.count)
        #expect(group(bench)?.state == .stable)
    }

    @Test func `who leaves while another's leaving is written is heard, too`() {
        let bench = GroupBench()
        for var consumer in ["a", "b"].map({ BenchConsumer(id: $0) }) { bench.heartbeat(&consumer, topics) }
        for id in ["a", "b"] { bench.shard.remove([.init(memberID: id)], from: "g", bench.call(), at: bench.now) }
        bench.settle()
        #expect(bench.shard.consumerGroups["g"]?.members.isEmpty == true)
    }

    @Test func `a static member is taken out by its instance, but not by who had its place before`() {
        let bench = GroupBench()
        var consumer = BenchConsumer(id: "a", instance: "one")
        bench.heartbeat(&consumer, topics)
        func remove(_ id: String) -> LeaveGroupResponse.MemberResponse? {
            let call = bench.call()
            bench.shard.remove([.init(memberID: id, groupInstanceID: "one")], from: "g", call, at: bench.now)
            bench.settle()
            guard case .left(let answers) = bench.replies[call] else { return nil }
            return answers.first
        }
        #expect(remove("earlier")?.errorCode == .fencedInstanceId)
        #expect(group(bench)?.state == .stable)
        #expect(remove("")?.memberID == "")
        #expect(group(bench)?.state == .empty)
    }

    @Test func `an old offset outlasts a new coordinator, and its last reader by the retention`() throws {
        let bench = GroupBench {
            $0.offsetsRetention = 5_000
            $0.retentionCheckInterval = 1_000
        }
        bench.commit("g", 1)
        var consumer = BenchConsumer(id: "a", topics: nil, pattern: "t.*")
        bench.heartbeat(&consumer, topics)
        try bench.crash()
        bench.advance(10_000)
        bench.leave(consumer)
        bench.advance(4_000)
        #expect(bench.shard.committed("g", "t", 0)?.offset == 1)
        bench.advance(2_000)
        #expect(bench.shard.committed("g", "t", 0) == nil)
    }
}
