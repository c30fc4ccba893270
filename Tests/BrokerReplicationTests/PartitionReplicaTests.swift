import BrokerMetadata
import BrokerModel
@testable import BrokerReplication
import Testing

@Suite struct PartitionReplicaTests {
    private func replica(_ brokers: [NodeID], leader: NodeID = 1, minInSyncReplicas: Int = 1, maximumLag: Int64 = 100)
        -> PartitionReplica
    {
        let partition = PartitionImage(replicas: brokers, leader: leader, directories: [])
        var replica = PartitionReplica(
            id: 1, partition: partition, logEnd: 0, highWatermark: 0, minInSyncReplicas: minInSyncReplicas,
            maximumLag: maximumLag)
        replica.assigned(partition, at: 0)
        return replica
    }

    @Test func `what a lone replica appends is committed at once`() {
        var replica = replica([1], minInSyncReplicas: 2)
        replica.appended(to: 3)
        #expect(replica.highWatermark == 3)
        #expect(replica.hasEnoughInSync, "there cannot be more than one")
    }

    @Test func `a leader is deserted only when followers that it counts on have stayed away`() {
        #expect([0, 1].map(replica([1, 2]).isDeserted) == [false, true])
        #expect(!replica([1]).isDeserted(since: 1))
        #expect(!replica([1, 2], leader: 2).isDeserted(since: 1))
    }

    @Test func `while replicas are added nothing is committed without one that the controller takes for eligible`() {
        var replica = replica([1, 2, 3], minInSyncReplicas: 2)
        var partition = replica.partition
        (partition.isr, partition.addingReplicas) = ([1], [2, 3])
        for eligible: [NodeID] in [[], [2]] {
            partition.eligibleLeaderReplicas = eligible
            partition.partitionEpoch += 1
            replica.assigned(partition, at: 1)
            #expect(replica.hasEnoughInSync == eligible.isEmpty)
        }
    }

    @Test func `a deletion waits for a follower that is out of sync, as long as it is alive`() {
        var replica = replica([1, 2], minInSyncReplicas: 2)
        var partition = replica.partition
        (partition.isr, partition.eligibleLeaderReplicas, partition.partitionEpoch) = ([1], [2], 1)
        replica.assigned(partition, at: 0)
        #expect([true, false].map { lives in replica.followersHaveDeleted(below: 5) { _ in lives } } == [false, true])
    }

    @Test func `what must be flushed is committed when it is, and holds back what comes behind it`() {
        var replica = replica([1])
        replica.appended(to: 1, mustFlush: true)
        replica.appended(to: 2)
        #expect(replica.highWatermark == 0 && replica.acknowledgedEnd == 0)
        replica.flushed(to: 1)
        #expect(replica.highWatermark == 2)
    }

    @Test func `a record is committed when all in sync have it`() {
        var replica = replica([1, 2, 3])
        replica.appended(to: 5)
        #expect(replica.acknowledgedEnd == 5 && replica.highWatermark == 0)
        _ = replica.fetched(by: 2, from: 5, at: 1)
        #expect(replica.highWatermark == 0)
        _ = replica.fetched(by: 3, from: 4, at: 1)
        #expect(replica.highWatermark == 4)
    }

    @Test func `records count as copied by those in sync, though they are too few to commit them`() {
        var replica = replica([1, 2, 3], minInSyncReplicas: 3)
        var partition = replica.partition
        (partition.isr, partition.partitionEpoch) = ([1, 2], 1)
        replica.assigned(partition, at: 0)
        replica.appended(to: 5)
        #expect(!replica.isCopied(below: 5))
        _ = replica.fetched(by: 2, from: 5, at: 1)
        #expect(replica.isCopied(below: 5) && replica.highWatermark == 0)
    }

    @Test func `a follower is not in sync while it lacks what its leader has taken alone`() {
        var replica = replica([1, 2], minInSyncReplicas: 2, maximumLag: 30_000)
        var partition = replica.partition
        (partition.isr, partition.partitionEpoch) = ([1], 1)
        replica.assigned(partition, at: 0)
        replica.appended(to: 2000)
        #expect(replica.fetched(by: 2, from: 0, at: 10_000) == nil)
        var faster = replica
        faster.appended(to: 3000)
        #expect(faster.fetched(by: 2, from: 2000, at: 10_100) == nil)
        #expect(faster.fetched(by: 2, from: 3000, at: 10_200)?.isr == [1, 2])
        // Producers that outrun it do not keep it out, and consumers waiting, for ever.
        replica.appended(to: 9000)
        #expect(replica.fetched(by: 2, from: 1000, at: 10_100) == nil)
        #expect(replica.fetched(by: 2, from: 2000, at: 10_200)?.isr == [1, 2])
    }

    @Test func `consumers may read from the leader, and from who is in sync and has what they want`() {
        var replica = replica([1, 2, 3])
        replica.appended(to: 5)
        _ = replica.fetched(by: 2, from: 5, at: 1)
        _ = replica.fetched(by: 3, from: 4, at: 1)
        #expect(replica.readable(from: 4).map(\.id) == [1, 2, 3])
        #expect(replica.readable(from: 5).map(\.id) == [1, 2])
        _ = replica.fetched(by: 2, from: 5, logStart: 3, at: 1)
        #expect(replica.readable(from: 2).map(\.id) == [1, 3], "each deletes by its own clock and segments")
        var partition = replica.partition
        partition.isr = [1, 3]
        partition.partitionEpoch = 1
        replica.assigned(partition, at: 2)
        #expect(replica.readable(from: 4).map(\.id) == [1, 3])
        partition.leader = 3
        partition.leaderEpoch = 1
        partition.partitionEpoch = 2
        replica.assigned(partition, at: 3)
        #expect(replica.readable(from: 4).isEmpty)
    }

    @Test func `who does not catch up in time is in sync no more once the controller says so`() {
        var replica = replica([1, 2])
        replica.appended(to: 5)
        #expect(replica.passed(to: 100) == nil)
        #expect(replica.passed(to: 101) == .init(isr: [1], partitionEpoch: 0))
        #expect(replica.highWatermark == 0, "until then the other may be elected")
        #expect(replica.passed(to: 102) == nil, "it was asked for already")
        var partition = replica.partition
        partition.isr = [1]
        partition.partitionEpoch = 1
        replica.assigned(partition, at: 103)
        #expect(replica.highWatermark == 5)
    }

    @Test func `nobody waits for a broker that is gone, though a fetch of it comes late`() {
        var replica = replica([1, 2, 3])
        for follower in [2, 3] as [NodeID] { _ = replica.fetched(by: follower, from: 0, at: 1) }
        var partition = replica.partition
        partition.isr = [1, 3]
        partition.partitionEpoch = 1
        replica.assigned(partition, at: 2)
        replica.reachable([1, 3])
        #expect(replica.fetched(by: 2, from: 0, at: 2) == nil, "it cannot be in sync again")
        replica.appended(to: 5)
        _ = replica.fetched(by: 3, from: 5, at: 3)
        #expect(replica.highWatermark == 5)
        // Once it is back, records wait for it again, so that it can catch up.
        replica.reachable([1, 2, 3])
        #expect(replica.fetched(by: 2, from: 5, at: 4) == .init(isr: [1, 3, 2], partitionEpoch: 1))
    }

    @Test func `a follower that the controller may take for in sync is waited for until that is refused`() {
        var replica = replica([1, 2])
        var partition = replica.partition
        (partition.isr, partition.partitionEpoch) = ([1], 1)
        replica.assigned(partition, at: 0)
        #expect(replica.fetched(by: 2, from: 0, at: 1) == .init(isr: [1, 2], partitionEpoch: 1))
        replica.appended(to: 5)
        _ = replica.passed(to: 1000)
        replica.alterationRefused(in: 0)
        #expect(replica.highWatermark == 0, "that answers an older question")
        replica.alterationRefused(in: 1)
        #expect(replica.highWatermark == 5)
    }

    @Test func `with too few in sync nothing is committed`() {
        var replica = replica([1, 2, 3], minInSyncReplicas: 2)
        var partition = replica.partition
        partition.isr = [1]
        partition.partitionEpoch = 1
        replica.assigned(partition, at: 0)
        replica.appended(to: 1)
        #expect(replica.highWatermark == 0 && !replica.hasEnoughInSync)
    }

    @Test func `a follower that is nearly in sync holds up records only while it gets on`() {
        var replica = replica([1, 2], maximumLag: 30_000)
        var partition = replica.partition
        (partition.isr, partition.partitionEpoch) = ([1], 1)
        replica.assigned(partition, at: 0)
        replica.appended(to: 10)
        _ = replica.fetched(by: 2, from: 0, at: 1)
        replica.appended(to: 20)
        #expect(replica.highWatermark == 10)
        // An answer had no room for it.
        _ = replica.fetched(by: 2, from: 0, at: 200)
        #expect(replica.highWatermark == 10)
        // Its disk is full.
        #expect(replica.fetched(by: 2, from: 0, at: 2001) == nil)
        #expect(replica.isCaughtUp(2, at: 2001) && !replica.isCaughtUp(2, at: 31_000))
        #expect(replica.highWatermark == 20)
    }

    @Test func `a follower gets in sync with a leader that is written to all the time`() {
        var replica = replica([1, 2])
        var partition = replica.partition
        partition.isr = [1]
        partition.partitionEpoch = 1
        replica.assigned(partition, at: 0)
        var proposals: [PartitionReplica.Proposal] = []
        for round in 1...3 {
            // It always has what there was when it last asked.
            replica.appended(to: Offset(round * 10))
            if let proposal = replica.fetched(by: 2, from: Offset(round * 10 - 10), at: Int64(round)) {
                proposals.append(proposal)
            }
        }
        #expect(proposals.map { $0.isr } == [[1, 2]])
    }

    @Test(arguments: 0..<40)
    func `whoever dies and whoever hears late, no committed record is lost`(_ block: Int) {
        for seed in UInt64(block * 50)..<UInt64(block * 50 + 50) {
            var partition = ReplicatedPartition(seed: seed, minInSyncReplicas: Int(seed % 3) + 1)
            for step in 0..<400 {
                if let problem = partition.step() {
                    Issue.record("seed \(seed), step \(step): \(problem)")
                    return
                }
            }
            let hasHealed = partition.heals()
            #expect(hasHealed, "seed \(seed)")
        }
    }
}
