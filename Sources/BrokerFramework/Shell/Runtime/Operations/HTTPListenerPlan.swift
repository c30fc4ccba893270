package import BrokerMetadata
package import BrokerPrimitives

/// Where metrics and health are to be served.
package struct HTTPListenerPlan: Hashable, Sendable {
    /// What to try, in this order; none if it is off.
    package let endpoints: [Endpoint]
    /// Whether somebody set it, so that the broker must not start without.
    package let isWanted: Bool
    /// Whether connections are encrypted.
    package let isEncrypted: Bool

    /// Brokers that share a machine must not fail for a port that nobody asked for: where `http.listener` is not set
    /// and the clients' port is a free one, so is this; a port that is taken is replaced by a free one.
    package init(_ config: BrokerConfig) throws(BrokerStartError) {
        let text = config.text("http.listener") ?? "off"
        isWanted = config.values["http.listener"] != nil
        isEncrypted = text.hasPrefix("https://")
        guard text != "off" else {
            endpoints = []
            return
        }
        guard var wanted = Endpoint("HTTP://" + String(text.trimmingPrefix(isEncrypted ? "https://" : "http://")))
        else {
            throw BrokerStartError(
                "http.listener is '\(text)'; it must be host:port, such as 127.0.0.1:9644, https://host:port, or 'off'."
            )
        }
        if wanted.host.isEmpty { wanted.host = "0.0.0.0" }
        var free = wanted
        free.port = 0
        let usesFreePorts = config.list("listeners").compactMap { Endpoint($0) }.contains { $0.port == 0 }
        endpoints = isWanted ? [wanted] : usesFreePorts ? [free] : [wanted, free]
    }
}
