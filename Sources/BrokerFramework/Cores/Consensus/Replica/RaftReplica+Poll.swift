extension RaftReplica {
    /// When ``Event/ticked`` is due at the latest; nil if nothing will happen by itself.
    package var nextDeadline: Int64? {
        guard hasStarted, !isSilent else { return nil }
        return [shutdownDeadline ?? role.deadline, outbound.nextDeadline].compactMap(\.self).min()
    }

    /// Does everything that is due, until the role stays what it is. A sole voter goes from unattached to leader in one go.
    mutating func poll() {
        pollShutdown()
        var before: (RoleKind, Int32)
        repeat {
            guard !isSilent else { return }
            before = (role.kind, epoch)
            switch role {
            case .unattached(let unattached): poll(unattached)
            case .prospective(let prospective): poll(prospective)
            case .candidate(let candidate): poll(candidate)
            case .leader: pollLeader()
            case .follower(let follower): poll(follower)
            case .resigned(let resigned): poll(resigned)
            }
        } while before != (role.kind, epoch)
    }

    private mutating func poll(_ unattached: Unattached) {
        if isVoter, voters.isOnly(local) || unattached.electionDeadline.map({ $0 <= now }) ?? false {
            return becomeProspective()
        }
        findLeader()
    }

    /// Asks all voters at once: each that is silent would cost a request's time.
    private mutating func findLeader() {
        for voter in voters.voters where mayFetch && voter.key.id != local.id && outbound.isReady(voter.key.id) {
            sendFetch(to: voter.key.id, endpoints: voter.endpoints)
        }
    }

    private mutating func poll(_ prospective: Prospective) {
        if prospective.ballots.isWon, mayLead { return becomeCandidate() }
        if prospective.ballots.isLost || prospective.electionDeadline <= now {
            if let leader = prospective.leader, voters[leader.id] != nil || !leader.endpoints.isEmpty {
                return becomeFollower(of: leader, epoch: epoch)
            }
            return waitForElection()
        }
        requestVotes(prospective.ballots, isPreVote: true)
    }

    private mutating func poll(_ candidate: Candidate) {
        if candidate.ballots.isWon { return becomeLeader(grantedBy: candidate.ballots.granted) }
        if candidate.deadline <= now { return becomeProspective() }
        if candidate.backoffDeadline == nil { requestVotes(candidate.ballots, isPreVote: false) }
    }

    private mutating func requestVotes(_ ballots: Ballots, isPreVote: Bool) {
        for voter in voters.voters
        where voter.key.id != local.id && ballots.isWaitingFor(voter.key.id) && outbound.isReady(voter.key.id) {
            let request = VoteRequest(
                clusterID: clusterID, voterID: voter.key.id, voterDirectoryID: voter.key.directoryID, candidate: local,
                epoch: epoch, logEnd: log.end, isPreVote: isPreVote)
            send(.vote(request), to: voter.key.id, endpoints: voter.endpoints)
        }
    }

    private mutating func pollLeader() {
        guard case .leader(let leader) = role else { return }
        if let deadline = leader.checkQuorumDeadline, deadline <= now { return resignIfLeader() }
        advanceLeaderHighWatermark()
        completeParkedFetches()
        introduceLeader()
        // A leader that was removed goes when that is committed, and not before: nobody else might know of it.
        if !isVoter, !voterHistory.changes(from: highWatermark) { resignIfLeader() }
    }

    /// Tells voters that are silent who leads.
    private mutating func introduceLeader() {
        guard case .leader(var leader) = role else { return }
        for index in leader.followers.indices where leader.followers[index].announceAt <= now {
            leader.followers[index].announceAt = now + configuration.beginQuorumEpochIntervalMilliseconds
            let key = leader.followers[index].key
            guard outbound.isReady(key.id) else { continue }
            let request = BeginQuorumEpochRequest(
                clusterID: clusterID, voterID: key.id, voterDirectoryID: key.directoryID, leaderID: local.id,
                leaderEpoch: epoch, leaderEndpoints: endpoints(of: local.id))
            send(.beginQuorumEpoch(request), to: key.id, endpoints: endpoints(of: key.id))
        }
        role = .leader(leader)
    }

    private mutating func poll(_ follower: Follower) {
        if follower.fetchDeadline <= now {
            if isVoter { return becomeProspective() }
            return becomeUnattached(epoch: epoch, leaderID: follower.leader.id)
        }
        fetchFromLeader(follower)
    }

    private mutating func poll(_ resigned: Resigned) {
        if resigned.electionDeadline <= now, shutdownDeadline == nil {
            if let next = nextEpoch() { becomeUnattached(epoch: next) }
            return
        }
        for id in resigned.unacknowledged where outbound.isReady(id) {
            let request = EndQuorumEpochRequest(
                clusterID: clusterID, leaderID: local.id, leaderEpoch: epoch,
                preferredCandidates: resigned.preferredCandidates, leaderEndpoints: endpoints(of: local.id))
            send(.endQuorumEpoch(request), to: id, endpoints: endpoints(of: id))
        }
    }
}
