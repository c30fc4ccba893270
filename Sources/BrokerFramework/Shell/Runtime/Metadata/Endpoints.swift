package import BrokerMetadata
package import BrokerModel
package import BrokerNetwork
package import BrokerPrimitives
import BrokerWorld

/// Where clients are told to find the brokers.
package final class Endpoints: Sendable {
    private let nodeID: NodeID
    /// What `advertised.listeners` says, by the listener's name.
    private let advertised: [String: Endpoint]
    /// Those that are bound to a name, which is what certificates have.
    private let named: [Endpoint]
    private let metadata: MetadataCache

    package init(nodeID: NodeID, listeners: [Endpoint], advertised: [Endpoint], metadata: MetadataCache) {
        self.nodeID = nodeID
        self.metadata = metadata
        named = listeners.filter { $0.host.contains(where: \.isLetter) && !$0.host.contains(":") }
        self.advertised = Dictionary(advertised.map { ($0.name, $0) }) { first, _ in first }
    }

    /// The address of `broker` for a client that came in through `peer`; nil if it has none for that listener.
    ///
    /// Where no host is advertised for a broker that is alone, the client is told its listener's name, or else the address it used.
    /// The brokers of a cluster must all tell the same, as registered, or clients would take them for others.
    package func address(of broker: BrokerImage, for peer: Peer) -> Endpoint? {
        if broker.id == nodeID {
            let told = advertised[peer.listener]
            if let told, !told.hasEveryAddress { return told }
            if metadata.image.brokers.count <= 1 {
                // An address that holds on a single link works only with the name of the client's interface.
                let used = peer.localHost.hasPrefix("fe80:") ? Machine.hostName : peer.localHost
                let host = named.first { $0.name == peer.listener }?.host ?? used
                return Endpoint(name: peer.listener, host: host, port: told?.port ?? peer.localPort)
            }
        }
        return broker.endpoints.first { $0.name == peer.listener }
    }
}
