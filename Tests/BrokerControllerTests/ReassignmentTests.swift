import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerWire
import Testing

struct ReassignmentTests {
    private func cluster() throws -> Cluster {
        var cluster = try Cluster(brokers: 3)
        _ = try cluster.create(.manual("t", [(0, [1, 2])]))
        return cluster
    }

    private func reassign(
        _ cluster: inout Cluster, to replicas: [NodeID]?, partition: PartitionIndex = 0, allowsFactorChange: Bool = true
    ) throws -> ErrorCode {
        let request = AlterPartitionReassignmentsRequest(
            allowReplicationFactorChange: allowsFactorChange,
            topics: [.init(name: "t", partitions: [.init(partitionIndex: partition, replicas: replicas)])])
        let reply = try cluster.decide { controller, _ in controller.alterPartitionReassignments(request) }
        return try #require(reply.responses.first?.partitions.first?.errorCode)
    }

    @Test func `the same replicas are nothing to do`() throws {
        var cluster = try cluster()
        let epoch = try cluster.topic("t").partitions[0].partitionEpoch
        #expect(try reassign(&cluster, to: [1, 2]) == .none)
        #expect(try cluster.topic("t").partitions[0].partitionEpoch == epoch)
    }

    @Test func `another order holds at once, directories with their replicas`() throws {
        var cluster = try cluster()
        let before = try cluster.topic("t").partitions[0]
        #expect(try reassign(&cluster, to: [2, 1]) == .none)
        let after = try cluster.topic("t").partitions[0]
        #expect(after.replicas == [2, 1])
        #expect(after.directories == before.directories.reversed())
        #expect(after.leader == 1 && after.leaderEpoch == before.leaderEpoch && !after.isBeingReassigned)
    }

    @Test func `fewer replicas hold at once, and one of them leads`() throws {
        var cluster = try cluster()
        #expect(try reassign(&cluster, to: [2], allowsFactorChange: false) == .invalidReplicationFactor)
        #expect(try reassign(&cluster, to: [2]) == .none)
        let partition = try cluster.topic("t").partitions[0]
        #expect(partition.replicas == [2] && partition.isr == [2] && partition.leader == 2)
    }

    /// What partition 0's leader says of who is in sync.
    private func alter(_ cluster: inout Cluster, to isr: [NodeID]) throws -> ErrorCode {
        let topic = try cluster.topic("t")
        let (partition, leader) = (topic.partitions[0], topic.partitions[0].leader)
        let wanted = AlterPartitionRequest.PartitionData(
            partitionIndex: 0, leaderEpoch: partition.leaderEpoch, newIsr: isr, partitionEpoch: partition.partitionEpoch
        )
        let request = AlterPartitionRequest(
            brokerID: leader, brokerEpoch: Int64(leader) * 10,
            topics: [.init(topicID: topic.id, partitions: [wanted])])
        let reply = try cluster.decide { controller, _ in controller.alterPartition(request) }
        return try #require(reply.topics.first?.partitions.first?.errorCode)
    }

    @Test func `replicas that cannot be are refused and change nothing`() throws {
        var cluster = try cluster()
        let before = try cluster.topic("t")
        for replicas: [NodeID] in [[], [1, 1], [9], [1, 9]] {
            #expect(try reassign(&cluster, to: replicas) == .invalidReplicaAssignment, "\(replicas)")
        }
        #expect(try reassign(&cluster, to: [1, 2], partition: 5) == .unknownTopicOrPartition)
        #expect(try cluster.topic("t") == before)
    }

    @Test func `old replicas stay until the new ones are in sync, and the leader goes last`() throws {
        var cluster = try cluster()
        #expect(try reassign(&cluster, to: [3, 2]) == .none)
        var partition = try cluster.topic("t").partitions[0]
        #expect(
            partition.replicas == [3, 2, 1] && partition.addingReplicas == [3] && partition.removingReplicas == [1])
        #expect(partition.leader == 1 && partition.isr == [1, 2] && partition.leaderEpoch == 0)
        #expect(partition.directories == [id(103), id(102), id(101)])

        #expect(try alter(&cluster, to: [1, 2, 3]) == .newLeaderElected)
        partition = try cluster.topic("t").partitions[0]
        #expect(partition.replicas == [3, 2] && partition.isr == [2, 3] && !partition.isBeingReassigned)
        #expect(partition.leader == 3 && partition.leaderEpoch == 1 && partition.directories == [id(103), id(102)])
    }

    @Test func `a new goal takes the place of the one under way`() throws {
        var cluster = try Cluster(brokers: 4)
        _ = try cluster.create(.manual("t", [(0, [1, 2])]))
        #expect(try reassign(&cluster, to: [3, 2]) == .none)
        #expect(try reassign(&cluster, to: [4, 1]) == .none)
        var partition = try cluster.topic("t").partitions[0]
        #expect(
            partition.replicas == [4, 1, 2] && partition.addingReplicas == [4] && partition.removingReplicas == [2])
        #expect(try reassign(&cluster, to: nil) == .none)
        partition = try cluster.topic("t").partitions[0]
        #expect(partition.replicas == [1, 2] && !partition.isBeingReassigned && partition.isr == [1, 2])
    }

    @Test func `replicas that are all behind do not take over before they are in sync`() throws {
        var cluster = try cluster()
        #expect(try alter(&cluster, to: [1]) == .none)
        #expect(try reassign(&cluster, to: [2]) == .none)
        #expect(try cluster.topic("t").partitions[0].isBeingReassigned)
        #expect(try alter(&cluster, to: [1, 2]) == .newLeaderElected)
        let partition = try cluster.topic("t").partitions[0]
        #expect(partition.replicas == [2] && partition.leader == 2)
    }

    @Test func `what is not under way cannot be cancelled, what is goes back`() throws {
        var cluster = try cluster()
        #expect(try reassign(&cluster, to: nil) == .noReassignmentInProgress)
        var change = PartitionChangeRecord(partitionID: 0, topicID: try cluster.topic("t").id)
        change.replicas = [3, 1, 2]
        change.directories = [id(103), id(101), id(102)]
        change.addingReplicas = [3]
        change.removingReplicas = [2]
        try cluster.commit([.partitionChange(change)])
        #expect(try reassign(&cluster, to: nil) == .none)
        let partition = try cluster.topic("t").partitions[0]
        #expect(partition.replicas == [1, 2] && !partition.isBeingReassigned)
        #expect(partition.directories == [id(101), id(102)])
    }

    @Test func `a partition without a leader keeps the new replica that alone has every record`() throws {
        var cluster = try Cluster(brokers: 3)
        try cluster.commit(Controller.bootstrapRecords)
        _ = try cluster.create(.manual("t", [(0, [1])]))
        #expect(try reassign(&cluster, to: [2, 3]) == .none)
        #expect(try alter(&cluster, to: [1, 2]) == .none)
        for broker: NodeID in [1, 2] { try cluster.commit(cluster.controller.fence(broker)) }
        #expect(try reassign(&cluster, to: nil) == .invalidReplicaAssignment)
        #expect(try reassign(&cluster, to: [3]) == .invalidReplicaAssignment)
        #expect(try reassign(&cluster, to: [3, 2]) == .none)
    }

    @Test func `a request changes a partition once`() throws {
        var cluster = try cluster()
        let request = AlterPartitionReassignmentsRequest(topics: [
            .init(
                name: "t",
                partitions: [.init(partitionIndex: 0, replicas: [3, 2]), .init(partitionIndex: 0, replicas: [1])])
        ])
        let reply = try cluster.decide { controller, _ in controller.alterPartitionReassignments(request) }
        #expect(reply.responses[0].partitions[1].errorCode == .invalidRequest)
        #expect(try cluster.topic("t").partitions[0].replicas == [3, 2, 1])
    }
}
