internal import BrokerClient
internal import BrokerMetadata
internal import BrokerModel
import BrokerPrimitives
internal import BrokerWorld

/// What there is to know from here of the nodes that a broker works with.
struct ClusterFacts: Hashable, Sendable {
    struct Node: Hashable, Sendable {
        /// Nil where only the address is configured.
        var id: NodeID?
        var address: BrokerAddress
        /// Why it cannot be reached; nil if it can.
        var unreachable: String?
    }

    /// Those that the configuration names.
    var controllers: [Node] = []
    /// Those that are alive as the cluster knows it.
    var brokers: [Node] = []
    /// How many controllers vote, as the cluster tells.
    var voterCount: Int?
    /// Those of them that do not follow the leader.
    var absentVoters: [NodeID] = []
    /// By how many milliseconds the active controller's clock is ahead of this machine's; nil if it does not tell.
    var clockLead: Int64?
    /// Whether no controller tells how the quorum stands.
    var isLeaderless = false
    /// Topics with a partition that has no leader.
    var offlineTopics: [String] = []

    /// - Parameter broker: one that answers; nil if none does.
    static func gather(
        _ config: BrokerConfig, broker: BrokerAddress?, logins: DoctorLogins, seconds: Double
    ) async -> ClusterFacts {
        var facts = ClusterFacts()
        let named = config.list("controller.quorum.voters") + config.list("controller.quorum.bootstrap.servers")
        let controllers = named.compactMap { text -> Node? in
            let parts = text.split(separator: "@", maxSplits: 1)
            guard let address = parts.last.flatMap({ try? BrokerAddress.list(String($0)).first }) else { return nil }
            return Node(id: parts.count == 2 ? NodeID(parts[0]) : nil, address: address)
        }
        facts.controllers = await controllers.reached(by: logins.controllers, within: seconds)
        guard let broker else { return facts }
        let cluster = Cluster(ClientConfiguration(probing: broker, by: logins.brokers, within: seconds))
        let admin = AdminClient(cluster: cluster)
        if let told = try? await admin.describeCluster() {
            facts.brokers = await told.liveBrokers.map { Node(id: $0.id, address: $0.address) }
                .reached(by: logins.brokers, within: seconds)
        }
        facts.offlineTopics = (try? await admin.findPartitions { $1.leader == nil })?.map(\.topic) ?? []
        do throws(ClientError) {
            let quorum = try await admin.describeQuorum()
            facts.voterCount = quorum.voters.count
            facts.absentVoters = quorum.absentVoters
            // Of itself the leader tells the time that it has now.
            let leader = quorum.voters.first { $0.id == quorum.leader }
            facts.clockLead = leader?.lastCaughtUpTimestamp.map { $0 - World.system.wallTime() }
        } catch { facts.isLeaderless = error.server == nil || error.server == .notLeaderOrFollower }
        await cluster.close()
        return facts
    }
}

extension [ClusterFacts.Node] {
    /// With what came of asking each.
    fileprivate func reached(by security: ClientSecurity, within seconds: Double) async -> [ClusterFacts.Node] {
        await withTaskGroup(of: (Int, String?).self) { group in
            for (index, node) in enumerated() {
                group.addTask {
                    let configuration = ClientConfiguration(probing: node.address, by: security, within: seconds)
                    return (index, await configuration.problem(reaching: node.address))
                }
            }
            var nodes = self
            for await (index, problem) in group { nodes[index].unreachable = problem }
            return nodes
        }
    }
}

extension ClientConfiguration {
    /// The doctor's, which waits no longer than that for anything.
    init(probing address: BrokerAddress, by login: ClientSecurity, within seconds: Double) {
        self.init(bootstrapServers: [address])
        security = login
        clientID = "broker-doctor"
        operationTimeoutMilliseconds = Int64(seconds * 1000)
        requestTimeoutMilliseconds = operationTimeoutMilliseconds
        connectTimeoutMilliseconds = operationTimeoutMilliseconds
    }

    /// Why no connection can be opened; nil if one can.
    func problem(reaching address: BrokerAddress) async -> String? {
        do { try await BrokerConnection.open(to: address, configuration: self).close() } catch { return "\(error)" }
        return nil
    }
}
