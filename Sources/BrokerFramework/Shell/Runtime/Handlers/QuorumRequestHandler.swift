import BrokerConsensus
import BrokerPrimitives
import BrokerWire

/// Takes what other replicas of the metadata log ask to this node's: votes, fetches and all the others.
struct QuorumRequestHandler<Request: QuorumRequest>: NodeRequestHandler, GuardedHandler {
    let controller: ControllerDriver

    func isQuick(_ request: Request) -> Bool { true }

    func serve(_ request: Request, _ call: Call<Request>) throws(KafkaError) {
        guard var message = request.message(version: call.version) else { throw KafkaError(.invalidRequest) }
        // This node would log in there.
        if !controller.trusts(call) { message.forgetEndpoints() }
        controller.received(message) { reply in
            let error = reply.reply.header.topLevelError
            call.respond(error == .none ? Request.response(reply, version: call.version) : .init(topLevelError: error))
        }
    }
}

extension RaftRequest {
    /// Leaves a leader to be found where the voters are known to be.
    fileprivate mutating func forgetEndpoints() {
        switch self {
        case .beginQuorumEpoch(var request):
            request.leaderEndpoints = []
            self = .beginQuorumEpoch(request)
        case .endQuorumEpoch(var request):
            request.leaderEndpoints = []
            self = .endQuorumEpoch(request)
        case .vote, .fetch, .fetchSnapshot: break
        }
    }
}
