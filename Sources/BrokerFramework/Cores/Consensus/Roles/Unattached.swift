/// Knows its epoch, but no leader it could fetch from.
struct Unattached: Hashable, Sendable {
    let epoch: Int32
    /// The leader by name, if that is all that is known of it.
    var leaderID: Int32?
    var votedFor: ReplicaKey?
    /// When an election is due; nil for an observer.
    let electionDeadline: Int64?
}
