internal import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
package import BrokerWire

extension Controller {
    /// What must come with a change of the metadata so that each topic that places records itself (`partitioner.mode=route`)
    /// has an intake, with as many partitions, on the same brokers and led by the same ones, and no intake outlives its topic.
    ///
    /// An intake stays when the topic lets clients choose again: its offsets are what partitions know repeated records by.
    ///
    /// - Parameter decided: the change, which `image` has already.
    package func intakes(
        after decided: [MetadataRecord], using generator: inout some RandomNumberGenerator
    ) throws -> [MetadataRecord] {
        var records: [MetadataRecord] = decided.compactMap { record in
            guard case .removeTopic(let removed) = record,
                let intake = image.topics.intake(of: removed.topicID)
            else { return nil }
            return .removeTopic(RemoveTopicRecord(topicID: intake.id))
        }
        records += alignments(after: decided)
        let topics = topics(concernedBy: decided)
        if topics.isEmpty { return records }
        let standard = topicDefault("partitioner.mode")
        var count = image.topics.partitionCount
        let growing = topics.filter { topic in
            let mode = image.config(of: .topic(topic.name))["partitioner.mode"] ?? standard
            let had = image.topics.intake(of: topic.id)?.partitions.count ?? 0
            guard !TopicName.isInternal(topic.name), mode == PartitionerMode.route.rawValue || had > 0 else {
                return false
            }
            count += topic.partitions.count - had
            return topic.partitions.count > had
        }
        // Before the records are made, which can take a second.
        if !growing.isEmpty {
            try checkRoom(partitionCount: count, topicCount: image.topics.count)
            try checkMemory(routing: Set(growing.map(\.id)))
        }
        for topic in growing {
            let name = TopicName.intake(of: topic.id)
            let intake = image.topics[name]
            let had = intake?.partitions.count ?? 0
            let partitions = topic.partitions[had...].map { partition in
                var new = newPartition(partition.replicas)
                if new.isr.contains(partition.leader) { new.leader = partition.leader }
                return new
            }
            guard let intake else {
                records += TopicImage(name: name, id: .random(using: &generator), partitions: partitions).records
                let storage = PluginKind.storage.prefix
                if let value = image.config(of: .topic(topic.name))[storage] {
                    records.append(.config(.setting(storage, to: value, of: .topic(name))))
                }
                continue
            }
            records += intake.partitionRecords(partitions, from: had)
        }
        return records
    }

    /// A partition remembers for good how far each other one of its topic has brought it records. And a topic has a second
    /// log and a router, and is work for the quorum's thread, here and at every failover.
    private func checkMemory(routing new: Set<TopicID>) throws(KafkaError) {
        let routed = new.union(image.topics.all.compactMap { TopicName.owner(ofIntake: $0.name) })
        var pairs: [NodeID: Int] = [:]
        for all in routed.compactMap({ image.topics[$0]?.partitions }) {
            for broker in all.flatMap(\.replicas) { pairs[broker, default: 0] += all.count }
        }
        let byteCount = producerStateByteCount * (pairs.values.max() ?? 0) + routed.count * (64 << 10)
        let most = settings.config.int("routing.memory.max.bytes", byDefaultAtMost: settings.memoryByteCount / 6)
        guard byteCount > most else { return }
        throw KafkaError(
            .policyViolation,
            "Routed topics could take \(byteCount) bytes on one broker: use fewer topics or partitions, or raise routing.memory.max.bytes."
        )
    }

    /// What makes intakes follow their partitions, where the change concerns either: only who leads both can take in what clients send
    /// there. If the leader of a partition cannot lead its intake, that of the intake leads the partition; if neither can, both wait
    /// until one is in sync in both.
    private func alignments(after decided: [MetadataRecord]) -> [MetadataRecord] {
        var done: Set<TopicPartition> = []
        lazy var planner = PartitionPlanner(self)
        var records: [MetadataRecord] = []
        for case .partitionChange(let change) in decided {
            guard let changed = image.topics[change.topicID],
                let topic = TopicName.owner(ofIntake: changed.name).map({ image.topics[$0] }) ?? changed,
                let intake = image.topics.intake(of: topic.id),
                case let number = Int(change.partitionID), intake.partitions.indices.contains(number),
                done.insert(TopicPartition(topic: topic.name, partition: change.partitionID)).inserted
            else { continue }
            var partition = topic.partitions[number]
            // Its move may have waited for the intake.
            var own = partition.isBeingReassigned ? planner.change(change.partitionID, of: topic) : nil
            if let own { partition.apply(own) }
            let follows = planner.change(change.partitionID, of: intake, by: .beside(partition.leader)) {
                let target = partition.replicasAfterReassignment
                if $0.replicasAfterReassignment != target, $0.keepsRecords(ifReassignedTo: target) {
                    $0.reassign(to: target)
                }
            }
            let leader = follows.flatMap { $0.leader < -1 ? nil : $0.leader } ?? intake.partitions[number].leader
            if leader != partition.leader, leader != -1,
                let leads = planner.change(change.partitionID, of: topic, by: .beside(leader)), leads.leader == leader
            {
                own = leads
            }
            records += [follows, own].compactMap { $0.map(MetadataRecord.partitionChange) }
        }
        return records
    }

    /// The topics with new partitions, or another `partitioner.mode`. Leaders change all the time, and concern nobody here.
    private func topics(concernedBy decided: [MetadataRecord]) -> [TopicImage] {
        var concerned: Set<TopicID> = []
        for record in decided {
            switch record {
            // An older topic does not begin to route because it grows.
            case .partition(let new) where new.partitionID == 0 || image.topics.intake(of: new.topicID) != nil:
                concerned.insert(new.topicID)
            case .config(let config) where config.name == "partitioner.mode":
                // A broker's configs are the defaults of every topic.
                guard config.resourceType == ConfigResource.Kind.topic.rawValue else { return Array(image.topics.all) }
                if let topic = image.topics[config.resourceName] { concerned.insert(topic.id) }
            default: break
            }
        }
        return concerned.sorted().compactMap { image.topics[$0] }
    }
}
