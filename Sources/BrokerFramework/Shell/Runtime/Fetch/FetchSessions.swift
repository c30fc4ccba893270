package import BrokerPrimitives
package import BrokerReplication
package import BrokerWorld

/// The fetch sessions of this broker, and the rules by which a fetch continues, begins or ends one.
package final class FetchSessions: Sendable {
    /// How a fetch is answered.
    package struct Plan: Sendable {
        /// 0 without a session.
        package var sessionID: Int32 = 0
        var session: SharedFetchSession?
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
        var cache: FetchSessionCache<SharedFetchSession>
        /// The session that each connection has begun.
        var begun: [UInt64: Int32] = [:]
    }

    /// A consumer that fetches from more partitions names them every time: the session would be larger than the requests.
    package static let maximumPartitionCount = 10_000

    private let state: UnfairMutex<State>
    private let world: World
    /// Within so many milliseconds each partition that sleeps is read: by that its leader knows that the follower keeps up.
    /// 2,000 a second, where that is in the range: a slow fetch has to read more of them, and gets slower still.
    private let sleep: ClosedRange<Int64>

    /// - Parameter maximumLag: `replica.lag.time.max.ms`.
    package init(slots: Int, maximumLag: Int64 = .max, world: World) {
        sleep = min(max(1, maximumLag / 8), 4000)...max(1, maximumLag / 3)
        // A sixteenth of the memory, where topics have long names; and more partitions than a cluster of such nodes can have.
        let limit = min(1_000_000, Machine.usableByteCount / 8192)
        state = UnfairMutex(State(cache: FetchSessionCache(slots: slots, partitionLimit: limit)))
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
        // Network threads may wait for the session's lock.
        guard mayBeKept, isPrivileged || max(requests.count, forgotten.count) <= Self.maximumPartitionCount else {
            end(sessionID)
            throw notFound
        }
        let (read, before, count) = try entry.withSession { session throws(KafkaError) in
            guard session.usesTopicIDs == usesTopicIDs else { throw KafkaError(.fetchSessionTopicIdError) }
            guard session.nextEpoch == epoch, entry.use(by: peer) else { throw KafkaError(.invalidFetchSessionEpoch) }
            let before = session.count
            session.update(adding: requests, forgetting: forgotten)
            session.advanceEpoch()
            var read = session.requests
            let period = min(max(sleep.lowerBound, Int64(session.count / 2)), sleep.upperBound)
            // Last: producers wait for what the follower says of the others.
            if read.count < session.count { read += session.dueSleepers(at: now, period: period) }
            return (read, before, session.count)
        }
        if count == 0 {
            // Nothing is left to fetch: the session has ended.
            end(sessionID)
            return Plan(requests: [])
        }
        if count > Self.maximumPartitionCount, !isPrivileged {
            end(sessionID)
            throw notFound
        }
        if count != before, !state.withLock({ $0.cache.resize(sessionID, to: count) }) { throw notFound }
        return Plan(sessionID: sessionID, session: entry, requests: read, isIncremental: true)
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
        var made: SharedFetchSession?
        let id = state.withLock { state in
            if let earlier = state.begun.removeValue(forKey: peer) { state.cache.remove(earlier) }
            let id = state.cache.admit(
                size: requests.count, isPrivileged: isPrivileged, now: now, generator: &generator
            ) {
                let entry = SharedFetchSession(FetchSession(usesTopicIDs: usesTopicIDs, requests: requests), of: peer)
                made = entry
                return entry
            }
            if id != 0 { state.begun[peer] = id }
            return id
        }
        return Plan(sessionID: id, session: made, requests: requests)
    }
}
