import BrokerController
import BrokerMetadata
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import BrokerWorld

/// Takes requests that change the metadata to the controller: CreateTopics, AlterConfigs and all the others.
struct ControllerRequestHandler<Request: ControllerRequest>: APIHandler {
    let controller: ControllerDriver
    let metadata: MetadataCache
    /// Whether other nodes send it here for themselves, which no topic policy judges. Their clients' come in envelopes.
    let comesFromNodes: Bool
    let standstill: Standstill?

    /// What has lain unread may have been given up, and done by another node: it would delete the topic that was made anew.
    var mayBeOutdated: Bool { standstill?.hasStood(at: controller.timers.now()) == true }

    /// Each megabyte takes the controller half a second. Requests about tokens need no right.
    static var largestByteCount: Int { Request.needsProof ? 64 << 10 : 8 << 20 }

    func actions(for request: Request) -> [AuthorizableAction] {
        request.actions(in: metadata.image) + (comesFromNodes ? [.cluster(.clusterAction)] : [])
    }

    func handle(_ request: Request, _ call: Call<Request>) {
        func refuse(_ error: KafkaError) { call.respond(request.response(to: error, version: call.version)) }
        guard !Request.needsProof || call.peer.hasProof else { return refuse(.noProof) }
        guard controller.trusts(call) else { return refuse(KafkaError(.notController)) }
        // The right to look is enough neither for the controller's time nor for lines in the log.
        let looks: [AclOperation] = [.describe, .describeConfigs]
        if call.rights.denyAll(of: { actions(for: request).filter { !looks.contains($0.operation) } }),
            let refusal = controller.refusal(of: request, for: ControllerRequestContext(call, nil), metadata.image)
        {
            return call.respond(refusal)
        }
        if let excess = request.excess { return refuse(excess) }
        let quota = Request.strictQuotaVersion.flatMap { call.mutationQuota(strictSince: $0) }
        // Clients hear why nothing is decided before they give up.
        let wait = min(25_000, request.timeoutMs > 0 ? Int64(request.timeoutMs) : .max)
        // librdkafka gives up without leaving.
        guard standstill?.delay(ofReadAt: call.receivedAt) ?? 0 < wait else {
            let late = KafkaError(.requestTimedOut, "The broker has stood still for too long; nothing was changed.")
            return refuse(late)
        }
        // What is deleted has no name afterwards.
        let subjects = request.validateOnly ? [] : request.subjects(in: metadata.image)
        var context = ControllerRequestContext(call, quota)
        context.byteCount += request.touchedByteCount(in: metadata.image)
        // Where this controller is not the active one, it goes on with this node's own rights.
        if comesFromNodes, call.rights.allows(.cluster(.clusterAction)), call.rights.allows(.cluster(.create)) {
            context.client = nil
        }
        if let deletion = request as? DeleteTopicsRequest {
            // It is sent again where its answer is lost, and must not take a topic that was made anew meanwhile.
            let topics = metadata.image.topics
            let meant = (deletion.topicNames + deletion.topics.compactMap(\.name)).compactMap { topics[$0] }.map {
                ($0.name, $0.id)
            }
            context.isAbandoned = { call.isAbandoned || meant.contains { (metadata.image.topics[$0]?.id ?? $1) != $1 } }
        }
        controller.submit(request, for: context, within: wait) { result in
            switch result {
            case .success(let response):
                call.respond(
                    response, throttleMilliseconds: max(quota?.throttleMilliseconds ?? 0, response.toldMilliseconds)
                ) {
                    (response as? any TopLevelErrorResponse)?.errorCode ?? ErrorCode.none == .none ? subjects : []
                }
            case .failure(let error):
                call.respond(request.response(to: error, version: call.version)) {
                    // What was given up on may still be done.
                    error.code == .requestTimedOut ? subjects : []
                }
            }
        }
    }
}

extension ControllerRequestContext {
    init<Request>(_ call: Call<Request>, _ quota: MutationQuota?) {
        self.init(version: call.version, client: call.context, rights: call.rights) { quota?.charge($0, $1) }
        isAbandoned = { call.isAbandoned }
        byteCount = call.byteCount
    }
}
