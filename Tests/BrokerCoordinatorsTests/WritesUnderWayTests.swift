import BrokerCoordinators
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import BrokerWire
import NIOCore
import Testing

/// What happens between a decision and the disk's answer, where the topic waits for its disk.
@Suite("Writes that are under way")
struct WritesUnderWayTests {
    /// Decides all writes, and holds no more.
    private func release(_ bench: GroupBench) {
        bench.holdsWrites = false
        while !bench.held.isEmpty { bench.decide(nil) }
    }

    /// The shard knows what another would that has its log.
    private func expectTheLogToSayTheSame(_ bench: GroupBench) throws {
        let other = try bench.reloaded()
        #expect(other.offsets == bench.shard.offsets)
        let lists = [other, bench.shard].map { $0.list(states: []).sorted { $0.groupID < $1.groupID } }
        #expect(isSame(lists[0], lists[1]))
    }

    @Test func `a member that has given up on an answer is told its partitions again`() {
        let (bench, topics) = (GroupBench(), BenchTopics(["t": 2]))
        var (first, second) = (BenchConsumer(id: "a"), BenchConsumer(id: "b"))
        bench.heartbeat(&first, topics)
        bench.heartbeat(&second, topics)
        for _ in 0..<2 { bench.heartbeat(&first, topics) }
        var unheard = second
        bench.heartbeat(&unheard, topics)
        #expect(unheard.owned.count == 1 && second.owned.isEmpty && unheard.epoch == second.epoch)
        bench.heartbeat(&second, topics)
        #expect(second.owned == unheard.owned)
    }

    @Test(arguments: [false, true]) func `a large group is not written faster than its writes are committed`(
        bySync: Bool
    ) throws {
        let (bench, protocols) = (GroupBench(), [("range", "t"), (String(repeating: "x", count: 1 << 20), "t")])
        let member = try #require(bench.joined(bench.join(instance: "i", protocols: protocols))).memberID
        if !bySync { bench.sync("g", member, 1) }
        bench.holdsWrites = true
        for _ in 0..<20 { _ = bySync ? bench.sync("g", member, 1) : bench.join(instance: "i") }
        #expect(bench.held.count == 4)
        #expect(bench.joined(bench.join("other", instance: "i", protocols: protocols))?.errorCode == ErrorCode.none)
        release(bench)
        #expect(bench.joined(bench.join(instance: "i"))?.errorCode == ErrorCode.none && bench.unanswered.isEmpty)
    }

    @Test func `a dead member is put out of a group that keeps changing`() {
        let (bench, topics) = (GroupBench(), BenchTopics(["t": 6]))
        var consumers = (0..<12).map { BenchConsumer(id: "\($0)") }
        bench.heartbeat(&consumers[0], topics)
        bench.advance(40_000)
        bench.holdsWrites = true
        bench.heartbeat(&consumers[1], topics)
        for index in 2..<12 {
            bench.heartbeat(&consumers[index], topics)
            bench.advance(1_000)
            bench.decide(nil)
        }
        let members = bench.shard.consumerGroups["g"]?.members
        #expect(members?["0"] == nil && members?["1"] != nil)
    }

    @Test(arguments: [(2000, false), (2001, true)])
    func `few members wait for their assignment only where they have many partitions`(count: Int, waits: Bool) {
        let (bench, topics) = (GroupBench(), BenchTopics(["t": count]))
        var (first, second) = (BenchConsumer(id: "a"), BenchConsumer(id: "b"))
        bench.heartbeat(&first, topics)
        bench.heartbeat(&second, topics)
        #expect((bench.shard.consumerGroups["g"]?.state == .assigning) == waits)
        bench.advance(1_000)
        bench.heartbeat(&second, topics)
        #expect(bench.shard.consumerGroups["g"]?.state == .reconciling)
    }

    @Test func `members that come together take few commits, and hear nothing before those`() throws {
        let (bench, topics) = (GroupBench(), BenchTopics(["t": 300]))
        var consumers = (0..<150).map { BenchConsumer(id: "\($0)") }
        bench.holdsWrites = true
        var commitCount = 0
        for _ in 0..<5 {
            for index in consumers.indices { bench.heartbeat(&consumers[index], topics) }
            while !bench.held.isEmpty {
                bench.decide(nil)
                commitCount += 1
                for index in consumers.indices { bench.hear(&consumers[index]) }
                #expect(
                    consumers.allSatisfy { $0.epoch == bench.shard.consumerGroups["g"]?.members[$0.id]?.epoch ?? 0 })
            }
            bench.advance(1_000)
        }
        #expect(commitCount < 30)
        #expect(consumers.allSatisfy { $0.owned.count == 2 })
        #expect(Set(consumers.flatMap(\.owned)) == topics.partitions)
        try bench.crash()
        #expect(bench.shard.consumerGroups["g"]?.state == .stable)
    }

    @Test func `members of a group with very many topic names come one by one, so that other groups get their turn`() {
        let (bench, topics) = (GroupBench(), BenchTopics(["t": 1]))
        var consumers = (0..<4).map { BenchConsumer(id: "\($0)") }
        consumers[0].topics = (0..<70_000).map(String.init)
        bench.holdsWrites = true
        for index in consumers.indices { bench.heartbeat(&consumers[index], topics) }
        for count in 1...4 {
            bench.decide(nil)
            #expect(bench.shard.consumerGroups["g"]?.members.count == count)
        }
    }

    @Test(arguments: [false, true])
    func `who waits in such a group lets others go first where those before have come to nothing`(writeFails: Bool) {
        let (bench, topics) = (GroupBench(stepMilliseconds: 60), BenchTopics(["t": 1]))
        var consumers = (0..<10).map { BenchConsumer(id: "\($0)", assignor: $0 < 2 || writeFails ? nil : "none") }
        consumers[0].topics = (0..<70_000).map(String.init)
        for index in consumers.indices {
            bench.heartbeat(&consumers[index], topics)
            bench.holdsWrites = true
        }
        while !bench.held.isEmpty { bench.decide(writeFails ? .coordinatorNotAvailable : nil) }
        bench.hear(&consumers[9])
        #expect(consumers[9].call != nil && bench.paused.count == 1)
    }

    @Test("Whoever joins while the group is being deleted is in a group")
    func joinDuringDeletion() throws {
        let bench = GroupBench()
        bench.commit("g", 1)
        bench.holdsWrites = true
        let deletion = bench.delete("g")
        let join = bench.join("g", version: 3)
        bench.decide(nil)
        #expect(bench.deleted(deletion) == ErrorCode.none)
        bench.holdsWrites = false
        bench.advance(10)
        #expect(bench.joined(join)?.errorCode == ErrorCode.none)
        #expect(bench.shard.committed("g", "t", 0) == nil)
    }

    @Test("An id that was given out while the group is being deleted is still good")
    func pendingDuringDeletion() throws {
        let bench = GroupBench()
        bench.commit("g", 1)
        bench.holdsWrites = true
        _ = bench.delete("g")
        let id = try #require(bench.joined(bench.join("g"))).memberID
        release(bench)
        let join = bench.join("g", member: id)
        bench.advance(10)
        #expect(bench.joined(join)?.errorCode == ErrorCode.none)
    }

    @Test("A group that its last member left while it was being deleted is what the log says")
    func emptiedDuringDeletion() throws {
        let bench = GroupBench()
        bench.commit("g", 1)
        bench.holdsWrites = true
        _ = bench.delete("g")
        let join = bench.join("g", version: 3)
        bench.advance(10)
        let id = try #require(bench.joined(join)).memberID
        #expect(bench.leave("g", id) == .none)
        #expect(bench.state() == .empty)
        release(bench)
        try expectTheLogToSayTheSame(bench)
    }

    @Test("So it is if somebody was given an id in between")
    func emptiedDuringDeletionWithPending() throws {
        let bench = GroupBench()
        bench.commit("g", 1)
        bench.holdsWrites = true
        _ = bench.delete("g")
        let join = bench.join("g", version: 3)
        bench.advance(10)
        #expect(bench.leave("g", try #require(bench.joined(join)).memberID) == .none)
        let id = try #require(bench.joined(bench.join("g"))).memberID
        release(bench)
        try expectTheLogToSayTheSame(bench)
        let again = bench.join("g", member: id)
        bench.advance(10)
        #expect(bench.joined(again)?.errorCode == ErrorCode.none)
    }

    @Test("A commit that comes while the group is being deleted makes the group anew")
    func commitDuringDeletion() throws {
        let bench = GroupBench()
        bench.commit("g", 1)
        bench.holdsWrites = true
        let deletion = bench.delete("g")
        let commit = bench.commit("g", 2)
        release(bench)
        #expect(bench.deleted(deletion) == ErrorCode.none)
        #expect(bench.committed(commit) == ErrorCode.none)
        #expect(bench.shard.committed("g", "t", 0)?.offset == 2)
        #expect(bench.shard.list(states: []).map(\.groupID) == ["g"], "It is seen, and will be forgotten some day.")
        try expectTheLogToSayTheSame(bench)
    }

    @Test("A deletion takes along what was on its way to the disk before it")
    func deletionDuringCommit() throws {
        let bench = GroupBench()
        bench.commit("g", 1)
        bench.holdsWrites = true
        let commit = bench.commit("g", 2, topic: "u")
        let deletion = bench.delete("g")
        release(bench)
        #expect(bench.committed(commit) == ErrorCode.none)
        #expect(bench.deleted(deletion) == ErrorCode.none)
        #expect(bench.shard.offsets["g"] == nil)
        #expect(bench.shard.groups["g"] == nil)
        try expectTheLogToSayTheSame(bench)
    }

    @Test("An offset whose time is over is not forgotten behind a commit that renews it")
    func renewal() throws {
        let bench = GroupBench { $0.offsetsRetention = 3_600_000 }
        bench.commit("g", 1)
        bench.advance(3_500_000)
        bench.holdsWrites = true
        let commit = bench.commit("g", 2)
        bench.advance(1_000_000)
        release(bench)
        #expect(bench.committed(commit) == ErrorCode.none)
        #expect(bench.shard.committed("g", "t", 0)?.offset == 2)
        #expect(try bench.reloaded().committed("g", "t", 0)?.offset == 2)
        bench.advance(4_300_000)
        #expect(bench.shard.groups["g"] == nil, "Nothing is left of the count.")
    }

    @Test("With a topic goes what was on its way to the disk for it")
    func topicRemovedDuringCommit() throws {
        let bench = GroupBench()
        bench.holdsWrites = true
        bench.commit("g", 1)
        bench.commit("g", 1, topic: "other")
        bench.shard.removed(topics: ["t"], at: bench.now)
        bench.settle()
        release(bench)
        #expect(bench.shard.committed("g", "t", 0) == nil)
        #expect(bench.shard.committed("g", "other", 0)?.offset == 1)
        try expectTheLogToSayTheSame(bench)
    }

    @Test("A group whose only commit could not be written is not there")
    func failedCommit() {
        let bench = GroupBench()
        bench.holdsWrites = true
        bench.commit("g", 1)
        bench.decide(.kafkaStorageError)
        #expect(bench.shard.groups.isEmpty)
    }

    @Test(
        "Who asked for a write that is too large is told so in words that fit",
        arguments: [(ErrorCode.messageTooLarge, ErrorCode.unknownServerError), (.kafkaStorageError, .notCoordinator)])
    func failedDeletion(failure: ErrorCode, code: ErrorCode) {
        let bench = GroupBench()
        bench.commit("g", 1)
        bench.holdsWrites = true
        let deletion = bench.delete("g")
        bench.decide(failure)
        #expect(bench.deleted(deletion) == code)
        #expect(bench.shard.committed("g", "t", 0)?.offset == 1)
    }

    @Test func `who has waited is served in its own turns, one at a time however many groups it has`() {
        let (bench, topics) = (GroupBench(stepMilliseconds: 200), BenchTopics(["t": 1]))
        bench.holdsWrites = true
        var last: [CallToken] = []
        for number in 0..<10 {
            bench.shard.memory.owner = number < 9 ? "greedy" : "other"
            for epoch: Int32 in [0, 99, 99] {
                var request = ConsumerGroupHeartbeatRequest(groupID: "g\(number)", memberID: "a", memberEpoch: epoch)
                request.subscribedTopicNames = ["t"]
                let heartbeat = ConsumerHeartbeat(
                    request: request, client: GroupClient(id: "c", address: ""), topics: topics.now, newID: "",
                    sessionTimeout: 45_000, interval: 5_000)
                last = last.suffix(1) + [bench.call()]
                bench.shard.heartbeat(heartbeat, last[last.count - 1], at: bench.now)
            }
            bench.settle()
        }
        for _ in 0..<10 {
            // As after a change that a timer has made.
            bench.shard.memory.owner = ""
            bench.decide(nil)
        }
        #expect(bench.paused == ["greedy", "other"] && bench.replies.count == 10)
        for _ in 0..<4 { bench.resume() }
        #expect(last.allSatisfy { bench.replies[$0] != nil } && bench.replies.count == 10 + 4)
    }

    @Test func `those who have waited for a group are served in several steps where that takes long`() {
        let (bench, topics) = (GroupBench(stepMilliseconds: 60), BenchTopics(["t": 1]))
        var (first, second) = (BenchConsumer(id: "a"), BenchConsumer(id: "b"))
        bench.heartbeat(&first, topics)
        bench.holdsWrites = true
        bench.heartbeat(&second, topics)
        let request = ConsumerGroupHeartbeatRequest(groupID: "g", memberID: "a", memberEpoch: 99)
        let heartbeat = ConsumerHeartbeat(
            request: request, client: GroupClient(id: "c", address: ""), topics: topics.now, newID: "",
            sessionTimeout: 45_000, interval: 5_000)
        let calls = (0..<3).map { _ in bench.call() }
        for call in calls { bench.shard.heartbeat(heartbeat, call, at: bench.now) }
        release(bench)
        #expect(calls.map { bench.replies[$0] != nil } == [true, true, false])
        bench.resume()
        #expect(bench.replies[calls[2]] != nil && bench.answeredTwice.isEmpty)
    }

    @Test func `a pattern from the log is compiled by its first search`() throws {
        let (bench, topics) = (GroupBench(), BenchTopics(["t": 1, "u": 1]))
        var consumer = BenchConsumer(id: "a", topics: nil, pattern: "(?:.?){300}t")
        bench.heartbeat(&consumer, topics)
        let matchers = try bench.reloaded().outdatedPatterns(of: "g", topics.now, at: bench.now)
        var search = TopicSearch(matchers, among: topics.names, version: 1, at: 0)
        #expect(!search.isCostly)
        _ = search.advance()
        #expect(search.isCostly && search.finished().map(\.names) == [["t"]])
    }
}
