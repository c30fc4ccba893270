import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPrimitives
import BrokerWire
import Testing

struct AlterPartitionTests {
    /// What broker 1, the leader of `t` on brokers 1 to 3, says; `change` makes something of it wrong.
    private func alter(
        _ cluster: inout Cluster, to isr: [NodeID],
        _ change: (inout AlterPartitionRequest, inout AlterPartitionRequest.PartitionData) -> Void = { _, _ in }
    ) throws -> ErrorCode {
        let topic = try cluster.topic("t")
        var partition = AlterPartitionRequest.PartitionData(
            partitionIndex: 0, leaderEpoch: topic.partitions[0].leaderEpoch,
            newIsrWithEpochs: isr.map { .init(brokerID: $0, brokerEpoch: Int64($0) * 10) },
            partitionEpoch: topic.partitions[0].partitionEpoch)
        var request = AlterPartitionRequest(brokerID: 1, brokerEpoch: 10)
        change(&request, &partition)
        request.topics = [.init(topicID: topic.id, partitions: [partition])]
        let reply = try cluster.decide { controller, _ in controller.alterPartition(request) }
        guard reply.errorCode == .none else { return reply.errorCode }
        let answer = try #require(reply.topics.first?.partitions.first)
        if answer.errorCode == .none {
            #expect(try cluster.topic("t").partitions[0].isr == answer.isr)
            #expect(try cluster.topic("t").partitions[0].partitionEpoch == answer.partitionEpoch)
        }
        return answer.errorCode
    }

    private func cluster() throws -> Cluster {
        var cluster = try Cluster(brokers: 4)
        _ = try cluster.create(.manual("t", [(0, [1, 2, 3])]))
        return cluster
    }

    @Test func `the leader takes a replica out of sync and in again`() throws {
        var cluster = try cluster()
        #expect(try alter(&cluster, to: [1, 2]) == .none)
        #expect(try cluster.topic("t").partitions[0].isr == [1, 2])
        #expect(try alter(&cluster, to: [1, 2, 3]) == .none)
        #expect(try cluster.topic("t").partitions[0].leaderEpoch == 0)
    }

    @Test func `what a leader says that is not, or knows less, changes nothing`() throws {
        var cluster = try cluster()
        #expect(try alter(&cluster, to: [1]) { request, _ in request.brokerEpoch = 9 } == .staleBrokerEpoch)
        #expect(
            try alter(&cluster, to: [1]) { _, partition in partition.partitionIndex = 1 } == .unknownTopicOrPartition)
        #expect(try alter(&cluster, to: [1]) { _, partition in partition.partitionEpoch += 1 } == .notController)
        #expect(try alter(&cluster, to: [1]) { _, partition in partition.partitionEpoch -= 1 } == .invalidUpdateVersion)
        #expect(try alter(&cluster, to: [1]) { _, partition in partition.leaderEpoch -= 1 } == .fencedLeaderEpoch)
        #expect(
            try alter(&cluster, to: [2]) { request, _ in (request.brokerID, request.brokerEpoch) = (2, 20) }
                == .invalidRequest)
        #expect(try cluster.topic("t").partitions[0].isr == [1, 2, 3])
    }

    @Test func `only replicas that are there come in sync, and the leader stays`() throws {
        var cluster = try cluster()
        for isr in [[], [2], [1, 4], [1, 1]] as [[NodeID]] {
            #expect(try alter(&cluster, to: isr) == .invalidRequest, "\(isr)")
        }
        #expect(try alter(&cluster, to: [1]) == .none)
        #expect(
            try alter(&cluster, to: [1, 2]) { _, partition in partition.newIsrWithEpochs[1].brokerEpoch = 19 }
                == .ineligibleReplica)
        try cluster.commit([.fenceBroker(FenceBrokerRecord(id: 2, epoch: 20))])
        var epoch: Int32 = -1
        #expect(try alter(&cluster, to: [1, 2]) { epoch = $1.partitionEpoch } == .ineligibleReplica)
        try cluster.commit([.unfenceBroker(UnfenceBrokerRecord(id: 2, epoch: 20))])
        #expect(try alter(&cluster, to: [1, 2]) { $1.partitionEpoch = epoch } == .invalidUpdateVersion, "a late copy")
        #expect(try alter(&cluster, to: [1, 3]) == .none)
    }
}
