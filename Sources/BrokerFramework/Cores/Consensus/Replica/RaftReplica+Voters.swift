/// How members join and leave the quorum while it works, one at a time (KIP-853; Raft, 4).
extension RaftReplica {
    /// Why the leader of `epoch` may not make these the voters now; nil if it may, and does so before anything else happens to this
    /// replica.
    package func refusal(toChangeTo next: VoterSet, epoch: Int32) -> AppendRefusal? {
        if let refusal = refusal(toAppend: Self.votersRecordCount, epoch: epoch) { return refusal }
        guard next.isNext(to: voters) else { return .invalid }
        // Without a record of its own epoch a leader may not know of a change that is committed already.
        guard case .leader(let leader) = role, leader.isEstablished, !voterHistory.changes(from: highWatermark) else {
            return .votersAreChanging
        }
        return nil
    }

    /// A change of the voters is one batch: by which rules they vote, and who they are.
    private static let votersRecordCount: Int32 = 2

    mutating func votersAppended(_ next: VoterSet, epoch: Int32) {
        Invariant.appendsWhatItMay.require(refusal(toChangeTo: next, epoch: epoch) == nil)
        let offset = log.endOffset
        appended(Self.votersRecordCount, epoch: epoch)
        votersRead(next, at: offset)
    }

    mutating func votersRead(_ next: VoterSet, at offset: Int64) {
        guard offset < log.endOffset else { return }
        voterHistory.add(next, at: offset)
        votersChanged(at: offset)
    }

    /// Does differently from now on what a new voter does, or one that is none any more.
    mutating func votersChanged(at offset: Int64) {
        switch role {
        case .leader(var leader):
            leader.change(to: voters, local: local.id, at: offset, now: now, configuration: configuration)
            role = .leader(leader)
        case .unattached(let unattached) where (unattached.electionDeadline != nil) != isVoter:
            waitForElection()
        case .prospective, .candidate: waitForElection()
        case .unattached, .follower, .resigned: break
        }
    }

    /// Begins anew in this epoch: the voters have said no, or are others now.
    mutating func waitForElection() { become(newUnattached(votedFor: election.votedFor)) }
}
