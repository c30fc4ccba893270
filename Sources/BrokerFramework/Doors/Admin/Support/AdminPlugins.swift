internal import BrokerMetadata
public import BrokerPluginAPI
internal import DefaultPlugins

/// The plug-ins the commands may use, by the names users write: those that the executable was assembled with.
public enum AdminPlugins {
    /// The plug-ins of the reference broker.
    public static let builtIn = (try? PluginSet { DefaultPlugins() }) ?? .none

    /// What commands use. A broker's main sets it to its own composition.
    @TaskLocal public static var current: PluginSet = builtIn

    /// What topics and brokers can be configured with: Kafka's keys, and those of the plug-ins.
    static var schemas: ConfigSchemas { ConfigSchemas(current) }

    /// Each codec, with its defaults.
    static var codecs: [any CompressionCodec] {
        current.all(.codec).compactMap { try? $0.instance { _ in nil } }
    }

    /// The codec of that name, with its defaults; nil if there is none.
    static func codec(_ name: String) throws(PluginError) -> (any CompressionCodec)? {
        try current[.codec, name]?.instance { _ in nil }
    }

    /// What encrypts connections; nil if nothing can.
    static var tls: (any TLSProvider)? { try? current.all(.tlsProvider).first?.instance { _ in nil } }

    /// The ways to log in. One that takes the place of PLAIN may need options that only the broker has; its clients are the same.
    static var mechanisms: [any SASLMechanism & Plugin] {
        current.all(.saslMechanism).compactMap { registration in
            let own: (any SASLMechanism & Plugin)? = try? registration.instance { _ in nil }
            if let own, type(of: own).name == registration.name { return own }
            return (try? builtIn[.saslMechanism, registration.name]?.instance { _ in nil }) ?? own
        }
    }

    /// Those of that name and kind, of any where it is nil; at least one.
    static func find(_ name: String?, kind: String? = nil) throws(CommandFailure) -> [PluginRegistration] {
        let all = current.registrations
        let found = all.filter { (name == nil || $0.name == name) && (kind == nil || $0.kind.rawValue == kind) }
        guard found.isEmpty else { return found }
        throw CommandFailure(
            "There is no plug-in '\(name ?? "")'.", kind: .notFound,
            advice: EditDistance.nearest(to: name ?? "", among: all.map(\.name)).map { "Did you mean '\($0)'?" }
                ?? "'broker plugins list' shows all.")
    }

    /// The name of the partitioner that is used where none is chosen.
    static var standardPartitioner: String { current.all(.partitioner).first?.name ?? "key-hash" }
}
