public import BrokerModel
internal import BrokerPrimitives
internal import BrokerWire
internal import BrokerWorld

/// A cluster as a client sees it: one connection per broker, opened when needed, and the metadata to choose by.
///
/// Producers, consumers and admin clients are made on one and may share it.
public actor Cluster {
    public nonisolated let configuration: ClientConfiguration
    /// What is known now; may be stale.
    public private(set) var metadata = ClusterMetadata()

    private var connections: [Route: BrokerConnection] = [:]
    private var opening: [Route: Task<Result<BrokerConnection, ClientError>, Never>] = [:]
    private var unreachable: [NodeID: Unreachable] = [:]
    /// Until when a broker is not asked for metadata.
    private var suspects: [NodeID: Int64] = [:]
    /// When each topic's metadata came, on the monotonic clock.
    private var fetchedAt: [String: Int64] = [:]
    private var refreshing: [String: Task<Result<Void, ClientError>, Never>] = [:]
    private var isClosed = false

    public init(_ configuration: ClientConfiguration) { self.configuration = configuration }

    // MARK: Connections

    /// A broker, and whose connection to it; nil for the one that is shared.
    private struct Route: Hashable {
        var node: NodeID
        var lane: ConnectionLane?

        /// To whichever of those to bootstrap from answers.
        static let bootstrap = Route(node: .min)
    }

    /// Failures in a row, the last of them, and when to try again, on the monotonic clock.
    private struct Unreachable {
        var failureCount: Int
        var until: Int64
        var error: ClientError
    }

    /// The connection to a broker of the metadata; opened if need be.
    ///
    /// A broker that could not be reached a moment ago is not tried again before its backoff has passed.
    public func connection(to node: NodeID) async throws(ClientError) -> BrokerConnection {
        try await connection(to: node, on: nil)
    }

    /// The same on somebody's own lane.
    func connection(to node: NodeID, on lane: ConnectionLane?) async throws(ClientError) -> BrokerConnection {
        guard !isClosed, lane?.isClosed != true else { throw .closed }
        let route = Route(node: node, lane: lane)
        // A broker that came back elsewhere is met there. The old connection ends by itself: who waits on it must not hear `.closed`.
        if let open = connections[route], open.isOpen,
            metadata.brokers[node].map({ $0.address == open.address }) ?? true
        {
            return open
        }
        guard let address = metadata.brokers[node]?.address else {
            throw ClientError(.connectionFailed, "broker \(node) is not known")
        }
        return try await open(route, at: [address])
    }

    /// Tries one address after the other, once for all who ask meanwhile.
    private func open(_ route: Route, at addresses: [BrokerAddress]) async throws(ClientError) -> BrokerConnection {
        if let under = opening[route] { return try await under.value.get() }
        if let failed = unreachable[route.node], failed.until > now { throw failed.error }
        let task = Task<Result<BrokerConnection, ClientError>, Never> {
            var failure = ClientError(.invalidArgument, "no bootstrap server is given")
            for address in addresses {
                do throws(ClientError) {
                    return .success(try await .open(to: address, configuration: configuration))
                } catch {
                    // That one is down must not hide that another has refused the login.
                    if failure.code != .notAuthenticated { failure = error }
                }
            }
            return .failure(failure)
        }
        opening[route] = task
        defer { opening[route] = nil }
        switch await task.value {
        case .success(let connection):
            guard !isClosed, route.lane?.isClosed != true else {
                connection.close()
                throw .closed
            }
            (connections[route], unreachable[route.node]) = (connection, nil)
            return connection
        case .failure(let error):
            let count = (unreachable[route.node]?.failureCount ?? 0) + 1
            let wait = configuration.reconnectBackoff.wait(afterFailures: count, random: configuration.world.random())
            unreachable[route.node] = Unreachable(failureCount: count, until: now.later(by: wait), error: error)
            throw error
        }
    }

    /// Ends a lane; what waits on it fails.
    func close(_ lane: ConnectionLane) {
        lane.close()
        for (route, connection) in connections where route.lane == lane {
            connection.close()
            connections[route] = nil
        }
    }

    /// Lets others be asked for metadata for a while. A broker that is cut off from the rest may not know it, and would name itself
    /// as a leader for ever.
    func suspect(_ node: NodeID) {
        guard metadata.brokers.count > 1 else { return }
        // Where all are suspected, the last one is.
        if metadata.brokers.keys.allSatisfy({ $0 == node || suspects[$0] ?? .min > now }) { suspects = [:] }
        suspects[node] = now.later(by: 10_000)
        // It may be to the same.
        connections[.bootstrap] = nil
    }

    /// A connection to any broker: an open one, else one to a known broker, else to one of those to bootstrap from.
    public func anyConnection() async throws(ClientError) -> BrokerConnection {
        guard !isClosed else { throw .closed }
        suspects = suspects.filter { $0.value > now }
        let trusted = metadata.brokers.keys.sorted().filter { suspects[$0] == nil }
        let open = (trusted.map { connections[Route(node: $0)] } + [suspects.isEmpty ? connections[.bootstrap] : nil])
            .compactMap(\.self).filter(\.isOpen)
        if let connection = shuffled(open).first { return connection }
        for node in shuffled(trusted) {
            if let connection = try? await connection(to: node) { return connection }
        }
        return try await self.open(.bootstrap, at: shuffled(configuration.bootstrapServers))
    }

    // MARK: Metadata

    /// The metadata of a topic, from the cache if it is young enough.
    ///
    /// Tries again after errors that pass: a topic that is being created has no leaders for a moment.
    /// - Throws: `.server` with `unknownTopicOrPartition` once the time is over and the topic is still not there.
    public func topic(
        _ name: String, timeoutMilliseconds: Int64? = nil
    ) async throws(ClientError) -> TopicMetadata {
        if let known = cached(name) { return known }
        return try await retrying(timeoutMilliseconds: timeoutMilliseconds) { () async throws(ClientError) in
            try await self.refreshed(name)
        }
    }

    /// The metadata of a topic if it is known and young enough.
    public func cached(_ name: String) -> TopicMetadata? {
        guard let known = metadata.topics[name], let time = fetchedAt[name],
            now - time < configuration.metadataMaximumAgeMilliseconds
        else { return nil }
        return known
    }

    /// Has the metadata of topics asked for again when it is next needed.
    func outdate(_ names: [String]) { for name in names { fetchedAt[name] = nil } }

    /// The metadata of a topic as it is now, asked for once.
    func refreshed(_ name: String) async throws(ClientError) -> TopicMetadata {
        try await refresh([name])
        return try fetched(name)
    }

    func fetched(_ name: String) throws(ClientError) -> TopicMetadata {
        if let topic = metadata.topics[name] { return topic }
        throw .server(metadata.errors[name] ?? .unknownTopicOrPartition, "topic '\(name)'")
    }

    /// Asks a broker for the metadata of topics now. Callers that ask for the same topics at a time share one request.
    public func refresh(_ names: [String]) async throws(ClientError) {
        let key = names.sorted().joined(separator: ",")
        if let under = refreshing[key] { return try await under.value.get() }
        let task = Task<Result<Void, ClientError>, Never> {
            do throws(ClientError) {
                try await self.fetchMetadata(names)
                return .success(())
            } catch { return .failure(error) }
        }
        refreshing[key] = task
        defer { refreshing[key] = nil }
        try await task.value.get()
    }

    /// Asks for every topic of the cluster.
    public func refreshAll() async throws(ClientError) -> ClusterMetadata {
        try await fetchMetadata(nil)
        return metadata
    }

    /// Asks for a topic now, in a way that never creates it.
    ///
    /// - Throws: `.server` with `unknownTopicOrPartition` if it is not there.
    public func lookUp(_ name: String) async throws(ClientError) -> TopicMetadata {
        try await retrying { () async throws(ClientError) in
            try await self.fetchMetadata([name], mayCreate: false)
        }
        return try fetched(name)
    }

    func fetchMetadata(_ names: [String]?, mayCreate: Bool = true) async throws(ClientError) {
        let connection = try await anyConnection()
        let request = MetadataRequest(
            topics: names.map { $0.map { .init(name: $0) } },
            allowAutoTopicCreation: names != nil && mayCreate && configuration.allowsAutoTopicCreation)
        // Auto-creation can be refused from version 4 on, and null asks for all from version 1 on.
        let limit: ClosedRange<Int16> = request.allowAutoTopicCreation ? 1...13 : 4...13
        let response = try await connection.ask(request, within: limit, about: "metadata")
        if names == nil {
            metadata.topics = [:]
            metadata.errors = [:]
        }
        metadata.update(with: response)
        for topic in response.topics { if let name = topic.name { fetchedAt[name] = now } }
    }

    // MARK: Trying again

    /// Does `work` until it succeeds, fails for good, or the time is over; waits a little longer after each failure.
    ///
    /// - Throws: the last failure; `.cancelled` if the task is cancelled during a wait.
    public nonisolated(nonsending) func retrying<Value: Sendable>(
        timeoutMilliseconds: Int64? = nil, _ work: () async throws(ClientError) -> Value
    ) async throws(ClientError) -> Value {
        let world = configuration.world
        let deadline = world.monotonicMilliseconds.later(
            by: timeoutMilliseconds ?? configuration.operationTimeoutMilliseconds)
        var failures = 0
        while true {
            do throws(ClientError) {
                return try await work()
            } catch {
                failures += 1
                let wait = configuration.retryBackoff.wait(afterFailures: failures, random: world.random())
                guard error.isRetriable, world.monotonicMilliseconds.later(by: wait) < deadline else { throw error }
                await configuration.timers.pause(milliseconds: wait)
                if Task.isCancelled { throw .cancelled }
            }
        }
    }

    /// Closes every connection. What waits for answers fails.
    public func close() {
        isClosed = true
        for connection in connections.values { connection.close() }
        connections = [:]
    }

    private var now: Int64 { configuration.world.monotonicMilliseconds }

    private func shuffled<Element>(_ elements: [Element]) -> [Element] {
        var generator = configuration.world.generator
        return elements.shuffled(using: &generator)
    }
}
