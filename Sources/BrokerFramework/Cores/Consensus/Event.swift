/// What happens to a replica. Each is handed to ``RaftReplica/step(_:now:)`` by the one thread that owns the replica.
package enum Event: Hashable, Sendable {
    /// The first event, once: the replica takes up what it was given from disk.
    case started
    /// Time passed. Due when ``RaftReplica/nextDeadline`` is reached; harmless at any time.
    case ticked

    /// Another replica asks.
    case requestReceived(RequestToken, RaftRequest)
    /// An answer to a request of ours. Ignored if it is no longer waited for.
    case responseReceived(CorrelationID, RaftResponse)
    /// A request of ours will not be answered: no connection, connection lost, unreadable answer.
    ///
    /// `isGone` says that the node's process has ended: its machine refuses connections.
    case requestFailed(CorrelationID, isGone: Bool = false)
    /// Somebody has noticed that a node's process has ended or does not answer any more. A false alarm costs at most an election.
    case nodeIsGone(Int32)

    /// The state machine has appended so many records to the log as leader of
    /// `epoch`, after ``RaftReplica/refusal(toAppend:epoch:)`` had nothing against them. They are readable, not yet durable,
    /// and committed once the high watermark reaches their end.
    case appended(epoch: Int32, recordCount: Int32)
    /// The driver has appended a batch with one control record that makes these the voters, as leader of `epoch`, after
    /// ``RaftReplica/refusal(toChangeTo:epoch:)`` had nothing against them.
    case votersAppended(epoch: Int32, VoterSet)
    /// By the snapshot that was loaded, which ends with that offset, these are the voters.
    case votersRead(VoterSet, at: Int64)
    /// The leader's state machine cannot go on in `epoch` and wants another leader.
    case resignationRequested(epoch: Int32)

    /// The flush asked for by ``Effect/flushLog(_:)`` is done, and with it every earlier one.
    case logFlushed(FlushToken)
    /// The state machine wrote a snapshot of its own: whole, durable, at most at the high watermark.
    case snapshotCreated(Snapshot)
    /// The driver dropped, by its retention rules, the log before this snapshot and all older snapshots.
    case logPrefixDropped(before: OffsetAndEpoch)
    /// The downloaded snapshot was verified and is durable under its final name.
    case snapshotInstalled(OffsetAndEpoch)
    /// The downloaded snapshot was not whole or not valid, and is gone.
    case snapshotRejected(OffsetAndEpoch)

    /// The process wants to end. ``Effect/shutdownCompleted`` follows when all voters know that this replica leads no more, at
    /// the latest after the given time.
    case shutdownRequested(timeoutMilliseconds: Int64)
}
