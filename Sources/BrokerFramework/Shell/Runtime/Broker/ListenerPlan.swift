import BrokerMetadata
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWorld

/// Which addresses a broker listens on, and which it tells.
struct ListenerPlan: Sendable {
    /// The listeners for clients.
    let brokerListeners: [Endpoint]
    /// Where controllers and brokers talk to this node's controller.
    let controllerListeners: [Endpoint]
    /// What `advertised.listeners` sets.
    let advertised: [Endpoint]
    private let config: BrokerConfig

    init(_ config: BrokerConfig) throws(BrokerStartError) {
        let controllerNames = config.controllerListeners
        var all = try Self.parse("listeners", config)
        do throws(PluginError) {
            for index in all.indices {
                all[index].securityProtocol = try config.securityProtocol(of: all[index].name).rawValue
            }
        } catch { throw BrokerStartError(error.message) }
        brokerListeners = all.filter { !controllerNames.contains($0.name) }
        controllerListeners = all.filter { controllerNames.contains($0.name) }
        advertised = try Self.parse("advertised.listeners", config).map { endpoint in
            var endpoint = endpoint
            endpoint.securityProtocol = all.first { $0.name == endpoint.name }?.securityProtocol ?? 0
            return endpoint
        }
        self.config = config
        guard !brokerListeners.isEmpty || !config.isBroker else {
            throw BrokerStartError("No listener for clients is configured; set listeners=PLAINTEXT://:9092.")
        }
        // The first listener would take its place, which may be open to all.
        let isChosen = config.interBrokerListener != nil || config.text("security.inter.broker.protocol") != "PLAINTEXT"
        if config.isBroker, isChosen, !brokerListeners.contains(where: { $0.name == config.interBrokerListener }) {
            throw BrokerStartError(
                "inter.broker.listener.name or security.inter.broker.protocol asks for a listener that is not among listeners."
            )
        }
        if config.isBroker, let wanted = config.values["security.inter.broker.protocol"], wanted != "PLAINTEXT",
            let name = config.interBrokerListener, (try? config.securityProtocol(of: name))?.name != wanted
        {
            throw BrokerStartError(
                "security.inter.broker.protocol is \(wanted), and inter.broker.listener.name names a listener that is not."
            )
        }
        if let unknown = advertised.first(where: { !names.contains($0.name) }) {
            throw BrokerStartError("advertised.listeners names \(unknown.name), which is not among listeners.")
        }
    }

    private static func parse(_ key: String, _ config: BrokerConfig) throws(BrokerStartError) -> [Endpoint] {
        var listeners: [Endpoint] = []
        for text in config.list(key) {
            guard let listener = Endpoint(text) else {
                throw BrokerStartError("'\(text)' in \(key) is not an address of the form NAME://host:port.")
            }
            if listeners.contains(where: { $0.name == listener.name }) {
                throw BrokerStartError("The listener \(listener.name) is named twice in \(key).")
            }
            listeners.append(listener)
        }
        return listeners
    }

    /// By which name others find this node where a listener has every address. One that no other can join needs none.
    private static func ownHost(_ config: BrokerConfig) -> String {
        let isJoinable = !config.isController || controllerListener(config) != nil
        return isJoinable ? HostNames.own : "localhost"
    }

    static func controllerListener(_ config: BrokerConfig) -> Endpoint? {
        func first(_ key: String) -> Endpoint? {
            config.list(key).compactMap(Endpoint.init).first { $0.name == config.controllerListener }
        }
        return first("listeners").map { first("advertised.listeners") ?? $0 }
    }

    /// Where this node's controller would be found.
    static func controllerEndpoint(_ config: BrokerConfig) -> Endpoint {
        var listener = controllerListener(config) ?? Endpoint(name: "CONTROLLER", host: "localhost", port: 9093)
        for voter in config.list("controller.quorum.voters") where listener.hasEveryAddress {
            // What a node calls itself is not what the others' files call it.
            guard let named = Endpoint(voter.replacing("@", with: "://")), named.name == "\(config.nodeID)",
                !named.isLoopback
            else { continue }
            (listener.host, listener.port) = (named.host, named.port)
        }
        if listener.hasEveryAddress { listener.host = ownHost(config) }
        listener.securityProtocol = (try? config.securityProtocol(of: listener.name))?.rawValue ?? 0
        return listener
    }

    /// The names of all listeners.
    var names: [String] { (brokerListeners + controllerListeners).map(\.name) }

    /// The endpoints to register: advertised, or as bound.
    func endpoints(_ bound: [Endpoint]) -> [Endpoint] {
        bound.map { endpoint in
            var endpoint = advertised.first { $0.name == endpoint.name } ?? endpoint
            if endpoint.hasEveryAddress { endpoint.host = Self.ownHost(config) }
            return endpoint
        }
    }
}
