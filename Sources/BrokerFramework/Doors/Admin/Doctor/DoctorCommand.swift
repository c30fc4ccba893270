import ArgumentParser
import BrokerClient
import BrokerCommitLog
import BrokerHTTP
import BrokerMetadata
import BrokerPrimitives
import BrokerRuntime
import BrokerWorld
import NIOCore

/// `broker doctor`: looks for what is wrong before it hurts.
struct DoctorCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor", abstract: "Find what is wrong with a broker, its configuration or its machine.",
        discussion: """
            Looks at the configuration, the log directory, the machine's limits, the clock, the listeners and, if a \
            broker is running, what it tells its clients. Nothing is changed or locked; the broker may run or not. \
            Give it the same file and flags as 'broker start'; those about logs and formatting make no difference, and \
            with --ephemeral no directory is looked at. BROKER_BOOTSTRAP names the running broker where neither a file \
            nor --port, --http or --bootstrap-server does. Without --command-config it logs in as the file says nodes do: \
            name no address that you do not trust.

            Each check is ok, warn or fail, with what to do. The exit code is 1 if any check fails.

            EXAMPLES
              broker doctor
              broker doctor server.properties
              broker doctor --data /var/lib/broker --bootstrap-server broker1:9092
              broker doctor --output json | jq 'select(.verdict != "ok")'
            """)

    @OptionGroup var start: StartOptions

    @Option(
        name: [.customShort("b"), .customLong("bootstrap-server")],
        help: ArgumentHelp(
            "Where a broker must be running. Not given, the configured listeners are tried.", valueName: "host:port"))
    var bootstrapServer: String?

    @Option(
        help: ArgumentHelp(
            "How to log in there: a file with the settings of Kafka's clients. Also BROKER_COMMAND_CONFIG in the environment. Not given, as the broker does at others.",
            valueName: "client.properties"), completion: .file(extensions: ["properties"]))
    var commandConfig: String?

    @Option(help: ArgumentHelp("How long to wait for a broker's answer.", valueName: "seconds"))
    var timeout: Double = 5

    @Option var output: OutputFormat = .text

    /// The option, else the environment, unless the arguments say by themselves where the broker is.
    static func server(option: String?, environment: String?, isPlaced: Bool) -> String? {
        option ?? (isPlaced || environment?.isEmpty == true ? nil : environment)
    }

    private var server: String? {
        Self.server(
            option: bootstrapServer, environment: Terminal.variable("BROKER_BOOTSTRAP"),
            isPlaced: start.properties != nil || start.port != nil || start.http != nil)
    }

    mutating func validate() throws {
        guard timeout > 0, timeout < 1e6 else { throw ValidationError("--timeout must be more than 0 seconds.") }
    }

    func run() async throws {
        let findings = try await findings()
        output.write(json: findings.map(\.json)) { out in
            for finding in findings {
                let verdict = finding.verdict == .ok ? "ok  " : finding.verdict.rawValue
                out.line("\(verdict)  \(finding.summary)")
                if let advice = finding.advice { out.line("      → \(advice)") }
            }
            let (failed, warned) = (findings.count { $0.verdict == .fail }, findings.count { $0.verdict == .warn })
            out.line("\(findings.count) checks: \(failed) failed, \(warned) to look at.")
        }
        if findings.contains(where: { $0.verdict == .fail }) { throw ExitCode.failure }
    }

    private func findings() async throws -> [Finding] {
        let layers = try ServerConfiguration.layers(
            file: start.properties, data: start.data, port: start.port, http: start.http,
            overrides: start.overrides.byName)
        let config = BrokerConfig(judging: layers, plugins: AdminPlugins.current)
        var findings = [
            Finding.ok(
                "version", "broker \(BrokerRelease.version), with the protocol of Kafka \(BrokerRelease.kafkaVersion).")
        ]
        findings += ConfigurationChecks.findings(config) { try config.rehearseStart() }
        let directories =
            start.ephemeral || config.values["storage", default: "file"] != "file"
            ? [] : config.logDirectories.map(DirectoryFacts.gather)
        findings += directories.flatMap { DirectoryChecks.findings($0, nodeID: config.nodeID) }
        findings += MachineChecks.findings(.gather())
        return findings + (try await networkFindings(config, directories))
    }

    private func networkFindings(_ config: BrokerConfig, _ directories: [DirectoryFacts]) async throws -> [Finding] {
        let advertised = config.list("advertised.listeners").compactMap { Endpoint($0) }.filter { !$0.host.isEmpty }
        var findings: [Finding] = []
        var probes: [(address: BrokerAddress, listener: Endpoint?, configured: BrokerAddress?)] = []
        let server = server
        if let server {
            do throws(ClientError) {
                probes = try BrokerAddress.list(server).map { ($0, nil, nil) }
            } catch { throw ValidationError("\(error)") }
        } else {
            for listener in config.list("listeners").compactMap({ Endpoint($0) })
            where !config.controllerListeners.contains(listener.name) && listener.port != 0 {
                let told = advertised.first { $0.name == listener.name }
                if let told { findings += NetworkChecks.findings(advertised: told, for: listener) }
                let host = listener.hasEveryAddress ? "localhost" : listener.host
                probes.append(
                    (
                        BrokerAddress(host: host, port: listener.port), listener,
                        told.map { BrokerAddress(host: $0.host, port: $0.port) }
                    ))
            }
        }
        let logins = try DoctorLogins(config, commandConfig)
        let clusterID = directories.first?.meta?.clusterID
        let process = directories.compactMap(\.lockedBy).first
        var answering: BrokerAddress?
        for probe in probes {
            let facts = await ListenerFacts.gather(
                probe.address, listener: probe.listener, configured: probe.configured,
                nodeID: server != nil && start.properties == nil ? nil : config.nodeID,
                logins: logins, seconds: timeout)
            if case .broker = facts.answer { answering = probe.address }
            findings += NetworkChecks.findings(
                facts, isWanted: server != nil || process != nil, clusterID: server == nil ? clusterID : nil,
                process: server == nil ? process : nil)
        }
        if answering != nil || process != nil { findings += await healthFindings(config, clusterID) }
        findings += ClusterChecks.findings(
            await .gather(config, broker: answering, logins: logins, seconds: timeout), nodeID: config.nodeID,
            isRunning: directories.isEmpty || start.properties == nil && start.data == nil ? nil : process != nil)
        return findings
    }

    private func healthFindings(_ config: BrokerConfig, _ clusterID: String?) async -> [Finding] {
        guard server == nil, let plan = try? HTTPListenerPlan(config), !plan.isEncrypted,
            let endpoint = plan.endpoints.first, endpoint.port != 0
        else { return [] }
        let (host, token) = (await HostNames.system.listeningAddress(of: endpoint.host), config.text("http.token"))
        let get = { try? await HTTPAnswer.of($0, host: host, port: endpoint.port, token: token).get() }
        guard let metrics = await get("/metrics"), let readiness = await get("/readyz?verbose") else { return [] }
        return HealthChecks.findings(
            at: endpoint.address, metrics: metrics.body, readiness: readiness, clusterID: clusterID)
    }
}
