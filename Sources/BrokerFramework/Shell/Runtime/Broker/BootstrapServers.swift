import BrokerMetadata
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import Logging

/// The other controllers that the configuration names, and what they tell a node before it takes part.
struct BootstrapServers {
    private let servers: [Endpoint]
    /// Whether `controller.quorum.voters` is set: a new node begins a cluster with those, and joins none.
    private let hasVoters: Bool
    private var outbound: OutboundConfiguration

    init(_ config: BrokerConfig, security: OutboundSecurity) {
        let own = ListenerPlan.controllerEndpoint(config).address
        let voters = config.list("controller.quorum.voters")
        let others = voters.filter { !$0.hasPrefix("\(config.nodeID)@") }.map {
            String($0.drop { $0 != "@" }.dropFirst())
        }
        let named = others.isEmpty ? config.list("controller.quorum.bootstrap.servers") : others
        servers = named.filter { $0 != own }.compactMap { Endpoint("CONTROLLER://\($0)") }
        hasVoters = !voters.isEmpty
        outbound = OutboundConfiguration(config, requestTimeout: 2000)
        outbound.security = security
    }

    /// The cluster that a new node joins: so a directory need not be formatted beforehand.
    ///
    /// Nil if the node joins none, or knows its cluster already; or if nobody answers for half a minute.
    func clusterID(_ logger: Logger, _ storage: () throws -> any StorageBackend) async -> String? {
        guard !servers.isEmpty, !hasVoters, let storage = try? storage(),
            (try? LogDirectoryFormat.isFormatted(storage)) == false
        else { return nil }
        for attempt in 0..<60 {
            for server in servers {
                guard let answer = await ask(server) else { continue }
                if answer.errorCode == .none, !answer.clusterID.isEmpty { return answer.clusterID }
                if attempt % 20 == 0, answer.errorCode == .clusterAuthorizationFailed {
                    logger.warning(
                        "the cluster refuses this node: name its user in super.users",
                        metadata: ["server": "\(server.address)"])
                }
            }
            if attempt == 0 {
                logger.notice(
                    "waiting for the cluster that this node joins; a new one begins with 'broker format --standalone' on one node",
                    metadata: ["servers": "\(servers)"])
            }
            guard (try? await Task.sleep(for: .milliseconds(500))) != nil else { return nil }
        }
        return nil
    }

    /// Throws if one of them knows other voters. A sole voter elects itself without asking anybody: it would acknowledge records that
    /// the others never get, and its epoch could depose their leader.
    func confirmSoleVoter(_ cluster: ClusterInfo) async throws(BrokerStartError) {
        for server in servers {
            guard let answer = await ask(server), answer.clusterID == cluster.clusterID,
                answer.brokers.contains(where: { $0.brokerID >= 0 && $0.brokerID != cluster.nodeID })
            else { continue }
            throw BrokerStartError(
                "This directory names this node as the only voter, but \(server.address) knows others. Delete nothing. If they were "
                    + "removed and have not heard of it, stop them until this node runs. Otherwise, if they have "
                    + "your topics, this was formatted anew or is a copy from before the cluster grew: move it away, and start without "
                    + "formatting. If only this node has them, stop the others and move their directories away. Nodes join by "
                    + "controller.quorum.bootstrap.servers, without controller.quorum.voters."
            )
        }
    }

    private func ask(_ server: Endpoint) async -> DescribeClusterResponse? {
        let connection = try? await OutboundConnection.open(
            host: server.host, port: server.port, configuration: outbound)
        let question = DescribeClusterRequest(endpointType: DescribeControllersHandler.controllers)
        return try? await connection?.send(question, within: 1...2)
    }
}
