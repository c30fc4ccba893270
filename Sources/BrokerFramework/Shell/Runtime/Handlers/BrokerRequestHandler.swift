import BrokerController
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Serves an API that only nodes may use.
protocol NodeRequestHandler: APIHandler {}

extension NodeRequestHandler {
    func isFromNode(_ request: Request) -> Bool { true }

    func actions(for request: Request) -> [AuthorizableAction] { [.cluster(.clusterAction)] }
}

/// Takes what other brokers tell or ask of their own accord to this node's controller: heartbeats, changes of who is in sync
/// and all the others.
struct BrokerRequestHandler<Request: ControllerCommand>: NodeRequestHandler {
    let controller: ControllerDriver
    private let connections = HighestSeen<Int, UInt64>()

    func handle(_ request: Request, _ call: Call<Request>) {
        guard call.rights.allows(.cluster(.clusterAction)) else {
            return call.respond(request.response(to: .noRight, version: call.version))
        }
        // One that the network has held up would take the place of its broker's next process, with the ends that logs had before.
        if let id = (request as? BrokerRegistrationRequest)?.brokerID, !connections.note(call.peer.id, of: Int(id) + 1)
        {
            return call.close(.networkException)
        }
        var context = ControllerRequestContext.broker
        context.version = call.version
        controller.decide(request, for: context) { call.respond(request.response(to: $0, version: call.version)) }
    }
}
