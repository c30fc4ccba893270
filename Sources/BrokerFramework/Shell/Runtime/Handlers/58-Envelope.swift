import BrokerController
import BrokerNetwork
import BrokerPluginAPI
import BrokerPrimitives
import BrokerWire
import NIOCore

/// Takes requests that clients have sent to other brokers to this node's controller, with the clients' own rights (KIP-590).
struct EnvelopeHandler: NodeRequestHandler, GuardedHandler {
    typealias Request = EnvelopeRequest
    /// Answers a question to the controller: the request, its version, the client's rights, and where the answer goes.
    typealias Answer<Question: WireRequest> =
        @Sendable (Question, Int16, Rights, @escaping @Sendable (Question.Response) -> Void) -> Void

    typealias Route =
        @Sendable (RequestHeader, ByteBuffer, RequestContext, Call<EnvelopeRequest>) throws -> Void

    let controller: ControllerDriver
    let metadata: MetadataCache
    let authorizer: ContainedAuthorizer
    let quotas: ClientQuotas
    private let lostCounts = HighestSeen<Int64, Int64>()
    private(set) var routes: [APIKey: Route] = [:]

    /// From now on takes requests of that kind.
    mutating func add<Inner: ControllerRequest>(_: Inner.Type) {
        routes[Inner.apiKey] = { [controller, metadata, authorizer, quotas] header, body, client, call in
            let version = header.requestApiVersion
            let request = try Inner.decode(body, version: version)
            let rights = authorizer.rights(of: client) { request.actions(in: metadata.image) }
            let quota = Inner.strictQuotaVersion.flatMap {
                quotas.mutationQuota(for: client, isStrict: version >= $0)
            }
            var context = ControllerRequestContext(version: version, client: client, rights: rights) {
                quota?.charge($0, $1)
            }
            context.byteCount = body.readableBytes + request.touchedByteCount(in: metadata.image)
            controller.decide(request, for: context, over: call.peer.id) { result in
                if case .failure(let error) = result, error.code == .notController { return call.refuse(error.code) }
                let response = request.response(to: result, version: version)
                call.respond(response.telling(quota?.throttleMilliseconds ?? 0), to: header)
            }
        }
    }

    /// From now on takes questions of that kind, which need the right to describe the cluster.
    mutating func add<Question: WireRequest>(_: Question.Type, _ answer: @escaping Answer<Question>) {
        routes[Question.apiKey] = { [authorizer] header, body, client, call in
            let version = header.requestApiVersion
            let rights = authorizer.rights(of: client) { [.cluster(.describe)] }
            answer(try Question.decode(body, version: version), version, rights) { call.respond($0, to: header) }
        }
    }

    func serve(_ request: EnvelopeRequest, _ call: Call<EnvelopeRequest>) {
        // One that comes after its repeat would undo what its client has done since.
        let isCurrent = lostCounts.note(request.lostCount, of: request.senderID)
        guard isCurrent, controller.trusts(call) else { return call.refuse(.notController) }
        var body = request.requestData
        guard case .supported(let key, let header)? = try? RequestPreamble.decode(consuming: &body),
            let route = routes[key]
        else { return call.refuse(.invalidRequest) }
        guard let client = try? request.client(of: header, listener: call.peer.listener) else {
            return call.refuse(.principalDeserializationFailure)
        }
        do { try route(header, body, client, call) } catch { call.refuse(.invalidRequest) }
    }
}

extension Call<EnvelopeRequest> {
    fileprivate func refuse(_ code: ErrorCode) { respond(EnvelopeResponse(topLevelError: code)) }

    /// Sends what answers the request in the envelope.
    fileprivate func respond(_ response: some WireResponse, to header: RequestHeader) {
        let envelope = try? EnvelopeResponse(
            response, version: header.requestApiVersion, correlationID: header.correlationID)
        respond(envelope ?? EnvelopeResponse(topLevelError: .unknownServerError))
    }
}
