import BrokerMetadata
package import BrokerModel
package import BrokerNetwork
package import BrokerWire
internal import Synchronization

/// The way to the other brokers, for what this one asks of them now and then. Safe on any thread.
///
/// Answers come in the order of a connection's requests, and one may wait long for replicas. So requests that are under way together
/// get a connection each, as far as there are any, and arrive in any order. An owner, and each of its topics, gets a share of those that
/// are idle, so that some are left where several are stuck (Choudhury and Hahne, "Dynamic queue length thresholds", 1998).
package final class BrokerChannels: Sendable {
    private struct Line {
        let connection = KeptConnection()
        /// The requests that are not answered.
        var load = 0
        /// What they, and others since it was last idle, may wait for.
        var topics: Set<String> = []
        /// For whom the first of those was.
        var owner: String?
    }

    private struct State {
        var lines: [NodeID: [Line]] = [:]
        /// To each broker; they are opened when they are first needed.
        var lineCount = 64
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

    /// Leaves most of what other brokers allow this one to its followers, supposing that they have the same limits.
    func limit(to maximum: ConnectionMaximum) {
        let perHost = maximum.perHost > 0 ? maximum.perHost : maximum.byHost.values.filter { $0 > 0 }.min() ?? 0
        let count = max(2, min(64, perHost / 8, (maximum.reserved?.total ?? maximum.total) / 32))
        if state.withLock({ exchange(&$0.lineCount, with: count) }) > count { close(sparing: []) }
    }

    package func stop() {
        state.withLock { $0.isStopped = true }
        close(sparing: [])
    }

    /// Nobody waits for the answer of a broker that counts as gone: it may stand still, and others lead what it led.
    func metadataChanged(_ delta: MetadataDelta, _ image: MetadataImage) {
        if delta.brokersChanged { close(sparing: Set(image.liveBrokers.map(\.id))) }
    }

    private func close(sparing live: Set<NodeID>) {
        let gone = state.withLock { state -> [Line] in
            let gone = state.lines.filter { !live.contains($0.key) }
            for (broker, lines) in gone { state.lines[broker] = lines.map { Line(load: $0.load) } }
            return Array(gone.values.joined())
        }
        for line in gone { line.connection.close() }
    }

    /// Sends a request.
    ///
    /// - Parameters:
    ///   - topics: those that the answer may wait for.
    ///   - owner: for whom it is, if that is known: one can make many topics stand still.
    ///   - then: gets the answer, on any thread; nil if there is none.
    package func ask<Request: WireRequest>(
        _ request: Request, of broker: NodeID, about topics: Set<String>, for owner: String? = nil,
        then: @escaping @Sendable (Request.Response?) -> Void
    ) {
        guard let endpoint = metadata.image.brokers[broker]?.endpoint(on: listener) else { return then(nil) }
        let chosen = state.withLock { state -> (Int, KeptConnection)? in
            guard !state.isStopped else { return nil }
            var lines = state.lines.removeValue(forKey: broker) ?? []
            if lines.count < state.lineCount, lines.allSatisfy({ $0.load > 0 }) { lines.append(Line()) }
            let usable = lines.indices.prefix(state.lineCount)
            let busy = usable.filter { lines[$0].load > 0 }
            let idleCount = state.lineCount - busy.count
            let ofOwner = busy.filter { lines[$0].owner == owner }
            let ofTopics = ofOwner.filter { !lines[$0].topics.isDisjoint(with: topics) }
            let allowed = owner != nil && ofOwner.count > idleCount ? ofOwner : Array(usable)
            let choice = 3 * ofTopics.count > idleCount ? ofTopics : allowed
            let number = choice.min { lines[$0].load < lines[$1].load } ?? 0
            if lines[number].load == 0 { (lines[number].topics, lines[number].owner) = ([], owner) }
            lines[number].topics.formUnion(topics)
            lines[number].load += 1
            state.lines[broker] = lines
            return (number, lines[number].connection)
        }
        guard let (number, line) = chosen else { return then(nil) }
        let finish: @Sendable (Request.Response?) -> Void = { [self] response in
            state.withLock { $0.lines[broker]?[number].load -= 1 }
            then(response)
        }
        line.connect(to: endpoint, configuration) { connection in
            if let connection { connection.ask(request, then: finish) } else { finish(nil) }
        }
    }
}
