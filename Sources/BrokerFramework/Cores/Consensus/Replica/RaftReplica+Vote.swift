import BrokerPrimitives

extension RaftReplica {
    func isOurCluster(_ clusterID: String?) -> Bool { clusterID == nil || clusterID == self.clusterID }

    /// Whether a request that names its receiver means this replica, with this directory.
    func isMeantForUs(voterID: Int32?, directoryID: KafkaUUID) -> Bool {
        voterID.map { ReplicaKey(id: $0, directoryID: directoryID).names(local) } ?? true
    }

    /// Whether there can have been so many elections since this replica last heard of one. Who took over any number that a stranger names
    /// would soon have none left for the elections to come. The upper half cannot be leapt through at all: who lags there hears
    /// of the epoch in the answers to its own requests.
    func isCredible(_ epoch: Int32) -> Bool {
        let step: Int64 = self.epoch < 1 << 30 ? 1 << 20 : 4
        return Int64(epoch) - Int64(self.epoch) < step
    }

    mutating func received(_ request: VoteRequest, _ token: RequestToken) {
        let (error, isGranted) = vote(on: request)
        emit(.reply(token, .vote(VoteResponse(header: header(error), isGranted: isGranted))))
    }

    private mutating func vote(on request: VoteRequest) -> (ErrorCode, isGranted: Bool) {
        guard isOurCluster(request.clusterID) else { return (.inconsistentClusterId, false) }
        // A candidate's log ends in an earlier epoch than the one it wants; one that only asks may still be in it.
        let latestLogEpoch = request.isPreVote ? request.epoch : request.epoch &- 1
        guard request.candidate.id >= 0, request.epoch >= 0, request.logEnd.offset >= 0,
            (0...max(0, latestLogEpoch)).contains(request.logEnd.epoch), request.isPreVote || request.epoch > 0,
            isCredible(request.epoch)
        else { return (.invalidRequest, false) }
        guard request.epoch >= epoch else { return (.fencedLeaderEpoch, false) }
        if request.epoch > epoch { becomeUnattached(epoch: request.epoch) }
        guard isMeantForUs(voterID: request.voterID, directoryID: request.voterDirectoryID) else {
            return (.invalidVoterKey, false)
        }
        // A log with more than the beginnings of its epochs was on a majority once, perhaps on this voter's former disk.
        let mayHaveForgotten =
            configuration.abstainsWhileEmpty && log.endOffset == 0
            && request.logEnd.offset > Int64(request.logEnd.epoch)
        let isUpToDate = request.logEnd >= max(log.end, toldCommitted) && !mayHaveForgotten
        guard !request.isPreVote else { return (.none, isUpToDate && wouldVote) }
        return (.none, castVote(for: request.candidate, isUpToDate: isUpToDate))
    }

    /// Not while it lacks what it knows to be committed: its own vote may be that of a disk which had it.
    var mayLead: Bool { log.end >= toldCommitted }

    /// Whether a pre-vote may be granted if the log allows: no leader is there that this replica could speak for.
    private var wouldVote: Bool {
        switch role {
        case .unattached, .prospective, .candidate, .resigned: true
        case .follower(let follower): !follower.hasFetchedFromLeader
        case .leader: false
        }
    }

    /// Gives the one vote of this epoch, or the same vote again. It is on its way to disk before the answer is.
    private mutating func castVote(for candidate: ReplicaKey, isUpToDate: Bool) -> Bool {
        guard role.kind == .unattached || role.kind == .prospective else { return false }
        if let vote = election.votedFor { return vote.names(candidate) }
        guard election.leaderID == nil, isUpToDate else { return false }
        if case .prospective(var prospective) = role {
            prospective.votedFor = candidate
            become(.prospective(prospective))
        } else {
            become(newUnattached(votedFor: candidate))
        }
        return true
    }

    mutating func received(_ response: VoteResponse, from node: Int32) {
        let error = response.header.error
        switch role {
        case .prospective(var prospective):
            // A voter that does not know of pre-votes cannot be asked; the vote proper decides.
            if error == .unsupportedVersion, mayLead { return becomeCandidate() }
            guard error == .none else { return backOff(from: node) }
            prospective.ballots.record(node, isGranted: response.isGranted)
            // Who refuses is in touch with the leader, or has more of the log. The leader may have moved.
            if !response.isGranted, let id = prospective.leader?.id, id != local.id, id == response.header.leaderID,
                !response.header.leaderEndpoints.isEmpty
            {
                prospective.leader = KnownLeader(id: id, endpoints: response.header.leaderEndpoints)
            }
            role = .prospective(prospective)
        case .candidate:
            guard error == .none else { return backOff(from: node) }
            countVote(of: node, isGranted: response.isGranted)
        case .unattached, .leader, .follower, .resigned:
            break
        }
    }

    mutating func countVote(of node: Int32, isGranted: Bool) {
        guard case .candidate(var candidate) = role else { return }
        candidate.ballots.record(node, isGranted: isGranted)
        if candidate.ballots.isLost, candidate.backoffDeadline == nil {
            candidate.backoffDeadline = now + drawElectionBackoff()
        }
        role = .candidate(candidate)
    }

    mutating func backOff(from node: Int32) {
        outbound.backOff(from: node, until: now + configuration.retryBackoffMilliseconds)
    }

    /// Waits after lost elections: a random multiple of a base that doubles with each, up to the configured limit.
    private mutating func drawElectionBackoff() -> Int64 {
        lostElections += 1
        let slots = Int64(1) << min(lostElections, 10)
        let backoff = Self.electionBackoffBaseMilliseconds * Int64.random(in: 0..<slots, using: &random)
        return min(backoff, configuration.electionBackoffMaxMilliseconds)
    }

    static var electionBackoffBaseMilliseconds: Int64 { 100 }
}
