/// Leads its epoch: its state machine appends, it serves fetches, moves the high watermark.
struct Leader: Hashable, Sendable {
    let epoch: Int32
    /// The offset of the LeaderChange record the epoch began with.
    let epochStartOffset: Int64
    /// Whether that record is committed.
    var isEstablished = false
    /// Whether it is a voter itself: one that is being removed leads until that is committed.
    private var isVoter = true
    /// The other voters, ascending by id.
    var followers: [ReplicaProgress] = []
    var observers: [ReplicaProgress] = []
    /// In the order in which they came.
    var parkedFetches: [ParkedFetch] = []
    /// Voters heard from since `checkQuorumDeadline` was last moved.
    private var heardFrom: [Int32] = []
    /// When to resign for want of a majority; nil for a sole voter.
    private(set) var checkQuorumDeadline: Int64?

    init(
        epoch: Int32, epochStartOffset: Int64, voters: VoterSet, local: Int32, now: Int64,
        configuration: RaftConfiguration
    ) {
        self.epoch = epoch
        self.epochStartOffset = epochStartOffset
        change(to: voters, local: local, at: -1, now: now, configuration: configuration)
    }

    /// The largest offset that a majority of the voters has durably, the leader itself up to `ownDurableOffset`.
    func majorityOffset(ownDurableOffset: Int64) -> Int64 {
        let ends = ((isVoter ? [ownDurableOffset] : []) + followers.map(\.logEndOffset)).sorted(by: >)
        return ends[ends.count / 2]
    }

    /// Goes by other voters from the record at `offset` on.
    mutating func change(
        to voters: VoterSet, local: Int32, at offset: Int64, now: Int64, configuration: RaftConfiguration
    ) {
        isVoter = voters[local] != nil
        followers = voters.voters.filter { $0.key.id != local }.map { voter in
            // Until it has seen that it is a voter, it does not say what is on its disk.
            followers.first { $0.key == voter.key }
                ?? ReplicaProgress(key: voter.key, announceAt: now, countsFrom: offset + 1)
        }
        observers.removeAll { voters.contains($0.key) }
        checkQuorumDeadline =
            followers.isEmpty ? nil : checkQuorumDeadline ?? now + configuration.checkQuorumTimeoutMilliseconds
    }

    /// Notes that a voter is there; a majority of such notes moves the deadline of the check-quorum rule.
    mutating func hear(from voter: Int32, now: Int64, configuration: RaftConfiguration) {
        guard let index = followers.firstIndex(where: { $0.key.id == voter }) else { return }
        followers[index].announceAt = now + configuration.beginQuorumEpochIntervalMilliseconds
        if !heardFrom.contains(voter) { heardFrom.append(voter) }
        let majorityWithoutLeader = isVoter ? (followers.count + 1) / 2 : followers.count / 2 + 1
        if heardFrom.count >= majorityWithoutLeader {
            heardFrom = []
            checkQuorumDeadline = now + configuration.checkQuorumTimeoutMilliseconds
        }
    }

    /// The other voters, the one with the longest log first; equals by id.
    var followersByDescendingEnd: [ReplicaKey] {
        followers.sorted { ($1.logEndOffset, $0.key.id) < ($0.logEndOffset, $1.key.id) }.map(\.key)
    }

    var nextDeadline: Int64? {
        var deadline = checkQuorumDeadline
        for follower in followers { deadline = min(deadline ?? .max, follower.announceAt) }
        for fetch in parkedFetches { deadline = min(deadline ?? .max, fetch.deadline) }
        return deadline
    }
}

/// A fetch that waits for something to bring.
struct ParkedFetch: Hashable, Sendable {
    let token: RequestToken
    let replica: ReplicaKey
    let offset: Int64
    let maxBytes: Int32
    /// The high watermark the replica knows, or the leader's when the fetch came if the replica does not tell.
    let highWatermark: Int64
    let deadline: Int64
}
