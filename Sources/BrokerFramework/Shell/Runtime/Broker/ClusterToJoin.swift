import BrokerCommitLog
import BrokerMetadata
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import Logging

/// The cluster that a new node joins, which tells its id itself: so a directory need not be formatted beforehand.
struct ClusterToJoin {
    let config: BrokerConfig
    let security: OutboundSecurity
    let logger: Logger

    /// Nil if the node joins none, or knows its cluster already; or if nobody answers for half a minute.
    func id(_ storage: () throws -> any StorageBackend) async -> String? {
        let own = ListenerPlan.controllerEndpoint(config).address
        let servers = config.list("controller.quorum.bootstrap.servers").filter { $0 != own }
            .compactMap { Endpoint("CONTROLLER://\($0)") }
        guard !servers.isEmpty, config.list("controller.quorum.voters").isEmpty, let storage = try? storage(),
            (try? LogDirectoryFormat.isFormatted(storage)) == false
        else { return nil }
        for attempt in 0..<60 {
            for server in servers {
                if let id = await id(of: server, warns: attempt % 20 == 0) { return id }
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

    private func id(of server: Endpoint, warns: Bool) async -> String? {
        var configuration = OutboundConfiguration(config, requestTimeout: 2000)
        configuration.security = security
        let connection = try? await OutboundConnection.open(
            host: server.host, port: server.port, configuration: configuration)
        let question = DescribeClusterRequest(endpointType: DescribeControllersHandler.controllers)
        guard let answer = try? await connection?.send(question, within: 1...2) else { return nil }
        guard answer.errorCode == .none else {
            if warns, answer.errorCode == .clusterAuthorizationFailed {
                logger.warning(
                    "the cluster refuses this node: name its user in super.users",
                    metadata: ["server": "\(server.address)"])
            }
            return nil
        }
        return answer.clusterID.isEmpty ? nil : answer.clusterID
    }
}
