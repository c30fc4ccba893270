import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import Testing

struct UniformAssignmentTests {
    @Test func `partitions that are invented, or held twice, are not kept`() {
        let id = BenchTopics.id(of: "t")
        let held = Set([-1, 0, 9].map { AssignablePartition(topicID: id, partition: $0) })
        let members = ["a", "b"].map {
            GroupAssignmentMember(id: $0, instanceID: nil, rack: nil, topics: [id], partitions: held)
        }
        let shares = GroupAssignmentRequest(members: members, partitionCounts: [id: 4]).uniform()
        #expect(shares.values.joined().map(\.partition).sorted() == [0, 1, 2, 3])
    }

    @Test func `subscribers are those who have the topic, however many subscribe alike`() {
        let topics = (0..<4).map { TopicID(high: 1, low: $0) }
        let sets = (0..<16).map { bits in Set(topics.indices.filter { bits >> $0 & 1 == 1 }.map { topics[$0] }) }
        let members = (0..<100).map {
            GroupAssignmentMember(id: "\($0)", instanceID: nil, rack: nil, topics: sets[$0 * 7 % 16], partitions: [])
        }
        let found = GroupAssignmentRequest(members: members, partitionCounts: [:]).subscribers
        for topic in topics { #expect(found[topic] == members.indices.filter { members[$0].topics.contains(topic) }) }
    }

    @Test(.timeLimit(.minutes(5)))
    func `thousands of members share a wide topic without each being asked for each partition`() {
        let (wide, small) = (TopicID(high: 1, low: 1), TopicID(high: 1, low: 2))
        let members = (0..<20_000).map {
            GroupAssignmentMember(
                id: "\($0)", instanceID: nil, rack: nil, topics: [$0 == 0 ? small : wide], partitions: [])
        }
        let shares = GroupAssignmentRequest(members: members, partitionCounts: [wide: 59_997, small: 1]).uniform()
        #expect(members.allSatisfy { shares[$0.id]?.count == ($0.id == "0" ? 1 : 3) })
    }
}
