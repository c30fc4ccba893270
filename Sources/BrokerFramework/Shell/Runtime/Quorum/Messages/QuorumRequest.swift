package import BrokerConsensus
internal import BrokerPrimitives
package import BrokerWire

/// A request between replicas of the metadata log, in the form that goes over the network.
package protocol QuorumRequest: WireRequest where Response: TopLevelErrorResponse {
    /// What it says; nil if it is not about the metadata log alone.
    func message(version: Int16) -> RaftRequest?

    /// The answer that says `reply`, which has no error for the whole request.
    static func response(_ reply: QuorumReply, version: Int16) -> Response

    /// What an answer says; nil if it is not about the metadata log alone.
    static func reply(_ response: Response) -> QuorumReply?
}

/// Where a leader is found, as answers tell it.
typealias LeaderAddress = (nodeID: Int32, host: String, port: Int)

extension BrokerConsensus.ResponseHeader {
    /// - Parameter addresses: those of `NodeEndpoints`.
    init(
        _ topLevel: ErrorCode, _ partition: ErrorCode, leaderID: Int32, epoch: Int32, _ addresses: [LeaderAddress]
    ) {
        self.init(
            error: topLevel == .none ? partition : topLevel, leaderID: leaderID < 0 ? nil : leaderID,
            leaderEpoch: epoch,
            leaderEndpoints: addresses.filter { $0.nodeID == leaderID }.map {
                Endpoint(name: "", host: $0.host, port: $0.port)
            })
    }

    /// The leader's address, for `NodeEndpoints`.
    func leaderAddresses(if hasPlace: Bool) -> [(nodeID: Int32, host: String, port: UInt16)] {
        guard hasPlace, let leaderID, let endpoint = leaderEndpoints.first else { return [] }
        return [(nodeID: leaderID, host: endpoint.host, port: UInt16(clamping: endpoint.port))]
    }
}

extension Collection {
    /// The one element; nil if there are none or several.
    var only: Element? { count == 1 ? first : nil }
}
