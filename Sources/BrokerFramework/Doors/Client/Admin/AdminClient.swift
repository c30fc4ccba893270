internal import BrokerModel
internal import BrokerPrimitives
internal import BrokerWire

/// Asks the cluster to change or describe itself.
///
/// Operations that may be repeated without harm are tried again after errors that pass.
public struct AdminClient: Sendable {
    public let cluster: Cluster

    public init(cluster: Cluster) { self.cluster = cluster }

    var timeoutMilliseconds: Int32 { cluster.configuration.toldTimeoutMilliseconds }

    /// Sends to the broker that metadata names as controller: on KRaft any broker, which passes the request on.
    func sendToController<Request: WireRequest>(
        _ request: Request, within limit: ClosedRange<Int16>? = nil
    ) async throws(ClientError) -> Request.Response {
        if await cluster.metadata.brokers.isEmpty { try await cluster.refresh([]) }
        do throws(ClientError) {
            if let controller = await cluster.metadata.controller {
                return try await cluster.connection(to: controller).send(request, within: limit)
            }
            return try await cluster.anyConnection().send(request, within: limit)
        } catch {
            // Whoever tries again should not meet the same broker if it is gone.
            if error.isRetriable { try? await cluster.refresh([]) }
            throw error
        }
    }

    /// The same, again and again for as long as sending or `check` throws an error that may pass.
    @discardableResult
    func askController<Request: WireRequest>(
        _ request: Request, within limit: ClosedRange<Int16>? = nil,
        check: (Request.Response) throws(ClientError) -> Void
    ) async throws(ClientError) -> Request.Response {
        try await cluster.retrying { () async throws(ClientError) in
            let response = try await sendToController(request, within: limit)
            try check(response)
            return response
        }
    }

    func askLeader<Request: WireRequest>(
        of partition: TopicPartition, _ request: Request, timeoutMilliseconds: Int64? = nil,
        error: (Request.Response) -> (ErrorCode, String?)
    ) async throws(ClientError) -> Request.Response {
        let answers = try await cluster.askLeaders(of: [partition]) {
            leader, _ async throws(ClientError) -> PartitionAnswers<Request.Response> in
            let response = try await leader.send(request, timeoutMilliseconds: timeoutMilliseconds)
            let (code, message) = error(response)
            try code.check("partition \(partition)", message)
            return [partition: .success(response)]
        }
        guard let answer = answers[partition] else { throw .server(.unknownTopicOrPartition, "partition \(partition)") }
        return answer
    }

    /// Asks the coordinator of a group or a transactional id, wherever it is by then, until it succeeds.
    func withCoordinator<Value: Sendable>(
        of id: String, _ kind: Coordinator.Kind = .group,
        _ work: (BrokerConnection, BrokerNode) async throws(ClientError) -> Value
    ) async throws(ClientError) -> Value {
        try await cluster.retrying { () async throws(ClientError) in
            let node = try await cluster.findCoordinator(id, of: kind)
            return try await work(try await connection(to: node.id), node)
        }
    }

    /// What each of `brokers` answers, or each that there is; all are asked again after an error that may pass.
    func askEach<Item: Sendable>(
        of brokers: [NodeID]? = nil, _ work: (BrokerConnection, NodeID) async throws(ClientError) -> [Item]
    ) async throws(ClientError) -> [Item] {
        try await cluster.retrying { () async throws(ClientError) -> [Item] in
            try await cluster.refresh([])
            let known = await cluster.metadata.brokers.keys.sorted()
            var items: [Item] = []
            for node in brokers ?? known { items += try await work(try await cluster.connection(to: node), node) }
            return items
        }
    }

    /// Also to a broker that has not been heard of yet.
    func connection(to broker: NodeID) async throws(ClientError) -> BrokerConnection {
        if await cluster.metadata.brokers[broker] == nil { try await cluster.refresh([]) }
        return try await cluster.connection(to: broker)
    }

    static func unanswered(_ name: String) -> ClientError { .leftOut("'\(name)'") }
}

extension Timestamp {
    /// Nil for the negative number that brokers tell where they have no time.
    init?(ifKnown milliseconds: Int64) {
        guard milliseconds >= 0 else { return nil }
        self.init(milliseconds)
    }
}
