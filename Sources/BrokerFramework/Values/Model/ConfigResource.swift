/// What configurations belong to; raw values are Kafka's codes.
public struct ConfigResource: Sendable, Hashable {
    public enum Kind: Int8, Sendable {
        case unknown = 0
        case topic = 2
        case broker = 4
        case brokerLogger = 8
        case clientMetrics = 16
        case group = 32
    }

    public var kind: Kind
    /// The topic's name, the broker's id, or empty for all brokers.
    public var name: String

    public init(_ kind: Kind, _ name: String) {
        self.kind = kind
        self.name = name
    }

    package init(wire type: Int8, _ name: String) { self.init(Kind(rawValue: type) ?? .unknown, name) }

    public static func topic(_ name: String) -> ConfigResource { ConfigResource(.topic, name) }
    public static func broker(_ id: NodeID) -> ConfigResource { ConfigResource(.broker, "\(id)") }
    /// The dynamic defaults of all brokers.
    public static let allBrokers = ConfigResource(.broker, "")
}
