package import BrokerMetadata
internal import BrokerModel
package import BrokerNetwork
internal import BrokerPluginAPI
internal import BrokerPrimitives
internal import BrokerWorld
internal import Logging

/// How a node protects its connections: those of its listeners, and those that it opens to other nodes.
struct NodeSecurity: Sendable {
    /// Towards other brokers.
    let brokers: OutboundSecurity
    /// Towards controllers.
    let controllers: OutboundSecurity
    /// By listener.
    private let servers: [String: Encryption]
    private let clients: [(listener: String, encryption: Encryption)]

    /// One of each listener that this node has or connects to: both sides show the same certificates.
    var encryptions: [String: Encryption] { servers.merging(clients.map { ($0, $1) }) { server, _ in server } }

    /// Reads keys and certificates.
    ///
    /// - Parameter listeners: the names of this node's own.
    /// - Throws: `BrokerStartError` that says what is missing or wrong.
    init(
        _ config: BrokerConfig, _ plugins: BrokerPlugins, listeners: [String], world: World, logger: Logger
    ) throws(BrokerStartError) {
        do throws(PluginError) {
            var servers: [String: Encryption] = [:]
            for listener in listeners {
                let kind = try config.securityProtocol(of: listener)
                if kind.usesTLS {
                    servers[listener] = Encryption(
                        try Self.provider(plugins, listener).server(config.tlsSettings(of: listener)))
                }
                if kind.usesSASL { _ = try Self.mechanisms(for: listener, config, plugins) }
                let asksCertificate =
                    kind.usesTLS && config.text("ssl.client.auth", listener: listener) ?? "none" != "none"
                if kind.usesSASL || asksCertificate, plugins.policies.principalBuilder == nil {
                    throw .reject(
                        "All clients of \(listener) would be User:ANONYMOUS: add Use(AuthenticatedPrincipals.self) to this broker's plug-ins."
                    )
                }
            }
            self.servers = servers
            var clients: [(listener: String, encryption: Encryption)] = []
            var brokers = try Self.outbound(
                config.interBrokerListener ?? listeners.first { !config.controllerListeners.contains($0) },
                "sasl.mechanism.inter.broker.protocol", config, plugins, &clients)
            let isAlone =
                config.isController && !listeners.contains(config.controllerListener)
                && config.list("controller.quorum.voters").count <= 1
                && config.list("controller.quorum.bootstrap.servers").isEmpty
            var controllers = try Self.outbound(
                isAlone ? nil : config.controllerListener, "sasl.mechanism.controller.protocol", config, plugins,
                &clients)
            // A node tries again all the time.
            let complaints = RateLimit(1, perMilliseconds: 10_000, world)
            let complain: @Sendable (OutboundError) -> Void = { error in
                complaints.log(
                    .error, "another node does not let this one in", ["reason": "\(error.message)"], to: logger)
            }
            (brokers.turnedAway, controllers.turnedAway) = (complain, complain)
            (self.brokers, self.controllers) = (brokers, controllers)
            self.clients = clients
        } catch { throw BrokerStartError(error.message) }
    }

    private static func provider(_ plugins: BrokerPlugins, _ listener: String) throws(PluginError) -> any TLSProvider {
        guard let provider = plugins.tls else {
            throw .reject(
                "The listener \(listener) is to be encrypted, and this broker was assembled without TLS: add "
                    + "Use(TLS.self) of the product BrokerTLS to its plug-ins.")
        }
        return provider
    }

    /// The mechanisms that clients of a listener may use, with their options.
    private static func mechanisms(
        for listener: String, _ config: BrokerConfig, _ plugins: BrokerPlugins
    ) throws(PluginError) -> [String: (any SASLMechanism, options: [String: String])] {
        let names = config.enabledMechanisms(of: listener)
        guard !names.isEmpty else { throw .reject("sasl.enabled.mechanisms is empty: nobody could log in.") }
        var mechanisms: [String: (any SASLMechanism, options: [String: String])] = [:]
        for name in names.map({ $0.uppercased() }) {
            let mechanism = try mechanism(name, "sasl.enabled.mechanisms", plugins)
            // What is not configured well is told now, not to the first client.
            let nobody = AuthenticationContext(listener: listener, host: "", localHost: "", localPort: 0)
            let options = try config.loginOptions(listener: listener, mechanism: name)
            _ = try mechanism.server(for: SASLContext(connection: nobody, time: .min, options: options))
            mechanisms[name] = (mechanism, options)
        }
        return mechanisms
    }

    private static func mechanism(
        _ name: String, _ key: String, _ plugins: BrokerPlugins
    ) throws(PluginError) -> any SASLMechanism {
        guard let mechanism = plugins.mechanisms[name] else {
            let names = plugins.mechanisms.keys.sorted()
            throw .reject(
                "\(key) asks for \(name), which this broker does not have. "
                    + (names.isEmpty ? "It has no mechanism." : "Set it to \(names.joined(separator: ", "))."))
        }
        return mechanism
    }

    private static func outbound(
        _ listener: String?, _ mechanismKey: String, _ config: BrokerConfig, _ plugins: BrokerPlugins,
        _ clients: inout [(listener: String, encryption: Encryption)]
    ) throws(PluginError) -> OutboundSecurity {
        var security = OutboundSecurity()
        guard let listener else { return security }
        let kind = try config.securityProtocol(of: listener)
        if kind.usesTLS {
            let encryption = Encryption(try provider(plugins, listener).client(config.tlsSettings(of: listener)))
            clients.append((listener, encryption))
            security.encryption = { encryption.endpoint }
        }
        if kind.usesSASL {
            let name = (config.text(mechanismKey, listener: listener) ?? "").uppercased()
            let mechanism = try mechanism(name, mechanismKey, plugins)
            let options = try config.loginOptions(listener: listener, mechanism: name)
            security.login = .init(mechanism: name) { () throws(PluginError) in try mechanism.client(options) }
        }
        return security
    }

    /// How a listener of this node protects its connections.
    func listener(
        _ name: String, _ basis: BrokerBasis, metadata: MetadataCache
    ) throws(BrokerStartError) -> ListenerSecurity {
        do throws(PluginError) {
            var security = ListenerSecurity()
            security.securityProtocol = try basis.config.securityProtocol(of: name)
            if let encryption = servers[name] { security.encryption = { encryption.endpoint } }
            var mechanisms: [String: ServerLogins.Offer] = [:]
            if security.securityProtocol.usesSASL {
                for (name, (mechanism, options)) in try Self.mechanisms(for: name, basis.config, basis.plugins) {
                    let use = basis.directory.containment.use(.saslMechanism, name.lowercased(), topic: nil)
                    mechanisms[name] = (mechanism, options, use)
                }
            }
            let logins = ServerLogins(basis, mechanisms: mechanisms, metadata: metadata)
            security.logins = mechanisms.isEmpty ? nil : logins
            security.turnedAway = { logins.complain($0, $1) }
            return security
        } catch { throw BrokerStartError(error.message) }
    }

    /// Reads keys and certificates again that have changed. Blocks.
    ///
    /// - Parameter others: are renewed, too.
    func renewCertificates(and others: [Encryption?], _ logger: Logger) {
        for encryption in Array(servers.values) + clients.map(\.encryption) + others.compactMap(\.self) {
            do throws(PluginError) {
                if try encryption.renew() { logger.notice("new keys and certificates are in use") }
            } catch {
                logger.error(
                    "changed keys or certificates cannot be used; the old ones are, and the old trust store",
                    metadata: ["problem": "\(error.message)"])
            }
        }
    }
}

extension BrokerPlugins {
    /// How the broker of a configuration connects to others: to brokers, and to controllers. Reads keys and certificates.
    package func outboundSecurity(
        _ config: BrokerConfig
    ) throws(BrokerStartError) -> (brokers: OutboundSecurity, controllers: OutboundSecurity) {
        let security = try NodeSecurity(
            config, self, listeners: config.list("listeners").compactMap { Endpoint($0)?.name }, world: .system,
            logger: Logger(label: "broker") { _ in SwiftLogNoOpLogHandler() })
        return (security.brokers, security.controllers)
    }
}
