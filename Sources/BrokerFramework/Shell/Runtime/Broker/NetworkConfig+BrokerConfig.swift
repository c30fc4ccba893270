package import BrokerMetadata
package import BrokerNetwork
import BrokerPluginAPI
import BrokerWorld
import NIOCore

extension NetworkConfig {
    /// - Parameter isOfControllers: no records come there, so a broker's memory is not for it, nor need its sockets hold little.
    init(_ config: BrokerConfig, isOfControllers: Bool = false) {
        let idle = config.long("connections.max.idle.ms")
        let inFlight = config.long("queued.max.request.bytes")
        let sending = config.values["socket.send.buffer.bytes"] == nil ? -1 : config.int("socket.send.buffer.bytes")
        let receiving = config.int("socket.receive.buffer.bytes")
        self.init(
            limits: ConnectionLimits(
                maximumFrameByteCount: config.int("socket.request.max.bytes"),
                maximumUnansweredRequests: config.int("queued.max.requests"),
                idleMilliseconds: idle < 0 ? nil : idle),
            maximumConnections: ConnectionMaximum(config, isOfControllers: isOfControllers),
            maximumInFlightByteCount: min(
                inFlight <= 0 ? Machine.usableByteCount / 12 : Int(inFlight),
                isOfControllers && config.isBroker ? 64 << 20 : .max),
            backlog: config.int("socket.listen.backlog.size"),
            sendBufferByteCount: sending < 0 ? nil : sending,
            receiveBufferByteCount: receiving < 0 || isOfControllers ? nil : receiving)
    }
}

extension ConnectionMaximum {
    /// Connections leave half of the files that may be open to the logs, which count on that, and some to threads and HTTP.
    ///
    /// - Parameter isOfControllers: whether it is for the controller's listeners, which have an eighth where there are others.
    package init(_ config: BrokerConfig, isOfControllers: Bool = false, openFileLimit: Int = Machine.openFileLimit) {
        let names = config.listenerNames.filter { !config.controllerListeners.contains($0) }
        let rest = 192 + 3 * BrokerThreads.networkCount(config)
        var room = openFileLimit == 0 ? Int.max : max(32, openFileLimit / 2 - rest)
        if !names.isEmpty, names.count < config.listenerNames.count {
            room = isOfControllers ? max(16, room / 8) : room - room / 8
        }
        let overrides = config.list("max.connections.per.ip.overrides").compactMap(ConfigDefinition.count)
        let byHost = Dictionary(overrides.flatMap { host in Self.addresses(of: host.name).map { ($0, host.count) } }) {
            $1
        }
        self.init(
            total: min(config.int("max.connections"), room), perHost: config.int("max.connections.per.ip"),
            byHost: byHost)
        // As in Kafka, clients do not keep followers out.
        guard names.count > 1, !isOfControllers else { return }
        let usesDefault = names.contains("PLAINTEXT") && (try? config.securityProtocol(of: names[0])) == .plaintext
        if let listener = config.interBrokerListener ?? (usesDefault ? "PLAINTEXT" : nil) {
            total = min(total, room - room / 4)
            reserved = (listener, max(room, total + 32))
        }
    }

    /// As connections tell them. Other names are not looked up: nothing may wait for a name server where configs change.
    private static func addresses(of host: String) -> [String] {
        if host == "localhost" { return ["127.0.0.1", "::1"] }
        return [(try? SocketAddress(ipAddress: host.filter { !"[]".contains($0) }, port: 0))?.ipAddress ?? host]
    }
}
