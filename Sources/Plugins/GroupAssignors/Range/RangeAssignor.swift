import BrokerModel
public import BrokerPluginAPI

/// Gives members neighbouring partitions, the same numbers of every topic.
public struct RangeGroupAssignor: GroupAssignor, Plugin {
    public static let name = "range"
    public static let summary = "Neighbouring partitions, the same numbers of every topic."

    public init(_ configuration: NoConfiguration = NoConfiguration()) {}

    public func assign(_ request: GroupAssignmentRequest) -> [String: Set<AssignablePartition>] {
        var assignment: [Int: Set<AssignablePartition>] = [:]
        // By what static members keep through restarts, so that they keep their partitions, too.
        // As bytes: `<` normalizes what is not ASCII, which can take a thousand times as long.
        let keyed = request.members.map { (key: Array("\($0.instanceID ?? "")\0\($0.id)".utf8), member: $0) }
        let members = keyed.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(\.member)
        for (topic, readers) in GroupAssignmentRequest(members: members, partitionCounts: [:]).subscribers {
            let count = request.partitionCounts[topic] ?? 0
            let (share, rest) = count.quotientAndRemainder(dividingBy: readers.count)
            var next = 0
            for (number, reader) in readers.prefix(count).enumerated() {
                let end = next + share + (number < rest ? 1 : 0)
                for partition in next..<end {
                    assignment[reader, default: []].insert(
                        AssignablePartition(topicID: topic, partition: PartitionIndex(partition)))
                }
                next = end
            }
        }
        return Dictionary(assignment.map { (members[$0].id, $1) }) { $0.union($1) }
    }
}
