import BrokerMetadata
import BrokerPluginAPI

extension BrokerConfig {
    /// What `sasl.jaas.config` sets for a mechanism on a listener.
    ///
    /// - Throws: what is wrong with it.
    func loginOptions(listener: String, mechanism: String) throws(PluginError) -> [String: String] {
        guard let text = text("sasl.jaas.config", listener: listener, mechanism: mechanism) else { return [:] }
        return try JaasConfig(text).options
    }

    /// As `sasl.enabled.mechanisms` spells them.
    func enabledMechanisms(of listener: String) -> [String] {
        ConfigDefinition.items(of: text("sasl.enabled.mechanisms", listener: listener) ?? "")
    }

    /// The listener that brokers use among themselves; nil where none is chosen.
    var interBrokerListener: String? {
        if let name = text("inter.broker.listener.name"), !name.isEmpty { return name.uppercased() }
        guard let wanted = values["security.inter.broker.protocol"] else { return nil }
        let fitting = listenerNames.filter {
            !controllerListeners.contains($0) && (try? securityProtocol(of: $0))?.name == wanted
        }
        return fitting.contains(wanted) ? wanted : fitting.first
    }

    /// Whether other nodes log in at this one's controller as users whom the cluster keeps.
    var controllersKnowUsers: Bool {
        guard (try? securityProtocol(of: controllerListener))?.usesSASL == true else { return false }
        let mechanisms = enabledMechanisms(of: controllerListener).map { $0.uppercased() }
        return ScramHash.allCases.contains { mechanisms.contains($0.mechanism) }
    }

    /// The listener of controllers that other nodes use.
    var controllerListener: String { controllerListeners.first ?? "CONTROLLER" }

    /// What the `ssl.` configs say for a listener.
    func tlsSettings(of listener: String) -> TLSSettings {
        var settings = TLSSettings { text($0, listener: listener) }
        // Clients that log in need a certificate only where that is said of the very listener (KIP-684).
        if (try? securityProtocol(of: listener)) == .saslSSL,
            values["listener.name.\(listener.lowercased()).ssl.client.auth"] == nil
        {
            settings.clientAuthentication = .none
        }
        return settings
    }
}
