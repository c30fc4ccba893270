import ArgumentParser
import BrokerClient
import BrokerModel
import BrokerPrimitives
import BrokerWire

/// `cluster describe`.
struct DescribeClusterCommand: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "describe",
        abstract: "Show the cluster's id, brokers, quorum and features, and what lacks replicas.",
        discussion: """
            With --verbose also the versions of each API that each broker answers, which says \
            what a client can expect of it.

            EXAMPLES
              broker cluster describe
              broker cluster describe -b kafka-1:9092,kafka-2:9092 --verbose
              broker cluster describe --until-in-sync --timeout 600   # before the next node of an upgrade
              broker cluster describe --output json | jq -r .clusterId
            """)

    @Flag(name: [.short, .long], help: "Also show the versions of each API.")
    var verbose = false
    @Flag(
        help:
            "Wait until all replicas of the topics that you may describe are in sync, all voters are there and no broker lags in the metadata, as long as --timeout says."
    )
    var untilInSync = false
    @OptionGroup var connection: ConnectionOptions

    func run(with admin: AdminClient) async throws {
        if untilInSync { try await waitUntilInSync(admin) }
        let report = try await ClusterReport(admin, isVerbose: verbose, needsQuorum: untilInSync)
        output.write(json: [report.json], text: report.write)
    }

    /// A cluster that will not tell is not waited for; one without a leader is.
    ///
    /// - Parameter first: the leader's first answer. Each voter must be heard of anew, since one that has just gone is not missed yet;
    ///   and one that has a new disk is none for a moment. Each broker must have the metadata of that time.
    private func hasAllVoters(_ admin: AdminClient, since first: inout QuorumDescription?) async -> Bool {
        do throws(ClientError) {
            let quorum = try await admin.describeQuorum()
            let former = first ?? quorum
            first = former
            let begun = former.voters.compactMap(\.lastFetchTimestamp).max() ?? 0
            let brokers = try await admin.describeCluster().liveBrokers.map(\.id)
            return quorum.absentVoters.isEmpty && quorum.voters.count >= former.voters.count
                && quorum.lagging(among: brokers, behind: former.highWatermark) == nil
                && quorum.voters.allSatisfy { $0.id == quorum.leader || $0.lastFetchTimestamp ?? begun >= begun }
        } catch {
            guard let answer = error.server else { return error.code == .unsupportedVersion }
            return !answer.isRetriable
        }
    }

    private func waitUntilInSync(_ admin: AdminClient) async throws {
        let end = ContinuousClock.now + .seconds(connection.timeout)
        var first: QuorumDescription?
        while true {
            let hasAllVoters = await hasAllVoters(admin, since: &first)
            let cluster = try await admin.describeCluster()
            let replicas = ReplicaReport(try await admin.listTopics(includingInternal: true))
            // A node that has just gone may still count as in sync.
            if replicas.isWhole, cluster.fencedBrokers.isEmpty, hasAllVoters { return }
            guard ContinuousClock.now < end else {
                throw CommandFailure(
                    "Not all replicas, voters and brokers are in sync yet.", kind: .timedOut,
                    advice:
                        "'broker cluster describe' shows which, and --timeout says how long to wait. A node that has left counts until 'broker cluster forget'."
                )
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }
}

/// What `cluster describe` tells.
private struct ClusterReport {
    private enum Silence { case leaderless, denied }

    private let cluster: ClusterDescription
    /// Nil where the cluster does not tell.
    private let quorum: QuorumDescription?
    /// Why one that has a quorum does not: no controller leads, or the user may not know.
    private let silence: Silence?
    private let replicas: ReplicaReport
    private let features: [ClusterFeature]?
    private let versions: [(broker: NodeID, versions: SupportedVersions)]

    /// - Parameter needsQuorum: whether to fail without the right to see it.
    init(_ admin: AdminClient, isVerbose: Bool, needsQuorum: Bool) async throws {
        cluster = try await admin.describeCluster()
        do throws(ClientError) {
            quorum = try await Self.ifServed { () async throws(ClientError) in try await admin.describeQuorum() }
            silence = nil
        } catch {
            let isDenied = error.server == .clusterAuthorizationFailed && !needsQuorum
            // The one that is believed to lead may be gone.
            guard isDenied || error.server == .notLeaderOrFollower || error.server == nil else { throw error }
            quorum = nil
            silence = isDenied ? Silence.denied : Silence.leaderless
        }
        replicas = await ReplicaReport(try await admin.listTopics(includingInternal: true), asking: admin)
        features = try await Self.ifServed { () async throws(ClientError) in try await admin.describeFeatures() }
        var versions: [(NodeID, SupportedVersions)] = []
        for broker in isVerbose ? cluster.liveBrokers : [] {
            versions.append((broker.id, try await admin.describeVersions(of: broker.id)))
        }
        self.versions = versions
    }

    /// The active one. Where there is a quorum, clients are told any broker, to send changes to.
    private var controller: NodeID? { quorum.map(\.leader) ?? (silence != nil ? nil : cluster.controller) }

    private static func ifServed<Value>(
        _ ask: () async throws(ClientError) -> Value
    ) async throws(ClientError) -> Value? {
        do throws(ClientError) { return try await ask() } catch {
            guard error.code == .unsupportedVersion || error.server == .unsupportedVersion else { throw error }
            return nil
        }
    }

    func write(to out: inout Output) {
        out.line("Cluster     \(cluster.clusterID)")
        if silence != .denied { out.line("Controller  \(controller.map { "node \($0)" } ?? "none")") }
        out.line("Brokers     \(cluster.brokers.count)")
        out.table(cluster.brokers, ["ID", "ADDRESS", "RACK", "STATE"], indent: 2) { broker in
            [
                "\(broker.id)", "\(broker.address)", broker.rack,
                cluster.fencedBrokers.contains(broker.id) ? "fenced" : "active",
            ]
        }
        if let quorum { write(quorum, to: &out) }
        if silence == .denied { out.line("Quorum      not shown: that takes the right to describe the cluster") }
        if silence == .leaderless {
            out.line("Quorum      no leader, so nothing can be changed: more than half of the controllers must be up")
        }
        replicas.write(to: &out)
        if let features, !features.isEmpty {
            out.line("Features")
            out.table(features, ["NAME", "LEVEL", "SUPPORTED"], indent: 2) { feature in
                let supported = feature.supportedLevels.map { "\($0.lowerBound) to \($0.upperBound)" }
                return [feature.name, "\(feature.level)", supported]
            }
        }
        writeVersions(to: &out)
    }

    private func write(_ quorum: QuorumDescription, to out: inout Output) {
        let leader = quorum.leader.map { "\($0)" } ?? "none"
        out.line("Quorum      leader \(leader), epoch \(quorum.leaderEpoch), committed up to \(quorum.highWatermark)")
        let end = (quorum.voters + quorum.observers).map(\.logEndOffset).max() ?? 0
        let nodes = quorum.voters.map { ("voter", $0) } + quorum.observers.map { ("observer", $0) }
        out.table(nodes, ["NODE", "ROLE", "END", "LAG", "CAUGHT UP"], indent: 2) { role, replica in
            [
                "\(replica.id)", replica.id == quorum.leader ? "leader" : role, "\(replica.logEndOffset)",
                "\(end &- replica.logEndOffset)", replica.lastCaughtUpTimestamp.map(Timestamps.format),
            ]
        }
    }

    private func writeVersions(to out: inout Output) {
        guard !versions.isEmpty else { return }
        out.line("APIs, by broker")
        let keys = APIKey.allCases.filter { key in versions.contains { $0.versions[key] != nil } }
        let brokers = versions.map { "\($0.broker)" }
        out.table(keys, ["KEY", "API"] + brokers, indent: 2) { key in
            let ranges: [String?] = versions.map { $0.versions[key].map { "\($0.lowerBound) to \($0.upperBound)" } }
            return ["\(key.rawValue)", key.name] + ranges
        }
    }

    var json: JSONValue {
        [
            "clusterId": cluster.clusterID, "controller": controller, "brokers": cluster.brokers.map(json),
            "quorum": quorum.map(json), "partitions": replicas.json, "features": features?.map(json),
        ]
    }

    private func json(_ broker: BrokerNode) -> JSONValue {
        let json: JSONValue = [
            "id": broker.id, "host": broker.address.host, "port": broker.address.port, "rack": broker.rack,
            "fenced": cluster.fencedBrokers.contains(broker.id),
        ]
        guard let told = versions.first(where: { $0.broker == broker.id }) else { return json }
        let apis = APIKey.allCases.compactMap { key -> JSONValue? in
            told.versions[key].map {
                ["key": key.rawValue, "name": key.name, "min": $0.lowerBound, "max": $0.upperBound]
            }
        }
        return json.merged(["apis": apis])
    }

    private func json(_ quorum: QuorumDescription) -> JSONValue {
        let replica = { (replica: QuorumDescription.Replica) -> JSONValue in
            [
                "id": replica.id, "directoryId": replica.directoryID, "logEndOffset": replica.logEndOffset,
                "lastFetchTimestamp": replica.lastFetchTimestamp,
                "lastCaughtUpTimestamp": replica.lastCaughtUpTimestamp,
            ]
        }
        return [
            "leader": quorum.leader, "leaderEpoch": quorum.leaderEpoch, "highWatermark": quorum.highWatermark,
            "voters": quorum.voters.map(replica), "observers": quorum.observers.map(replica),
        ]
    }

    private func json(_ feature: ClusterFeature) -> JSONValue {
        [
            "name": feature.name, "level": feature.level, "minSupported": feature.supportedLevels?.lowerBound,
            "maxSupported": feature.supportedLevels?.upperBound,
        ]
    }
}
