import BrokerPrimitives

/// One replica of a Raft log in KRaft's manner: elections with pre-vote, replication by pull.
///
/// A pure value. ``step(_:now:)`` takes an event and returns what to do about it, in order. See `Overview.swift` for the
/// words, the driver's duties and the states.
///
/// Not to be copied into two lives: only the newest value knows what has been promised.
package struct RaftReplica: Sendable {
    package let local: ReplicaKey
    package let clusterID: String
    package let configuration: RaftConfiguration
    package internal(set) var voterHistory: VoterHistory

    /// The log as it is once the effects so far are carried out.
    package internal(set) var log: LogShape
    /// Records below are committed. After a start, at least the end of the latest snapshot.
    package internal(set) var highWatermark: Int64
    /// The most that a leader has called committed, here or not. It does so only with a record of its own epoch.
    var toldCommitted = OffsetAndEpoch(offset: 0, epoch: .min)

    var role: Role
    var flushes: PendingFlushes
    var outbound = OutboundRequests()
    var random: SeededChance
    var now: Int64 = .min
    var effects: [Effect] = []
    /// What lies in `quorum-state`; nil if there is no such file yet.
    var persisted: ElectionState?
    var announced: LeaderAndEpoch?
    /// Elections lost in a row.
    var lostElections = 0
    /// A downloaded snapshot that the driver is verifying.
    var installing: Snapshot?
    var shutdownDeadline: Int64?
    var hasStarted = false
    /// Whether the log has had everything that its leader had committed at a time after the start.
    package internal(set) var hasCaughtUp = false
    /// Says nothing and does nothing any more.
    package internal(set) var isSilent = false

    /// Takes up what was found on disk; nothing happens before ``Event/started``.
    ///
    /// - Parameters:
    ///   - voters: by the newest snapshot and by the log.
    ///   - electionState: the content of `quorum-state`, nil if there is none.
    ///   - log: the log after recovery. All of it must be durable, and its epochs and snapshots must be those on disk.
    ///   - seed: where the replica's chance begins; different for each replica and each life.
    package init(
        local: ReplicaKey, clusterID: String, voters: VoterHistory, configuration: RaftConfiguration,
        electionState: ElectionState?, log: LogShape, seed: UInt64
    ) {
        self.local = local
        self.clusterID = clusterID
        voterHistory = voters
        self.configuration = configuration
        self.log = log
        highWatermark = max(log.startOffset, log.latestSnapshot?.id.offset ?? 0)
        flushes = PendingFlushes(durableEndOffset: log.endOffset)
        random = SeededChance(seed: seed)
        persisted = electionState
        // An epoch in the log that is newer than the file: the file was lost, or is old where no election depends on it.
        let epoch = max(electionState?.epoch ?? 0, log.lastEpoch)
        let isOfThisEpoch = electionState?.epoch == epoch
        role = .unattached(
            Unattached(
                epoch: epoch, leaderID: isOfThisEpoch ? electionState?.leaderID : nil,
                votedFor: isOfThisEpoch ? electionState?.votedFor : nil, electionDeadline: nil))
    }

    /// Takes an event and says what to do about it, in order.
    ///
    /// - Parameter now: monotonic time in milliseconds, from any origin; an earlier one than before counts as the same.
    package mutating func step(_ event: Event, now: Int64) -> [Effect] {
        guard !isSilent else { return [] }
        self.now = max(self.now, now)
        outbound.expire(now: self.now)
        handle(event)
        poll()
        return exchange(&effects, with: [])
    }

    /// Whether it follows, and has yet to copy what is committed.
    package var isBehind: Bool { if case .follower(let follower) = role { follower.isBehind } else { false } }

    /// Whether it leads, but most voters have been silent for so long that they may have elected another.
    package func mayBeDeposed(at now: Int64) -> Bool {
        guard case .leader(let leader) = role, let deadline = leader.checkQuorumDeadline else { return false }
        return deadline - now < configuration.checkQuorumTimeoutMilliseconds / 2
    }

    private mutating func handle(_ event: Event) {
        if event == .started { return start() }
        Invariant.startsOnce.require(hasStarted, "an event came before .started")
        switch event {
        case .started, .ticked: break
        case .requestReceived(let token, let request): received(request, token)
        case .responseReceived(let correlation, let response): received(response, correlation)
        case .requestFailed(let correlation, let isGone): failed(correlation, isGone: isGone)
        case .nodeIsGone(let node): leaderIsGone(node)
        case .appended(let epoch, let recordCount): appended(recordCount, epoch: epoch)
        case .resignationRequested(let epoch): if epoch == self.epoch { resignIfLeader() }
        case .votersAppended(let epoch, let voters): votersAppended(voters, epoch: epoch)
        case .votersRead(let voters, let offset): votersRead(voters, at: offset)
        case .logFlushed(let token): flushes.complete(token)
        case .snapshotCreated(let snapshot): created(snapshot)
        case .logPrefixDropped(let id): droppedPrefix(before: id)
        case .snapshotInstalled(let id): installed(id)
        case .snapshotRejected(let id): if installing?.id == id { installing = nil }
        case .shutdownRequested(let timeout): beginShutdown(timeoutMilliseconds: timeout)
        }
    }

    private mutating func received(_ request: RaftRequest, _ token: RequestToken) {
        switch request {
        case .vote(let request): received(request, token)
        case .beginQuorumEpoch(let request): received(request, token)
        case .endQuorumEpoch(let request): received(request, token)
        case .fetch(let request): received(request, token)
        case .fetchSnapshot(let request): received(request, token)
        }
    }

    private mutating func received(_ response: RaftResponse, _ correlation: CorrelationID) {
        guard let node = outbound.end(correlation), takeNews(of: response.header, from: node) else { return }
        switch response {
        case .vote(let response): received(response, from: node)
        case .beginQuorumEpoch(let header): if header.error != .none { backOff(from: node) }
        case .endQuorumEpoch(let header): resignationAnswered(header.error, by: node)
        case .fetch(let response): received(response, correlation, from: node)
        case .fetchSnapshot(let response): received(response, correlation, from: node)
        }
    }

    private mutating func failed(_ correlation: CorrelationID, isGone: Bool) {
        guard let node = outbound.end(correlation) else { return }
        backOff(from: node)
        guard isGone else { return }
        switch role {
        case .resigned: resignationAnswered(.none, by: node)
        // Two that split the votes of those who are left need not wait for the others'.
        case .candidate: countVote(of: node, isGranted: false)
        case .follower: leaderIsGone(node)
        case .unattached, .prospective, .leader: break
        }
    }
}

// MARK: What the rest of the module needs of it

extension RaftReplica {
    var epoch: Int32 { role.epoch }
    /// What the role must have on disk.
    var election: ElectionState { role.electionState(of: local) }
    /// The members of the quorum, by the newest record that names them.
    package var voters: VoterSet { voterHistory.current }
    /// Also while its removal is not committed: it may be the only one that can lead then (Raft, 4.2.2).
    var isVoter: Bool { voterHistory.names(local) }

    mutating func emit(_ effect: Effect) { effects.append(effect) }

    mutating func send(_ request: RaftRequest, to node: Int32, endpoints: [Endpoint]) {
        let correlation = outbound.begin(with: node, deadline: now + configuration.requestTimeoutMilliseconds)
        emit(.send(correlation, to: node, endpoints: endpoints.preferring(configuration.listener), request))
    }

    /// The leader of the present epoch as told to others. A leader that resigned names nobody: it is of no use to them.
    package var knownLeader: KnownLeader? {
        let leader: KnownLeader? =
            switch role {
            case .leader: KnownLeader(id: local.id, endpoints: endpoints(of: local.id))
            case .follower(let follower): follower.leader
            case .prospective(let prospective): prospective.leader.flatMap { $0.id == local.id ? nil : $0 }
            case .unattached(let unattached):
                unattached.leaderID.map { KnownLeader(id: $0, endpoints: endpoints(of: $0)) }
            case .candidate, .resigned: nil
            }
        return leader.map { KnownLeader(id: $0.id, endpoints: $0.endpoints.preferring(configuration.listener)) }
    }

    func endpoints(of node: Int32) -> [Endpoint] {
        if node == local.id, let own = configuration.endpoint { [own] } else { voters[node]?.endpoints ?? [] }
    }

    var leaderAndEpoch: LeaderAndEpoch { LeaderAndEpoch(epoch: epoch, leaderID: knownLeader?.id) }

    func header(_ error: ErrorCode = .none) -> ResponseHeader {
        let leader = knownLeader
        return ResponseHeader(
            error: error, leaderID: leader?.id, leaderEpoch: epoch, leaderEndpoints: leader?.endpoints ?? [])
    }

    /// A time from now between one and two election timeouts.
    mutating func drawElectionDeadline() -> Int64 {
        let timeout = max(1, configuration.electionTimeoutMilliseconds)
        return now + timeout + Int64.random(in: 0..<timeout, using: &random)
    }

    /// The replica gives up: the driver is told why, and nothing follows.
    mutating func halt(_ fault: Fault) {
        guard !isSilent else { return }
        isSilent = true
        emit(.halted(fault))
    }
}
