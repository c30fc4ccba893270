internal import BrokerClient
internal import BrokerPrimitives
internal import BrokerRuntime
internal import BrokerWorld

/// What is said on standard output when a broker serves.
struct ReadyLine {
    let value: JSONValue

    /// - Parameters:
    ///   - others: of the same cluster, in this process.
    ///   - topics: what it was given to begin with; nil if it was not asked for any.
    ///   - security: for a broker with users of its own.
    init(_ broker: Broker, others: [Broker] = [], topics: [String]? = nil, security: DevSecurity? = nil) {
        let listeners = ([broker] + others).flatMap(\.listeners)
            .map { BrokerAddress(host: Self.reachable($0), port: $0.port).description }
        var value: JSONValue = [
            "event": "ready", "nodeId": broker.nodeID, "clusterId": broker.clusterID,
            "bootstrapServers": listeners.joined(separator: ","), "listeners": broker.listeners.map(Self.json),
        ]
        if let topics { value = value.merged(["topics": topics]) }
        if let security {
            let files = JSONValue(members: DevSecurity.users.map { ($0, security.clientFile(of: $0)) })
            value = value.merged(["clientSettings": files])
        }
        self.value = value.merged([
            "millisecondsSinceExec": JSONValue.number("\((ProcessUsage.current.ageSeconds * 1e5).rounded() / 100)"),
            "http": broker.httpListener.map(Self.json),
        ])
    }

    private static func json(_ listener: Endpoint) -> JSONValue {
        ["name": listener.name, "host": reachable(listener), "port": listener.port]
    }

    /// An address of this machine, where the broker listens on all of them.
    static func reachable(_ listener: Endpoint) -> String { listener.hasEveryAddress ? "127.0.0.1" : listener.host }

    func print() {
        var output = Output(outlivesReader: true)
        output.line(value)
    }
}
