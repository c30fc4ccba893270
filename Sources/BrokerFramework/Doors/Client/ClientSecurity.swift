package import BrokerNetwork
public import BrokerPluginAPI

/// How a client protects its connections, and how it logs in.
///
/// ```swift
/// var configuration = try ClientConfiguration(bootstrapServers: "broker.example.org:9093")
/// configuration.security = try ClientSecurity(
///     [
///         "security.protocol": "SASL_SSL", "ssl.truststore.location": "authority.pem",
///         "sasl.mechanism": "SCRAM-SHA-512",
///         "sasl.jaas.config": #"ScramLoginModule required username="alice" password="secret";"#,
///     ], tls: TLS(), mechanisms: [ScramSHA512()])
/// ```
public struct ClientSecurity: Sendable {
    let outbound: OutboundSecurity

    package var mechanism: String? { outbound.login?.mechanism }

    /// As a broker does it.
    package init(_ outbound: OutboundSecurity) { self.outbound = outbound }

    /// Nothing is encrypted, and nobody logs in.
    public init() { outbound = OutboundSecurity() }

    /// - Parameters:
    ///   - properties: the settings of Kafka's Java clients: `security.protocol`, `sasl.mechanism`, `sasl.jaas.config` and
    ///     those that begin with `ssl.`; others are passed over.
    ///   - tls: what encrypts, `TLS()` of the product BrokerTLS for example.
    ///   - mechanisms: those that may be asked for.
    /// - Throws: what is missing or wrong.
    public init(
        _ properties: [String: String], tls: (any TLSProvider)? = nil, mechanisms: [any SASLMechanism & Plugin] = []
    ) throws(ClientError) {
        var security = OutboundSecurity()
        let name = properties["security.protocol"] ?? SecurityProtocol.plaintext.name
        guard let kind = SecurityProtocol.allCases.first(where: { $0.name == name.uppercased() }) else {
            let names = SecurityProtocol.allCases.map(\.name).joined(separator: ", ")
            throw ClientError(.invalidArgument, "security.protocol is \(name); it can be \(names).")
        }
        do throws(PluginError) {
            if kind.usesTLS {
                guard let tls else { throw .reject("security.protocol is \(name), and this program has no TLS.") }
                let endpoint = try tls.client(TLSSettings { properties[$0] })
                security.encryption = { endpoint }
            }
            if kind.usesSASL { security.login = try Self.login(properties, mechanisms) }
        } catch { throw ClientError(.invalidArgument, error.message) }
        outbound = security
    }

    private static func login(
        _ properties: [String: String], _ mechanisms: [any SASLMechanism & Plugin]
    ) throws(PluginError) -> OutboundSecurity.Login {
        let names = mechanisms.map { type(of: $0).name.uppercased() }
        let wanted = properties["sasl.mechanism"]?.uppercased() ?? "GSSAPI"
        guard let index = names.firstIndex(of: wanted) else {
            throw .reject(
                "sasl.mechanism is \(wanted); "
                    + (names.isEmpty
                        ? "this program has none." : "it can be \(names.sorted().joined(separator: ", ")).")
            )
        }
        guard let text = properties["sasl.jaas.config"] else {
            throw .reject(
                "sasl.jaas.config is missing, which has the user's name and password: "
                    + #"LoginModule required username="alice" password="secret";"#)
        }
        let options = try JaasConfig(text).options
        let mechanism = mechanisms[index]
        _ = try mechanism.client(options)
        return .init(mechanism: wanted) { () throws(PluginError) in try mechanism.client(options) }
    }
}
