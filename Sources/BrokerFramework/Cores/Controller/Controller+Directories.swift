package import BrokerMetadata
package import BrokerModel
package import BrokerPrimitives
package import BrokerWire

extension KafkaUUID {
    /// Of a replica whose broker has several log directories and has not chosen one yet (KIP-858).
    package static let unassignedDirectory = one
}

/// In which log directory each replica is (KIP-858): brokers with several of them tell.
extension Controller {
    /// Decides that a broker cannot use some of its log directories any more.
    func withdraw(_ broker: NodeID, from directories: Set<KafkaUUID>) -> [MetadataRecord] {
        var planner = PartitionPlanner(self)
        planner.live.remove(broker)
        return partitionChanges { topic, number, partition in
            guard partition.isr.contains(broker) || partition.leader == broker,
                let directory = partition.directory(of: broker), directories.contains(directory)
            else { return nil }
            return planner.withdrawal(of: broker, from: number, of: topic)
        }
    }
}

extension PartitionImage {
    /// Whether a broker's replica was last in sync in a log directory that the broker has no more.
    func isOnFormerDisk(of broker: BrokerImage) -> Bool {
        guard let listed = directory(of: broker.id), let present = broker.onlyDirectory else { return false }
        return listed != present && listed != .zero && listed != .unassignedDirectory
    }

    fileprivate func directory(of broker: NodeID) -> KafkaUUID? {
        guard directories.count == replicas.count else { return nil }
        return replicas.firstIndex(of: broker).map { directories[$0] }
    }
}

extension MetadataImage {
    /// Whether the directories of brokers and replicas are written down: since 3.7-IV2.
    package var hasDirectories: Bool { features["metadata.version"] ?? 0 >= 17 }
}

extension AssignReplicasToDirsRequest: ControllerCommand {
    /// Of a broker's replicas that could lead, but are listed in a directory that it no longer has, or in none; nil if there
    /// are no such.
    package init?(correcting image: MetadataImage, for id: NodeID) {
        guard image.hasDirectories, let broker = image.brokers[id], let present = broker.onlyDirectory else {
            return nil
        }
        // Kafka takes no more at a time.
        var room = 2250
        let topics = image.topics.all.compactMap { topic -> TopicData? in
            let misplaced = topic.partitions.indices.filter { number in
                let partition = topic.partitions[number]
                guard partition.directory(of: id) != present else { return false }
                return partition.isr.contains(id) || partition.eligibleLeaderReplicas.contains(id)
                    || partition.replicas == [id] && partition.fallenReplicas.isEmpty
            }.prefix(room)
            room -= misplaced.count
            return misplaced.isEmpty
                ? nil
                : TopicData(topicID: topic.id, partitions: misplaced.map { PartitionData(partitionIndex: Int32($0)) })
        }
        guard !topics.isEmpty else { return nil }
        self.init(brokerID: id, brokerEpoch: broker.epoch, directories: [DirectoryData(id: present, topics: topics)])
    }

    package func decide(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response> {
        let image = input.controller.image
        guard image.brokers[brokerID]?.epoch == brokerEpoch else { throw KafkaError(.staleBrokerEpoch) }
        var records: [MetadataRecord] = []
        func assign(_ number: PartitionIndex, of topic: TopicID, to directory: KafkaUUID) -> ErrorCode {
            guard let partition = image.topics.partition(number, of: topic) else { return .unknownTopicOrPartition }
            guard let index = partition.replicas.firstIndex(of: brokerID) else { return .notLeaderOrFollower }
            var places = partition.directories
            if places.count != partition.replicas.count {
                places = partition.replicas.map { _ in .unassignedDirectory }
            }
            places[index] = directory
            // Also if this controller knows it: the log of an older metadata.version does not.
            records.append(.partitionChange(.init(partitionID: number, topicID: topic, directories: places)))
            return .none
        }
        let answers = directories.map { directory in
            AssignReplicasToDirsResponse.DirectoryData(
                id: directory.id,
                topics: directory.topics.map { topic in
                    .init(
                        topicID: topic.topicID,
                        partitions: topic.partitions.map(\.partitionIndex).map {
                            .init(partitionIndex: $0, errorCode: assign($0, of: topic.topicID, to: directory.id))
                        })
                })
        }
        return Decision(records: records, reply: AssignReplicasToDirsResponse(directories: answers))
    }
}

extension ControllerRegistrationRequest: ControllerCommand {
    package func decide(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response> {
        // 3.7-IV0 brought the record; nodes that are older could not read on.
        guard input.controller.image.features["metadata.version"] ?? 0 >= 15 else {
            throw KafkaError(.unsupportedVersion, "Controllers register with metadata.version 15 (3.7-IV0) and later.")
        }
        let record = RegisterControllerRecord(
            controllerID: controllerID, incarnationID: incarnationID, zkMigrationReady: zkMigrationReady,
            endPoints: listeners.map {
                .init(name: $0.name, host: $0.host, port: $0.port, securityProtocol: $0.securityProtocol)
            },
            features: features.map {
                .init(
                    name: $0.name, minSupportedVersion: $0.minSupportedVersion,
                    maxSupportedVersion: $0.maxSupportedVersion)
            })
        return Decision(records: [.registerController(record)], reply: ControllerRegistrationResponse())
    }
}
