internal import BrokerModel
internal import BrokerPrimitives

/// The file of `kafka-reassign-partitions`, which says where partitions' replicas are to be.
enum ReassignmentFile {
    static func text(_ changes: [ReassignmentPlan.Change]) -> String {
        let partitions = changes.map { $0.partition.json.merged(["replicas": $0.after]) }
        let file: JSONValue = ["version": 1, "partitions": partitions]
        return file.description + "\n"
    }

    static func read(_ path: String) throws -> [(partition: TopicPartition, replicas: [NodeID]?)] {
        let bytes = try TextFile.bytes(path)
        do throws(JSONError) {
            guard case .array(let entries)? = try JSONParser.parse(bytes)["partitions"] else {
                throw JSONError(reason: "it has no \"partitions\"")
            }
            return try entries.map { entry throws(JSONError) in
                guard let topic = entry["topic"]?.text, case .integer(let partition)? = entry["partition"],
                    case .array(let replicas)? = entry["replicas"], !replicas.isEmpty
                else { throw JSONError(reason: "a partition has a topic, a partition and replicas") }
                return (
                    TopicPartition(topic: topic, partition: PartitionIndex(clamping: partition)),
                    try replicas.map { replica throws(JSONError) in
                        guard case .integer(let id) = replica else { throw JSONError(reason: "replicas are ids") }
                        return NodeID(clamping: id)
                    }
                )
            }
        } catch {
            throw CommandFailure(
                "\(path) is no plan: \(error.position == nil ? error.reason : "\(error)").", kind: .badInput,
                advice: "Write one with: broker reassign plan --out plan.json")
        }
    }
}
