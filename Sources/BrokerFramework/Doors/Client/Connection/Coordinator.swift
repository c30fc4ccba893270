import BrokerWire

/// The way to the coordinator of a group or of a producer's transactions, which moves.
///
/// Members have connections of their own to it: a broker answers each connection in order, and a join is answered only
/// when the whole group has joined. Commits must not wait for that, and neither must fetches.
actor Coordinator {
    /// What is coordinated, in the protocol's numbers.
    enum Kind: Int8 {
        case group = 0
        case transaction = 1
    }

    enum Purpose: Hashable {
        case membership
        case offsets
        case transactions
    }

    private let kind: Kind
    /// The group's or the transactional id.
    private let id: String
    private let cluster: Cluster
    private var node: BrokerNode?
    private var connections: [Purpose: BrokerConnection] = [:]
    private var opening: [Purpose: Task<Result<BrokerConnection, ClientError>, Never>] = [:]
    private var isClosed = false

    init(of kind: Kind, _ id: String, cluster: Cluster) {
        self.kind = kind
        self.id = id
        self.cluster = cluster
    }

    /// Looks for the coordinator, unless it is known.
    @discardableResult
    func find() async throws(ClientError) -> BrokerNode {
        if let node { return node }
        let coordinator = try await cluster.findCoordinator(id, of: kind)
        node = coordinator
        return coordinator
    }

    /// A connection to the coordinator; opened if need be.
    func connection(for purpose: Purpose) async throws(ClientError) -> BrokerConnection {
        guard !isClosed else { throw .closed }
        if let under = opening[purpose] { return try await under.value.get() }
        if let open = connections[purpose], open.isOpen, let node, node.address == open.address { return open }
        let task = Task { await self.open(purpose) }
        opening[purpose] = task
        defer { opening[purpose] = nil }
        let connection = try await task.value.get()
        guard !isClosed else {
            connection.close()
            throw .closed
        }
        return connection
    }

    private func open(_ purpose: Purpose) async -> Result<BrokerConnection, ClientError> {
        do throws(ClientError) {
            let address = try await find().address
            if let open = connections[purpose], open.isOpen, open.address == address { return .success(open) }
            // The old one ends by itself: who waits on it must not hear `.closed`.
            connections[purpose] = nil
            let connection = try await BrokerConnection.open(to: address, configuration: cluster.configuration)
            connections[purpose] = connection
            return .success(connection)
        } catch {
            // The next one asks where the coordinator is by now.
            node = nil
            return .failure(error)
        }
    }

    /// Forgets where the coordinator is. Connections stay until it turns out to be elsewhere.
    func forget() { node = nil }

    func close() {
        isClosed = true
        for connection in connections.values { connection.close() }
        connections = [:]
    }
}

extension Cluster {
    /// Asks for the coordinator of a group or a transactional id, once.
    nonisolated(nonsending) func findCoordinator(_ id: String, of kind: Coordinator.Kind) async throws(ClientError)
        -> BrokerNode
    {
        let connection = try await anyConnection()
        let isBatched = try connection.version(of: FindCoordinatorRequest.self) >= 4
        let response = try await connection.send(
            FindCoordinatorRequest(
                key: isBatched ? "" : id, keyType: kind.rawValue, coordinatorKeys: isBatched ? [id] : []))
        let only = FindCoordinatorResponse.Coordinator(
            key: id, nodeID: response.nodeID, host: response.host, port: response.port, errorCode: response.errorCode,
            errorMessage: response.errorMessage)
        guard let found = isBatched ? response.coordinators.first(where: { $0.key == id }) : only else {
            throw AdminClient.unanswered(id)
        }
        try found.errorCode.check("coordinator of '\(id)'", found.errorMessage)
        return BrokerNode(id: found.nodeID, address: BrokerAddress(host: found.host, port: Int(found.port)), rack: nil)
    }
}
