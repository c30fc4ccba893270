package import BrokerNetwork
internal import BrokerPluginAPI
internal import BrokerPrimitives
internal import BrokerWire
internal import BrokerWorld
internal import Logging
package import NIOCore
internal import Synchronization

/// Takes a connection's frames to the handlers of their APIs.
///
/// The one place where requests are decoded and where the authorizer is asked. What cannot be decoded closes the
/// connection, with one line in the log.
package final class Dispatcher: FrameHandler {
    private let handlers: HandlerTable
    private let authorizer: ContainedAuthorizer
    private let allowsEverything: Bool
    let quotas: ClientQuotas
    let world: World
    private let timers: Timers
    let logger: Logger
    /// Nil where everybody may do everything.
    let audit: AuditLog?
    let complaints: RateLimit
    /// A node that is turned away asks again and again.
    private let refusals: RateLimit
    private let whenDisconnected: @Sendable (Peer) -> Void
    private let interceptor: (any RequestInterceptor)?
    private let side: any WorkThreads
    private let inquiries: any WorkThreads
    private let longRequests: any WorkThreads
    private let largeRequests = TurnsByName()
    /// The connections over which another node has sent a large request: its next ones are told without being decoded.
    private let nodes = Mutex<Set<UInt64>>([])

    /// - Parameter side: for requests that are not quick.
    init(
        handlers: HandlerTable, authorizer: ContainedAuthorizer, quotas: ClientQuotas, side: any WorkThreads,
        threads: BrokerThreads, world: World, logger: Logger,
        interceptor: (any RequestInterceptor)? = nil,
        whenDisconnected: @escaping @Sendable (Peer) -> Void
    ) {
        self.handlers = handlers
        self.authorizer = authorizer
        allowsEverything = authorizer.allowsEverything
        self.quotas = quotas
        (self.world, timers) = (world, threads.timers)
        self.logger = logger
        audit = authorizer.allowsEverything ? nil : AuditLog(world: world, logger: logger)
        complaints = RateLimit(10, world)
        refusals = RateLimit(1, perMilliseconds: 10_000, world)
        self.whenDisconnected = whenDisconnected
        self.interceptor = interceptor
        (self.side, inquiries, longRequests) = (side, threads.inquiries, threads.longRequests)
    }

    package func received(_ frame: ByteBuffer, from peer: Peer, reply: Reply) {
        var body = frame
        do throws(WireError) {
            switch try RequestPreamble.decode(consuming: &body) {
            case .supported(let key, let header):
                guard let route = handlers[key], route.versions.contains(header.requestApiVersion) else {
                    return refuse(key, header.requestApiVersion, header.correlationID, peer, reply)
                }
                // A header can be padded without end.
                let byteCount = max(body.readableBytes, frame.readableBytes &- 1024)
                let arrival = Arrival(
                    version: header.requestApiVersion, correlationID: header.correlationID, clientID: header.clientID,
                    byteCount: byteCount, peer: peer, reply: reply)
                try route.take(self, arrival, body)
            case .unsupportedVersion(let key, let version, let correlationID):
                refuse(key, version, correlationID, peer, reply)
            case .unknownKey(let key, let version, _):
                hangUp(over: "a request of unknown API \(key) version \(version)", peer, reply)
            }
        } catch { refuse(error, peer, reply) }
    }

    private func refuse(_ error: WireError, _ peer: Peer, _ reply: Reply) {
        hangUp(over: "a request that cannot be read: \(error)", peer, reply)
    }

    /// Those that go by what a waiting request may change or learn: a later answer must not tell of an earlier time. And fetches,
    /// whose answers would hold segments open meanwhile, deleted ones too.
    package func waitsForEarlier(_ key: Int16) -> Bool {
        switch APIKey(rawValue: key) {
        case .listOffsets, .offsetForLeaderEpoch, .offsetFetch, .metadata, .describeProducers, .describeGroups,
            .consumerGroupDescribe, .listGroups, .describeTransactions, .listTransactions, .deleteRecords,
            .deleteGroups, .offsetDelete, .fetch:
            true
        default: false
        }
    }

    /// What clients send without waiting to hear of it. Who has left before the answer to anything else asks again.
    private static let unawaited: [APIKey] = [.produce, .offsetCommit, .leaveGroup]

    package func hasEffect(_ frame: ByteBuffer) -> Bool {
        let key = frame.getInteger(at: frame.readerIndex, as: Int16.self)
        return Self.unawaited.contains { $0.rawValue == key }
    }

    package func isAwaited(_ key: Int16, from peer: Peer) -> Bool {
        guard key == APIKey.fetch.rawValue else { return false }
        let context = RequestContext(principal: peer.principal, host: peer.host, listener: peer.listener, clientID: nil)
        return allowsEverything || authorizer.authorize([.cluster(.clusterAction)], for: context) == [.allowed]
    }

    package func hasRecords(_ key: Int16) -> Bool {
        key == APIKey.produce.rawValue || key == APIKey.placeRecords.rawValue
    }

    /// Whether a request has waited so long for its turn that it is dropped, since its client has left. No limit and no quota holds
    /// for connections that are gone: they could leave work for hours.
    func isAbandoned(_ arrival: Arrival, _ key: APIKey) -> Bool {
        let hasLeft = arrival.peer.hasLeft.load(ordering: .relaxed)
        guard hasLeft, key != .produce else { return false }
        let patience: Int64 = Self.unawaited.contains(key) ? 5_000_000_000 : 1_000_000_000
        return world.monotonicNanoseconds() - arrival.reply.receivedAt > patience
    }

    package func disconnected(_ peer: Peer) {
        peer.hasLeft.store(true, ordering: .relaxed)
        nodes.withLock { _ = $0.remove(peer.id) }
        whenDisconnected(peer)
    }

    /// ApiVersions is answered in version 0 with the versions that would do (KIP-511); for anything else there is no
    /// answer that the client could read.
    private func refuse(_ key: APIKey, _ version: Int16, _ correlationID: Int32, _ peer: Peer, _ reply: Reply) {
        guard key == .apiVersions, let range = handlers[.apiVersions]?.versions else {
            return hangUp(over: "a request of \(key.name) version \(version), which is not served", peer, reply)
        }
        let response = ApiVersionsResponse(
            errorCode: .unsupportedVersion,
            apiKeys: [.init(apiKey: key.rawValue, minVersion: range.lowerBound, maxVersion: range.upperBound)])
        guard let encoded = try? FrameEncoder.response(response, version: 0, correlationID: correlationID) else {
            return reply.close()
        }
        reply.send(OutboundFrame(encoded.bytes))
    }

    /// Clients tell their own users of errors. Of a node that is turned away, whoever runs the cluster has to know.
    func answered(_ key: APIKey, with codes: [ErrorCode], _ peer: Peer) {
        let isOfNode = key == .brokerRegistration || key == .brokerHeartbeat || key == .alterPartition
        let usual: [ErrorCode] = [.notController, .invalidUpdateVersion, .newLeaderElected, .ineligibleReplica]
        guard let code = codes.first(where: { isOfNode && !usual.contains($0) || $0 == .inconsistentClusterId }) else {
            return
        }
        refusals.log(
            .warning, "another node is refused", ["api": "\(key.name)", "error": "\(code)", "node": "\(peer.host)"],
            to: logger)
    }

    private func hangUp(over what: String, _ peer: Peer, _ reply: Reply) {
        complaints.log(
            .warning, "closing a connection: \(what)", ["client": "\(peer.host)", "listener": "\(peer.listener)"],
            to: logger)
        reply.close()
    }

    func take<Handler: APIHandler>(
        _ arrival: consuming Arrival, _ body: ByteBuffer, to handler: Handler, _ metrics: RequestMetrics
    ) throws(WireError) {
        if handler.mayBeOutdated, world.monotonicNanoseconds() - arrival.reply.receivedAt < 4_000_000_000 {
            return takeLater(arrival, body, to: handler, metrics)
        }
        metrics.received(version: arrival.version, from: arrival.peer)
        guard arrival.byteCount <= Handler.quickByteCount else { return takeLarge(arrival, body, to: handler, metrics) }
        let request: Handler.Request
        do { request = try arrival.decode(body, isHurried: true) } catch {
            guard error.reason == .excessiveMemory else { throw error }
            return takeLarge(arrival, body, to: handler, metrics)
        }
        if handler.isQuick(request) { return carryOut(request, handler, arrival, metrics) }
        // It holds up nobody but its own connection, which sees its effect with the next request.
        setAside(arrival, Handler.Request.apiKey)
        let waiting = consume arrival
        let work = later(request, handler, waiting, metrics)
        let threads = Handler.waitsForShards ? inquiries : side
        if handler.isLong(request) { return runLong(watched(work, waiting, Handler.Request.apiKey), of: waiting) }
        // A heartbeat that waits behind thousands of clients gets its broker fenced. Who only claims to be a node waits as they do.
        if handler.isFromNode(request), mayBeNode(waiting) { return threads.runFirst(work) }
        threads.run(for: owner(of: waiting, Handler.Request.apiKey, waitsForShards: Handler.waitsForShards), work)
    }

    /// Users, hosts and APIs take turns, however many connections each has. APIs that wait for shards count as one: an owner's busy
    /// shard holds up them all.
    private func owner(of arrival: Arrival, _ key: APIKey, waitsForShards: Bool) -> String {
        "\(waitsForShards ? -1 : key.rawValue) \(arrival.peer.owner)"
    }

    private func setAside(_ arrival: Arrival, _ key: APIKey) {
        arrival.reply.holdNext()
        // Hundreds would be let in before the first shows how many batches it has.
        if key == .produce { arrival.count(partitions: arrival.byteCount / 64) }
        // It may have lain unread for seconds, and its handler must know.
        if key == .writeTxnMarkers, arrival.reply.isHungUp { arrival.peer.hasLeft.store(true, ordering: .relaxed) }
    }

    /// An error would be simpler, but librdkafka hands those of offsets to its caller.
    private func takeLater<Handler: APIHandler>(
        _ arrival: Arrival, _ body: ByteBuffer, to handler: Handler, _ metrics: RequestMetrics
    ) {
        arrival.reply.holdNext()
        let again: @Sendable () -> Void = { [self] in
            if arrival.peer.hasLeft.load(ordering: .relaxed) { return arrival.reply.sendNothing() }
            do throws(WireError) { try take(arrival, body, to: handler, metrics) } catch {
                refuse(error, arrival.peer, arrival.reply)
            }
        }
        _ = timers.schedule(afterMilliseconds: 100) { arrival.reply.runUnlessCrowded(again) }
    }

    private func takeLarge<Handler: APIHandler>(
        _ arrival: Arrival, _ body: ByteBuffer, to handler: Handler, _ metrics: RequestMetrics
    ) {
        let key = Handler.Request.apiKey
        guard arrival.byteCount <= Handler.largestByteCount else {
            return hangUp(
                over: "a \(key.name) request of \(arrival.byteCount) bytes; it can have "
                    + "\(Handler.largestByteCount): ask for less at a time", arrival.peer, arrival.reply)
        }
        // Much is asked for, as a rule.
        setAside(arrival, key)
        let isKnown = nodes.withLock { $0.contains(arrival.peer.id) }
        let work: @Sendable () -> Void = { [self] in
            if isAbandoned(arrival, key) { return arrival.reply.sendNothing() }
            do throws(WireError) {
                // After a crash it tells of every log, and a broker that cannot register does not start.
                let isTrusted = key == .brokerRegistration && mayBeNode(arrival)
                let request: Handler.Request = try arrival.decode(body, isTrusted: isTrusted)
                if !isKnown, handler.isFromNode(request), mayBeNode(arrival) {
                    nodes.withLock { _ = $0.insert(arrival.peer.id) }
                }
                guard handler.isLong(request) else { return carryOut(request, handler, arrival, metrics) }
                runLong(watched(later(request, handler, arrival, metrics), arrival, key), of: arrival)
            } catch { refuse(error, arrival.peer, arrival.reply) }
        }
        // A follower of some hundred busy partitions must not wait behind clients. What is huge would hold up heartbeats.
        if isKnown, arrival.byteCount <= 1 << 20 { return (Handler.waitsForShards ? inquiries : side).runFirst(work) }
        runLarge(watched(work, arrival, key), of: arrival, key, waitsForShards: Handler.waitsForShards)
    }

    /// Work that drops an abandoned request does so without waiting for its turn: until then it would keep its memory.
    private func watched(_ work: @escaping TurnsByName.Work, _ arrival: Arrival, _ key: APIKey) -> TurnsByName.Work {
        let waiting = Mutex<TurnsByName.Work?>(work)
        let once: TurnsByName.Work = { waiting.withLock { $0.take() }?() }
        @Sendable func look() {
            if isAbandoned(arrival, key) { return once() }
            if waiting.withLock({ $0 != nil }) { _ = timers.schedule(afterMilliseconds: 600, look) }
        }
        look()
        return once
    }

    /// Does a step of a large request in its owner's turn.
    func runLarge(
        _ work: @escaping @Sendable () -> Void, of arrival: Arrival, _ key: APIKey, waitsForShards: Bool = false
    ) {
        if arrival.byteCount > 256 << 10 { return runLong(work, of: arrival) }
        let owner = owner(of: arrival, key, waitsForShards: waitsForShards)
        largeRequests.hand(work, of: owner, now: side.now, to: (waitsForShards ? inquiries : side).runLong)
    }

    /// An owner has one thread for what may take seconds, whatever it asks for.
    private func runLong(_ work: @escaping @Sendable () -> Void, of arrival: Arrival) {
        largeRequests.run("long \(arrival.peer.owner)", on: longRequests.run, work)
    }

    /// What carries a request out when its turn has come, unless its client has left.
    private func later<Handler: APIHandler>(
        _ request: Handler.Request, _ handler: Handler, _ arrival: Arrival, _ metrics: RequestMetrics
    ) -> @Sendable () -> Void {
        { [self] in
            if isAbandoned(arrival, Handler.Request.apiKey) { return arrival.reply.sendNothing() }
            carryOut(request, handler, arrival, metrics)
        }
    }

    private func mayBeNode(_ arrival: Arrival) -> Bool {
        rights(of: arrival) { [.cluster(.clusterAction)] }.allows(.cluster(.clusterAction))
    }

    private func carryOut<Handler: APIHandler>(
        _ request: Handler.Request, _ handler: Handler, _ arrival: consuming Arrival, _ metrics: RequestMetrics
    ) {
        let begun = quotas.isActive(.requestPercentage) ? world.monotonicNanoseconds() : nil
        let rights = rights(of: arrival) { handler.actions(for: request) }
        // Who has not logged in can ask for versions under anybody's client id.
        let isCharged =
            quotas.isActive && !arrival.peer.isGuest
            && !(handler.isFromNode(request) && rights.allows(.cluster(.clusterAction)))
            && !(OutboundConfiguration.isOfNode(arrival.context.clientID) && mayBeNode(arrival))
        let call = Call<Handler.Request>(
            arrival, rights: rights, isCharged: isCharged, dispatcher: self, metrics: metrics)
        if let interceptor {
            interceptor.intercept(request, call) { handler.handle($0, $1) }
        } else {
            handler.handle(request, call)
        }
        if let begun, isCharged { charge(since: begun, call.context) }
    }

    /// Counts the time since `begun`, in monotonic nanoseconds, against a client's quota: a thread's for a second is 100 %.
    func charge(since begun: Int64, _ context: RequestContext) {
        _ = quotas.record(Double(world.monotonicNanoseconds() - begun) / 1e7, of: .requestPercentage, for: context)
    }

    /// Whether the client may do `operation` to at least one resource of the type.
    func allows(_ operation: AclOperation, onSome resource: ResourceType, of arrival: Arrival) -> Bool {
        if allowsEverything { return true }
        return authorizer.authorize(operation, onSome: resource, for: arrival.context) == .allowed
    }

    /// - Parameter actions: not asked for when everything is allowed.
    func rights(of arrival: Arrival, to actions: () -> [AuthorizableAction]) -> Rights {
        if allowsEverything { return .everything }
        return authorizer.rights(of: arrival.context, to: actions)
    }
}
