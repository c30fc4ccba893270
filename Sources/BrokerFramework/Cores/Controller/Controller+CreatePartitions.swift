package import BrokerMetadata
import BrokerModel
package import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire

extension Controller {
    /// Decides a CreatePartitions request: `count` is what a topic shall have in all.
    package func createPartitions(
        _ request: CreatePartitionsRequest, for context: ControllerRequestContext, judge: TopicJudge? = nil,
        generator: inout some RandomNumberGenerator
    ) -> Decision<CreatePartitionsResponse> {
        func mayAlter(_ name: String) -> Bool { context.rights.allows(.topic(.alter, name)) }
        var decision = Decision(reply: CreatePartitionsResponse())
        var placement = ReplicaPlacement(settings.placer, brokers: image.brokers.values)
        let repeated = request.topics.map(\.name).repeated
        // Other topics would tell by the sum whether they are there, and how large.
        let asked = request.topics.filter { mayAlter($0.name) }.reduce(0) { sum, topic in
            sum + max(0, Int(topic.count) - (image.topics[topic.name]?.partitions.count ?? 0))
        }
        var seen: Set<String> = []
        for topic in request.topics where seen.insert(topic.name).inserted {
            do throws(KafkaError) {
                if repeated.contains(topic.name) {
                    throw KafkaError(.invalidRequest, "Duplicate topic name.")
                }
                guard mayAlter(topic.name) else { throw KafkaError(.topicAuthorizationFailed, "Not authorized.") }
                if asked > Self.maximumPartitionsPerRequest { throw Self.excessive }
                let records = try grow(topic, placement: &placement, generator: &generator)
                if let judge, let present = image.topics[topic.name] {
                    let change = growth(
                        of: present, to: Int(topic.count), assignments: topic.assignments?.map(\.brokerIDs) ?? [],
                        isDryRun: request.validateOnly)
                    if let error = judge(change) { throw error }
                }
                // Every node goes through all of its partitions again.
                let former = max(0, Int(topic.count) - records.count - 1000)
                if let error = context.charge(topic.name, records.count + former / 10) { throw error }
                if !request.validateOnly { decision.records += records }
                decision.reply.results.append(.init(name: topic.name))
            } catch {
                decision.reply.results.append(
                    .init(name: topic.name, errorCode: error.code, errorMessage: error.message))
            }
        }
        decision.remarks = placement.remarks
        return decision
    }

    private func grow(
        _ wanted: CreatePartitionsRequest.CreatePartitionsTopic, placement: inout ReplicaPlacement,
        generator: inout some RandomNumberGenerator
    ) throws(KafkaError) -> [MetadataRecord] {
        let topic = try find(name: wanted.name)
        guard !TopicName.isInternal(topic.name) else {
            throw KafkaError(
                .invalidPartitions,
                "The number of partitions of \(topic.name) cannot be changed: groups are found by it, and what they have "
                    + "committed would be lost.")
        }
        let present = topic.partitions.count
        let count = Int(wanted.count)
        if count == present {
            throw KafkaError(.invalidPartitions, "Topic already has \(present) partition(s).")
        }
        // A file system's names have 255 bytes.
        guard "\(topic.name)-\(count - 1)".utf8.count <= 255 else {
            throw KafkaError(.invalidPartitions, "A topic with so long a name cannot have so many partitions.")
        }
        if count < present {
            throw KafkaError(
                .invalidPartitions,
                "The topic \(topic.name) currently has \(present) partition(s); \(count) would not be an increase.")
        }
        let factor = topic.partitions.first?.replicasAfterReassignment.count ?? settings.defaultReplicationFactor
        let replicas: [[NodeID]]
        if let assignments = wanted.assignments {
            guard assignments.count == count - present else {
                throw KafkaError(
                    .invalidReplicaAssignment,
                    "Attempted to add \(count - present) additional partition(s), but only \(assignments.count) "
                        + "assignment(s) were specified.")
            }
            for assignment in assignments { try check(assignment.brokerIDs, replicationFactor: factor) }
            replicas = assignments.map(\.brokerIDs)
        } else {
            replicas = try placement.place(
                count - present, of: topic.name, replicationFactor: factor,
                existing: topic.partitions.map(\.replicas), generator: &generator)
        }
        return topic.partitionRecords(replicas.map(newPartition), from: present)
    }
}

extension CreatePartitionsRequest: ControllerRequest {
    package static var strictQuotaVersion: Int16? { 3 }

    package var excess: KafkaError? {
        topics.count > Controller.maximumPartitionsPerRequest ? Controller.excessive : nil
    }

    package func actions(in image: MetadataImage) -> [AuthorizableAction] { topics.map { .topic(.alter, $0.name) } }

    package func decide(_ input: inout DecisionInput) -> Decision<Response> {
        input.controller.createPartitions(self, for: input.context, judge: input.judge, generator: &input.generator)
    }

    package func response(to error: KafkaError, version: Int16) -> CreatePartitionsResponse {
        CreatePartitionsResponse(
            results: topics.map { .init(name: $0.name, errorCode: error.code, errorMessage: error.message) })
    }
}
