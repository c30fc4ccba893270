import Testing

@testable import BrokerConsensus

struct LeaderSearchTests {
    @Test func `who knows no leader asks all voters at once`() {
        let voters = VoterSet((1...5).map { Voter(key: ReplicaKey(id: $0)) })
        var broker = RaftReplica(
            local: ReplicaKey(id: 9), clusterID: "c", voters: VoterHistory(voters), configuration: RaftConfiguration(),
            electionState: nil, log: LogShape(startOffset: 0, endOffset: 0, epochs: [], snapshots: []), seed: 1)
        var asked: [Int32] = []
        for case .send(_, let node, _, .fetch) in broker.step(.started, now: 0) { asked.append(node) }
        #expect(asked == voters.ids)
    }
}
