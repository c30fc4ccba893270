import BrokerMetadata
import BrokerModel
package import BrokerPrimitives
package import BrokerWire

extension Controller {
    /// How many producer ids a broker gets at once.
    static let producerIDBlockSize = 1000

    /// The records that begin a new cluster's metadata.
    package static var bootstrapRecords: [MetadataRecord] {
        let levels = [
            ("metadata.version", latestMetadataVersion), (BrokerFeatures.eligibleLeaders, 1),
            (BrokerFeatures.groups, 1), (BrokerFeatures.transactions, 2),
        ]
        return levels.map { .featureLevel(FeatureLevelRecord(name: $0, featureLevel: $1)) }
    }

    /// The metadata version of Kafka 4.3 (4.3-IV0).
    package static let latestMetadataVersion: Int16 = 30
    /// The oldest metadata version that is understood (3.3-IV3).
    package static let oldestMetadataVersion: Int16 = 7
}

extension AllocateProducerIdsRequest: ControllerCommand {
    package func decide(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response> {
        guard input.controller.image.brokers[brokerID] != nil else { throw KafkaError(.staleBrokerEpoch) }
        let (first, count) = (input.controller.image.nextProducerID, Controller.producerIDBlockSize)
        let (next, isBeyond) = first.addingReportingOverflow(ProducerID(count))
        guard !isBeyond else { throw KafkaError(.unknownServerError) }
        let record = ProducerIdsRecord(brokerID: brokerID, brokerEpoch: brokerEpoch, nextProducerID: next)
        return Decision(
            records: [.producerIDs(record)], reply: Response(producerIDStart: first, producerIDLen: Int32(count)))
    }
}

extension UnregisterBrokerRequest: ClusterAlteration {
    /// Decides that a broker that is gone for good is forgotten. What it led or was in sync with goes to those that are
    /// still there.
    package func alter(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response> {
        guard let broker = input.controller.image.brokers[brokerID] else {
            throw KafkaError(.brokerIdNotRegistered, "Broker ID \(brokerID) is not currently registered.")
        }
        guard broker.isFenced else {
            throw KafkaError(.invalidRequest, "Broker \(broker.id) is running; stop it before it is unregistered.")
        }
        let planner = PartitionPlanner(input.controller)
        let changes = input.controller.partitionChanges { topic, number, partition in
            // To give up what it alone has takes an unclean election.
            if partition.lastKnownEligibleLeaderReplicas == [broker.id],
                partition.eligibleLeaderReplicas.allSatisfy({ $0 == broker.id })
            {
                return nil
            }
            // Or what it may turn out to have alone, when the others have told.
            if partition.countedOn.isEmpty, partition.cameBackWithLog(broker.id) { return nil }
            // Otherwise nobody waits for it any more.
            if partition.eligibleLeaderReplicas.contains(broker.id)
                || partition.isr.isEmpty && partition.replicas.contains(broker.id)
            {
                return planner.change(
                    number, of: topic, fallen: FallenReplica(broker.id, ends: [.none]), isDamaged: true)
            }
            return partition.isr.contains(broker.id) ? planner.withdrawal(of: broker.id, from: number, of: topic) : nil
        }
        let record = UnregisterBrokerRecord(brokerID: broker.id, brokerEpoch: broker.epoch)
        return Decision(records: changes + [.unregisterBroker(record)], reply: Response(errorMessage: nil))
    }
}
