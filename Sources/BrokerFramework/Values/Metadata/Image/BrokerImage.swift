public import BrokerModel
public import BrokerPrimitives
package import BrokerWire

/// A broker that is registered with the controller.
public struct BrokerImage: Hashable, Sendable {
    /// The levels of a feature that a broker can work with.
    public struct Feature: Hashable, Sendable {
        public var name: String
        public var minimum: Int16
        public var maximum: Int16

        public init(name: String, minimum: Int16, maximum: Int16) {
            self.name = name
            self.minimum = minimum
            self.maximum = maximum
        }
    }

    public var id: NodeID
    /// Another one for each start of the process.
    public var incarnation: KafkaUUID
    /// The offset of the registration's record.
    public var epoch: Int64 = -1
    public var endpoints: [Endpoint]
    public var features: [Feature]
    public var rack: String?
    /// A fenced broker leads no partition and is not told to clients.
    public var isFenced = true
    public var isInControlledShutdown = false
    public var logDirectories: [KafkaUUID]
    /// The directories that take no new partitions (KIP-1066); nil if the broker never told.
    public var cordonedLogDirectories: [KafkaUUID]?

    /// A broker that wants to register; it gets its epoch with that.
    public init(
        id: NodeID, incarnation: KafkaUUID, endpoints: [Endpoint], features: [Feature], rack: String?,
        logDirectories: [KafkaUUID]
    ) {
        self.id = id
        self.incarnation = incarnation
        self.endpoints = endpoints
        self.features = features
        self.rack = rack
        self.logDirectories = logDirectories
    }

    /// Whether it is there, and not about to stop.
    package var isLive: Bool { !isFenced && !isInControlledShutdown }

    /// Where a new replica on this broker will lie; nil while there is a choice to wait for.
    package var onlyDirectory: KafkaUUID? { logDirectories.count == 1 ? logDirectories[0] : nil }

    /// Where others find it.
    ///
    /// - Parameter listener: the name of the listener that brokers use among themselves; nil where none is chosen.
    package func endpoint(on listener: String?) -> Endpoint? {
        // Kafka's default is the one named PLAINTEXT; here not in place of one that is protected.
        let standard = endpoints.first {
            $0.name == "PLAINTEXT" && $0.securityProtocol == 0 && endpoints[0].securityProtocol == 0
        }
        return endpoints.first { $0.name == listener } ?? standard ?? endpoints.first
    }

    init(_ record: RegisterBrokerRecord) {
        id = record.brokerID
        incarnation = record.incarnationID
        epoch = record.brokerEpoch
        endpoints = record.endPoints.map {
            Endpoint(name: $0.name, host: $0.host, port: Int($0.port), securityProtocol: $0.securityProtocol)
        }
        features = record.features.map {
            Feature(name: $0.name, minimum: $0.minSupportedVersion, maximum: $0.maxSupportedVersion)
        }
        rack = record.rack
        isFenced = record.fenced
        isInControlledShutdown = record.inControlledShutdown
        logDirectories = record.logDirs
        cordonedLogDirectories = record.cordonedLogDirs
    }

    mutating func apply(_ change: BrokerRegistrationChangeRecord) {
        if change.fenced != 0 { isFenced = change.fenced > 0 }
        if change.inControlledShutdown != 0 { isInControlledShutdown = change.inControlledShutdown > 0 }
        if !change.logDirs.isEmpty { logDirectories = change.logDirs }
        if let cordoned = change.cordonedLogDirs { cordonedLogDirectories = cordoned }
    }

    package var record: RegisterBrokerRecord {
        RegisterBrokerRecord(
            brokerID: id, incarnationID: incarnation, brokerEpoch: epoch,
            endPoints: endpoints.map {
                .init(
                    name: $0.name, host: $0.host, port: UInt16(clamping: $0.port), securityProtocol: $0.securityProtocol
                )
            },
            features: features.map {
                .init(name: $0.name, minSupportedVersion: $0.minimum, maxSupportedVersion: $0.maximum)
            }, rack: rack, fenced: isFenced, inControlledShutdown: isInControlledShutdown, logDirs: logDirectories,
            cordonedLogDirs: cordonedLogDirectories)
    }
}
