package import BrokerNetwork
package import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire
internal import BrokerWorld
internal import Logging
package import NIOCore

/// One request on its way through a handler: who asks, in which version, with which rights, and the way to answer.
package final class Call<Request: WireRequest>: Sender {
    package let rights: Rights
    /// Whether it counts against quotas.
    let isCharged: Bool
    private let arrival: Arrival
    private let dispatcher: Dispatcher
    private let metrics: RequestMetrics
    /// Where the end goes instead; nil, as a rule, for to the client.
    private let diversion: (@Sendable (CallEnd<Request.Response>) -> Void)?
    /// Nil where nobody audits.
    private let denied: AuditLog.Denied?

    init(
        _ arrival: Arrival, rights: Rights, isCharged: Bool, dispatcher: Dispatcher, metrics: RequestMetrics,
        diversion: (@Sendable (CallEnd<Request.Response>) -> Void)? = nil
    ) {
        self.arrival = arrival
        denied = dispatcher.audit == nil ? nil : AuditLog.Denied()
        self.rights = denied?.noting(rights) ?? rights
        self.isCharged = isCharged
        self.dispatcher = dispatcher
        self.metrics = metrics
        self.diversion = diversion
    }

    package var version: Int16 { arrival.version }
    package var peer: Peer { arrival.peer }
    package var connection: Peer? { arrival.peer }
    /// The size of the request.
    var byteCount: Int { arrival.byteCount }
    /// Who asks, for plug-ins.
    package var context: RequestContext { arrival.context }
    private var reply: Reply { arrival.reply }
    private var quotas: ClientQuotas { dispatcher.quotas }

    /// The client's rights to what has only shown while the request was carried out. Asks the authorizer.
    package func rights(to actions: () -> [AuthorizableAction]) -> Rights {
        dispatcher.rights(of: arrival, to: actions)
    }

    /// Whether the client may do `operation` to at least one resource of the type. Asks the authorizer.
    package func allows(_ operation: AclOperation, onSome resource: ResourceType) -> Bool {
        dispatcher.allows(operation, onSome: resource, of: arrival)
    }

    /// The event loop of the connection.
    package var eventLoop: any EventLoop { reply.eventLoop }

    /// Whether the client can still be answered. On the event loop.
    package var isWanted: Bool { reply.isWanted }

    /// Whether it need not be begun any more, since the client has left. On any thread.
    package var isAbandoned: Bool { dispatcher.isAbandoned(arrival, Request.apiKey) }

    /// What to hand to a queue in place of `work`, so that clients who come and go cannot fill it for hours.
    func unlessAbandoned(_ work: @escaping @Sendable () -> Void) -> @Sendable () -> Void {
        { [self] in if isAbandoned { respondNothing() } else { work() } }
    }

    /// Calls `work` on the event loop when that has looked after its other connections. On the event loop.
    package func takeTurn(_ work: @escaping @Sendable () -> Void) { reply.takeTurn { self.pay(for: work) } }

    /// The same if many have had the event loop in a row, and otherwise at once. From any thread.
    func runUnlessCrowded(_ work: @escaping @Sendable () -> Void) { reply.runUnlessCrowded(work) }

    /// Goes on with a large request that has waited for somebody: on a thread that has the time, in its owner's turn.
    func runLarge(_ work: @escaping @Sendable () -> Void) { dispatcher.runLarge(work, of: arrival, Request.apiKey) }

    /// Lets the connection's next request wait for the answer to this one. On the event loop.
    package func holdNext() { reply.holdNext() }

    /// Lets the connection's next request begin after all.
    func letNext() { reply.letNext() }

    /// The same call, fit to wait for long outside all budgets: a client's id can have 32 KB.
    ///
    /// - Parameter action: the only one that it is asked about.
    func lightened(for action: AuthorizableAction) -> Call {
        guard let id = arrival.clientID, id.utf8.count > 512, rights.allows(action) else { return self }
        var arrival = arrival
        arrival.clientID = id.excerpt
        return Call(
            arrival, rights: .asked { $0 == action }, isCharged: isCharged, dispatcher: dispatcher,
            metrics: metrics,
            diversion: diversion)
    }

    /// Says that what is needed of a request has been copied, for one whose answer may take days.
    func releaseFrame() { reply.count(as: 0) }

    /// Says that it waits for so many partitions. For a small request with few that changes too little.
    func count(partitions: Int) { if partitions > 4 || byteCount > 1 << 20 { arrival.count(partitions: partitions) } }

    /// When the request arrived, in monotonic nanoseconds.
    package var receivedAt: Int64 { reply.receivedAt }

    /// Sends the answer. `regions` are the file ranges for the deferred payloads in it, in their order.
    ///
    /// If the client is over a quota, the answer tells it for how long to wait, and so long the connection takes no more
    /// requests (KIP-219); `throttleMilliseconds` is the wait for what only the handler knows of. Where the request may have
    /// changed the cluster, `subjects` tells what, for who audits.
    package func respond(
        _ response: Request.Response, regions: [StorageRegion] = [], throttleMilliseconds: Int64 = 0,
        changing subjects: (() -> [String])? = nil
    ) {
        if let diversion {
            return diversion(.answer(response, regions: regions, throttleMilliseconds: throttleMilliseconds))
        }
        let wait = encode(response) { frame in
            note(frame.errorCodes, subjects)
            metrics.answered(since: arrival.reply.receivedAt, to: arrival.peer)
            let wait = max(throttleMilliseconds, isCharged ? charge(frame.count + frame.splicedByteCount) : 0)
            if wait == 0 { arrival.reply.send(frame, regions: regions, to: arrival.peer, pausing: 0) }
            return wait
        }
        guard let wait else { return note([.unknownServerError], subjects) }
        guard wait > 0 else { return }
        encode(response.telling(wait)) { reply.send($0, regions: regions, to: peer, pausing: wait) }
    }

    /// Nil if it cannot be encoded; the connection is closed then.
    @discardableResult
    private func encode<Result>(_ response: Request.Response, _ use: (borrowing WireWriter) -> Result) -> Result? {
        do {
            return try FrameEncoder.response(response, version: version, correlationID: arrival.correlationID, use)
        } catch {
            dispatcher.complaints.log(
                .error, "an answer could not be encoded; the connection is closed",
                ["api": "\(Request.apiKey.name)", "version": "\(version)", "error": "\(error)"], to: dispatcher.logger)
            reply.close()
            return nil
        }
    }

    /// Tells those who count and audit what an answer says.
    private func note(_ errors: [ErrorCode], _ subjects: (() -> [String])?) {
        if !errors.isEmpty {
            metrics.failed(errors)
            dispatcher.answered(Request.apiKey, with: errors, peer)
            dispatcher.audit?.answered(Request.apiKey, errors, denied, context)
        }
        if let subjects { dispatcher.audit?.changed(Request.apiKey, subjects(), errors: errors, context) }
    }

    /// The request wants no answer.
    package func respondNothing() {
        if let diversion { return diversion(.nothing) }
        metrics.answered(since: reply.receivedAt, to: peer)
        reply.sendNothing(pausing: isCharged ? chargeTraffic(0) : 0)
    }

    /// Closes the connection after the answers before this one.
    package func close() {
        if let diversion { return diversion(.close) }
        reply.close()
    }

    /// Closes the connection after the answers before this one, because of `error`, which no answer tells.
    package func close(_ error: ErrorCode) {
        metrics.failed([error])
        dispatcher.audit?.answered(Request.apiKey, [error], denied, context)
        close()
    }

    // MARK: Diverting

    /// The same call for a handler, but its end goes to `diversion`. Whoever diverts a call ends the original.
    package func diverted(to diversion: @escaping @Sendable (CallEnd<Request.Response>) -> Void) -> Call {
        Call(
            arrival, rights: rights, isCharged: isCharged, dispatcher: dispatcher, metrics: metrics,
            diversion: diversion)
    }

    /// Ends the call in one of the three ways.
    package func end(_ end: CallEnd<Request.Response>) {
        switch end {
        case .answer(let response, let regions, let wait):
            respond(response, regions: regions, throttleMilliseconds: wait)
        case .nothing: respondNothing()
        case .close: close()
        }
    }
}

/// How a call ends.
package enum CallEnd<Response: WireResponse>: Sendable {
    /// `throttleMilliseconds` is the wait for what only the handler knows of.
    case answer(Response, regions: [StorageRegion], throttleMilliseconds: Int64)
    /// The request wanted no answer.
    case nothing
    /// The connection is closed.
    case close
}

// MARK: Quotas

/// A client's request, which pays for the time that it takes on other threads than its handler's.
package protocol Payer: Sendable {
    /// Whose share it takes: `PrincipalName.owner`.
    var owner: String { get }

    /// Does `work`, and counts its time against `request_percentage`.
    func pay(for work: () -> Void)

    /// Whether it need not be begun any more, since the client has left.
    var isAbandoned: Bool { get }
}

extension Call: Payer {
    package var owner: String { peer.owner }

    package func pay(for work: () -> Void) {
        guard isCharged, quotas.isActive(.requestPercentage) else { return work() }
        let begun = dispatcher.world.monotonicNanoseconds()
        work()
        dispatcher.charge(since: begun, context)
    }

    /// The quota for changes of the metadata; nil if there is none. Who speaks `strictVersion` knows the error for what
    /// is over it.
    package func mutationQuota(strictSince strictVersion: Int16) -> MutationQuota? {
        quotas.mutationQuota(for: context, isStrict: version >= strictVersion)
    }

    /// It is charged with the answer: all that was begun before would end in one pause that outlasts the client.
    var hasProducerQuota: Bool { isCharged && quotas.limits(.producerByteRate, of: context) }

    package func charge(produced byteCount: Int) {
        if isCharged { _ = quotas.record(Double(byteCount), of: .producerByteRate, for: context) }
    }

    /// How many bytes of records the client may get now; nil for any number.
    package var fetchByteCount: Int? { isCharged ? quotas.fetchByteCount(for: context) : nil }

    /// Asked when a fetch is answered: hundreds may have waited for the same record.
    func allowsFetch(of byteCount: Int) -> Bool { quotas.allowsFetch(of: byteCount, for: context) }

    /// For how long the client must wait after this request, in milliseconds.
    private func charge(_ responseByteCount: Int) -> Int64 {
        // How clients sign in is not held against them.
        if Request.apiKey == .saslHandshake || Request.apiKey == .saslAuthenticate { return 0 }
        let wait = max(chargeTraffic(responseByteCount), quotas.debt(.requestPercentage, of: context))
        // Other nodes ask this to see that the broker runs, and may share a quota with clients: see `AnswerPulse`.
        return Request.apiKey == .apiVersions ? min(wait, 1000) : wait
    }

    private func chargeTraffic(_ responseByteCount: Int) -> Int64 {
        switch Request.apiKey {
        case .produce: quotas.record(Double(arrival.byteCount), of: .producerByteRate, for: context)
        case .fetch, .searchRecords: quotas.record(Double(responseByteCount), of: .consumerByteRate, for: context)
        default: 0
        }
    }
}

extension WireResponse {
    /// For how long it tells its client to wait: the active controller counts changes, on whichever node it is.
    var toldMilliseconds: Int64 { Int64((self as? any ThrottledResponse)?.throttleTimeMs ?? 0) }

    /// The same response, telling its client to wait; as it is if it cannot.
    func telling(_ milliseconds: Int64) -> Self {
        guard var throttled = self as? any ThrottledResponse else { return self }
        throttled.throttleTimeMs = Int32(clamping: milliseconds)
        return throttled as? Self ?? self
    }
}
