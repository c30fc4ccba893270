internal import BrokerClient
internal import BrokerMetadata
internal import BrokerRuntime

/// How `doctor` gets in.
struct DoctorLogins: Sendable {
    /// At brokers.
    let brokers: ClientSecurity
    /// At controllers.
    let controllers: ClientSecurity

    /// - Parameter file: with the settings of Kafka's clients; nil for what the environment names or else the broker's own ways,
    ///   as far as those can be used.
    init(_ config: BrokerConfig, _ file: String?) throws {
        let own = try? BrokerPlugins(config).outboundSecurity(config)
        controllers = own.map { ClientSecurity($0.controllers) } ?? ClientSecurity()
        brokers = try ConnectionOptions.security(in: file) ?? own.map { ClientSecurity($0.brokers) } ?? ClientSecurity()
    }
}
