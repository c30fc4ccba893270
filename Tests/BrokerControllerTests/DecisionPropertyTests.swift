import BrokerController
import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import BrokerWire
import Testing

/// Requests at random, good and bad: `Cluster.decide` throws if a decision's records do not fit the image, and records
/// an issue if deciding changed it.
struct DecisionPropertyTests {
    @Test(arguments: 0..<30 as Range<UInt64>)
    func `any decision's records apply, and deciding changes nothing`(seed: UInt64) throws {
        var random = SeededChance(seed: seed)
        var cluster = try Cluster(brokers: 3)
        if seed % 2 == 0 {
            try cluster.commit(Controller.bootstrapRecords)
            try cluster.commit(cluster.controller.settingsForEligibleLeaders)
        }
        cluster.generator = SeededChance(seed: seed &+ 1)
        var offset: Offset = 100
        for _ in 0..<60 {
            switch random.number(0...8) {
            case 0, 1:
                let wanted = (0..<random.number(1...3)).map { _ in Self.topic(&random) }
                let request = CreateTopicsRequest(topics: wanted, validateOnly: random.number(0...4) == 0)
                let reply = try cluster.decide { $0.createTopics(request, for: .broker, generator: &$1) }
                for result in reply.topics where result.errorCode == .none && !request.validateOnly {
                    #expect(cluster.controller.image.topics[result.name]?.id == result.topicID)
                }
            case 2:
                let names = (0..<random.number(1...3)).map { _ in Self.name(&random) }
                let request = DeleteTopicsRequest(topics: names.map { .init(name: $0) })
                let reply = try cluster.decide { controller, _ in
                    controller.deleteTopics(request, for: .asker(may: { $0.operation == .describe || $0.name != "a" }))
                }
                for result in reply.responses where result.errorCode == .none {
                    #expect(cluster.controller.image.topics[result.topicID] == nil)
                }
            case 3:
                let request = CreatePartitionsRequest(topics: [
                    .init(name: Self.name(&random), count: Int32(random.number(-1...8)))
                ])
                let reply = try cluster.decide { $0.createPartitions(request, for: .broker, generator: &$1) }
                if reply.results[0].errorCode == .none {
                    let topic = try cluster.topic(request.topics[0].name)
                    #expect(topic.partitions.count == Int(request.topics[0].count))
                }
            case 4:
                let request = IncrementalAlterConfigsRequest(resources: [
                    .init(
                        resourceType: 2, resourceName: Self.name(&random),
                        configs: [
                            .init(
                                name: ["retention.ms", "cleanup.policy", "x"].randomElement(using: &random) ?? "",
                                configOperation: Int8(random.number(0...4)),
                                value: ["1", "compact", "delete", nil].randomElement(using: &random) ?? nil)
                        ])
                ])
                _ = try cluster.decide { controller, _ in controller.alterConfigs(request, for: .broker) }
            case 5: try cluster.commit(cluster.controller.fence(NodeID(random.number(1...5))))
            case 6:
                let replicas = (1...5).map { NodeID($0) }.shuffled(using: &random).prefix(random.number(1...3))
                let request = AlterPartitionReassignmentsRequest(topics: [
                    .init(
                        name: Self.name(&random),
                        partitions: [
                            .init(partitionIndex: 0, replicas: random.number(0...3) == 0 ? nil : Array(replicas))
                        ])
                ])
                _ = try cluster.decide { controller, _ in controller.alterPartitionReassignments(request) }
            case 7: try Self.alterISR(&cluster, &random)
            default:
                let broker = BrokerImage(
                    id: NodeID(random.number(1...5)), incarnation: id(UInt64(offset)), endpoints: [], features: [],
                    rack: nil, logDirectories: [id(1)])
                let recovered = cluster.controller.image.topics.all.map {
                    RecoveredLog($0.id, 0, ends: [LogEnd(epoch: 0, offset: Offset(random.number(-1...5)))])
                }
                let next = offset
                _ = try cluster.decide { controller, _ in
                    controller.register(broker, nextOffset: next, recovered: recovered)
                }
            }
            offset += 10
            for topic in cluster.controller.image.topics.all {
                for partition in topic.partitions {
                    let (replicas, eligible) = (Set(partition.replicas), Set(partition.eligibleLeaderReplicas))
                    #expect(partition.leader == -1 || partition.isr.contains(partition.leader))
                    #expect(
                        replicas.isSuperset(of: eligible.union(partition.isr))
                            && eligible.isDisjoint(with: partition.isr))
                    #expect(replicas.isSuperset(of: partition.addingReplicas + partition.removingReplicas))
                    #expect(replicas.count == partition.replicas.count && partition.directories.count == replicas.count)
                }
            }
        }
    }

    /// A leader says that some of the replicas are in sync.
    private static func alterISR(_ cluster: inout Cluster, _ random: inout SeededChance) throws {
        let led = cluster.controller.image.topics.all.filter { $0.partitions[0].leader != -1 }.sorted {
            $0.name < $1.name
        }
        guard let topic = led.randomElement(using: &random) else { return }
        let partition = topic.partitions[0]
        let isr = partition.replicas.filter { $0 == partition.leader || random.number(0...1) == 0 }
        let wanted = AlterPartitionRequest.PartitionData(
            partitionIndex: 0, leaderEpoch: partition.leaderEpoch, newIsr: isr, partitionEpoch: partition.partitionEpoch
        )
        let request = AlterPartitionRequest(
            brokerID: partition.leader,
            brokerEpoch: cluster.controller.image.brokers[partition.leader]?.epoch ?? -1,
            topics: [.init(topicID: topic.id, partitions: [wanted])])
        _ = try cluster.decide { controller, _ in controller.alterPartition(request) }
    }

    private static func name(_ random: inout SeededChance) -> String {
        ["a", "b.c", "b_c", "d", "e", "f", "", "!"].randomElement(using: &random) ?? ""
    }

    private static func topic(_ random: inout SeededChance) -> CreateTopicsRequest.CreatableTopic {
        if random.number(0...3) == 0 {
            return .manual(
                name(&random), (0..<Int32(random.number(1...3))).map { ($0, [NodeID(random.number(1...5)), 1]) })
        }
        return .automatic(
            name(&random), partitions: Int32(random.number(-2...5)), factor: Int16(random.number(-2...4)),
            configs: random.number(0...2) == 0
                ? [("retention.ms", ["1", "x", nil].randomElement(using: &random) ?? nil)] : [])
    }
}
