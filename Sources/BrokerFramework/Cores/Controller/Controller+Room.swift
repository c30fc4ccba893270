package import BrokerMetadata
import BrokerModel
package import BrokerPrimitives
package import BrokerWire

extension Controller {
    /// Throws if there would be more partitions than a cluster can have, and more than now.
    ///
    /// - Parameter spare: so many more are allowed.
    func checkRoom(partitionCount: Int, topicCount: Int, spare: Int = 0) throws(KafkaError) {
        guard partitionCount > image.topics.partitionCount else { return }
        // A broker's crash may change all of them, which must fit into one change of the metadata.
        guard partitionCount <= 400_000 + spare else {
            throw KafkaError(.policyViolation, "A cluster can have 400000 partitions: delete topics to make room.")
        }
        // A third of the memory: a partition takes 11 KB with the few producers and uncommitted batches that it always remembers.
        let most = settings.memoryByteCount / (32 << 10)
        guard partitionCount + 3 * topicCount <= most + spare else {
            throw KafkaError(
                .policyViolation,
                "The controller's memory is enough for \(most) partitions, each topic counting for three more: "
                    + "delete topics, or give the nodes more memory.")
        }
    }

    /// Throws if a change makes the metadata grow beyond its bounds: every node holds it in memory, and a snapshot beside.
    package func checkRoom(for records: [MetadataRecord], leadingTo next: MetadataImage) throws(KafkaError) {
        // Whoever has used the room up must not keep everybody from groups and transactions.
        let makesCoordinator = [TopicName.consumerOffsets, TopicName.transactionState].contains { (name: String) in
            image.topics[name] == nil && next.topics[name] != nil
        }
        try checkRoom(
            partitionCount: next.topics.partitionCount, topicCount: next.topics.count,
            spare: makesCoordinator ? 1000 : 0)
        let room = min(128 << 20, settings.memoryByteCount / 16)
        func check(_ what: String, _ byteCount: (MetadataImage) -> Int, half: Bool) throws(KafkaError) {
            let most = half ? room / 2 : room
            guard byteCount(next) > max(most, byteCount(image)) else { return }
            throw KafkaError(
                .policyViolation, "\(what) together can take \(most >> 20) MiB for this: delete some to make room.")
        }
        // What ordinary users can make leaves room for what only operators can.
        let group = ConfigResource.Kind.group.rawValue
        let isOfGroup = records.contains { if case .config(let set) = $0 { set.resourceType == group } else { false } }
        let isToken = records.contains { if case .delegationToken = $0 { true } else { false } }
        try check("All configs", \.configByteCount, half: isOfGroup)
        try check("ACLs, quotas, users and tokens", \.securityByteCount, half: isToken)
        let copies = { makesCoordinator ? 0 : settings.config.inheritedByteCount(in: $0) * $0.topics.count }
        try check("Topics' copies of the brokers' options of plug-ins", copies, half: false)
    }
}
