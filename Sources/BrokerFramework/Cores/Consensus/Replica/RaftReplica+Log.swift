extension RaftReplica {
    mutating func flushLog() { emit(.flushLog(flushes.request(upTo: log.endOffset))) }

    /// Why the state machine may not append so many records as leader of `epoch`; nil if it may, and does so before
    /// anything else happens to this replica.
    package func refusal(toAppend count: Int32, epoch: Int32) -> AppendRefusal? {
        guard case .leader(let leader) = role, leader.epoch == epoch, shutdownDeadline == nil, !isSilent else {
            return .notLeader(leaderAndEpoch)
        }
        let end = log.endOffset + Int64(count)
        guard count > 0, end < LogShape.offsetLimit else { return .invalid }
        return end - highWatermark <= configuration.maxUncommittedRecords ? nil : .tooManyUncommittedRecords
    }

    mutating func appended(_ count: Int32, epoch: Int32) {
        Invariant.appendsWhatItMay.require(refusal(toAppend: count, epoch: epoch) == nil)
        log.append(BatchSpan(baseOffset: log.endOffset, endOffset: log.endOffset + Int64(count), epoch: epoch))
        flushLog()
    }

    /// Moves the high watermark; `offset` at or below it changes nothing.
    mutating func advanceHighWatermark(to offset: Int64) {
        guard offset > highWatermark else { return }
        highWatermark = offset
        voterHistory.settle(below: offset)
        emit(.highWatermarkAdvanced(to: offset))
    }

    /// The leader's rule (Raft §5.4.2, Figure 8): a majority has it durably, and a record of this epoch is among it.
    mutating func advanceLeaderHighWatermark() {
        guard case .leader(var leader) = role else { return }
        let offset = leader.majorityOffset(ownDurableOffset: flushes.durableEndOffset)
        guard offset > leader.epochStartOffset else { return }
        advanceHighWatermark(to: offset)
        guard !leader.isEstablished else { return }
        leader.isEstablished = true
        hasCaughtUp = true
        role = .leader(leader)
        emit(.leadershipEstablished(epoch: leader.epoch, startOffset: leader.epochStartOffset))
    }

    // MARK: Snapshots of this replica's own

    mutating func created(_ snapshot: Snapshot) {
        Invariant.snapshotAtMostAtHighWatermark.require(
            snapshot.id.offset <= highWatermark, "\(snapshot.id) above \(highWatermark)")
        guard snapshot.id.offset > 0 else { return }
        log.add(snapshot)
    }

    mutating func droppedPrefix(before id: OffsetAndEpoch) {
        Invariant.logStartsAtSnapshot.require(log.snapshots.contains { $0.id == id }, "no snapshot \(id)")
        Invariant.snapshotAtMostAtHighWatermark.require(id.offset <= highWatermark)
        log.dropPrefix(before: id)
    }

    // MARK: Snapshots of others

    mutating func resetLog(to id: OffsetAndEpoch) {
        log.reset(to: id)
        // What the log has said beyond it may never have been committed; the snapshot tells who votes.
        voterHistory.truncate(to: highWatermark)
        flushes.reset(to: id.offset)
        emit(.resetLog(to: id))
    }

    mutating func installed(_ id: OffsetAndEpoch) {
        guard let snapshot = installing, snapshot.id == id else { return }
        installing = nil
        log.add(snapshot)
        startFromSnapshot(id)
    }

    /// Goes on from a snapshot that lies on disk, if the log lacks what it holds. Anyone but a leader may: a snapshot holds only
    /// what was committed. (A leader's log already has it.)
    mutating func startFromSnapshot(_ id: OffsetAndEpoch) {
        guard role.kind != .leader, !log.contains(id) else { return }
        guard id.offset >= highWatermark else {
            return halt(.snapshotBelowHighWatermark(id, highWatermark: highWatermark))
        }
        resetLog(to: id)
        emit(.loadSnapshot(id))
        advanceHighWatermark(to: id.offset)
    }
}
