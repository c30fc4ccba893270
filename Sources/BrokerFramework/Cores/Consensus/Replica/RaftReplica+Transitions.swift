import BrokerPrimitives

extension RaftReplica {
    /// The only way from role to role within a life.
    mutating func become(_ next: Role) {
        Invariant.legalTransition.require(
            role.canBecome(next, isVoter: isVoter),
            "from \(role.kind) of epoch \(role.epoch) to \(next.kind) of epoch \(next.epoch)")
        takeUp(next)
    }

    /// Takes up a role: what it must remember goes to disk before anything is said in it.
    mutating func takeUp(_ next: Role) {
        let previous = role
        role = next
        outbound.reset()
        if election != persisted { emit(.persistElectionState(election)) }
        persisted = election
        if case .follower(let follower) = previous, let download = follower.download {
            emit(.abandonSnapshotDownload(download.id))
        }
        if case .leader(let leader) = previous {
            for fetch in leader.parkedFetches { replyFetch(fetch.token, error: .notLeaderOrFollower) }
        }
        if leaderAndEpoch != announced { emit(.leaderChanged(leaderAndEpoch)) }
        announced = leaderAndEpoch
    }

    // MARK: To each role

    mutating func becomeUnattached(epoch: Int32, leaderID: Int32? = nil) {
        let vote = epoch == self.epoch ? election.votedFor : nil
        // The time that is left runs on: a peer that keeps raising the epoch must not keep this replica from an election.
        let deadline: Int64 =
            switch role {
            case .unattached(let role): role.electionDeadline ?? drawElectionDeadline()
            case .prospective(let role): role.electionDeadline
            case .candidate(let role): role.electionDeadline
            case .follower(let role): role.fetchDeadline
            case .resigned(let role): max(role.electionDeadline, now)
            case .leader: drawElectionDeadline()
            }
        become(
            .unattached(
                Unattached(
                    epoch: epoch, leaderID: leaderID, votedFor: vote, electionDeadline: isVoter ? deadline : nil)))
    }

    /// In this epoch, with a whole timeout before it.
    mutating func newUnattached(votedFor vote: ReplicaKey?) -> Role {
        let due = isVoter ? drawElectionDeadline() : nil
        return .unattached(Unattached(epoch: epoch, leaderID: election.leaderID, votedFor: vote, electionDeadline: due))
    }

    mutating func becomeFollower(of leader: KnownLeader, epoch: Int32) {
        lostElections = 0
        become(newFollower(of: leader, epoch: epoch))
    }

    func newFollower(of leader: KnownLeader, epoch: Int32) -> Role {
        let vote = epoch == self.epoch ? election.votedFor : nil
        let deadline = now + configuration.fetchTimeoutMilliseconds
        return .follower(Follower(epoch: epoch, leader: leader, votedFor: vote, fetchDeadline: deadline))
    }

    mutating func becomeProspective() {
        // That it led must not be forgotten on disk, or it could be elected in the same epoch once more.
        let leader = knownLeader ?? election.leaderID.map { KnownLeader(id: $0, endpoints: []) }
        become(
            .prospective(
                Prospective(
                    epoch: epoch, leader: leader, votedFor: election.votedFor,
                    ballots: Ballots(voters: voters, own: local.id), electionDeadline: drawElectionDeadline())))
    }

    mutating func becomeCandidate() {
        if let next = nextEpoch() { become(newCandidate(in: next)) }
    }

    mutating func newCandidate(in epoch: Int32) -> Role {
        let ballots = Ballots(voters: voters, own: local.id)
        return .candidate(Candidate(epoch: epoch, ballots: ballots, electionDeadline: drawElectionDeadline()))
    }

    mutating func becomeLeader(grantedBy granting: [Int32]) {
        lostElections = 0
        let start = log.endOffset
        become(
            .leader(
                Leader(
                    epoch: epoch, epochStartOffset: start, voters: voters, local: local.id, now: now,
                    configuration: configuration)))
        log.append(BatchSpan(baseOffset: start, endOffset: start + 1, epoch: epoch))
        emit(
            .appendLeaderChange(
                LeaderChange(
                    offset: start, epoch: epoch, leaderID: local.id, voters: voters.voters.map(\.key),
                    grantingVoters: granting.sorted().compactMap { voters[$0]?.key })))
        flushLog()
    }

    mutating func resignIfLeader() {
        guard case .leader(let leader) = role else { return }
        become(
            .resigned(
                Resigned(
                    epoch: epoch, votedFor: local, electionDeadline: drawElectionDeadline(),
                    unacknowledged: leader.followers.map(\.key.id),
                    preferredCandidates: leader.followersByDescendingEnd)))
    }

    /// The epoch after this one, or the end of the replica if there is none.
    mutating func nextEpoch() -> Int32? {
        guard epoch < Int32.max - 1 else {
            halt(.epochsExhausted(epoch: epoch))
            return nil
        }
        return epoch + 1
    }
}

// MARK: News of epochs and leaders

extension RaftReplica {
    /// Whether what another replica says of the present epoch's leader agrees with what is known here.
    func isConsistent(leaderID: Int32?, epoch: Int32) -> Bool {
        guard let leaderID, epoch == self.epoch else { return leaderID != local.id }
        return election.leaderID.map { $0 == leaderID } ?? (leaderID != local.id)
    }

    /// Follows news of a newer epoch, or of the present epoch's leader if it was unknown.
    ///
    /// - Parameter isFromLeader: the leader itself spoke, so that a replica that had lost sight of it returns.
    mutating func learn(leaderID: Int32?, epoch: Int32, endpoints: [Endpoint], isFromLeader: Bool = false) {
        guard epoch >= self.epoch, isConsistent(leaderID: leaderID, epoch: epoch) else { return }
        // It may have moved since this replica's log has heard of it.
        let isOwnWord = isFromLeader && !endpoints.isEmpty
        let leader = leaderID.map { id in
            let known = voters[id]?.endpoints ?? endpoints
            return KnownLeader(id: id, endpoints: isOwnWord ? endpoints.preferring(known.first?.name ?? "") : known)
        }
        if epoch > self.epoch {
            if let leader { becomeFollower(of: leader, epoch: epoch) } else { becomeUnattached(epoch: epoch) }
            return
        }
        guard let leader, leader.id != local.id else { return }
        switch role {
        case .unattached(let unattached) where unattached.leaderID != nil && !isFromLeader && !endpoints.isEmpty:
            // It was not found where this replica's log has it.
            becomeFollower(of: KnownLeader(id: leader.id, endpoints: endpoints), epoch: epoch)
        case .unattached, .candidate: becomeFollower(of: leader, epoch: epoch)
        case .prospective(let prospective):
            let sought = prospective.leader.flatMap { isOwnWord || $0.endpoints.isEmpty ? nil : $0 }
            if isFromLeader || prospective.leader == nil { becomeFollower(of: sought ?? leader, epoch: epoch) }
        case .leader, .follower, .resigned: break
        }
    }

    /// Takes from an answer's header what concerns every answer; says whether the rest of it matters.
    mutating func takeNews(of header: ResponseHeader, from node: Int32) -> Bool {
        let before = epoch
        let hadLeader = knownLeader != nil
        if header.leaderEpoch >= epoch, header.error != .inconsistentClusterId {
            if header.leaderEpoch == epoch, let known = election.leaderID, known != local.id,
                header.leaderID ?? known != known
            {
                if log.lastEpoch == epoch {
                    halt(.secondLeader(epoch: epoch))
                } else if let next = nextEpoch() {
                    // Nothing here is that leader's, who may be a forged one: an election settles it.
                    becomeUnattached(epoch: next)
                }
                return false
            }
            learn(leaderID: header.leaderID, epoch: header.leaderEpoch, endpoints: header.leaderEndpoints)
        }
        guard before == epoch else { return false }
        let isStale = header.leaderEpoch < epoch || header.error == .unknownLeaderEpoch
        if isStale || header.error == .fencedLeaderEpoch || header.error == .notLeaderOrFollower
            || header.error == .inconsistentClusterId
        {
            if hadLeader || knownLeader == nil {
                outbound.backOff(from: node, until: now + configuration.discoveryBackoffMilliseconds)
            }
            return false
        }
        return true
    }
}
