/// The quorum as a replica sees it: what DescribeQuorum tells. Progress is known to the leader only.
package struct QuorumDescription: Hashable, Sendable {

    package let role: RoleKind
    package let leader: LeaderAndEpoch
    /// -1 while the leader does not know it for its epoch.
    package let highWatermark: Int64
    /// Ascending by id.
    package let voters: [ReplicaProgress]
    package let observers: [ReplicaProgress]
}

extension RaftReplica {
    /// How the quorum stands at `now`.
    package func description(now: Int64) -> QuorumDescription {
        guard case .leader(let state) = role else {
            return QuorumDescription(
                role: role.kind, leader: leaderAndEpoch, highWatermark: highWatermark,
                voters: voters.voters.map { ReplicaProgress(key: $0.key, announceAt: .max) }, observers: [])
        }
        var own = ReplicaProgress(key: local, announceAt: .max)
        own.fetched(at: log.endOffset, leaderEnd: log.endOffset, now: now)
        return QuorumDescription(
            role: role.kind, leader: leaderAndEpoch, highWatermark: state.isEstablished ? highWatermark : -1,
            voters: (state.followers + [own]).sorted { $0.key < $1.key },
            observers: state.observers.sorted { $0.key < $1.key })
    }
}
