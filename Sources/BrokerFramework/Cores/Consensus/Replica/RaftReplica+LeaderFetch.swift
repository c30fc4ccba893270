import BrokerPrimitives

extension RaftReplica {
    /// What is wrong with a request that only the leader of the sender's epoch can serve.
    private func errorOfLeaderOnlyRequest(clusterID: String?, epoch: Int32) -> ErrorCode {
        if !isOurCluster(clusterID) { return .inconsistentClusterId }
        if epoch < self.epoch { return .fencedLeaderEpoch }
        if epoch > self.epoch { return .unknownLeaderEpoch }
        return role.kind == .leader ? .none : .notLeaderOrFollower
    }

    mutating func replyFetch(
        _ token: RequestToken, error: ErrorCode = .none, content: FetchResponse.Content = .empty
    ) {
        var told: Int64 = -1
        if case .leader(let leader) = role, leader.isEstablished { told = highWatermark }
        let reply = FetchResponse(
            header: header(error), highWatermark: told, logStartOffset: log.startOffset, content: content)
        emit(.reply(token, .fetch(reply)))
    }

    mutating func received(_ request: FetchRequest, _ token: RequestToken) {
        let error = errorOfLeaderOnlyRequest(clusterID: request.clusterID, epoch: request.currentLeaderEpoch)
        guard request.fetchOffset >= 0, request.lastFetchedEpoch >= 0, request.replica.id != local.id else {
            return replyFetch(token, error: error == .inconsistentClusterId ? error : .invalidRequest)
        }
        guard error == .none, case .leader(var leader) = role else { return replyFetch(token, error: error) }
        if voters.contains(request.replica) {
            leader.hear(from: request.replica.id, now: now, configuration: configuration)
        }
        let correction = log.correction(ofFetchAt: request.fetchOffset, lastFetchedEpoch: request.lastFetchedEpoch)
        // A reader that is no replica is served and not remembered.
        let isReplica = request.replica.id >= 0
        if correction == nil, isReplica {
            leader.fetched(
                by: request.replica, at: request.fetchOffset, leaderEnd: log.endOffset,
                isVoter: voters.contains(request.replica),
                now: now, configuration: configuration)
        }
        // A replica waits for one fetch at a time: an older one was given up.
        let superseded = leader.parkedFetches.filter { isReplica && $0.replica == request.replica }
        leader.parkedFetches.removeAll { isReplica && $0.replica == request.replica }
        role = .leader(leader)
        for fetch in superseded { replyFetch(fetch.token) }
        // Before the answer, so that it tells the high watermark this fetch brought about.
        advanceLeaderHighWatermark()
        if let correction { replyFetch(token, content: correction) } else { serve(request, token) }
    }

    private mutating func serve(_ request: FetchRequest, _ token: RequestToken) {
        guard case .leader(var leader) = role else { return }
        let fetch = ParkedFetch(
            token: token, replica: request.replica, offset: request.fetchOffset, maxBytes: request.maxBytes,
            highWatermark: request.highWatermark ?? highWatermark,
            deadline: now + max(0, min(request.maxWaitMilliseconds, configuration.fetchMaxWaitMilliseconds)))
        if isDue(fetch, leader) || leader.parkedFetches.count >= configuration.maxParkedFetches { return answer(fetch) }
        leader.parkedFetches.append(fetch)
        role = .leader(leader)
    }

    /// Whether it has something to tell, or has waited long enough.
    private func isDue(_ fetch: ParkedFetch, _ leader: Leader) -> Bool {
        fetch.offset < log.endOffset || fetch.deadline <= now
            || (leader.isEstablished && fetch.highWatermark < highWatermark)
    }

    private mutating func answer(_ fetch: ParkedFetch) {
        guard fetch.offset < log.endOffset else { return replyFetch(fetch.token) }
        replyFetch(fetch.token, content: .range(from: fetch.offset, upTo: log.endOffset, maxBytes: fetch.maxBytes))
    }

    mutating func completeParkedFetches() {
        guard case .leader(var leader) = role else { return }
        let due = leader.parkedFetches.filter { isDue($0, leader) }
        guard !due.isEmpty else { return }
        leader.parkedFetches = leader.parkedFetches.filter { !isDue($0, leader) }
        role = .leader(leader)
        for fetch in due { answer(fetch) }
    }

    // MARK: Snapshots

    mutating func received(_ request: FetchSnapshotRequest, _ token: RequestToken) {
        var error = errorOfLeaderOnlyRequest(clusterID: request.clusterID, epoch: request.currentLeaderEpoch)
        var size: Int64 = 0
        if error == .none {
            if let snapshot = log.snapshots.first(where: { $0.id == request.snapshotID }) {
                size = snapshot.sizeInBytes
                if !(0..<size).contains(request.position) { error = .positionOutOfRange }
            } else {
                error = .snapshotNotFound
            }
            if voters.contains(request.replica), case .leader(var leader) = role {
                leader.hear(from: request.replica.id, now: now, configuration: configuration)
                role = .leader(leader)
            }
        }
        let isFine = error == .none
        let reply = FetchSnapshotResponse(
            header: header(error), snapshotID: request.snapshotID, sizeInBytes: isFine ? size : 0,
            position: isFine ? request.position : 0,
            byteCount: isFine ? min(size - request.position, Int64(max(1, request.maxBytes))) : 0)
        emit(.reply(token, .fetchSnapshot(reply)))
    }
}

extension Leader {
    /// Notes what a fetch tells of a replica.
    mutating func fetched(
        by replica: ReplicaKey, at offset: Int64, leaderEnd: Int64, isVoter: Bool, now: Int64,
        configuration: RaftConfiguration
    ) {
        if isVoter, let index = followers.firstIndex(where: { $0.key.id == replica.id }) {
            return followers[index].fetched(at: offset, leaderEnd: leaderEnd, now: now)
        }
        if let index = observers.firstIndex(where: { $0.key == replica }) {
            return observers[index].fetched(at: offset, leaderEnd: leaderEnd, now: now)
        }
        observers.removeAll { ($0.lastFetchAt ?? .min) <= now - configuration.observerSessionMilliseconds }
        if observers.count >= configuration.maxObservers {
            let oldest = observers.min { ($0.lastFetchAt ?? .min) < ($1.lastFetchAt ?? .min) }
            observers.removeAll { $0.key == oldest?.key }
        }
        var observer = ReplicaProgress(key: replica, announceAt: .max)
        observer.fetched(at: offset, leaderEnd: leaderEnd, now: now)
        observers.append(observer)
    }
}
