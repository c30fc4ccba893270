import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerWire
import Testing

/// Intakes of topics that place records themselves: whoever leads a partition takes in what clients send there.
struct IntakesTests {
    private var cluster: Cluster

    init() throws {
        cluster = try Cluster(brokers: 4)
        let topic = CreateTopicsRequest.CreatableTopic(
            name: "t", numPartitions: -1, replicationFactor: -1,
            assignments: [.init(partitionIndex: 0, brokerIDs: [1, 2, 3])])
        #expect(try cluster.create(topic).map(\.errorCode) == [.none])
        try commit([.config(.setting("partitioner.mode", to: "route", of: ConfigResource(.topic, "t")))])
    }

    /// Commits what must come with a change.
    private mutating func follow(_ change: [MetadataRecord]) throws {
        try cluster.commit(cluster.controller.intakes(after: change, using: &cluster.generator))
    }

    private mutating func commit(_ change: [MetadataRecord]) throws {
        try cluster.commit(change)
        try follow(change)
    }

    private var partition: PartitionImage { get throws { try cluster.topic("t").partitions[0] } }
    private var intake: PartitionImage {
        get throws { try cluster.topic(TopicName.intake(of: cluster.topic("t").id)).partitions[0] }
    }

    private func change(_ topic: String, isr: [NodeID], leader: NodeID) throws -> MetadataRecord {
        var change = PartitionChangeRecord()
        (change.topicID, change.partitionID, change.isr, change.leader) = (try cluster.topic(topic).id, 0, isr, leader)
        return .partitionChange(change)
    }

    @Test mutating func `an intake is on its partition's brokers, and led by the same one`() throws {
        #expect(try intake.replicas == [1, 2, 3])
        try commit([change("t", isr: [1, 2, 3], leader: 3)])
        #expect(try intake.leader == 3)
    }

    @Test mutating func `a partition goes where its intake can be led`() throws {
        let name = TopicName.intake(of: try cluster.topic("t").id)
        try commit([change(name, isr: [1, 2], leader: 1)])
        try commit([change("t", isr: [1, 2, 3], leader: 3)])
        #expect(try (partition.leader, intake.leader) == (1, 1))
    }

    @Test mutating func `leaders that cannot come together do so once one is in sync in both`() throws {
        let name = TopicName.intake(of: try cluster.topic("t").id)
        try commit([change("t", isr: [2], leader: 2), change(name, isr: [3], leader: 3)])
        #expect(try (partition.leader, intake.leader) == (2, 3))
        try commit([change(name, isr: [3, 2], leader: 3)])
        #expect(try (partition.leader, intake.leader) == (2, 2))
    }

    @Test mutating func `the balancer elects nobody who could lead only one of them`() throws {
        try commit([change("t", isr: [2, 3], leader: 2)])
        #expect(cluster.controller.balanceLeaders().isEmpty)
        try commit([change("t", isr: [1, 2, 3], leader: 2)])
        try commit(cluster.controller.balanceLeaders())
        #expect(try (partition.leader, intake.leader) == (1, 1))
    }

    @Test mutating func `an unclean election gives the intake a leader, too`() throws {
        let name = TopicName.intake(of: try cluster.topic("t").id)
        try commit([change("t", isr: [], leader: -1), change(name, isr: [], leader: -1)])
        let request = ElectLeadersRequest(electionType: 1, topicPartitions: [.init(topic: "t", partitions: [0])])
        _ = try cluster.decide { controller, _ in controller.electLeaders(request) }
        #expect(try (partition.leader, intake.leader) == (1, 1))
    }

    private mutating func move(to replicas: [NodeID]) throws {
        let request = AlterPartitionReassignmentsRequest(topics: [
            .init(name: "t", partitions: [.init(partitionIndex: 0, replicas: replicas)])
        ])
        var decided: [MetadataRecord] = []
        _ = try cluster.decide { controller, generator in
            let decision = controller.decide(request, for: .broker, using: SeededChance(seed: generator.next()))
            decided = decision.records
            return decision
        }
        try follow(decided)
    }

    @Test(arguments: [[[0], [1]], [[1], [0]], [[0, 1]]])
    mutating func `neither leaves its brokers before the other has arrived`(steps: [[Int]]) throws {
        let id = try cluster.topic("t").id
        let ids = [id, try cluster.topic(TopicName.intake(of: id)).id]
        try move(to: [4])
        for step in steps {
            let both = try [partition, intake]
            #expect(both.map(\.leader) == [1, 1])
            var request = AlterPartitionRequest(
                brokerID: 1, brokerEpoch: cluster.controller.image.brokers[1]?.epoch ?? -1)
            for index in step {
                let news = AlterPartitionRequest.PartitionData(
                    leaderEpoch: both[index].leaderEpoch, newIsr: [1, 2, 3, 4],
                    partitionEpoch: both[index].partitionEpoch)
                request.topics.append(.init(topicID: ids[index], partitions: [news]))
            }
            try commit(cluster.controller.alterPartition(request).records)
        }
        for one in try [partition, intake] { #expect(one.replicas == [4] && one.leader == 4) }
    }

    @Test func `an intake is not sent away from its partition`() throws {
        let name = TopicName.intake(of: try cluster.topic("t").id)
        let decision = cluster.controller.alterPartitionReassignments(
            .init(topics: [.init(name: name, partitions: [.init(partitionIndex: 0, replicas: [4, 2, 3])])]))
        #expect(decision.records.isEmpty && decision.reply.responses[0].partitions[0].errorCode == .none)
    }

    @Test mutating func `an intake moves with its partition`() throws {
        try move(to: [4, 2, 3])
        #expect(try intake.addingReplicas == [4])
        #expect(try intake.removingReplicas == [1])
    }
}
