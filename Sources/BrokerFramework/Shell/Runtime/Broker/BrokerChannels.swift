import BrokerMetadata
package import BrokerModel
package import BrokerNetwork
internal import BrokerPrimitives
package import BrokerWire
internal import Synchronization

/// The way to the other brokers, for what this one asks of them now and then: one connection to each, which is opened when it is
/// first needed. Safe on any thread.
package final class BrokerChannels: Sendable {
    private struct State {
        var connections: [NodeID: OutboundConnection] = [:]
        var isStopped = false
    }

    private let metadata: MetadataCache
    private let listener: String?
    private let configuration: OutboundConfiguration
    private let state = Mutex(State())

    /// - Parameter listener: the name of the listener that brokers use among themselves.
    package init(metadata: MetadataCache, listener: String?, configuration: OutboundConfiguration) {
        self.metadata = metadata
        self.listener = listener
        self.configuration = configuration
    }

    package func stop() { state.withLock { $0 = State(isStopped: true) } }

    /// Nobody waits for the answer of a broker that counts as gone: it may stand still, and others lead what it led.
    func metadataChanged(_ delta: MetadataDelta, _ image: MetadataImage) {
        guard delta.brokersChanged else { return }
        let live = Set(image.liveBrokers.map(\.id))
        let gone = state.withLock { state in
            let gone = state.connections.filter { !live.contains($0.key) }
            for broker in gone.keys { state.connections[broker] = nil }
            return gone.values
        }
        for connection in gone { connection.close() }
    }

    /// Sends a request.
    ///
    /// - Parameter then: gets the answer, on any thread; nil if there is none.
    package func ask<Request: WireRequest>(
        _ request: Request, of broker: NodeID, then: @escaping @Sendable (Request.Response?) -> Void
    ) {
        connect(to: broker) { connection in
            guard let connection, let version = try? connection.version(of: Request.self) else { return then(nil) }
            connection.submit(request, version: version) { then(try? $0.get()) }
        }
    }

    private func connect(to broker: NodeID, then: @escaping @Sendable (OutboundConnection?) -> Void) {
        guard let endpoint = metadata.image.brokers[broker]?.endpoint(on: listener) else { return then(nil) }
        if let known = state.withLock({ $0.connections[broker] }), known.isOpen, known.address == endpoint.address {
            return then(known)
        }
        OutboundConnection.open(host: endpoint.host, port: endpoint.port, configuration: configuration) {
            [self] result in
            let opened = try? result.get()
            let isStopped = state.withLock { state in
                if let opened, !state.isStopped { state.connections[broker] = opened }
                return state.isStopped
            }
            then(isStopped ? nil : opened)
        }
    }
}
