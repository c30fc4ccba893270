import BrokerController
import BrokerMetadata
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire

/// Tells which broker coordinates a group or a transaction; makes their topic when the first one is asked for.
struct FindCoordinatorHandler: APIHandler {
    private typealias Found = FindCoordinatorResponse.Coordinator

    /// What is kept in one topic.
    struct Kind: Sendable {
        let topic: CoordinatorTopic
        /// Calls its body when the shard of a key can answer, or will not soon.
        let whenReady: @Sendable (String, @escaping @Sendable () -> Void) -> Void
        let action: @Sendable (String) -> AuthorizableAction
    }

    let groups: Kind
    let transactions: Kind
    let metadata: MetadataCache
    let endpoints: Endpoints

    private func kind(_ type: Int8) -> Kind? { type == 0 ? groups : type == 1 ? transactions : nil }

    func actions(for request: FindCoordinatorRequest) -> [AuthorizableAction] {
        guard let kind = kind(request.keyType) else { return [] }
        return ([request.key] + request.coordinatorKeys).map(kind.action)
    }

    func isQuick(_ request: FindCoordinatorRequest) -> Bool { request.coordinatorKeys.count <= 100 }

    func handle(_ request: FindCoordinatorRequest, _ call: Call<FindCoordinatorRequest>) {
        let keys = call.version >= 4 ? request.coordinatorKeys.once { $0 } : [request.key]
        guard let kind = kind(request.keyType), keys.contains(where: { call.rights.allows(kind.action($0)) }) else {
            return respond(keys.map { find($0, request, call, failure: nil) }, call)
        }
        kind.topic.ensure { [self] failure in
            // On a new topic the answer waits until the coordinator is there, so that the client need not try twice.
            kind.whenReady(keys.first ?? "") {
                let answer: @Sendable () -> Void = {
                    respond(keys.map { find($0, request, call, failure: failure) }, call)
                }
                // The controller and timers call back on threads that have no time for many.
                if call.byteCount > 1024 { call.runLarge(answer) } else { answer() }
            }
        }
    }

    private func find(
        _ key: String, _ request: FindCoordinatorRequest, _ call: Call<FindCoordinatorRequest>, failure: KafkaError?
    ) -> Found {
        func refuse(_ code: ErrorCode, _ message: String?) -> Found {
            Found(key: key, nodeID: -1, host: "", port: -1, errorCode: code, errorMessage: message)
        }
        guard let kind = kind(request.keyType) else {
            let name = request.keyType == Self.share ? "Share groups" : "Coordinators of this type"
            return refuse(.invalidRequest, "\(name) are not served by this broker yet.")
        }
        let action = kind.action(key)
        guard call.rights.allows(action) else { return refuse(action.refusal, "Not authorized.") }
        if let failure { return refuse(failure.code, failure.message) }
        let image = metadata.image
        guard let partition = image.topics.partition(image.topics.home(of: key, in: kind.topic.name)),
            let broker = image.brokers[partition.leader], !broker.isFenced,
            let address = endpoints.address(of: broker, for: call.peer)
        else { return refuse(.coordinatorNotAvailable, "The coordinator is not available.") }
        return Found(key: key, nodeID: broker.id, host: address.host, port: Int32(address.port))
    }

    private func respond(_ found: [Found], _ call: Call<FindCoordinatorRequest>) {
        guard call.version < 4, let only = found.first else {
            return call.respond(FindCoordinatorResponse(coordinators: found))
        }
        call.respond(
            FindCoordinatorResponse(
                errorCode: only.errorCode, errorMessage: only.errorMessage, nodeID: only.nodeID, host: only.host,
                port: only.port))
    }

    private static let share: Int8 = 2
}
