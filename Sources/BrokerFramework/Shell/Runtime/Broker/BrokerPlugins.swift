internal import BrokerController
public import BrokerMetadata
internal import BrokerModel
public import BrokerPluginAPI
public import Logging

/// The plug-ins a broker as a whole works with, made as its configuration says.
public struct BrokerPlugins: Sendable {
    /// The codecs, one for each compression type that is served.
    public var codecs: [any CompressionCodec]
    /// Decides who may do what.
    public var authorizer: any Authorizer
    /// How clients, and this broker at others, can log in; by the mechanisms' names, such as `SCRAM-SHA-512`.
    public var mechanisms: [String: any SASLMechanism] = [:]
    /// What delegation tokens are proved by; nil where there are none.
    private(set) var tokenSecrets: (any DelegationTokenSecrets)?
    /// Encrypts connections; nil where none can be.
    public var tls: (any TLSProvider)?
    /// Opens the storage of a log directory, by the directory's path.
    public var storage: @Sendable (String) throws(StorageError) -> any StorageBackend
    /// What topics can choose in place of the broker's own storage, by name.
    public var topicStorages = StorageProviders()
    /// What rules beside them.
    public var policies: BrokerPolicies
    /// What could not be made and is not served, in words for the log and the broker's health.
    public private(set) var problems: [String] = []
    /// What they count and measure themselves.
    let metrics = PluginMetrics()
    private var tasks: [PluginTask] = []

    /// Those that `config` chooses among the plug-ins it knows.
    ///
    /// What the broker works with at once is made now; a storage that only topics choose, when one does. A codec that is
    /// none of Kafka's and cannot be made is left out, and ``problems`` says why.
    ///
    /// - Parameter logger: where plug-ins write that want to.
    /// - Throws: `BrokerStartError` that says what is missing or cannot be made.
    public init(
        _ config: BrokerConfig, logger: Logger = Logger(label: "broker") { _ in SwiftLogNoOpLogHandler() }
    ) throws(BrokerStartError) {
        let plugins = config.schemas.plugins
        let lookup: @Sendable (String) -> String? = { config.text($0) }
        codecs = []
        do throws(PluginError) {
            let context: @Sendable (PluginKind, String) -> PluginContext = { [metrics] kind, name in
                metrics.context(of: kind, name, topic: nil, logger)
            }
            policies = try BrokerPolicies(config, context: context)
            var made: [(registration: PluginRegistration, codec: any CompressionCodec)] = []
            for codec in plugins.all(.codec) {
                do throws(PluginError) {
                    made.append((codec, try codec.instance(in: context(.codec, codec.name), lookup)))
                } catch {
                    // Any client may use Kafka's.
                    guard CompressionType(name: codec.name) == nil else { throw error }
                    problems.append(
                        "The codec '\(codec.name)' cannot be made as the broker is configured, and is there only for topics "
                            + "that configure it: \(error)")
                }
            }
            if let problem = CodecRegistry.problem(made) { throw .reject(problem) }
            codecs = made.map(\.codec)
            guard let chosenAuthorizer = Self.chosen(.authorizer, config) else {
                throw .reject("This broker was assembled without an authorizer: Use(AllowAll.self), for example.")
            }
            authorizer = try chosenAuthorizer.instance(in: context(.authorizer, chosenAuthorizer.name), lookup)
            for mechanism in plugins.all(.saslMechanism) {
                mechanisms[mechanism.name.uppercased()] = try mechanism.instance(
                    in: context(.saslMechanism, mechanism.name), lookup)
            }
            tokenSecrets = HashedTokenSecrets(config, mechanism: mechanisms[ScramHash.sha512.mechanism])
            if let provider = plugins.all(.tlsProvider).first {
                tls = try provider.instance(in: context(.tlsProvider, provider.name), lookup) as any TLSProvider
            }
            guard let chosenStorage = Self.chosen(.storage, config) else {
                throw .reject(
                    "This broker was assembled without a storage backend: Use(FileStorage.self), for example.")
            }
            topicStorages = StorageProviders(plugins, context: { context(.storage, $0) }, lookup: lookup)
            let provider = try topicStorages.provider(named: chosenStorage.name)
            storage = { directory throws(StorageError) in try provider.open(directory) }
        } catch { throw BrokerStartError(error.message) }
        let all: [any Sendable] = [authorizer] + policies.all + codecs + mechanisms.values.map { $0 as any Sendable }
        tasks = (all + (tls.map { [$0] } ?? [])).compactMap { PluginTask(of: $0) }
    }

    static func chosen(_ kind: PluginKind, _ config: BrokerConfig) -> PluginRegistration? {
        config.text(kind.prefix).flatMap { config.schemas.plugins[kind, $0] }
    }
}
