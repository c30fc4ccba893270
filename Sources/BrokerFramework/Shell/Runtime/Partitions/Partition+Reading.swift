internal import BrokerCommitLog
internal import BrokerMetadata
package import BrokerModel
internal import BrokerPrimitives
internal import BrokerReplication
internal import BrokerWorld
internal import NIOCore
internal import Synchronization

extension Partition {
    /// The record at an offset; nil if there is none any more. May block.
    func record(at offset: Offset, for owner: String) throws -> Record? {
        let batches = try log.undisturbed(from: offset) {
            try log.read(from: offset, maxBytes: 1, upperBound: highWatermark).batches()
        }
        var place = LargeBatchPlace(for: owner)
        guard let batch = batches.first, let payload = settings.admission.decompressed(batch, in: &place) else {
            try place.check()
            return nil
        }
        var records = batch.records(from: payload)
        while let record = try records.next() { if record.offset == offset { return record } }
        return nil
    }

    /// Reads whole batches: for a consumer up to what its isolation lets it see, for a follower up to the log's end.
    package func read(_ wanted: FetchRead, maySearch: Bool = true) throws(PartitionError) -> FetchedPartition {
        try check(wanted.currentLeaderEpoch) { $0.fetchRequests &+= 1 }
        let highWatermark = highWatermark
        let lastStable = log.lastStableOffset(highWatermark: highWatermark)
        let limit =
            if wanted.follower != nil { log.logEndOffset } else {
                wanted.isolation == .readCommitted ? lastStable : highWatermark
            }
        var fetched = FetchedPartition(
            partition: self, highWatermark: highWatermark, lastStableOffset: lastStable,
            logStartOffset: log.logStartOffset,
            awaitedEnd: wanted.follower == nil ? highWatermark : limit)
        var (isThrottled, maxBytes) = (false, wanted.maxBytes)
        if wanted.isolation == .readCommitted { fetched.aborted = [] }
        if wanted.lastFetchedEpoch >= 0 {
            // A follower's epoch that never was is damage, which it cuts off as anything else that is not here.
            let end = log.endOffset(
                for: wanted.follower == nil || wanted.currentLeaderEpoch < 0
                    ? wanted.lastFetchedEpoch : min(wanted.lastFetchedEpoch, wanted.currentLeaderEpoch))
            guard end.epoch >= 0, end.endOffset >= 0 else {
                // The log is about to hear of this leader's epoch: no reason for a follower to begin anew.
                if wanted.follower != nil, wanted.currentLeaderEpoch >= 0 { throw PartitionError(.unknownLeaderEpoch) }
                try checkLead()
                throw PartitionError(.offsetOutOfRange, "The epoch \(wanted.lastFetchedEpoch) is not in this log.")
            }
            let agrees = end.epoch >= wanted.lastFetchedEpoch && end.endOffset >= wanted.offset
            // To look for a hole may take seeks, and brings no records by which the answer would get full.
            guard agrees || wanted.follower != nil || maySearch else { throw .lackOfRoom }
            if !agrees, wanted.follower != nil || !isHole(end.endOffset, upTo: wanted.offset) {
                if wanted.follower == nil { try checkLead() }
                fetched.diverging = end
                return fetched
            }
        }
        // Consumers believe only the leader that their records are gone.
        if let nearest = wanted.nearest, wanted.offset >= fetched.logStartOffset {
            let replicas = state.withLock { $0.replica.readable(from: wanted.offset) }
            fetched.preferredReplica = nearest.choose(topic, from: wanted.offset, among: replicas)
            if fetched.preferredReplica != nil { return fetched }
        }
        if let follower = wanted.follower {
            if let proposal = try note(follower, at: wanted.offset) { follower.inSync.propose(proposal, for: self) }
            fetched.highWatermark = self.highWatermark
            isThrottled = mayThrottle(follower.id)
            if isThrottled, throttle.note() > 0 { return fetched }
            if maxBytes < follower.spareBytes, wanted.offset >= highWatermark,
                state.withLock({ $0.uncommittedByteCount }) <= follower.spareBytes
            {
                maxBytes = follower.spareBytes
            }
        } else if isIntake, wanted.offset >= fetched.logStartOffset {
            // Some clients' patterns find internal topics, and would bring each record twice.
            return fetched
        }
        do throws(LogError) {
            while true {
                let slice = try log.read(
                    from: wanted.offset, maxBytes: maxBytes, upperBound: limit, minimumOneBatch: wanted.minOneBatch)
                if slice.isEmpty { return fetched }
                fetched.hasMoreBehind = slice.hasMoreBehind
                if isThrottled { _ = throttle.note(slice.byteCount) }
                if wanted.isolation == .readCommitted {
                    let end = max(wanted.offset, min(limit, log.offset(behind: slice)))
                    fetched.aborted = try log.abortedTransactions(in: wanted.offset..<end, loading: 32)
                    fetched.isInterrupted = fetched.aborted == nil
                    if fetched.isInterrupted { return fetched }
                    // Retention may have taken them along with their segment.
                    if case let start = log.logStartOffset, start > wanted.offset {
                        throw .offsetOutOfRange(wanted.offset, logStart: start, logEnd: limit)
                    }
                }
                // Last, since it fails if the cleaner has come between, which forgets the transactions whose records it removes.
                do throws(LogError) {
                    fetched.records = try records(in: slice, for: wanted)
                    break
                } catch { if !log.isOutdated(slice) { throw error } }
            }
            if let follower = wanted.follower, case .region = fetched.records {
                fetched.isRecent = state.withLock {
                    $0.replica.isCaughtUp(follower.id, at: world.monotonicMilliseconds)
                }
            }
        } catch {
            // Nobody had what a leader has lost, and followers need what comes after it.
            if wanted.follower != nil, case .corrupt = error, let records = records(behindDamage: wanted, below: limit)
            {
                fetched.records = records
                return fetched
            }
            if wanted.offset > limit { try checkLead() }
            let failure = PartitionError(error)
            if failure.code == .kafkaStorageError { state.withLock { $0.traffic.failedFetchRequests &+= 1 } }
            throw failure
        }
        return fetched
    }

    /// Whether another replica may lead without this one's knowing.
    var mayBeDeposed: Bool {
        standstill.mayBeDeposed(at: world.monotonicNanoseconds())
            && state.withLock { $0.replica.partition.replicas.count > 1 }
    }

    var isDeserted: Bool { state.withLock { $0.replica.isDeserted(since: world.monotonicMilliseconds - 10_000) } }

    /// Before a reader is told that its position is not in the log: it may be among the next leader's records.
    private func checkLead() throws(PartitionError) { if mayBeDeposed { throw PartitionError(.notLeaderOrFollower) } }

    private func records(behindDamage wanted: FetchRead, below limit: Offset) -> FetchedPartition.Records? {
        guard let lost = log.recovery.damage.first(where: { $0.offsets.contains(wanted.offset) }),
            let slice = try? log.read(
                from: lost.offsets.upperBound, maxBytes: wanted.maxBytes, upperBound: limit,
                minimumOneBatch: wanted.minOneBatch)
        else { return nil }
        return try? records(in: slice, for: wanted)
    }

    /// A follower has everything below `offset`, since it asks for what follows.
    private func note(_ follower: FetchRead.Follower, at offset: Offset) throws(PartitionError) -> PartitionReplica
        .Proposal?
    {
        guard !follower.isSuperseded else { throw PartitionError(.notLeaderOrFollower) }
        let start = log.logStartOffset
        guard offset >= start, offset <= log.logEndOffset else { throw PartitionError(.offsetOutOfRange) }
        // No epoch vouches for what it has below: that goes before it can be in sync.
        let isEligible = follower.isEligible && (offset > start || max(0, follower.logStart) >= start)
        let (isReplica, proposal) = tell { replica in
            (
                replica.partition.replicas.contains(follower.id),
                replica.fetched(
                    by: follower.id, from: offset, logStart: follower.logStart, isEligible: isEligible,
                    at: world.monotonicMilliseconds)
            )
        }
        guard isReplica else {
            throw PartitionError(
                .notLeaderOrFollower,
                "Replica \(follower.id) is not recognized to be one of the assigned replicas of this partition.")
        }
        return proposal
    }

    private func mayThrottle(_ follower: NodeID) -> Bool {
        state.withLock { state in
            state.settings.config.throttledOnLeader.names(topic.partition, on: state.replica.id)
                && !state.replica.partition.isr.contains(follower)
        }
    }

    /// From which size on records go to the socket as a part of a file. That takes an answer three writes instead of one;
    /// but the records of many partitions must not all be in memory.
    private func smallestRegion(for wanted: FetchRead) -> Int {
        if wanted.sparesMemory { return 1 << 10 }
        return wanted.minOneBatch && logs.threads == nil ? 48 << 10 : 16 << 10
    }

    private func records(in slice: LogSlice, for wanted: FetchRead) throws(LogError) -> FetchedPartition.Records {
        do {
            if slice.byteCount >= smallestRegion(for: wanted), let region = try slice.region() {
                return .region(region)
            }
            return .bytes(try slice.read())
        } catch { throw .offline(error) }
    }

    /// Lets a fetch wait here. Wakes it if more can be read by now than it saw: that would be missed otherwise.
    ///
    /// - Parameter isFollower: whether it waits for what is appended, and not for what is committed.
    func add(_ waiter: DelayedFetch, thatSaw end: Offset, isFollower: Bool) {
        let isGone = state.withLock { state in
            if isFollower {
                state.followers[waiter.id] = waiter
            } else {
                state.waiters[waiter.id] = waiter
            }
            return state.isGone
        }
        if isGone || (isFollower ? log.logEndOffset : highWatermark) != end { waiter.wakeNow() }
    }

    func remove(_ waiter: DelayedFetch) {
        state.withLock { state in
            if state.waiters.removeValue(forKey: waiter.id) == nil {
                state.followers[waiter.id] = nil
                state.followers.trim()
            }
            state.waiters.trim()
        }
    }

    // MARK: Looking up

    /// Throws unless `epoch`, what a client believes the leader epoch to be, is right or −1.
    private func check(
        _ epoch: LeaderEpoch, counting: (inout Traffic) -> Void = { _ in }
    ) throws(PartitionError) {
        let (current, leader, isGone) = state.withLock { state in
            counting(&state.traffic)
            return (state.replica.partition.leaderEpoch, state.replica.partition.leader, state.isGone)
        }
        guard !isGone else { throw PartitionError(.notLeaderOrFollower) }
        if epoch == -1 || epoch == current { return }
        guard epoch < current else { throw PartitionError(.unknownLeaderEpoch) }
        throw PartitionError(.fencedLeaderEpoch, leader: .init(id: leader, epoch: current))
    }

    /// Answers −1 in all fields if nothing is found.
    func offset(_ lookup: OffsetLookup) throws(PartitionError) -> FoundOffset {
        try check(lookup.currentLeaderEpoch)
        let query = lookup.query
        let isCertain = !query.needsCommitted || state.withLock { $0.replica.knowsCommitted }
        let found = try find(query, lookup.isolation, for: lookup.owner) ?? FoundOffset(offset: -1, leaderEpoch: -1)
        // A record that may be read stays the answer, whatever else turns out to be committed (KIP-207).
        guard isCertain || query != .latest && found.offset >= 0 else {
            throw PartitionError(.offsetNotAvailable, "The new leader does not know yet what is committed.")
        }
        return found
    }

    private func find(_ query: OffsetQuery, _ isolation: Isolation, for owner: String) throws(PartitionError)
        -> FoundOffset?
    {
        var place = LargeBatchPlace(for: owner)
        func decompressed(_ batch: RecordBatch) -> ByteBuffer? { settings.admission.decompressed(batch, in: &place) }
        let found: FoundOffset?
        do throws(LogError) {
            switch query {
            case .latest: return FoundOffset(offset: end(isolation), leaderEpoch: leaderEpoch)
            case .earliest:
                let start = log.logStartOffset
                return FoundOffset(offset: start, leaderEpoch: log.epoch(for: start) ?? -1)
            case .logEnd: return FoundOffset(offset: log.logEndOffset, leaderEpoch: leaderEpoch)
            case .tiered: return nil
            case .maxTimestamp: found = try log.offsetOfMaxTimestamp(decompressing: decompressed)
            case .timestamp(let timestamp): found = try log.offset(atOrAfter: timestamp, decompressing: decompressed)
            }
        } catch {
            throw PartitionError(error)
        }
        try place.check()
        // What was found, if a client may read it already.
        guard let found, found.offset < end(isolation) else { return nil }
        return found
    }

    private func end(_ isolation: Isolation) -> Offset {
        let highWatermark = highWatermark
        return isolation == .readCommitted ? log.lastStableOffset(highWatermark: highWatermark) : highWatermark
    }

    package func endOffset(
        of epoch: LeaderEpoch, currentLeaderEpoch: LeaderEpoch
    ) throws(PartitionError) -> FetchedPartition.EpochEnd {
        try check(currentLeaderEpoch)
        let current = leaderEpoch
        if epoch > current { try checkLead() }
        // The current epoch may have no record yet.
        if epoch == current { return (epoch: current, endOffset: log.logEndOffset) }
        let end = log.endOffset(for: epoch)
        return (epoch: end.epoch, endOffset: endOfHole(at: end.endOffset))
    }

    /// Where records go on from `offset`. In a copy of a compacted log an epoch ends where a hole begins, though it may have gone on:
    /// a consumer who stands in that hole has missed nothing, and must not take the log for truncated.
    private func endOfHole(at offset: Offset) -> Offset { max(offset, log.header(from: offset)?.baseOffset ?? offset) }

    private func isHole(_ start: Offset, upTo end: Offset) -> Bool { start < end && endOfHole(at: start) >= end }
}
