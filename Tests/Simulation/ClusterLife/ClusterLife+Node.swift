import BrokerMetadata
import BrokerModel
import BrokerPluginAPI
import BrokerPrimitives
import BrokerTestKit
import DefaultPlugins

import BrokerRuntime

extension ClusterLife {
    /// A machine with its disk, whatever process runs on it.
    final class Node {
        let id: NodeID
        let ports: ClusterPorts
        var storage = CrashStorage()
        /// Nil while it does not run.
        var process: ClusterProcess?
        /// A write has failed, and with it a log until the next start.
        var hasFailed = false
        /// How much its time of day is ahead, in milliseconds.
        let skew = OnLoop<Int64>(0)
        let frozen = FrozenNode()
        /// How long what comes to it, and what waits for its disk, take at most, in milliseconds.
        let delays = OnLoop((network: 0, disk: 0))
        var starting: Task<Void, Never>?
        /// What came of its start.
        var outcome = OnLoop<Result<Broker, any Error>?>(nil)
        var broker: Broker? { process == nil ? nil : try? outcome.value?.get() }
        var image: MetadataImage? { broker?.metadata.image }

        init(_ id: NodeID, _ ports: ClusterPorts) { (self.id, self.ports) = (id, ports) }

        /// Gives it an empty disk.
        func format(using random: inout SeededChance) throws {
            storage = CrashStorage()
            _ = try LogDirectoryFormat.write(
                storage, clusterID: "cluster", nodeID: id, voters: .configured, generator: &random, now: 0)
        }
    }

    static var plugins: PluginSet {
        get throws {
            try PluginSet {
                DefaultPlugins()
                Use(Compaction.self)
            }
        }
    }

    func settings(of node: Node) -> [String: String] {
        let voters = shape.controllers.map { "\($0)@127.0.0.1:\(self.node($0).ports.controller)" }
        var roles: [(name: String, listener: String)] = []
        if shape.brokers.contains(node.id) { roles.append(("broker", "PLAINTEXT://127.0.0.1:\(node.ports.clients)")) }
        if shape.controllers.contains(node.id) {
            roles.append(("controller", "CONTROLLER://127.0.0.1:\(node.ports.controller)"))
        }
        return Self.settings.merging([
            "node.id": "\(node.id)", "controller.quorum.voters": voters.joined(separator: ","),
            "process.roles": roles.map(\.name).joined(separator: ","),
            "listeners": roles.map(\.listener).joined(separator: ","),
            "offsets.topic.replication.factor": "\(shape.replicaCount)",
            "transaction.state.log.replication.factor": "\(shape.replicaCount)",
            "log.flush.interval.messages": "\(shape.flushes ? 1 : Int64.max)",
            "log.cleaner.backoff.ms": shape.compacts ? "1000" : "15000",
            "log.retention.check.interval.ms": shape.deletes ? "3000" : "300000",
            "controller.quorum.retry.backoff.ms": "\(shape.retryMilliseconds)",
        ]) { $1 }
    }

    private static let settings = [
        "log.dirs": "memory", "http.listener": "off", "offsets.topic.num.partitions": "1",
        "transaction.state.log.num.partitions": "1",
        "log.flush.offset.checkpoint.interval.ms": "10000", "metadata.log.segment.ms": "6000",
        "metadata.log.max.record.bytes.between.snapshots": "4000", "metadata.max.retention.bytes": "6000",
        "min.insync.replicas": "2", "connections.max.idle.ms": "-1", "replica.lag.time.max.ms": "10000",
        "controller.quorum.fetch.max.bytes": "300",
    ]
}
