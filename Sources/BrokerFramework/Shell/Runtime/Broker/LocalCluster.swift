internal import BrokerConsensus
package import BrokerMetadata
package import BrokerModel
package import BrokerPrimitives
import BrokerWorld
package import Logging

/// Several nodes of one cluster in one process, for development and tests. Each is broker, controller and voter.
package enum LocalCluster {
    /// What a node is configured with beside what the others are, too.
    ///
    /// - Parameters:
    ///   - clients: where it listens for clients, as host:port.
    ///   - controllerPort: 0 for any.
    ///   - first: where the first node's controller is found; nil for the first node.
    package static func settings(
        of node: NodeID, among count: Int, clients: String, controllerPort: Int = 0, joining first: Endpoint?
    ) -> [String: String] {
        let factor = min(count, 3)
        var settings = [
            "node.id": "\(node)", "process.roles": "broker,controller", "controller.listener.names": "CONTROLLER",
            "listeners": "PLAINTEXT://\(clients),CONTROLLER://127.0.0.1:\(controllerPort)",
            "controller.quorum.auto.join.enable": "true", "controller.quorum.election.timeout.ms": "200",
            "broker.rack": "rack-\(node)", "default.replication.factor": "\(factor)",
            "offsets.topic.replication.factor": "\(factor)",
            "min.insync.replicas": factor > 2 ? "2" : "1",
        ]
        if let first {
            settings["controller.quorum.bootstrap.servers"] = first.address
            settings["http.listener"] = "off"
        }
        return settings
    }

    /// Starts all nodes, which keep everything in memory. Returns when any of them may fail.
    ///
    /// - Parameter configure: makes of a node's own settings the configuration and the plug-ins that it starts with.
    package static func start(
        _ count: Int, clients: (NodeID) -> String, logger: Logger,
        configure: @escaping @Sendable ([String: String]) throws -> (BrokerConfig, BrokerPlugins)
    ) async throws -> [Broker] {
        @Sendable func start(_ settings: [String: String], clusterID: String?) async throws -> Broker {
            let (config, plugins) = try configure(settings)
            var hooks = BrokerHooks()
            hooks.clusterID = clusterID
            return try await Broker.start(
                config: config, plugins: plugins, isEphemeral: true, formatsEmptyDirectories: true, world: .system,
                hooks: hooks, logger: logger)
        }
        let first = try await start(settings(of: 1, among: count, clients: clients(1), joining: nil), clusterID: nil)
        let others = (2...NodeID(count)).map { node in
            settings(of: node, among: count, clients: clients(node), joining: first.controllerListener)
        }
        let started = await withThrowingTaskGroup(of: Broker.self) { group in
            for settings in others { group.addTask { try await start(settings, clusterID: first.clusterID) } }
            var results: [Result<Broker, any Error>] = [.success(first)]
            while let result = await group.nextResult() { results.append(result) }
            return results
        }
        let brokers = started.compactMap { try? $0.get() }.sorted { $0.nodeID < $1.nodeID }
        for case .failure(let error) in started {
            for broker in brokers.reversed() { await broker.stop() }
            throw error
        }
        await becomeOne(brokers)
        return brokers
    }

    /// Returns when each node knows of the metadata what the first one does, or after a second: one of them may be cut off.
    package static func agree(_ brokers: [Broker]) async {
        guard let offset = brokers.first?.metadata.image.offset else { return }
        for _ in 0..<500 where brokers.contains(where: { $0.metadata.image.offset < offset }) {
            try? await Task.sleep(for: .milliseconds(2))
        }
    }

    /// Returns when each node knows that all of them are voters and brokers, or after half a minute: one of them may have ended.
    package static func becomeOne(_ brokers: [Broker]) async {
        for broker in brokers {
            for _ in 0..<15_000 {
                let voterCount = await told { broker.controller.describeQuorum(then: $0) }.voters.count
                if voterCount >= brokers.count, broker.metadata.image.liveBrokers.count >= brokers.count { break }
                try? await Task.sleep(for: .milliseconds(2))
            }
        }
    }
}
