internal import BrokerModel
package import BrokerPrimitives
package import BrokerReplication
package import BrokerWorld
internal import Synchronization

/// The fetch sessions of this broker, and the rules by which a fetch continues, begins or ends one.
package final class FetchSessions: Sendable {
    /// A session that is in use by at most one connection at a time.
    package final class Entry: Sendable {
        private let state: Mutex<FetchSession>
        /// The connection whose fetch has no answer yet. Another one may go on after that: each that waits holds all of the session.
        private let user: Atomic<UInt64>
        private static let nobody = UInt64.max

        init(_ session: FetchSession, of peer: UInt64) {
            state = Mutex(session)
            user = Atomic(peer)
        }

        fileprivate func use(by peer: UInt64) -> Bool {
            let (isFree, last) = user.compareExchange(expected: Self.nobody, desired: peer, ordering: .relaxed)
            return isFree || last == peer
        }

        func answered() { user.store(Self.nobody, ordering: .relaxed) }

        package func withSession<Result: Sendable>(_ body: (inout FetchSession) -> Result) -> Result {
            state.withLock { body(&$0) }
        }
    }

    /// How a fetch is answered.
    package struct Plan: Sendable {
        /// 0 without a session.
        package var sessionID: Int32 = 0
        var session: Entry?
        package var requests: [FetchSession.Request]
        /// Whether only what has changed is told, and not every partition.
        package var isIncremental = false
        /// So many partitions that were named first are read last.
        var rotation = 0

        /// Without a session: begins with the partition of that hash. librdkafka asks in the same order each time.
        mutating func begin(with hash: Int) {
            guard session == nil, let first = requests.firstIndex(where: { $0.key.hashValue == hash }) else { return }
            (requests, rotation) = (Array(requests[first...] + requests[..<first]), first)
        }
    }

    private struct State {
        var cache: FetchSessionCache<Entry>
        /// The session that each connection has begun.
        var begun: [UInt64: Int32] = [:]
    }

    /// A consumer that fetches from more partitions names them every time: the session would be larger than the requests.
    package static let maximumPartitionCount = 10_000

    private let state: UnfairMutex<State>
    private let world: World

    package init(slots: Int, world: World) {
        state = UnfairMutex(State(cache: FetchSessionCache(slots: slots)))
        self.world = world
    }

    /// How many sessions are kept.
    package var count: Int { state.withLock { $0.cache.count } }

    /// What a client says of its session (KIP-227): epoch −1 ends it, 0 begins one, more continues it.
    ///
    /// A follower `isPrivileged`: its session takes the place of a consumer's.
    ///
    /// - Parameter peer: the connection's number. A session ends with the connection that has begun it, or when that begins
    ///   another: no client goes on with one after it has lost its connection.
    package func plan(
        of peer: UInt64, sessionID: Int32, epoch: Int32, usesTopicIDs: Bool, requests: [FetchSession.Request],
        forgotten: [FetchSession.Key], isPrivileged: Bool = false
    ) throws(KafkaError) -> Plan {
        let now = world.monotonicMilliseconds
        // Sessions are bounded by their partitions, so they keep no names that are longer than any topic's, or slower to hash.
        var mayBeKept: Bool {
            usesTopicIDs
                || requests.lazy.map(\.key.topic).allSatisfy { $0.utf8.count <= 255 && $0.isASCII }
        }
        if epoch <= 0 {
            end(sessionID)
            guard epoch == 0, mayBeKept else { return Plan(requests: requests) }
            return begin(requests, of: peer, usesTopicIDs: usesTopicIDs, isPrivileged: isPrivileged, now: now)
        }
        let notFound = KafkaError(.fetchSessionIdNotFound)
        guard let entry = state.withLock({ $0.cache.use(sessionID, now: now) }) else { throw notFound }
        let result: Result<(requests: [FetchSession.Request], growth: Int), KafkaError> =
            entry.withSession { session in
                guard session.usesTopicIDs == usesTopicIDs else { return .failure(.init(.fetchSessionTopicIdError)) }
                guard session.nextEpoch == epoch, entry.use(by: peer) else {
                    return .failure(.init(.invalidFetchSessionEpoch))
                }
                let count = session.count
                session.update(adding: requests, forgetting: forgotten)
                session.advanceEpoch()
                return .success((session.requests, session.count - count))
            }
        let (all, growth) = try result.get()
        if all.isEmpty {
            // Nothing is left to fetch: the session has ended.
            end(sessionID)
            return Plan(requests: [])
        }
        if all.count > Self.maximumPartitionCount && !isPrivileged || !mayBeKept {
            end(sessionID)
            throw notFound
        }
        if growth != 0, !state.withLock({ $0.cache.resize(sessionID, to: all.count) }) { throw notFound }
        return Plan(sessionID: sessionID, session: entry, requests: all, isIncremental: true)
    }

    /// The partitions of a session, as its client named them; none if there is no such session.
    package func keys(of sessionID: Int32) -> [FetchSession.Key] {
        state.withLock { $0.cache[sessionID] }?.withSession { $0.requests.map(\.key) } ?? []
    }

    /// Ends a session, if there is one.
    package func end(_ sessionID: Int32) {
        if sessionID != 0 { state.withLock { $0.cache.remove(sessionID) } }
    }

    /// The connection is gone.
    package func disconnected(_ peer: UInt64) {
        state.withLock { state in
            if let id = state.begun.removeValue(forKey: peer) { state.cache.remove(id) }
        }
    }

    private func begin(
        _ requests: [FetchSession.Request], of peer: UInt64, usesTopicIDs: Bool, isPrivileged: Bool, now: Int64
    ) -> Plan {
        guard requests.count <= Self.maximumPartitionCount || isPrivileged else { return Plan(requests: requests) }
        var generator = world.generator
        var made: Entry?
        let id = state.withLock { state in
            if let earlier = state.begun.removeValue(forKey: peer) { state.cache.remove(earlier) }
            let id = state.cache.admit(
                size: requests.count, isPrivileged: isPrivileged, now: now, generator: &generator
            ) {
                let entry = Entry(FetchSession(usesTopicIDs: usesTopicIDs, requests: requests), of: peer)
                made = entry
                return entry
            }
            if id != 0 { state.begun[peer] = id }
            return id
        }
        return Plan(sessionID: id, session: made, requests: requests)
    }
}
