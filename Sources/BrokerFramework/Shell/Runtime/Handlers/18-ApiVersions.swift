import BrokerController
import BrokerMetadata
import BrokerNetwork
import BrokerPrimitives
import BrokerWire
import Synchronization

/// Tells which APIs and versions are served, and the finalized features.
struct ApiVersionsHandler: APIHandler {
    let metadata: MetadataCache
    let controller: ControllerDriver
    let served: [APIKey: ClosedRange<Int16>]

    /// A client id alone may have half of it.
    static var largestByteCount: Int { 64 << 10 }

    func isQuick(_ request: ApiVersionsRequest) -> Bool { true }

    func handle(_ request: ApiVersionsRequest, _ call: Call<ApiVersionsRequest>) {
        if call.version >= 3,
            !Self.isSoftwareName(request.clientSoftwareName) || !Self.isSoftwareName(request.clientSoftwareVersion)
        {
            return call.respond(ApiVersionsResponse(errorCode: .invalidRequest))
        }
        // Those who wrap it tell so in the name or in the version.
        let software = "\(request.clientSoftwareName.prefix(60)) \(request.clientSoftwareVersion.prefix(60))"
        let library: Peer.Library =
            switch request.clientSoftwareName {
            case "apache-kafka-java": .java
            case "kafka-python": .kafkaPython
            case "kgo": .franzGo
            default: software.contains("rdkafka") || software.hasPrefix("confluent-kafka") ? .librdkafka : .other
            }
        call.peer.library.store(library, ordering: .relaxed)
        var response = ApiVersionsResponse()
        response.apiKeys = served.sorted { $0.key.rawValue < $1.key.rawValue }.map { key, versions in
            // librdkafka turns compression off where Produce does not reach back to 0, so Kafka says it does
            // (KAFKA-18659).
            let first = key == .produce ? 0 : versions.lowerBound
            return ApiVersionsResponse.ApiVersion(
                apiKey: key.rawValue, minVersion: first, maxVersion: versions.upperBound)
        }
        let image = metadata.image
        // Before version 4 a client cannot read a feature whose range begins at 0.
        response.supportedFeatures = BrokerFeatures.supported.filter { call.version >= 4 || $0.minimum > 0 }.map {
            ApiVersionsResponse.SupportedFeatureKey(name: $0.name, minVersion: $0.minimum, maxVersion: $0.maximum)
        }
        response.finalizedFeaturesEpoch = image.offset
        var levels = image.features
        levels["kraft.version"] = controller.kraftVersion > 0 ? controller.kraftVersion : nil
        // A broker that plays an older one in a test: Java goes by this level, and would not name a transaction's partitions.
        if served[.endTxn]?.contains(5) == false { levels["transaction.version"] = nil }
        response.finalizedFeatures = BrokerFeatures.supported.compactMap { feature in
            levels[feature.name].map { level in
                ApiVersionsResponse.FinalizedFeatureKey(
                    name: feature.name, maxVersionLevel: level, minVersionLevel: level)
            }
        }
        call.respond(response)
    }

    /// Letters, digits, `-` and `.`, beginning and ending with a letter or digit (KIP-511).
    private static func isSoftwareName(_ name: String) -> Bool {
        func isAlphanumeric(_ byte: UInt8) -> Bool {
            let letter = Unicode.Scalar(byte)
            return "a"..."z" ~= letter || "A"..."Z" ~= letter || "0"..."9" ~= letter
        }
        return [name.utf8.first ?? 0, name.utf8.last ?? 0].allSatisfy(isAlphanumeric)
            && name.utf8.allSatisfy { isAlphanumeric($0) || $0 == UInt8(ascii: "-") || $0 == UInt8(ascii: ".") }
    }
}
