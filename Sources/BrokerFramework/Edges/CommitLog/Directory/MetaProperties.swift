package import BrokerModel
internal import BrokerPluginAPI
package import BrokerPrimitives
package import NIOCore

/// The content of `meta.properties`: whose log directory this is.
package struct MetaProperties: Hashable, Sendable {
    package static let fileName = "meta.properties"

    package var clusterID: String
    package var nodeID: NodeID
    /// Nil in directories formatted before Kafka 3.7.
    package var directoryID: KafkaUUID?

    package init(clusterID: String, nodeID: NodeID, directoryID: KafkaUUID?) {
        self.clusterID = clusterID
        self.nodeID = nodeID
        self.directoryID = directoryID
    }

    /// Reads a file's content; nil if it is malformed or of another version than 1.
    package init?(_ bytes: ByteBuffer) {
        let fields = Properties.parse(String(buffer: bytes)).mapValues(ConfigDefinition.trimmed)
        guard fields["version"] == "1", let cluster = fields["cluster.id"], !cluster.isEmpty,
            let node = fields["node.id"].flatMap({ Int32($0) }), node >= 0
        else { return nil }
        clusterID = cluster
        nodeID = node
        if let text = fields["directory.id"] {
            guard let id = KafkaUUID(text) else { return nil }
            directoryID = id
        }
    }

    package var encoded: ByteBuffer {
        var text = "#\ncluster.id=\(Self.escaped(clusterID))\n"
        if let directoryID { text += "directory.id=\(directoryID)\n" }
        text += "node.id=\(nodeID)\nversion=1\n"
        return ByteBuffer(string: text)
    }

    private static func escaped(_ text: String) -> String {
        String(text.flatMap { "=:#!\\".contains($0) ? ["\\", $0] : [$0] })
    }
}
