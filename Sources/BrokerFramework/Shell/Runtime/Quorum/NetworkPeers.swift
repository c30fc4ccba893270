import BrokerConsensus
import BrokerNetwork
import BrokerPrimitives
import BrokerWire
import Synchronization

/// The other replicas of the metadata log, over the network: a connection to each, opened when it is needed.
final class NetworkPeers: QuorumPeers, Sendable {
    typealias Answer = @Sendable (CorrelationID, Result<QuorumReply, QuorumPeerFailure>) -> Void

    private struct State {
        var connections: [Int32: OutboundConnection] = [:]
        var answer: Answer?
        /// How often in a row no connection could be opened.
        var failureCount = 0
    }

    private let configuration: OutboundConfiguration
    /// Addresses that count for more than those in the log.
    private let named: VoterSet?
    private let bootstrap: [Endpoint]
    private let state = Mutex(State())

    /// - Parameter bootstrap: whom a node that never votes asks in place of a voter that is not there: all that it knows of may have
    ///   been replaced while it was away. Whoever is asked names the leader.
    init(_ configuration: OutboundConfiguration, named: VoterSet?, bootstrap: [Endpoint]) {
        (self.configuration, self.named, self.bootstrap) = (configuration, named, bootstrap)
    }

    /// Says what is done with answers. Before the first request.
    func whenAnswered(_ answer: @escaping Answer) { state.withLock { $0.answer = answer } }

    func stop() { state.withLock { $0 = State() } }

    func send(_ request: RaftRequest, _ correlation: CorrelationID, to node: Int32, endpoints: [Endpoint]) {
        let endpoints = named?[node]?.endpoints ?? endpoints
        let failureCount = state.withLock { $0.failureCount }
        let isLost = !bootstrap.isEmpty && failureCount > Self.patience && failureCount % 2 == 0
        guard let endpoint = isLost ? bootstrap[failureCount / 2 % bootstrap.count] : endpoints.first else {
            return answered(correlation, .failure(.noAnswer))
        }
        if let known = state.withLock({ $0.connections[node] }), known.isOpen, known.address == endpoint.address {
            return exchange(request, correlation, known)
        }
        OutboundConnection.open(
            host: endpoint.host, port: endpoint.port, configuration: configuration
        ) { [self] result in
            switch result {
            case .success(let connection):
                state.withLock { $0.connections[node] = connection }
                exchange(request, correlation, connection)
            case .failure(let error):
                state.withLock { $0.failureCount += 1 }
                let isItsOwn = endpoint.address == endpoints.first?.address
                answered(correlation, .failure(error.isRefused && isItsOwn ? .isGone : .noAnswer))
            }
        }
    }

    private static let patience = 5

    private func answered(_ correlation: CorrelationID, _ result: Result<QuorumReply, QuorumPeerFailure>) {
        state.withLock { $0.answer }?(correlation, result)
    }

    private func exchange(_ request: RaftRequest, _ correlation: CorrelationID, _ connection: OutboundConnection) {
        state.withLock { $0.failureCount = 0 }
        switch request {
        case .vote(let message):
            guard message.isPreVote, let version = try? connection.version(of: BrokerWire.VoteRequest.self), version < 2
            else { return exchange(correlation, connection) { _ in BrokerWire.VoteRequest(message) } }
            // Voters of Kafka 3 know no pre-vote, and the core is told so.
            let header = BrokerConsensus.ResponseHeader(
                error: .unsupportedVersion, leaderID: nil, leaderEpoch: message.epoch)
            answered(correlation, .success(QuorumReply(.vote(.init(header: header, isGranted: false)))))
        case .beginQuorumEpoch(let message):
            exchange(correlation, connection) { _ in BrokerWire.BeginQuorumEpochRequest(message) }
        case .endQuorumEpoch(let message):
            exchange(correlation, connection) { _ in BrokerWire.EndQuorumEpochRequest(message) }
        case .fetch(let message):
            exchange(correlation, connection) { BrokerWire.FetchRequest(message, version: $0) }
        case .fetchSnapshot(let message):
            exchange(correlation, connection) { _ in BrokerWire.FetchSnapshotRequest(message) }
        }
    }

    private func exchange<Request: QuorumRequest>(
        _ correlation: CorrelationID, _ connection: OutboundConnection, _ request: (Int16) -> Request
    ) {
        guard let version = try? connection.version(of: Request.self) else {
            return answered(correlation, .failure(.noAnswer))
        }
        connection.submit(request(version), version: version) { [self] result in
            let reply = (try? result.get()).flatMap(Request.reply)
            answered(correlation, reply.map { .success($0) } ?? .failure(.noAnswer))
        }
    }
}
