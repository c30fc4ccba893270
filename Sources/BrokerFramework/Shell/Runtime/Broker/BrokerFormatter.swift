import BrokerCommitLog
public import BrokerMetadata
public import BrokerPluginAPI
import BrokerWire
import BrokerWorld

/// Formats log directories: what `broker format` does.
public enum BrokerFormatter {
    /// Whose a directory is now.
    public struct Outcome: Hashable, Sendable {
        public var clusterID: String
        public var nodeID: Int32
        /// False if it was formatted before.
        public var isNew: Bool
    }

    /// Somebody who can log in by SCRAM from the beginning.
    public struct User: Hashable, Sendable {
        public var name: String
        public var hash: ScramHash
        public var credential: ScramCredential

        public init(name: String, hash: ScramHash, credential: ScramCredential) {
            self.name = name
            self.hash = hash
            self.credential = credential
        }
    }

    /// Formats the configured log directory. May block.
    ///
    /// - Parameters:
    ///   - clusterID: the cluster's id, any text of one line; nil for a random one.
    ///   - isFirst: whether the node is the first voter of a new cluster, or joins one; nil to go by the configuration.
    ///   - initialControllers: all voters of a new cluster, as `id@host:port:directory,…` (KIP-853).
    ///   - users: the first ones of a new cluster.
    public static func format(
        config: BrokerConfig, plugins: BrokerPlugins, clusterID: String?, ignoresFormatted: Bool, isFirst: Bool? = nil,
        initialControllers: String? = nil, users: [User] = []
    ) throws -> Outcome {
        if let clusterID, clusterID.isEmpty || clusterID.utf8.contains(where: { $0 < 0x20 }) {
            throw BrokerStartError("A cluster's id must be text of one line, and not empty.")
        }
        let path = config.logDirectories[0]
        let storage = try plugins.storage(path)
        // Whoever is formatting it, or has just done so, comes first.
        let lock = try? LogDirectory.lock(storage)
        defer { lock?.release() }
        if let bytes = try storage.readWhole(MetaProperties.fileName) {
            guard ignoresFormatted else {
                throw BrokerStartError("\(path) is formatted already. Use --ignore-formatted to accept that.")
            }
            guard let owner = MetaProperties(bytes) else {
                throw BrokerStartError(
                    "\(MetaProperties.fileName) is damaged; restore it, or format another directory.")
            }
            if let clusterID, clusterID != owner.clusterID {
                throw BrokerStartError(
                    "\(path) is of the cluster \(owner.clusterID), not \(clusterID). Is it the right volume?")
            }
            return Outcome(clusterID: owner.clusterID, nodeID: owner.nodeID, isNew: false)
        }
        guard lock != nil else { throw BrokerStartError("Another process is using \(path), or it cannot be written.") }
        try LogDirectoryFormat.refuseForeign(storage, path: path)
        var generator = World.system.generator
        let outcome = try LogDirectoryFormat.write(
            storage, clusterID: clusterID, nodeID: config.nodeID,
            voters: initialControllers.map { try .init(config, initial: $0) } ?? .init(config, isFirst: isFirst),
            records: users.map { .userScramCredential(.init($0.credential, of: $0.name, $0.hash)) },
            generator: &generator, now: World.system.wallTime())
        return Outcome(clusterID: outcome.clusterID, nodeID: outcome.nodeID, isNew: true)
    }
}
