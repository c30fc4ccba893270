import BrokerMetadata
import BrokerNetwork
import NIOCore

/// The listeners for clients, the handlers behind them, and what those keep for connections.
struct ClientNetwork: Sendable {
    let server: NetworkServer
    let parked = FetchPurgatory()
    let sessions: FetchSessions
    /// What is counted of each API's requests.
    let requests: [RequestMetrics]

    init(_ basis: BrokerBasis, _ listeners: ListenerPlan, _ data: BrokerData, _ quorum: BrokerQuorum) {
        let (config, threads, quotas, parked) = (basis.config, basis.threads, data.quotas, parked)
        let sessions = FetchSessions(
            slots: config.int("max.incremental.fetch.session.cache.slots"),
            maximumLag: config.long("replica.lag.time.max.ms"), world: basis.world)
        let handlers = HandlerList(
            basis: basis, data: data, quorum: quorum,
            endpoints: Endpoints(
                nodeID: config.nodeID, listeners: listeners.brokerListeners, advertised: listeners.advertised,
                metadata: data.metadata),
            sessions: sessions, parked: parked
        ).table()
        let server = basis.server(
            handlers, basis.authorizer, quotas, on: threads.network, aside: threads.side,
            interceptor: basis.hooks.interceptor?(data.metadata, threads.timers),
            refusal: { quotas.connected(from: $0) }
        ) { peer in
            parked.disconnected(peer)
            sessions.disconnected(peer.id)
        }
        // Weakly: what changes is in the server's own hands through its handlers.
        quotas.whenChanged { [weak server] in server?.endPauses() }
        data.config.onChange { [weak server] config in server?.limitConnections(to: ConnectionMaximum(config)) }
        self.server = server
        self.sessions = sessions
        requests = handlers.metrics
    }

    /// Takes no more connections, answers every request under way, and closes the connections.
    func stop(_ data: BrokerData) async {
        await server.stopAccepting()
        // Who waits for records or for other members would hold up the end.
        parked.stop()
        data.groups.stop()
        data.transactions.stop()
        // A producer that does not hear of its records would have to send them again.
        await server.drain(grace: .milliseconds(500)) { await data.partitions.finishFlushes() }
    }
}
