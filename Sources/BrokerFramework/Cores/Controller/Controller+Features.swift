package import BrokerMetadata
import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire

extension Controller {
    /// Decides an UpdateFeatures request: all of the levels or none (KIP-584, KIP-778).
    ///
    /// - Parameter supported: what this node can work with.
    package func updateFeatures(
        _ request: UpdateFeaturesRequest, version: Int16, supported: [BrokerImage.Feature]
    ) throws(KafkaError) -> Decision<UpdateFeaturesResponse> {
        var records: [MetadataRecord] = []
        var seen: Set<String> = []
        for update in request.featureUpdates {
            guard seen.insert(update.feature).inserted else {
                throw KafkaError(.invalidRequest, "The feature \(update.feature.excerpt) is named more than once.")
            }
            let kind = version == 0 ? (update.allowDowngrade ? 2 : 1) : update.upgradeType
            // An upgrade, a safe downgrade or an unsafe one.
            guard kind >= 1, kind <= 3 else { throw Self.invalid(update, "The upgrade type \(kind) is unknown.") }
            guard try check(update, isUpgrade: kind == 1, supported) else { continue }
            if update.feature == BrokerFeatures.eligibleLeaders { try checkEligibleLeaders(update, in: request) }
            let record = FeatureLevelRecord(name: update.feature, featureLevel: update.maxVersionLevel)
            records.append(.featureLevel(record))
            if update.feature == BrokerFeatures.eligibleLeaders, update.maxVersionLevel > 0 {
                records += sharedMinInSyncReplicas + forgettingEligibleLeaders
            }
        }
        var reply = UpdateFeaturesResponse(errorMessage: nil)
        if version < 2 { reply.results = request.featureUpdates.map { .init(feature: $0.feature, errorMessage: nil) } }
        return Decision(records: request.validateOnly ? [] : records, reply: reply)
    }

    /// Throws unless the level may be set; answers whether it is another one than now.
    private func check(
        _ update: UpdateFeaturesRequest.FeatureUpdateKey, isUpgrade: Bool, _ supported: [BrokerImage.Feature]
    ) throws(KafkaError) -> Bool {
        let level = update.maxVersionLevel
        guard level >= 0 else { throw Self.invalid(update, "A level cannot be less than 0.") }
        guard let own = supported.first(where: { $0.name == update.feature }) else {
            // Kafka's tool names all features of a release, also those that are off.
            if level == 0, (image.features[update.feature] ?? 0) == 0 { return false }
            if level == 0, !isUpgrade { return true }
            throw Self.invalid(update, "This controller does not know the feature.")
        }
        guard (own.minimum...own.maximum).contains(level) else {
            throw Self.invalid(update, "This controller supports the levels \(own.minimum) to \(own.maximum).")
        }
        for broker in image.brokers.values.sorted(by: { $0.id < $1.id }) {
            let range = broker.features.first { $0.name == update.feature }
            guard level == 0 || range.map({ $0.minimum <= level && level <= $0.maximum }) == true else {
                throw Self.invalid(update, "Broker \(broker.id) does not support this level.")
            }
        }
        let isQuorum = update.feature == "kraft.version"
        let current = isQuorum ? settings.kraftVersion : image.features[update.feature] ?? 0
        if level < current, isUpgrade {
            throw Self.invalid(update, "It is \(current) now; a downgrade must be asked for as safe or unsafe.")
        }
        if level > current, !isUpgrade {
            throw Self.invalid(update, "It is \(current) now; that would be no downgrade.")
        }
        if level != current, isQuorum {
            throw Self.invalid(update, "The level of kraft.version is chosen when a directory is formatted.")
        }
        if update.feature == "metadata.version", level < current,
            let change = Self.recordChanges.first(where: { $0 > level && $0 <= current })
        {
            throw Self.invalid(
                update, "Level \(change) changed what is in the metadata, which a downgrade below it would lose.")
        }
        return level != current
    }

    /// Throws if who may lead could not be written down, or would be forgotten while it is needed.
    private func checkEligibleLeaders(
        _ update: UpdateFeaturesRequest.FeatureUpdateKey, in request: UpdateFeaturesRequest
    ) throws(KafkaError) {
        let asked = request.featureUpdates.first { $0.feature == "metadata.version" }?.maxVersionLevel
        if update.maxVersionLevel > 0, asked ?? image.features["metadata.version", default: 0] < 23 {
            throw Self.invalid(update, "It needs metadata.version 23 (4.0-IV1) or later.")
        }
        if update.maxVersionLevel == 0,
            let topic = image.topics.all.first(where: { $0.partitions.contains { $0.isr.isEmpty } })
        {
            throw Self.invalid(update, "A partition of \(topic.name) has no replica in sync. Start its brokers first.")
        }
    }

    private static func invalid(
        _ update: UpdateFeaturesRequest.FeatureUpdateKey, _ reason: String
    ) -> KafkaError {
        KafkaError(
            .invalidUpdateVersion, "Invalid level \(update.maxVersionLevel) for \(update.feature.excerpt): \(reason)")
    }

    /// The levels of metadata.version that brought or changed records, newest first.
    private static let recordChanges: [Int16] = [30, 23, 17, 15, 14, 13, 11, 8, 7]
}

extension UpdateFeaturesRequest: ClusterAlteration {
    package func alter(_ input: inout DecisionInput) throws(KafkaError) -> Decision<Response> {
        try input.controller.updateFeatures(self, version: input.context.version, supported: BrokerFeatures.supported)
    }
}
