package import BrokerPluginAPI

/// A config for one listener, `listener.name.internal.ssl.client.auth`, or for one SASL mechanism of it,
/// `listener.name.internal.plain.sasl.jaas.config`.
struct ListenerKey {
    /// In small letters.
    let listener: String
    /// The key for all listeners.
    let name: String

    /// Nil for a key that is for no single listener.
    init?(_ text: String) {
        let parts = text.split(separator: ".", maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count == 4, parts[0] == "listener", parts[1] == "name" else { return nil }
        listener = String(parts[2])
        let key = parts[3]
        let rest = key.firstIndex(of: ".").map { key[key.index(after: $0)...] } ?? ""
        // A mechanism is looked up in small letters only.
        let isOfMechanism = rest.hasPrefix("sasl.") || rest.hasPrefix("connections.max.reauth")
        name = String(isOfMechanism && !key.contains(where: \.isUppercase) ? rest : key)
    }

    /// Only what protects connections can differ from listener to listener.
    var canBeSet: Bool {
        let names = [
            "connections.max.reauth.ms", "sasl.enabled.mechanisms", "sasl.jaas.config",
            "sasl.mechanism.inter.broker.protocol", "sasl.mechanism.controller.protocol",
        ]
        return names.contains(name) || name.hasPrefix("ssl.")
    }

    /// Whether it says whom tokens let in, which is the same for all listeners.
    var judgesTokens: Bool {
        let names = ["expected.audience", "expected.issuer", "jwks.endpoint.url", "sub.claim.name"]
        return names.contains { name.hasSuffix("sasl.oauthbearer.\($0)") }
    }
}

extension BrokerConfig {
    /// The names of this node's listeners, in capitals.
    package var listenerNames: [String] { list("listeners").map { $0.prefix { $0 != ":" }.uppercased() } }

    /// The names of the controllers' listeners, in capitals.
    package var controllerListeners: [String] { list("controller.listener.names").map { $0.uppercased() } }

    /// What is said of configs that are for a listener which this node neither has nor speaks to, or that do not protect
    /// one of its own as they seem to.
    ///
    /// - Parameter listeners: the names of its own.
    package func warnings(exceptOf listeners: [String]) -> [String] {
        let mapped = list("listener.security.protocol.map").map { String($0.prefix { $0 != ":" }) }
        let others = list("controller.listener.names") + list("inter.broker.listener.name")
        let http: [String] = text("http.listener")?.hasPrefix("https://") == true ? ["http"] : []
        let known = Set([listeners, mapped, others, http].joined().map { $0.lowercased() })
        let unknown: [String] = values.keys.sorted().compactMap { key in
            guard let listener = ListenerKey(key)?.listener, !known.contains(listener) else { return nil }
            return
                "There is no listener \(listener), so \(key) has no effect. This node knows \(known.sorted().joined(separator: ", "))."
        }
        return unknown + listeners.compactMap { warning(of: $0) }
    }

    private func warning(of listener: String) -> String? {
        guard let kind = try? securityProtocol(of: listener) else { return nil }
        let prefix = "listener.name.\(listener.lowercased())."
        for key in values.keys.sorted() where key.hasPrefix(prefix) {
            guard let name = ListenerKey(key)?.name else { continue }
            if name.hasPrefix("ssl.") && !kind.usesTLS || name.hasPrefix("sasl.") && !kind.usesSASL {
                return
                    "The listener \(listener) is \(kind.name), so \(key) has no effect: see listener.security.protocol.map."
            }
        }
        let name = "ssl.client.auth"
        guard kind == .saslSSL, values[prefix + name] == nil, text(name) != "none" else { return nil }
        return
            "\(name) does not hold for \(listener), whose clients log in: \(prefix)\(name) asks them for certificates."
    }

    /// The keys that open or protect listeners, and that Kafka was told other values of than this has. None of them can be changed here, so
    /// no client of this broker adds to them.
    package func protectionOverridden(in image: MetadataImage) -> [String] {
        image.config(of: .broker(nodeID)).filter { key, value in
            let name = ListenerKey(key)?.name ?? key
            let kinds = ["ssl.", "sasl.", "listeners", "listener.security.protocol.map"]
            guard let definition = schemas.broker[name], definition.isReadOnly,
                definition.hasEffect && kinds.contains(where: name.hasPrefix) || definition.type == .class
            else { return false }
            return definition.normalized(value) != values[key] ?? text(name)
        }.keys.sorted()
    }

    /// The text for `name` on a listener, and for a mechanism there: the most special one that is set, else what holds for all.
    package func text(_ name: String, listener: String, mechanism: String? = nil) -> String? {
        let prefix = "listener.name.\(listener.lowercased())."
        if let mechanism, let text = values["\(prefix)\(mechanism.lowercased()).\(name)"] { return text }
        return values[prefix + name] ?? text(name)
    }

    /// How a listener protects its connections.
    ///
    /// - Throws: a name that stands for no protocol.
    package func securityProtocol(of listener: String) throws(PluginError) -> SecurityProtocol {
        let entries = list("listener.security.protocol.map").map { $0.uppercased().split(separator: ":") }
        // To pass an entry over would leave a listener with the protocol that it is named after.
        var named: Set<Substring> = []
        for entry in entries {
            guard entry.count == 2, !entry[0].contains(where: \.isWhitespace), named.insert(entry[0]).inserted else {
                throw PluginError.reject(
                    "listener.security.protocol.map must name each listener once, as NAME:PROTOCOL, with commas between them."
                )
            }
        }
        let mapped = entries.first { $0[0] == listener }.map { ConfigDefinition.trimmed(String($0[1])) }
        if let found = SecurityProtocol.allCases.first(where: { $0.name == mapped ?? listener }) { return found }
        // A name of one's own needs no protocol where there is no map, and no listener that is secured.
        let others = listenerNames + controllerListeners
        let isOpen = !others.contains { ["SSL", "SASL_PLAINTEXT", "SASL_SSL"].contains($0) }
        // Keys and logins are meant for something, and would go unused. Controllers are open beside those, as in Kafka.
        let isMeantOpen =
            controllerListeners.contains(listener)
            || !values.keys.contains { ["ssl.", "sasl.", "listener.name."].contains(where: $0.hasPrefix) }
        if mapped == nil, entries.isEmpty, isOpen, isMeantOpen { return .plaintext }
        let names = SecurityProtocol.allCases.map(\.name).joined(separator: ", ")
        throw PluginError.reject(
            mapped.map { "listener.security.protocol.map gives \(listener) the protocol \($0); there are \(names)." }
                ?? "The listener \(listener) has no entry in listener.security.protocol.map: add \(listener):SASL_SSL, for example."
        )
    }
}
