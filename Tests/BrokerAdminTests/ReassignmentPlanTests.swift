import BrokerModel
import BrokerPluginAPI
import Foundation
import Testing

@testable import BrokerAdmin

struct ReassignmentPlanTests {
    private func plan(
        _ replicas: [[NodeID]], sizes: [Int64]? = nil, racks: [String?], factor: Int? = nil, balances: Bool = true,
        without gone: NodeID? = nil
    ) throws -> [[NodeID]] {
        let partitions = replicas.enumerated().map { number, replicas in
            ReassignmentPlan.Partition(
                partition: TopicPartition(topic: "t", partition: Int32(number)), replicas: replicas,
                byteCount: sizes?[number] ?? 100)
        }
        let brokers = racks.enumerated().map { PlacementBroker(id: NodeID($0 + 1), rack: $1) }
        let plan = try ReassignmentPlan(
            partitions, on: brokers.filter { $0.id != gone }, replicationFactor: factor, balances: balances)
        var after = replicas
        for change in plan.changes { after[Int(change.partition.partition)] = change.after }
        return after
    }

    @Test func `brokers of one rack are evened out though another has an idler one`() throws {
        let now: [[NodeID]] = (0..<12).map { [1 + $0 % 4, $0 < 8 ? 5 : 6] }
        let after = try plan(now, racks: ["a", "a", "a", "a", "b", "b"])
        #expect(after.joined().count { $0 == 5 } == 6)
    }

    @Test func `fewer replicas stay in different racks`() throws {
        #expect(try plan([[1, 2, 3]], racks: ["a", "a", "b"], factor: 2) == [[1, 3]])
    }

    @Test func `what is even already stays where it is`() throws {
        let now: [[NodeID]] = [[1, 2], [2, 3], [3, 1]]
        #expect(try plan(now, racks: [nil, nil, nil]) == now)
    }

    @Test func `empty partitions do not move for a few bytes of others`() throws {
        let now: [[NodeID]] = [[1], [2], [1], [2], [1], [2]]
        #expect(try plan(now, sizes: [1_000, 900, 0, 0, 0, 0], racks: [nil, nil]) == now)
    }

    @Test func `new brokers take their share`() throws {
        let after = try plan([[1], [1], [1], [1], [1], [1]], racks: [nil, nil, nil])
        #expect(Dictionary(grouping: after, by: { $0[0] }).mapValues(\.count) == [1: 2, 2: 2, 3: 2])
    }

    @Test func `a partition's replicas spread over racks`() throws {
        let after = try plan([[1], [2], [3], [4]], racks: ["a", "a", "b", "b"], factor: 2)
        for replicas in after { #expect(Set(replicas.map { $0 <= 2 ? "a" : "b" }).count == 2, "\(replicas)") }
    }

    @Test func `a broker that goes is left without anything, and nothing else moves`() throws {
        let after = try plan([[1, 2], [2, 3], [3, 1]], racks: [nil, nil, nil, nil], balances: false, without: 3)
        #expect(after[0] == [1, 2] && after[1].first == 2 && after[2].last == 1 || after[2].first == 1)
        #expect(!after.joined().contains(3) && after.allSatisfy { Set($0).count == 2 })
    }

    @Test func `more replicas than brokers are refused`() {
        #expect(throws: CommandFailure.self) { try plan([[1]], racks: [nil, nil], factor: 3) }
    }

    @Test(arguments: [
        #"{"version":1}"#, #"{"partitions":{}}"#, #"{"partitions":[{"topic":"t","partition":0}]}"#,
        #"{"partitions":[{"topic":"t","partition":0,"replicas":[1,"2"]}]}"#,
    ])
    func `a file that does not say clearly what is to move moves nothing`(text: String) throws {
        let path = FileManager.default.temporaryDirectory.appending(path: "plan-\(UUID().uuidString)").path
        try Data(text.utf8).write(to: URL(filePath: path))
        defer { try? FileManager.default.removeItem(atPath: path) }
        #expect(throws: CommandFailure.self) { try ReassignmentFile.read(path) }
    }
}
