package import BrokerCommitLog
package import BrokerConsensus
package import BrokerMetadata
package import BrokerModel
package import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire
import BrokerWorld

/// Makes a directory ready to be a broker's: whose it is, and what the cluster's metadata begins with.
package enum LogDirectoryFormat {
    /// Who the voters of the metadata quorum are, as far as a directory knows it from the beginning.
    package enum Voters: Hashable, Sendable {
        /// This node alone, whose controller is found there; others may join it (KIP-853).
        case standalone(Endpoint)
        /// Several from the beginning, this node among them.
        case initial([Voter])
        /// Those that `controller.quorum.voters` names.
        case configured
        /// The quorum that the node joins tells.
        case unknown

        /// - Parameter controllers: `id@host:port:directory`, with commas between them.
        init(_ config: BrokerConfig, initial controllers: String) throws(BrokerStartError) {
            let listener = ListenerPlan.controllerEndpoint(config).name
            let voters = try controllers.split(separator: ",").map { text throws(BrokerStartError) in
                guard let at = text.firstIndex(of: "@"), let id = NodeID(text[..<at]), id >= 0,
                    let colon = text[at...].lastIndex(of: ":"),
                    let endpoint = Endpoint("\(listener)://\(text[at..<colon].dropFirst())"),
                    let directory = KafkaUUID(String(text[colon...].dropFirst())), directory != .zero
                else {
                    throw BrokerStartError(
                        "'\(text)' is not of the form id@host:port:directory; a directory's id is like JEXY6aqzQY-32P5TStzaFg."
                    )
                }
                return Voter(key: ReplicaKey(id: id, directoryID: directory), endpoints: [endpoint])
            }
            let ids = Set(voters.map(\.key.id))
            guard ids.count == voters.count, ids.contains(config.nodeID),
                config.list("controller.quorum.voters").isEmpty
            else {
                throw BrokerStartError(
                    "The initial controllers must name each node once, this one (\(config.nodeID)) among them, and take the place of controller.quorum.voters."
                )
            }
            self = .initial(voters)
        }

        /// - Parameter isFirst: whether this is the first node of a cluster whose quorum can change; nil to go by the configuration.
        package init(_ config: BrokerConfig, isFirst: Bool? = nil) throws(BrokerStartError) {
            let voters = config.list("controller.quorum.voters")
            let servers = config.list("controller.quorum.bootstrap.servers")
            let own = ListenerPlan.controllerEndpoint(config)
            guard config.isController else {
                self = voters.isEmpty ? .unknown : .configured
                return
            }
            if voters.contains(where: { !$0.hasPrefix("\(config.nodeID)@") }) {
                self = .configured
            } else if let isFirst {
                self = isFirst ? .standalone(own) : .unknown
            } else if servers.isEmpty || servers == [own.address] {
                self = .standalone(own)
            } else if !servers.contains(own.address) {
                self = .unknown
            } else {
                throw BrokerStartError(
                    "Format the first node of a new cluster with --standalone. A node that joins needs no formatting and no controller.quorum.voters, but a running cluster that lets it in. "
                        + "controller.quorum.bootstrap.servers names several, and this node among them."
                )
            }
        }
    }

    /// Formats a directory. May block.
    ///
    /// - Parameter records: what a new cluster's metadata begins with beyond the usual.
    package static func write(
        _ storage: any StorageBackend, clusterID: String?, nodeID: NodeID, voters: Voters,
        records: [MetadataRecord] = [], generator: inout some RandomNumberGenerator, now: Timestamp
    ) throws -> MetaProperties {
        let clusterID = clusterID ?? KafkaUUID.random(using: &generator).description
        let fresh = KafkaUUID.random(using: &generator)
        let known: [Voter]? =
            switch voters {
            case .standalone(let controller):
                [Voter(key: ReplicaKey(id: nodeID, directoryID: fresh), endpoints: [controller])]
            case .initial(let all): all
            case .configured: nil
            case .unknown: []
            }
        let directoryID = known?.first { $0.key.id == nodeID }?.key.directoryID ?? fresh
        let owner = MetaProperties(clusterID: clusterID, nodeID: nodeID, directoryID: directoryID)
        try MetadataBootstrap.write(voters: known, records: records, storage: storage, now: now)
        // Last, since it says that the rest is there.
        try LogDirectory.format(storage, owner)
        return owner
    }

    /// Whether a directory was formatted.
    package static func isFormatted(_ storage: any StorageBackend) throws(StorageError) -> Bool {
        try storage.readWhole(MetaProperties.fileName) != nil
    }
}

extension LogDirectoryFormat {
    /// Sees to it that a directory is formatted, and for this node, before it is opened.
    static func check(
        _ storage: any StorageBackend, config: BrokerConfig, formats: Bool, clusterID: String?, path: String,
        world: World
    ) throws {
        if let bytes = try storage.readWhole(MetaProperties.fileName) {
            guard let owner = MetaProperties(bytes)?.nodeID, owner != config.nodeID else { return }
            throw BrokerStartError(
                "\(path) belongs to node \(owner), and node.id is \(config.nodeID). Set node.id=\(owner), or choose this node's directory."
            )
        }
        guard formats else {
            throw BrokerStartError(
                "\(path) is not formatted. Is its volume mounted? On a new disk start once without --no-format; 'broker format' begins a new cluster."
            )
        }
        try refuseForeign(storage, path: path)
        let voters = try Voters(config, isFirst: clusterID == nil ? nil : false)
        let isNew = if case .standalone = voters { true } else { false }
        guard isNew || clusterID != nil else {
            throw BrokerStartError(
                "\(path) is not formatted, and the nodes of a cluster need one id. For a new cluster run "
                    + "'broker format server.properties --cluster-id ID' first, with the same ID for each node. To join "
                    + "a broker that has run alone, set controller.quorum.bootstrap.servers instead of controller.quorum.voters: the others tell it, if they run."
            )
        }
        var generator = world.generator
        _ = try write(
            storage, clusterID: clusterID, nodeID: config.nodeID, voters: voters, generator: &generator,
            now: world.wallTime())
    }

    /// Throws if there is something in the directory that is somebody else's.
    package static func refuseForeign(_ storage: any StorageBackend, path: String) throws {
        let foreign = try storage.list("").filter { try !isHarmless($0, storage) }
        guard foreign.isEmpty else {
            throw BrokerStartError(
                "\(path) is not a broker's directory, but not empty either (\(foreign[0].name), …). "
                    + "Choose another directory with --data; if it is a broker's, restore its meta.properties.")
        }
    }

    /// Whether something is what a start leaves that ended while it formatted, so that the next one formats anew; or a
    /// hidden file, like the `.gitkeep` of an empty directory.
    private static func isHarmless(_ entry: StorageEntry, _ storage: any StorageBackend) throws(StorageError) -> Bool {
        guard entry.name == MetadataLog.directory else {
            let own = ["lost+found", MetaProperties.fileName + ".tmp", PluginCrashes.fileName]
            return !entry.isDirectory && entry.name.hasPrefix(".") || own.contains(entry.name)
                || entry.name.hasPrefix(MetadataBootstrap.fileName)
        }
        return try storage.list(entry.name).allSatisfy { LogFileName.parseSnapshot($0.name)?.endOffset == 0 }
    }
}
