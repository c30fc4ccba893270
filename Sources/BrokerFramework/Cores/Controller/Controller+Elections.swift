import BrokerMetadata
package import BrokerModel
import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire

extension Controller {
    /// Decides an ElectLeaders request: preferred leaders, or leaders at any price where there are none.
    ///
    /// A request that names no partitions means all, and is told only of those where there was something to do.
    package func electLeaders(_ request: ElectLeadersRequest) -> Decision<ElectLeadersResponse> {
        guard let kind = ElectionKind(rawValue: request.electionType) else {
            return Decision(reply: ElectLeadersResponse(errorCode: .invalidRequest))
        }
        var decision = Decision(reply: ElectLeadersResponse())
        let wanted =
            request.topicPartitions?.map { ($0.topic, $0.partitions) }
            ?? image.topics.all.filter { !TopicName.isIntake($0.name) }.sorted { $0.name < $1.name }.map {
                topic in
                (topic.name, topic.partitions.indices.map { PartitionIndex($0) })
            }
        let planner = PartitionPlanner(self)
        var seen: Set<TopicPartition> = []
        for (topic, partitions) in wanted {
            var results: [ElectLeadersResponse.PartitionResult] = []
            for number in partitions where seen.insert(TopicPartition(topic: topic, partition: number)).inserted {
                do throws(KafkaError) {
                    decision.records += try elect(kind, topic, number, planner).map { .partitionChange($0) }
                    results.append(.init(partitionID: number, errorMessage: nil))
                } catch {
                    if error.code == .electionNotNeeded, request.topicPartitions == nil { continue }
                    results.append(.init(partitionID: number, errorCode: error.code, errorMessage: error.message))
                }
            }
            if !results.isEmpty || request.topicPartitions != nil {
                decision.reply.replicaElectionResults.append(.init(topic: topic, partitionResult: results))
            }
        }
        return decision
    }

    private func elect(
        _ kind: ElectionKind, _ topic: String, _ number: PartitionIndex, _ planner: PartitionPlanner
    ) throws(KafkaError) -> [PartitionChangeRecord] {
        let (found, partition) = try self.partition(number, of: topic)
        switch kind {
        case .preferred:
            guard let preferred = partition.replicas.first, preferred != partition.leader else {
                throw KafkaError(.electionNotNeeded, "The preferred leader leads already.")
            }
            let change = planner.change(number, of: found, by: .preferred)
            guard let change, change.leader == preferred else {
                throw KafkaError(
                    .preferredLeaderNotAvailable,
                    "The preferred leader, broker \(preferred), is not in sync or not there.")
            }
            return [change]
        case .unclean:
            // Nothing is taken in while the partition's intake has no leader.
            let leaderless = [found, image.topics.intake(of: found.id)].compactMap { $0 }
                .filter { $0.partitions.dropFirst(Int(number)).first?.leader == -1 }
            guard !leaderless.isEmpty else { throw KafkaError(.electionNotNeeded, "Broker \(partition.leader) leads.") }
            let changes = leaderless.compactMap { planner.change(number, of: $0, by: .unclean) }.filter {
                $0.leader >= 0
            }
            guard !changes.isEmpty else {
                throw KafkaError(.eligibleLeadersNotAvailable, "No broker with a replica is there.")
            }
            return changes
        }
    }

    package static let maximumBalancedCount = 1000

    /// Lets preferred leaders take over again; so many at once at most.
    package func balanceLeaders() -> [MetadataRecord] {
        let planner = PartitionPlanner(self)
        var count = 0
        return partitionChanges { topic, number, partition in
            guard count < Self.maximumBalancedCount, partition.leader != -1, let preferred = partition.replicas.first,
                partition.leader != preferred,
                // One broker leads both, or the election is taken back at once.
                planner.counterpart(number, of: topic).map({
                    $0.replicas.first == preferred && $0.isr.contains(preferred)
                }) ?? true,
                let change = planner.change(number, of: topic, by: .preferred)
            else { return nil }
            count += 1
            return change
        }
    }

    /// Finds leaders for partitions that have none, at any price where their topics allow that.
    ///
    /// - Parameters:
    ///   - arrived: a broker that can lead from now on.
    ///   - isPatient: whether replicas still have time to tell where their logs end.
    package func electLeaderless(arrived: NodeID? = nil, isPatient: Bool = true) -> [MetadataRecord] {
        var planner = PartitionPlanner(self)
        if let arrived { planner.live.insert(arrived) }
        planner.isPatient = isPatient
        return partitionChanges { topic, number, partition in
            partition.leader == -1 && partition.replicas.contains(where: planner.live.contains)
                ? planner.change(number, of: topic) : nil
        }
    }

    /// The nodes that run, and for whose brokers partitions without a leader wait.
    package var awaitedBrokers: Set<NodeID> {
        let planner = PartitionPlanner(self)
        return Set(image.topics.all.flatMap { $0.partitions.filter { $0.leader == -1 }.flatMap(planner.recovering) })
    }

    private enum ElectionKind: Int8 {
        case preferred = 0
        case unclean = 1
    }

    func partition(
        _ number: PartitionIndex, of topic: String
    ) throws(KafkaError) -> (topic: TopicImage, partition: PartitionImage) {
        guard let found = image.topics[topic] else {
            throw KafkaError(.unknownTopicOrPartition, "The topic '\(topic.excerpt)' does not exist.")
        }
        guard found.partitions.indices.contains(Int(number)) else {
            throw KafkaError(.unknownTopicOrPartition, "The topic '\(topic)' has no partition \(number).")
        }
        return (found, found.partitions[Int(number)])
    }
}

extension ElectLeadersRequest: ClusterAlteration {
    package func alter(_ input: inout DecisionInput) -> Decision<Response> { input.controller.electLeaders(self) }

    package func response(to error: KafkaError, version: Int16) -> ElectLeadersResponse {
        ElectLeadersResponse(
            // Version 0 can say it only of each partition.
            errorCode: version == 0 ? .none : error.code,
            replicaElectionResults: (topicPartitions ?? []).map { topic in
                .init(
                    topic: topic.topic,
                    partitionResult: topic.partitions.map {
                        .init(partitionID: $0, errorCode: error.code, errorMessage: error.message)
                    })
            })
    }
}
