package import BrokerPrimitives
internal import Synchronization

/// A connection that is opened when it is needed, once for all who need it then: a login costs both sides milliseconds.
/// Safe on any thread.
package final class KeptConnection: Sendable {
    package typealias Use = @Sendable (OutboundConnection?) -> Void

    /// Who waits, by address; nil once it is closed.
    private let state = Mutex<(current: OutboundConnection?, waiting: [String: [Use]])?>((nil, [:]))

    package init() {}

    package var current: OutboundConnection? { state.withLock { $0?.current } }

    /// - Parameter then: gets a connection to the endpoint, on any thread; nil if there is none to be had.
    package func connect(to endpoint: Endpoint, _ configuration: OutboundConfiguration, then: @escaping Use) {
        let address = endpoint.address
        if let current, current.isOpen, current.address == address { return then(current) }
        let count = state.withLock { state in
            state?.waiting[address, default: []].append(then)
            return state?.waiting[address]?.count
        }
        if count == nil { return then(nil) }
        guard count == 1 else { return }
        OutboundConnection.open(host: endpoint.host, port: endpoint.port, configuration: configuration) { result in
            let opened = try? result.get()
            if let opened { self.state.withLock { $0?.current = opened } }
            self.tell(address, opened)
        }
    }

    /// Who waits for a connection to any other address gets none.
    package func giveUp(allBut address: String?) {
        for other in state.withLock({ $0?.waiting.keys.filter { $0 != address } }) ?? [] { tell(other, nil) }
    }

    private func tell(_ address: String, _ connection: OutboundConnection?) {
        for use in state.withLock({ $0?.waiting.removeValue(forKey: address) }) ?? [] { use(connection) }
    }

    /// For good; what waits fails.
    package func close() {
        guard let (current, waiting) = state.withLock({ $0.take() }) else { return }
        current?.close()
        for use in waiting.values.joined() { use(nil) }
    }
}
