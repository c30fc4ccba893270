import BrokerModel
import BrokerPrimitives
import BrokerWire

/// Keeps deleting what a writer has had acknowledged: all of it, so that logs are empty, or up to the middle of a batch.
final class ClusterDeleter {
    static let (cleanTopic, uncleanTopic) = ("d", "u")

    /// Without unclean elections its numbers are their offsets.
    let writer: ClusterWriter
    private let client: ClusterClient
    private unowned let life: ClusterLife
    /// Below which offset records may be gone, and below which they must be.
    private(set) var deleted: (asked: Offset, acknowledged: Offset) = (0, 0)
    private(set) var hasEnded = false

    init(_ life: ClusterLife) {
        (self.life, client) = (life, ClusterClient(life))
        writer = ClusterWriter(life.shape.electsUncleanly ? Self.uncleanTopic : Self.cleanTopic, 0, life)
    }

    func creation(on replicas: CreateTopicsRequest.CreatableReplicaAssignment)
        -> CreateTopicsRequest.CreatableTopic
    {
        .init(
            name: writer.topic, numPartitions: -1, replicationFactor: -1, assignments: [replicas],
            configs: [
                .init(name: "segment.ms", value: "200"),
                .init(name: "unclean.leader.election.enable", value: "\(life.shape.electsUncleanly)"),
                .init(name: "min.insync.replicas", value: life.shape.electsUncleanly ? "1" : "2"),
            ])
    }

    func run() async {
        var doneCount = 0
        while !life.isOver {
            await client.pause(milliseconds: [50, 400, 2000][Int(life.fate.number() % 3)])
            let count = writer.acknowledged.count
            guard count > doneCount else { continue }
            if await delete(below: max(0, writer.end - [0, 0, 1, 0, 0, 7, 0][count % 7])) { doneCount = count }
        }
        client.close()
        hasEnded = true
    }

    /// Whether there is no use in trying again.
    private func delete(below offset: Offset) async -> Bool {
        guard let leader = client.leader(of: writer.topic, 0) else { return false }
        deleted.asked = max(deleted.asked, offset)
        let request = DeleteRecordsRequest(
            topics: [.init(name: writer.topic, partitions: [.init(partitionIndex: 0, offset: offset)])], timeoutMs: 3000
        )
        let error = await client.ask(request, 2, of: leader)?.topics.first?.partitions.first?.errorCode
        life.view.note("\(leader) deletes below \(offset): \(error ?? .networkException)")
        if error == ErrorCode.none { deleted.acknowledged = max(deleted.acknowledged, offset) }
        return error == ErrorCode.none || error == .offsetOutOfRange
    }
}
