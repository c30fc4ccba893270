extension RaftReplica {
    /// Comes back in the role that what is on disk allows.
    mutating func start() {
        Invariant.startsOnce.require(!hasStarted, ".started came twice")
        hasStarted = true
        if let latest = log.latestSnapshot {
            // The process ended between the installation of a snapshot and the reset of the log.
            if !log.contains(latest.id) { resetLog(to: latest.id) }
            emit(.loadSnapshot(latest.id))
        }
        takeUp(initialRole())
        // Nobody to wait for, and nobody to ask.
        if voters.isOnly(local) { becomeProspective() }
    }

    private mutating func initialRole() -> Role {
        let state = election
        if state.leaderID == local.id {
            return .resigned(
                Resigned(
                    epoch: state.epoch, votedFor: state.votedFor, electionDeadline: drawElectionDeadline(),
                    unacknowledged: voters.ids.filter { $0 != local.id }, preferredCandidates: []))
        }
        if isVoter, state.votedFor == local, state.leaderID == nil { return newCandidate(in: state.epoch) }
        if let leader = state.leaderID.flatMap({ voters[$0] }) {
            return newFollower(of: KnownLeader(id: leader.key.id, endpoints: leader.endpoints), epoch: state.epoch)
        }
        return newUnattached(votedFor: state.votedFor)
    }

    mutating func beginShutdown(timeoutMilliseconds: Int64) {
        guard shutdownDeadline == nil else { return }
        shutdownDeadline = now.addingReportingOverflow(max(0, timeoutMilliseconds)).partialValue
        resignIfLeader()
    }

    /// Ends the replica once nobody needs it: all know that it leads no more, or time is up.
    mutating func pollShutdown() {
        guard let deadline = shutdownDeadline, !isSilent else { return }
        if case .resigned(let resigned) = role, !resigned.unacknowledged.isEmpty, now < deadline { return }
        isSilent = true
        emit(.shutdownCompleted)
    }
}
