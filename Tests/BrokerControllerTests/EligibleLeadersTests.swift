import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerTestKit
import BrokerWire
import Testing

/// Who may lead when nobody is in sync (KIP-966).
struct EligibleLeadersTests {
    /// Topic `t` on brokers 1 to 3, of which `least` must have a record.
    func cluster(least: Int = 2, _ configs: [(String, String?)] = []) throws -> Cluster {
        var cluster = try Cluster(brokers: 3)
        try cluster.commit(Controller.bootstrapRecords)
        try cluster.commit(cluster.controller.settingsForEligibleLeaders)
        var topic = CreateTopicsRequest.CreatableTopic.manual("t", [(0, [1, 2, 3])])
        topic.configs = ([("min.insync.replicas", "\(least)")] + configs).map { .init(name: $0.0, value: $0.1) }
        #expect(try cluster.create(topic).map(\.errorCode) == [.none])
        return cluster
    }

    func partition(_ cluster: Cluster) throws -> PartitionImage { try cluster.topic("t").partitions[0] }

    /// - Parameter end: of its log after a crash; nil for a broker that has stopped in order.
    func register(
        _ broker: NodeID, end: LogEnd?, earlier: [LogEnd] = [], isDamaged: Bool = false, _ cluster: inout Cluster
    ) throws {
        var image = try #require(cluster.controller.image.brokers[broker])
        image.incarnation = id(900)
        let topic = try cluster.topic("t").id
        _ = try cluster.decide { controller, _ in
            controller.register(
                image, nextOffset: 500,
                recovered: end.map { [RecoveredLog(topic, 0, ends: [$0] + earlier, isDamaged: isDamaged)] } ?? [])
        }
    }

    @Test func `a leader that registers anew and is never heard of again is followed by another`() throws {
        var cluster = try cluster()
        let image = try #require(cluster.controller.image.brokers[1])
        try cluster.commit(
            cluster.controller.register(image, nextOffset: 500, recovered: [], isCaughtUp: false).records)
        try cluster.commit(cluster.controller.fence(1))
        #expect(try partition(cluster).leader == 2)
        #expect(cluster.controller.fence(1).isEmpty)
    }

    @Test func `a replica that goes before it can tell again counts with the end that it had told`() throws {
        var cluster = try cluster()
        try register(2, end: LogEnd.none, &cluster)
        try register(3, end: LogEnd(epoch: 0, offset: 11), &cluster)
        try register(1, end: LogEnd(epoch: 0, offset: 2), &cluster)
        try cluster.commit(cluster.controller.fence(3))
        try register(2, end: LogEnd.none, &cluster)
        #expect(try partition(cluster).leader == -1)
        try register(3, end: LogEnd(epoch: 0, offset: 11), &cluster)
        #expect(try partition(cluster).leader == 3)
    }

    @Test func `a replica is not elected by an end that it has told while another led`() throws {
        var cluster = try cluster()
        let end = LogEnd(epoch: 0, offset: 20)
        try register(3, end: LogEnd(epoch: 0, offset: 30), &cluster)
        for broker: NodeID in [3, 2, 1] { try cluster.commit(cluster.controller.fence(broker)) }
        try register(3, end: nil, &cluster)
        try register(2, end: end, &cluster)
        try register(1, end: end, &cluster)
        #expect(cluster.controller.electLeaderless(isPatient: false).isEmpty, "it may still have most")
        #expect(try partition(cluster).awaitsLogEnd(of: 3))
        try register(3, end: LogEnd(epoch: 0, offset: 10), &cluster)
        #expect(try partition(cluster).leader == 1)
    }

    @Test func `what a replica has written alone in many epochs replaces nothing of the last leader`() throws {
        var cluster = try cluster()
        let topic = try cluster.topic("t").id
        for _ in 0..<12 { try cluster.commit([.partitionChange(.init(partitionID: 0, topicID: topic, leader: 1))]) }
        let ends = [11, 10, 9, 8, 7, 6, 5, 4, 0].map { LogEnd(epoch: $0, offset: 10 + 10 * Offset($0)) }
        for broker: NodeID in [3, 2, 1] { try cluster.commit(cluster.controller.fence(broker)) }
        try register(2, end: ends[0], earlier: Array(ends.dropFirst()), &cluster)
        try register(1, end: LogEnd(epoch: 2, offset: 30), &cluster)
        #expect(try partition(cluster).leader == 1)
    }

    @Test func `a replica that is being added keeps the records with which it has come back`() {
        var partition = PartitionImage(replicas: [1, 2], leader: 1, directories: [])
        (partition.isr, partition.addingReplicas) = ([1], [2])
        let (whole, doubted) = (LogEnd(epoch: 0, offset: 9), LogEnd(epoch: -1, offset: 9))
        let cases: [([LogEnd], Bool)] = [
            ([], true), ([doubted], true), ([whole, doubted], true), ([whole, .none], false),
        ]
        for (ends, isNew) in cases {
            partition.fallenReplicas = ends.isEmpty ? [] : [FallenReplica(2, ends: ends)]
            #expect(partition.hasNewCopy(on: 2) == isNew, "\(ends)")
        }
    }

    @Test func `in whatever order replicas go and come, none is elected that has less than one that runs`() throws {
        let (first, all) = (try cluster(), [1, 2, 3] as [NodeID])
        for seed in 0..<UInt64(1000) {
            var (cluster, random) = (first, SeededChance(seed: seed))
            var lengths: [NodeID: Int] = [1: 3, 2: 3, 3: 3]
            for step in 0..<30 {
                let (broker, before) = (all[random.number(0...2)], try partition(cluster))
                func tell(isDamaged: Bool = false) throws {
                    let length = Offset(lengths[broker, default: 0])
                    try register(
                        broker, end: LogEnd(epoch: length == 0 ? -1 : 0, offset: length), isDamaged: isDamaged, &cluster
                    )
                }
                let runs = cluster.controller.image.isThere(broker)
                switch random.number(0...4) {
                case 0: try cluster.commit(cluster.controller.fence(broker))
                case 1: try register(broker, end: nil, &cluster)
                case 2:
                    lengths[broker] = random.number(0...lengths[broker, default: 0])
                    try tell(isDamaged: random.number(0...3) == 0)
                case _ where runs && before.awaitsLogEnd(of: broker): try tell()
                case _ where runs && before.leader != -1 && !before.countedOn.contains(broker):
                    lengths[broker] = random.number(0...3)
                default: break
                }
                guard case let now = try partition(cluster), now.isLeaderRecovering else { continue }
                let most = all.filter(cluster.controller.image.isThere).compactMap { lengths[$0] }.max()
                try #require(lengths[now.leader] == most, "seed \(seed), step \(step): \(lengths), \(before), \(now)")
                break
            }
        }
    }

    /// A log is its records' epochs. All brokers crash, and leaders write what nobody copies.
    @Test func `whatever one replica loses, every leader has all that was committed`() throws {
        let first = try cluster()
        // Chance alone seldom comes to figure 8 of the Raft paper, so each run begins with a part of it: brokers and what they do.
        let opening = [(3, 0), (1, 5), (1, 0), (2, 5), (2, 5), (2, 0), (1, 5), (3, 5), (3, 3), (3, 2), (2, 2)]
        for seed in 0..<UInt64(1200) {
            var (cluster, random) = (first, SeededChance(seed: seed))
            var (logs, committed) = ([[LeaderEpoch]](repeating: [], count: 4), [LeaderEpoch]())
            for step in 0..<40 {
                let (own, deed) = step < seed % 12 ? opening[step] : (random.number(1...3), random.number(0...7))
                let before = try partition(cluster)
                let (broker, leader) = (NodeID(own), Int(before.leader))
                func tell(isDamaged: Bool = false) throws {
                    let log = logs[own]
                    let offsets = (1..<log.count + 1).filter { $0 == log.count || log[$0] != log[$0 - 1] }
                    let ends = offsets.reversed().map { LogEnd(epoch: log[$0 - 1], offset: Offset($0)) } + [LogEnd.none]
                    try register(broker, end: ends[0], earlier: Array(ends[1...]), isDamaged: isDamaged, &cluster)
                }
                let runs = cluster.controller.image.isThere(broker)
                switch deed {
                case 0, 1: try cluster.commit(cluster.controller.fence(broker))
                case 2:
                    let loses = own == 1 && random.number(0...1) == 0
                    if loses { logs[own].removeLast(random.number(0...logs[own].count)) }
                    try tell(isDamaged: loses && random.number(0...1) == 0)
                case _ where !runs: try register(broker, end: nil, &cluster)
                case _ where before.awaitsLogEnd(of: broker): try tell()
                case _ where own == leader: logs[own] += repeatElement(before.leaderEpoch, count: random.number(1...3))
                case 3...4 where leader != -1:
                    logs[own] = logs[leader]
                    let isr = before.isr.filter { $0 != broker } + [broker]
                    let wanted = AlterPartitionRequest.PartitionData(
                        leaderEpoch: before.leaderEpoch, newIsr: isr, partitionEpoch: before.partitionEpoch)
                    let request = AlterPartitionRequest(
                        brokerID: before.leader,
                        brokerEpoch: cluster.controller.image.brokers[before.leader]?.epoch ?? -1,
                        topics: [.init(topicID: try cluster.topic("t").id, partitions: [wanted])])
                    try cluster.commit(cluster.controller.alterPartition(request).records)
                    if isr.allSatisfy({ logs[Int($0)] == logs[own] }) { committed = logs[own] }
                default: break
                }
                guard case let now = try partition(cluster), now.leader != -1 else { continue }
                try #require(
                    logs[Int(now.leader)].starts(with: committed),
                    "seed \(seed), step \(step): \(logs), \(before), \(now)")
            }
        }
    }

    @Test func `who was in sync when too few were left may lead, and nobody else`() throws {
        var cluster = try cluster()
        try cluster.commit(cluster.controller.fence(3))
        #expect(try partition(cluster).eligibleLeaderReplicas == [], "two are enough, and go on without the third")
        try cluster.commit(cluster.controller.fence(1))
        #expect(try partition(cluster).eligibleLeaderReplicas == [1])
        try cluster.commit(cluster.controller.fence(2))
        var now = try partition(cluster)
        #expect(now.isr == [] && now.leader == -1 && now.eligibleLeaderReplicas == [1, 2])
        #expect(now.lastKnownEligibleLeaderReplicas == [2])

        try register(3, end: nil, &cluster)
        #expect(try partition(cluster).leader == -1)
        try register(1, end: nil, &cluster)
        now = try partition(cluster)
        #expect(now.leader == 1 && now.isr == [1] && now.eligibleLeaderReplicas == [2])
        #expect(now.leaderRecoveryState == 0 && now.lastKnownEligibleLeaderReplicas == [])
    }

    @Test(
        arguments: [
            ([LogEnd(epoch: 0, offset: 9), LogEnd(epoch: 4096, offset: 3), .none], 1),
            // It led in between, and nobody copied what it wrote.
            ([LogEnd(epoch: 1, offset: 2), LogEnd(epoch: 0, offset: 4), .none], 2),
            // Nobody tells: the last one that led.
            ([LogEnd.unknown, .unknown, .unknown], 2),
            ([LogEnd(epoch: 0, offset: 9), .unknown, .unknown], 2),
            ([LogEnd(epoch: 0, offset: 9), .none, LogEnd(epoch: 0, offset: 8)], 1),
            ([LogEnd(epoch: 0, offset: 9), LogEnd(epoch: 1, offset: 7), LogEnd(epoch: 0, offset: 9)], 2),
            ([LogEnd(epoch: 0, offset: 9), LogEnd(epoch: 0, offset: 9), LogEnd(epoch: 0, offset: 9)], 2),
            ([LogEnd(epoch: 0, offset: 7), LogEnd(epoch: 0, offset: 7), LogEnd(epoch: 0, offset: 9)], 3),
        ] as [([LogEnd], NodeID)])
    func `when everybody may have lost records, the one with most of them leads, once all are back`(
        ends: [LogEnd], leader: NodeID
    ) throws {
        var cluster = try cluster()
        for broker: NodeID in [3, 1, 2] { try cluster.commit(cluster.controller.fence(broker)) }
        for (broker, end): (NodeID, LogEnd) in [(3, ends[2]), (1, ends[0])] {
            try register(broker, end: end, &cluster)
            #expect(try partition(cluster).eligibleLeaderReplicas.contains(2))
            #expect(try partition(cluster).leader == -1)
        }
        try register(2, end: ends[1], &cluster)
        let now = try partition(cluster)
        #expect(now.leader == leader && now.isr == [leader] && now.eligibleLeaderReplicas == [])
        #expect(Set(now.fallenReplicas.map(\.id)) == Set([1, 2, 3]).subtracting([leader]))
    }

    /// Figure 8 of the Raft paper. Each end is an epoch and an offset.
    @Test(
        arguments: [
            ([[0, 2]], [[1, 5], [0, 1]], 2),
            ([[0, 2]], [[1, 5], [-1, 0]], 2),
            ([[0, 2]], [[2, 7], [1, 5], [0, 1]], 2),
            ([[1, 3], [0, 2]], [[2, 7], [0, 3]], 2),
            // What came before its own records was deleted.
            ([[0, 3]], [[1, 5], [1, 1]], 2),
            ([[0, 1]], [[1, 5], [1, 3]], 1),
            ([[0, 1]], [[1, 3], [-1, 3]], 1),
            // It goes on where the last leader's ends, or has committed records of its epoch.
            ([[0, 2]], [[1, 5], [0, 2]], 1),
            ([[0, 2]], [[2, 7], [1, 5], [0, 4]], 1),
            ([[0, 2]], [[1, 5]], 1),
            // All records of the last leader were deleted.
            ([[1, 3], [-1, 3]], [[2, 7], [0, 3]], 1),
        ] as [([[Int32]], [[Int32]], NodeID)])
    func `a longer log takes the place of the last leader's only if it has that one's records`(
        last: [[Int32]], other: [[Int32]], leader: NodeID
    ) throws {
        var cluster = try cluster()
        for broker: NodeID in [3, 1, 2] { try cluster.commit(cluster.controller.fence(broker)) }
        for (broker, told): (NodeID, [[Int32]]) in [(1, other), (2, last)] {
            var request = BrokerRegistrationRequest()
            request.logs = [RecoveredLog(id(1), 0, ends: told.map { LogEnd(epoch: $0[0], offset: Offset($0[1])) })]
            let ends = request.logs[0].ends
            try register(broker, end: ends[0], earlier: Array(ends[1...]), &cluster)
        }
        #expect(try partition(cluster).leader == leader)
    }

    @Test(arguments: [LogEnd.none, LogEnd(epoch: 0, offset: 3)], [[1, 3, 2], [3, 1, 2], [2, 3, 1]] as [[NodeID]])
    func `when the last leader is known to have lost records, everybody is heard`(left: LogEnd, order: [NodeID]) throws
    {
        var cluster = try cluster(least: 1)
        for broker: NodeID in [3, 2, 1] { try cluster.commit(cluster.controller.fence(broker)) }
        let ends: [NodeID: LogEnd] = [1: left, 2: LogEnd(epoch: 0, offset: 9), 3: LogEnd(epoch: 0, offset: 5)]
        for broker in order {
            #expect(try partition(cluster).leader == -1)
            try register(broker, end: ends[broker], isDamaged: broker == 1, &cluster)
        }
        #expect(try partition(cluster).leader == 2)
    }

    @Test(arguments: [false, true])
    func `a replica that does not tell its end is waited for until it goes, or for a time`(goes: Bool) throws {
        var cluster = try cluster(least: 1)
        for broker: NodeID in [3, 2, 1] { try cluster.commit(cluster.controller.fence(broker)) }
        try register(2, end: nil, &cluster)
        try register(1, end: LogEnd(epoch: 0, offset: 3), &cluster)
        #expect(try partition(cluster).leader == -1)
        try cluster.commit(goes ? cluster.controller.fence(2) : cluster.controller.electLeaderless(isPatient: false))
        #expect(try partition(cluster).leader == 1)
    }

    /// - Parameter told: where their logs ended when they came back, and began to copy.
    @Test(arguments: [false, true], [nil, LogEnd(epoch: 0, offset: 1)])
    func `replicas that have run all the time tell their ends by registering again`(isDamaged: Bool, told: LogEnd?)
        throws
    {
        var cluster = try cluster(least: 1)
        for broker: NodeID in [3, 2] { try cluster.commit(cluster.controller.fence(broker)) }
        for broker: NodeID in [3, 2] { try register(broker, end: told, &cluster) }
        try cluster.commit(cluster.controller.fence(1))
        try register(1, end: LogEnd(epoch: 0, offset: 3), isDamaged: isDamaged, &cluster)
        for (broker, end): (NodeID, Offset) in [(2, 5), (3, 9)] {
            #expect(try partition(cluster).awaitsLogEnd(of: broker))
            var request = BrokerRegistrationRequest(brokerID: broker, incarnationID: id(900))
            request.logs = [RecoveredLog(try cluster.topic("t").id, 0, ends: [LogEnd(epoch: 0, offset: end)])]
            _ = try cluster.decide { controller, random in
                controller.decide(request, for: .broker, using: SeededChance(seed: random.next()))
            }
        }
        #expect(try partition(cluster).leader == 3)
    }

    @Test func `a leader that falls and is elected in one change begins an epoch`() throws {
        var cluster = try cluster(least: 1)
        for broker: NodeID in [3, 2] { try cluster.commit(cluster.controller.fence(broker)) }
        let before = try partition(cluster)
        try register(1, end: LogEnd(epoch: 0, offset: 3), &cluster)
        let after = try partition(cluster)
        #expect(after.leader == 1 && after.leaderEpoch > before.leaderEpoch)
    }

    @Test func `a partition that two replicas know to be empty does not wait for the third`() throws {
        var cluster = try cluster(least: 1)
        for broker: NodeID in [3, 2, 1] { try cluster.commit(cluster.controller.fence(broker)) }
        try register(1, end: LogEnd.none, &cluster)
        #expect(try partition(cluster).leader == -1)
        try register(2, end: LogEnd.none, &cluster)
        #expect(try partition(cluster).leader == 1)
    }

    @Test func `an unclean leader is found at once where the topic allows it`() throws {
        for (allows, leader): (String, NodeID) in [("false", -1), ("true", 3)] {
            var cluster = try cluster([("unclean.leader.election.enable", allows)])
            for broker: NodeID in [3, 1, 2] { try cluster.commit(cluster.controller.fence(broker)) }
            try register(3, end: nil, &cluster)
            let now = try partition(cluster)
            #expect(now.leader == leader)
            #expect(now.leaderRecoveryState == (leader == 3 ? 1 : 0))
        }
    }

    /// 2 leads, and is the only one that has everything; 3 runs and lags.
    private func lagging(_ configs: [(String, String?)] = []) throws -> Cluster {
        var cluster = try cluster(configs)
        var change = PartitionChangeRecord(partitionID: 0, topicID: try cluster.topic("t").id)
        (change.isr, change.leader) = ([2], 2)
        try cluster.commit([.partitionChange(change)])
        try cluster.commit(cluster.controller.fence(1))
        return cluster
    }

    @Test func `an unclean election waits for the end of the leader's session`() throws {
        var cluster = try lagging([("unclean.leader.election.enable", "true")])
        cluster.controller.suspects = [2]
        try cluster.commit(cluster.controller.fence(2))
        try register(3, end: nil, &cluster)
        #expect(try partition(cluster).leader == -1)
        cluster.controller.suspects = []
        try cluster.commit(cluster.controller.fence(2))
        #expect(try partition(cluster).leader == 3)
    }

    @Test func `to unregister the only one that has everything is no unclean election`() throws {
        var cluster = try lagging()
        try cluster.commit(cluster.controller.fence(2))
        let gone = try #require(cluster.controller.image.brokers[2])
        for broker: NodeID in [1, 2] {
            _ = try cluster.decide { $0.decide(UnregisterBrokerRequest(brokerID: broker), for: .broker, using: $1) }
        }
        try register(3, end: LogEnd(epoch: 0, offset: 5), &cluster)
        #expect(try partition(cluster).leader == -1)
        let log = RecoveredLog(try cluster.topic("t").id, 0, ends: [LogEnd(epoch: 0, offset: 9)], isDamaged: true)
        _ = try cluster.decide { controller, _ in controller.register(gone, nextOffset: 600, recovered: [log]) }
        #expect(try partition(cluster).leader == 2)
    }

    @Test(arguments: [(5, -1), (9, 3)] as [(Offset, NodeID)])
    func `a damaged log that was told of counts also when its broker is unregistered`(end: Offset, leader: NodeID)
        throws
    {
        var cluster = try lagging()
        try register(2, end: LogEnd(epoch: 0, offset: 9), isDamaged: true, &cluster)
        try cluster.commit(cluster.controller.fence(2))
        for broker: NodeID in [1, 2] {
            _ = try cluster.decide { $0.decide(UnregisterBrokerRequest(brokerID: broker), for: .broker, using: $1) }
        }
        try register(3, end: LogEnd(epoch: 0, offset: end), &cluster)
        #expect(try partition(cluster).leader == leader)
    }

    @Test func `fewer replicas in sync by configuration end the rights of those that could have led`() throws {
        var cluster = try cluster()
        for broker: NodeID in [3, 1] { try cluster.commit(cluster.controller.fence(broker)) }
        #expect(try partition(cluster).eligibleLeaderReplicas == [1])
        func set(_ kind: Int8, _ name: String, _ operation: Int8, _ value: String?) throws -> ErrorCode {
            let request = IncrementalAlterConfigsRequest(resources: [
                .init(
                    resourceType: kind, resourceName: name,
                    configs: [.init(name: "min.insync.replicas", configOperation: operation, value: value)])
            ])
            return try cluster.decide { controller, _ in controller.alterConfigs(request, for: .broker) }
                .responses[0].errorCode
        }
        #expect(try set(4, "1", 0, "2") == .invalidConfig, "all brokers mean the same")
        #expect(try set(4, "", 1, nil) == .invalidConfig)
        #expect(try set(4, "", 0, "2") == .none)
        let epoch = try partition(cluster).partitionEpoch
        #expect(try set(2, "t", 0, "3") == .none)
        #expect(try partition(cluster).eligibleLeaderReplicas == [1], "neither the default nor more end them")
        #expect(try partition(cluster).partitionEpoch > epoch, "a leader that goes by the old value is refused")
        #expect(try set(2, "t", 0, "1") == .none)
        #expect(try partition(cluster).eligibleLeaderReplicas == [])
        #expect(try partition(cluster).leader == 2)
    }

    @Test func `a topic that turns to a default which is lowered in the same request loses those rights`() throws {
        var cluster = try cluster()
        try cluster.commit([.config(.setting("min.insync.replicas", to: "2", of: ConfigResource(.broker, "")))])
        for broker: NodeID in [3, 1] { try cluster.commit(cluster.controller.fence(broker)) }
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 2, resourceName: "t",
                configs: [.init(name: "min.insync.replicas", configOperation: 1, value: nil)]),
            .init(resourceType: 4, resourceName: "", configs: [.init(name: "min.insync.replicas", value: "1")]),
        ])
        _ = try cluster.decide { controller, _ in controller.alterConfigs(request, for: .broker) }
        #expect(try partition(cluster).eligibleLeaderReplicas == [])
    }

    @Test func `fewer replicas in sync for a topic end those rights in its intake, too`() throws {
        var cluster = try cluster()
        let routing: [MetadataRecord] = [
            .config(.setting("partitioner.mode", to: "route", of: ConfigResource(.topic, "t")))
        ]
        try cluster.commit(routing)
        try cluster.commit(cluster.controller.intakes(after: routing, using: &cluster.generator))
        let intake = TopicName.intake(of: try cluster.topic("t").id)
        for broker: NodeID in [3, 1] { try cluster.commit(cluster.controller.fence(broker)) }
        #expect(try cluster.topic(intake).partitions[0].eligibleLeaderReplicas == [1])
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(resourceType: 2, resourceName: "t", configs: [.init(name: "min.insync.replicas", value: "1")])
        ])
        _ = try cluster.decide { controller, _ in controller.alterConfigs(request, for: .broker) }
        #expect(try cluster.topic(intake).partitions[0].eligibleLeaderReplicas == [])
    }

    @Test func `preferred leaders take over again when time has passed`() throws {
        var cluster = try cluster()
        try cluster.commit(cluster.controller.fence(1))
        try register(1, end: nil, &cluster)
        #expect(cluster.controller.balanceLeaders().isEmpty, "it is not in sync yet")
        var change = PartitionChangeRecord(partitionID: 0, topicID: try cluster.topic("t").id)
        change.isr = [2, 3, 1]
        try cluster.commit([.partitionChange(change)])
        try cluster.commit(cluster.controller.balanceLeaders())
        #expect(try partition(cluster).leader == 1)
        #expect(
            cluster.controller.balanceLeaders().isEmpty && cluster.controller.electLeaderless(isPatient: false).isEmpty)
    }

    @Test(arguments: [(2, false), (1, true)] as [(NodeID, Bool)])
    func `an unclean election prefers the last leader to who lags, and any records to a new replica`(
        back: NodeID, isNew: Bool
    ) throws {
        var cluster = try cluster()
        for broker: NodeID in [3, 1, 2] { try cluster.commit(cluster.controller.fence(broker)) }
        var change = PartitionChangeRecord(partitionID: 0, topicID: try cluster.topic("t").id)
        change.addingReplicas = isNew ? [3] : []
        try cluster.commit([.partitionChange(change)])
        try register(3, end: nil, &cluster)
        try register(back, end: LogEnd(epoch: 0, offset: 9), &cluster)
        #expect(try partition(cluster).leader == -1)
        let request = ElectLeadersRequest(electionType: 1, topicPartitions: nil)
        _ = try cluster.decide { controller, _ in controller.electLeaders(request) }
        #expect(try partition(cluster).leader == back)
    }

    @Test func `a log that could not be opened is waited for also when its broker is unregistered`() throws {
        var cluster = try lagging()
        try register(2, end: .unknown, isDamaged: true, &cluster)
        try cluster.commit(cluster.controller.fence(2))
        for broker: NodeID in [1, 2] {
            _ = try cluster.decide { $0.decide(UnregisterBrokerRequest(brokerID: broker), for: .broker, using: $1) }
        }
        try register(3, end: LogEnd(epoch: 0, offset: 5), &cluster)
        #expect(try partition(cluster).leader == -1)
    }

    @Test(arguments: [1, 2]) func `a last leader with a false epoch gives way if another had all`(least: Int) throws {
        var cluster = try cluster(least: least)
        for broker: NodeID in [3, 2, 1] { try cluster.commit(cluster.controller.fence(broker)) }
        for (broker, epoch): (NodeID, LeaderEpoch) in [(1, 64), (2, 0), (3, 0)] {
            try register(broker, end: LogEnd(epoch: epoch, offset: 9), &cluster)
        }
        #expect(try partition(cluster).leader == (least == 1 ? 1 : 2))
    }

    @Test func `who was eligible is forgotten when another kind of controller changes who is in sync`() throws {
        var cluster = try cluster()
        try cluster.commit(cluster.controller.fence(3))
        try register(2, end: LogEnd(epoch: 0, offset: 9), &cluster)
        #expect(try partition(cluster).fallen(2)?.wasEligible == true)
        let topic = try cluster.topic("t").id
        try cluster.commit([.partitionChange(.init(partitionID: 0, topicID: topic, isr: [1, 3]))])
        #expect(try partition(cluster).fallen(2)?.wasEligible == false)
    }
}
