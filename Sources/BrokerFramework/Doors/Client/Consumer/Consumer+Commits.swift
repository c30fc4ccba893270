public import BrokerModel
internal import BrokerPrimitives
internal import BrokerWire

extension Consumer {
    /// Commits everything that was given out so far, and returns when the broker has it.
    ///
    /// Only what changed since the last commit is sent. Commits of one consumer are made in the order of the calls.
    /// A group without members forgets an offset a week after its last commit: who assigns quiet partitions by hand names theirs.
    /// - Throws: `.server` with `unknownMemberId` or `illegalGeneration` if the group went on without the consumer, so
    ///   that others may read the same records; with `rebalanceInProgress` if it has to poll first. `.topicDeleted`: the offsets of
    ///   the other topics may have been committed.
    public func commit() async throws(ClientError) {
        _ = try membership()
        let offsets = uncommitted(partitions.keys)
        if !offsets.isEmpty { try await commit(offsets) }
    }

    /// Commits these offsets, each that of the next record to read; any partition may be named.
    ///
    /// They count for the topics that the last poll has read, not for ones that were made anew since.
    public func commit(_ offsets: [TopicPartition: CommittedOffset]) async throws(ClientError) {
        _ = try membership()
        try await startCommit(offsets).value.get()
    }

    /// Commits what was given out so far without waiting for the broker.
    ///
    /// - Parameter onCompletion: called once. A commit that fails need not be repeated: the next one holds its offsets.
    public func enqueueCommit(
        onCompletion: (@Sendable (Result<Void, ClientError>) -> Void)? = nil
    ) throws(ClientError) {
        _ = try membership()
        let commit = startCommit(uncommitted(partitions.keys))
        if let onCompletion { Task { onCompletion(await commit.value) } }
    }

    /// What the group has committed for partitions; those it has nothing for are missing.
    public func committed(
        _ partitions: [TopicPartition]
    ) async throws(ClientError) -> [TopicPartition: CommittedOffset] {
        let session = try membership()
        return try await cluster.retrying { () async throws(ClientError) in
            try await fetchCommitted(partitions, session)
        }
    }

    func membership(to purpose: String = "commit to") throws(ClientError) -> GroupSession {
        if let group { return group }
        throw ClientError(.invalidArgument, "the consumer has no group to \(purpose); set 'group' in its configuration")
    }

    /// The positions the group does not know yet.
    func uncommitted(_ asked: some Sequence<TopicPartition>) -> [TopicPartition: CommittedOffset] {
        positions(asked).reduce(into: [:]) { offsets, position in
            guard let reading = partitions[position.key], reading.committed != position.value else { return }
            offsets[position.key] = CommittedOffset(position.value, leaderEpoch: reading.lastEpoch)
        }
    }

    /// Commits after all commits that were begun before. Its time counts from now on, so that a row of commits that
    /// cannot be delivered takes no longer than one.
    @discardableResult
    func startCommit(_ offsets: [TopicPartition: CommittedOffset]) -> Task<Result<Void, ClientError>, Never> {
        let deadline = now.later(by: cluster.configuration.operationTimeoutMilliseconds)
        let before = group?.lastCommit
        // A later generation must not commit what an earlier one has read.
        let (identity, begun) = (group?.committer, lastGeneration)
        let ids = topicIDs(of: offsets.keys)
        let commit = Task { () async -> Result<Void, ClientError> in
            _ = await before?.value
            guard let identity else { return .success(()) }
            do throws(ClientError) {
                try await self.send(offsets, in: ids, as: identity, since: begun, until: deadline)
                return .success(())
            } catch { return .failure(error) }
        }
        group?.lastCommit = commit
        return commit
    }

    /// Of the topics that the positions are in, where a leader has served them.
    func topicIDs(of asked: some Sequence<TopicPartition>) -> [TopicPartition: TopicID] {
        asked.reduce(into: [:]) { $0[$1] = partitions[$1]?.topicID }
    }

    private func send(
        _ offsets: [TopicPartition: CommittedOffset], in ids: [TopicPartition: TopicID],
        as identity: GroupMember.Identity, since begun: Int, until deadline: Int64
    ) async throws(ClientError) {
        guard let group, !offsets.isEmpty else { return }
        if identity.generation < 0, group.choice != nil {
            throw GroupMember.explained(.unknownMemberId, "commit to group '\(group.configuration.groupID)'")
        }
        guard now < deadline else {
            throw ClientError(.timedOut, "the commits before this one took all of its time")
        }
        var identity = identity
        while true {
            do throws(ClientError) {
                try await cluster.retrying(timeoutMilliseconds: max(0, deadline - now)) { () throws(ClientError) in
                    try await sendOnce(offsets, in: ids, as: identity, group)
                }
                break
            } catch {
                guard error.server == .rebalanceInProgress || error.server == .illegalGeneration, now < deadline,
                    let next = await identityAfterRebalance(holding: offsets.keys, until: deadline),
                    // Another member may have had one of them in between.
                    offsets.keys.allSatisfy({ partitions[$0]?.firstGeneration ?? .max <= begun })
                else { throw error }
                // Once this member is through, the coordinator is a moment later.
                guard next != identity || error.server == .rebalanceInProgress else { throw error }
                if next == identity { await wait(until: now.later(by: cluster.configuration.retryBackoffMilliseconds)) }
                identity = next
            }
        }
        for (partition, offset) in offsets where partitions[partition]?.topicID == ids[partition] {
            partitions[partition]?.committed = offset.offset
        }
    }

    private func sendOnce(
        _ offsets: [TopicPartition: CommittedOffset], in ids: [TopicPartition: TopicID],
        as identity: GroupMember.Identity, _ group: GroupSession
    ) async throws(ClientError) {
        let (groupID, known) = (group.configuration.groupID, await cluster.metadata.topics)
        var ids = ids
        for partition in offsets.keys where ids[partition] == nil { ids[partition] = known[partition.topic]?.id }
        let connection = try await group.coordinator.connection(for: .offsets)
        let failure = try await OffsetRequests.commit(offsets, in: ids, to: groupID, as: identity, over: connection)
        guard let (partition, error) = failure else { return }
        if error == .unknownTopicId { try await checkThatTopicExists(partition.topic, ids[partition], group) }
        // What the group has assigned was there, and its rebalance would wait for all tries.
        if error == .unknownTopicOrPartition, group.choice != nil, partitions[partition] != nil {
            try await checkThatTopicExists(partition.topic, ids[partition] ?? .zero, group)
        }
        await noteRefusal(error, of: identity, group)
        throw GroupMember.explained(error, "commit of \(partition) to group '\(groupID)'")
    }

    /// Asks another broker about a topic that the coordinator does not know: that may only lag behind.
    func checkThatTopicExists(_ name: String, _ id: TopicID?, _ group: GroupSession) async throws(ClientError) {
        await cluster.suspect(try await group.coordinator.find().id)
        try await cluster.fetchMetadata([name], mayCreate: false)
        if await cluster.metadata.errors[name] == .topicAuthorizationFailed {
            throw .server(.topicAuthorizationFailed, "commit of topic '\(name)'")
        }
        guard await cluster.metadata.topics[name]?.id == id else { throw .deleted(name) }
    }

    /// Who commits once the rebalance under way is over, if the member has kept the partitions through it.
    private func identityAfterRebalance(
        holding offsets: some Sequence<TopicPartition>, until deadline: Int64
    ) async -> GroupMember.Identity? {
        while let member = group?.member, member.isRebalancing, !member.isLost, now < deadline {
            await wait(until: deadline)
        }
        guard let member = group?.member, member.generation >= 0, !member.isLost, !member.isRebalancing,
            Set(member.owned).isSuperset(of: offsets)
        else { return nil }
        return member.identity
    }

    func noteRefusal(_ error: ErrorCode, of identity: GroupMember.Identity, _ group: GroupSession) async {
        if error == .notCoordinator || error == .coordinatorNotAvailable { await group.coordinator.forget() }
        if group.choice != nil { step(.commitRefused(identity, error)) }
    }

    // MARK: Going on where the group was

    private func fetchCommitted(
        _ partitions: [TopicPartition], _ group: GroupSession
    ) async throws(ClientError) -> [TopicPartition: CommittedOffset] {
        let connection = try await group.coordinator.connection(for: .offsets)
        do throws(ClientError) {
            // Members that process in transactions commit in them. Brokers that are older have no such offsets.
            let tellsStable = connection.versions[.offsetFetch].map { $0.upperBound >= 7 } ?? false
            return try await OffsetRequests.fetch(
                partitions, of: group.configuration.groupID, over: connection, isStable: tellsStable)
        } catch {
            if error.server == .notCoordinator || error.server == .coordinatorNotAvailable {
                await group.coordinator.forget()
            }
            throw error
        }
    }

    /// Finds where the group has left partitions.
    func restore(_ left: [TopicPartition: Int]) async {
        guard let group else { return }
        do throws(ClientError) {
            let found = try await fetchCommitted(left.keys.sorted(), group)
            for (partition, generation) in left where partitions[partition]?.generation == generation {
                let offset = found[partition]?.offset
                partitions[partition]?.committed = offset
                if case .undecided(let range, let mark) = partitions[partition]?.position {
                    let isCommitted = offset == range.upperBound && found[partition]?.metadata == mark
                    partitions[partition]?.position = .offset(isCommitted ? range.upperBound : range.lowerBound)
                } else if let offset {
                    partitions[partition]?.position = .offset(offset)
                    partitions[partition]?.lastEpoch = found[partition]?.leaderEpoch ?? -1
                } else {
                    partitions[partition]?.position = resetPosition
                }
                partitions[partition]?.failures = nil
            }
        } catch {
            failed(left, error)
        }
        end(left)
        wake()
    }
}
