package import BrokerCommitLog
package import BrokerConsensus
internal import BrokerMetadata
package import BrokerModel
internal import BrokerPluginAPI
internal import BrokerPrimitives
package import BrokerWire
package import BrokerWorld
internal import DequeModule
internal import NIOCore

/// Drives this node's replica of the metadata log: tells the Raft core what happens, and carries out what it asks for.
///
/// Confined to the controller's thread; everything may block. When a call has returned, its owner looks at what came of it:
/// `nextNews`, `awaitsFlush`, the replica's `nextDeadline`. Once a call has thrown, but for `append`, nothing more may be asked.
package final class QuorumDriver {
    /// What the state machine must know, in the order in which it happened.
    package enum News: Hashable, Sendable {
        /// It begins anew with this snapshot; the records after it follow.
        case snapshot(OffsetAndEpoch)
        /// Records below are committed.
        case committed(below: Offset)
        /// This node leads. Everything before its epoch is committed.
        case leading
        /// Another node leads, or none.
        case following
        /// A snapshot that was sent, or has come, is damaged. Another one is due if it is this node's.
        case damaged(OffsetAndEpoch)
    }

    private let directory: LogDirectory
    private let metadataLog: MetadataLog
    private let peers: (any QuorumPeers)?
    private let world: World
    private let firstKraftVersion: Int16
    package var voters: VoterSet { replica.voters }
    /// Whether followers find the voters in the log, and not only in what this node's directory was formatted with.
    var namesVotersInLog: Bool { replica.voterHistory.changes(from: 0) }
    private var snapshotter: MetadataSnapshotter
    private(set) var replica: RaftReplica
    /// Events that carrying out an effect gave rise to; stepped when all effects of the step are carried out.
    private var events: [Event] = []
    private var news: Deque<News> = []
    /// What went wrong after an append could not be taken back any more.
    private var fault: (any Error)?
    private var unflushed: FlushToken?
    /// Set while this node leads and may decide.
    private(set) var leaderEpoch: LeaderEpoch?
    private var askers: [RequestToken: (QuorumReply) -> Void] = [:]
    /// Whom the requests under way were sent to, and who has answered last that it is of another cluster.
    private var asked: [CorrelationID: Int32] = [:]
    private var strangers: Set<Int32> = []
    /// Those who have not answered when they were last asked. The core goes on believing in a leader until there is another.
    private(set) var silent: Set<Int32> = []
    /// Those of them whose process has ended.
    private var gone: Set<Int32> = []
    /// Whether the log was written with other voters, which only a configuration named.
    let hadConfiguredOthers: Bool
    private var handsOverFrom = Int64.min
    private var lastToken: UInt64 = 0
    /// Is told of each node that fetches or answers.
    var whenHeard: (NodeID) -> Void = { _ in }
    /// The bytes that came with the answer that is being stepped.
    private var arrived = ByteBuffer()

    /// - Parameters:
    ///   - local: this node and the directory of its metadata log.
    ///   - configured: the voters where the log does not name them.
    ///   - peers: the way to the other replicas; nil where there are none.
    package init(
        directory: LogDirectory, log: MetadataLog, clusterID: String, local: ReplicaKey, voters configured: VoterSet,
        configuration: RaftConfiguration, snapshotPolicy: MetadataSnapshotter.Policy, peers: (any QuorumPeers)? = nil,
        world: World
    ) throws {
        self.directory = directory
        self.peers = peers
        metadataLog = log
        self.world = world
        let membership = try log.membership()
        firstKraftVersion = membership.kraftVersion
        hadConfiguredOthers = membership.history == nil && membership.lastVoters.contains { $0 != local.id }
        let voters = membership.history ?? VoterHistory(configured)
        snapshotter = try MetadataSnapshotter(policy: snapshotPolicy, log: log, now: world.monotonicMilliseconds)
        let election = try directory.quorumState(in: MetadataLog.directory).map(ElectionState.init)
        replica = RaftReplica(
            local: local, clusterID: clusterID, voters: voters, configuration: configuration,
            electionState: election,
            log: try log.shape(), seed: world.random())
        // No checksum covers a batch's epoch, and by a raised one this node would be elected whatever it lacks.
        if let election, let latest = log.log.latestEpoch, latest > election.epoch,
            replica.voters.ids.contains(local.id), !replica.voters.isOnly(local)
        {
            throw BrokerStartError(
                "The metadata has epoch \(latest), but quorum-state only \(election.epoch): one is damaged, or of another copy. "
                    + "Restore a sound copy, or replace this node as one whose disk is lost, and keep the directory for what no other node has."
            )
        }
        guard replica.voters.ids.contains(where: { $0 != local.id }) || replica.voters.isOnly(local) else {
            throw BrokerStartError(
                "The metadata quorum of this directory has the one voter "
                    + "\(replica.voters.voters.map { "\($0.key.id) (directory \($0.key.directoryID))" }.joined()), and this node is "
                    + "\(local.id) (directory \(local.directoryID)). Restore meta.properties from the same copy as the rest."
            )
        }
    }

    private var log: PartitionLog { metadataLog.log }
    /// The offset that the next record will have.
    package var endOffset: Offset { log.logEndOffset }
    var byteCount: Int { Int(log.byteCount) }
    /// The finalized level of the feature kraft.version. A node that began with an empty log learns it from the voters there.
    package var kraftVersion: Int16 { max(firstKraftVersion, namesVotersInLog ? 1 : 0) }
    /// The leader, as far as it is known, and where it is found.
    package var leader: KnownLeader? { replica.knownLeader }
    /// Whether nothing is to be done any more: `beginStop` has come to its end.
    package private(set) var isDone = false
    /// Whether most voters have said that they belong to another cluster. One that says so may be the stranger itself.
    var isForeign: Bool { strangers.count > voters.ids.count { $0 != replica.local.id } / 2 }
    /// Whether enough voters may be running to decide anything.
    var mayHaveMajority: Bool { voters.ids.count { !gone.contains($0) } > voters.ids.count / 2 }
    /// Whether something waits for `flush`.
    package var awaitsFlush: Bool { unflushed != nil }

    package var status: QuorumStatus {
        let now = world.monotonicMilliseconds
        return QuorumStatus(
            description: replica.description(now: now), voters: voters,
            areVotersCommitted: !replica.voterHistory.changes(from: replica.highWatermark), kraftVersion: kraftVersion,
            monotonicMilliseconds: now, wallTime: world.wallTime())
    }

    /// The offset below which all nodes have this leader's log that have fetched within so many milliseconds.
    func copiedOffset(ofThoseHeardWithin milliseconds: Int64) -> Offset {
        let now = world.monotonicMilliseconds
        let all = replica.description(now: now)
        return (all.voters + all.observers).filter { $0.lastFetchAt ?? .min > now - milliseconds }.map(\.logEndOffset)
            .min() ?? .max
    }

    /// The next of what happened; nil if that was all.
    package func nextNews() throws -> News? {
        if let fault { throw fault }
        return news.popFirst()
    }

    /// Appends records in this leader's epoch, all or none; answers the offset after them. They count once they are
    /// committed.
    ///
    /// - Throws: if nothing was appended: this node does not lead, or the disk is full, and it leads no more. One may go on.
    package func append(_ records: [MetadataRecord], metadataVersion: Int16, maySplit: Bool = false) throws -> Offset {
        let (epoch, begun) = (leaderEpoch ?? -1, endOffset)
        switch replica.refusal(toAppend: Int32(clamping: records.count + 2), epoch: epoch) {
        case nil: break
        case .notLeader: throw KafkaError(.notController, "This is not the correct controller.")
        case .tooManyUncommittedRecords, .invalid, .votersAreChanging:
            throw KafkaError(.requestTimedOut, "The metadata quorum does not keep up; try again.")
        }
        let byteCount = log.byteCount
        let end: Offset
        do {
            end = try metadataLog.append(
                records, epoch: epoch, metadataVersion: metadataVersion,
                batchByteCount: maySplit ? Int(replica.configuration.fetchMaxBytes) : .max, now: world.wallTime())
        } catch {
            // A log that went offline stays so: another node must lead. It should, too, where there is no room here.
            if log.failure != nil || endOffset != begun {
                fault = error
            } else if case .noSpace? = error as? LogError, voters.count > 1 {
                do { try step(.resignationRequested(epoch: epoch)) } catch { fault = error }
            }
            throw error
        }
        snapshotter.appended(log.byteCount - byteCount)
        do { try step(.appended(epoch: epoch, recordCount: Int32(end - begun))) } catch { fault = error }
        return end
    }

    /// Throws if a change has to wait until the disk has room: the reserve is for what gets a cluster going again. New partitions would
    /// soon use it up, and so would tokens, which need no right, and users' configs and producer ids.
    ///
    /// - Parameter partitionCount: of all topics, if a client's change makes it grow; else 0. A start writes of each.
    func checkReserve(for records: [MetadataRecord], partitionCount: Int, isOperators: @autoclosure () -> Bool) throws {
        guard let reserve = metadataLog.reserve else { return }
        var (canWait, deletes, byteCount) = (false, false, 0)
        for record in records {
            switch record {
            case .partition, .delegationToken: (canWait, byteCount) = (true, byteCount + 130)
            case .topic(let topic): byteCount += 50 + topic.name.utf8.count
            case .removeTopic, .removeDelegationToken: deletes = true
            case .producerIDs: canWait = reserve.hasUsed(2 / 3)
            case .config(let config):
                byteCount += 100 + config.resourceName.utf8.count + (config.value?.utf8.count ?? 0)
            default: break
            }
        }
        let isGreedy =
            byteCount > 64 << 10 || byteCount > 0 && reserve.hasUsed(2 / 3) || deletes && reserve.hasUsed(5 / 6)
        let lacksRoom = (canWait || isGreedy) && reserve.isFull(after: Int64(byteCount))
        guard lacksRoom ? canWait || !isOperators() : !reserve.grows(for: partitionCount) else { return }
        // Another node may have room. If none has, elections would use the reserves up.
        if lacksRoom, let epoch = leaderEpoch, voters.count > 1, world.monotonicMilliseconds >= handsOverFrom {
            handsOverFrom = world.monotonicMilliseconds + 60_000
            do { try step(.resignationRequested(epoch: epoch)) } catch { fault = error }
        }
        throw LogError.noSpace(
            StorageError(.noSpace, "the disk is too full, or too small, for this change: make room, or delete a topic"))
    }

    /// Makes these the voters; answers the offset after the record that says so. They count from now on.
    ///
    /// - Throws: if nothing was appended. One may go on.
    func change(to voters: VoterSet) throws -> Offset {
        let epoch = leaderEpoch ?? -1
        switch replica.refusal(toChangeTo: voters, epoch: epoch) {
        case nil: break
        case .notLeader: throw KafkaError(.notController, "This is not the correct controller.")
        case .invalid: throw KafkaError(.invalidRequest, "One voter can come or go at a time.")
        case .votersAreChanging, .tooManyUncommittedRecords:
            throw KafkaError(.requestTimedOut, "Another change of the voters is not committed yet; try again.")
        }
        let end = try metadataLog.append(voters, epoch: epoch, now: world.wallTime())
        do {
            // Before others hear of it: a sole voter does not start beside one that knows more voters than it does.
            try log.flush(now: world.wallTime())
            try step(.votersAppended(epoch: epoch, voters))
        } catch { fault = error }
        return end
    }

    /// Makes everything appended durable, and lets the core draw its conclusions.
    package func flush() throws {
        while let token = unflushed.take() {
            _ = try log.flush(now: world.wallTime())
            try step(.logFlushed(token))
        }
    }

    /// Begins a snapshot of `image` if enough has changed or enough time has passed. Its size goes to `finishSnapshot`.
    func beginSnapshotIfDue(of image: MetadataImage) -> MetadataSnapshotter.Draft? {
        snapshotter.beginIfDue(image, replica.voterHistory, kraftVersion: kraftVersion, world: world)
    }

    /// Takes a snapshot that was written, and drops what it makes needless.
    ///
    /// - Throws: if that cannot be done. One may go on.
    func finishSnapshot(_ id: OffsetAndEpoch, _ size: Result<Int64, any Error>) throws {
        guard let written = try snapshotter.finish(id, size) else { return }
        try step(.snapshotCreated(written))
        // A follower may be copying that one, and needs the records behind it.
        guard let former = replica.log.snapshots.last(where: { $0.id.offset < id.offset })?.id else { return }
        let snapshotter = snapshotter
        try snapshotter.dropPrefixIfDue(before: former) { try step(.logPrefixDropped(before: former)) }
    }

    /// Lets go of the lead, and waits until another node has it, but no longer than a while. Then it `isDone`.
    package func beginStop(timeoutMilliseconds: Int64) throws {
        leaderEpoch = nil
        try step(.shutdownRequested(timeoutMilliseconds: timeoutMilliseconds))
    }

    /// Leaves the log in order.
    package func close() { try? log.close(now: world.wallTime()) }

    // MARK: Other replicas

    /// Takes what another replica asks. `reply` is called at most once, perhaps later.
    package func received(_ request: RaftRequest, reply: @escaping (QuorumReply) -> Void) throws {
        if case .fetch(let fetch) = request { whenHeard(fetch.replica.id) }
        lastToken += 1
        let token = RequestToken(value: lastToken)
        askers[token] = reply
        try step(.requestReceived(token, request))
    }

    /// Takes the answer to a request, or why there is none.
    package func answered(_ correlation: CorrelationID, _ answer: Result<QuorumReply, QuorumPeerFailure>) throws {
        let node = asked.removeValue(forKey: correlation) ?? -1
        let reply: QuorumReply
        switch answer {
        case .success(let answer):
            whenHeard(node)
            silent.remove(node)
            // Who has a leader asks nobody else, and would not hear that they are back.
            if node == leader?.id { gone = [] } else { gone.remove(node) }
            reply = answer
        case .failure(let failure):
            silent.insert(node)
            if failure == .isGone { gone.insert(node) } else { gone.remove(node) }
            return try step(.requestFailed(correlation, isGone: failure == .isGone))
        }
        guard let response = RaftResponse(reply) else { return try step(.requestFailed(correlation)) }
        if response.header.error == .inconsistentClusterId { strangers.insert(node) } else { strangers.remove(node) }
        arrived = reply.bytes
        defer { arrived = ByteBuffer() }
        try step(.responseReceived(correlation, response))
    }

    /// Who is sent a damaged snapshot asks for it again, until there is another.
    private func check(_ snapshot: OffsetAndEpoch) {
        guard (try? metadataLog.snapshots.read(snapshot.fileName)) == nil else { return }
        snapshotter.makeDue()
        news.append(.damaged(snapshot))
    }

    // MARK: Driving the core

    /// Tells the core of an event, and carries out all that comes of it.
    func step(_ event: Event) throws {
        events.append(event)
        while !events.isEmpty {
            let effects = replica.step(events.removeFirst(), now: world.monotonicMilliseconds)
            for effect in effects { try carryOut(effect) }
        }
    }

    private func carryOut(_ effect: Effect) throws {
        let now = world.wallTime()
        switch effect {
        case .persistElectionState(let state):
            try directory.write(QuorumStateFile(state), in: MetadataLog.directory)
        case .appendLeaderChange(let change): try metadataLog.append(change, now: now)
        case .appendFetched:
            let byteCount = log.byteCount
            try metadataLog.appendFetched(arrived, now: now)
            snapshotter.appended(log.byteCount - byteCount)
        case .flushLog(let token): unflushed = token
        case .truncateLog(let offset):
            // The core does not know what was committed before the start.
            guard offset >= log.highWatermark else { throw Self.contradiction(at: offset) }
            _ = try log.truncate(to: offset, now: now)
        case .resetLog(let id):
            // A wrong epoch makes the log's own snapshot look like another's.
            if id.offset >= log.logStartOffset, id.offset < log.highWatermark {
                let advice = "Move leader-epoch-checkpoint out of \(MetadataLog.directory): it is made anew."
                throw MetadataLoadError(offset: id.offset, reason: "log and snapshot differ in epoch. \(advice)")
            }
            try log.truncateFullyAndStart(at: id.offset, now: now)
            for older in try metadataLog.snapshots.list() where older.offset < id.offset {
                try metadataLog.snapshots.remove(older)
            }
        case .send(let correlation, let node, let endpoints, let request):
            asked[correlation] = node
            peers?.send(request, correlation, to: node, endpoints: endpoints)
        case .reply(let token, let reply):
            if case .fetchSnapshot(let part) = reply, part.position == 0, part.byteCount > 0 {
                check(part.snapshotID)
            }
            let bytes = try metadataLog.bytes(for: reply)
            askers.removeValue(forKey: token)?(QuorumReply(reply, bytes))
        case .beginSnapshotDownload, .abandonSnapshotDownload: try metadataLog.snapshots.discard(DiskReserve.download)
        case .writeSnapshotPart(_, _, let position): try metadataLog.snapshots.download(arrived, at: position)
        case .installSnapshot(let id):
            let isSound = try metadataLog.snapshots.install(id)
            if !isSound { news.append(.damaged(id)) }
            events.append(isSound ? .snapshotInstalled(id) : .snapshotRejected(id))
        case .loadSnapshot(let id):
            news.append(.snapshot(id))
            if let voters = try metadataLog.snapshots.voters(in: id) {
                events.append(.votersRead(voters, at: id.offset - 1))
            }
        case .highWatermarkAdvanced(let offset):
            log.highWatermark = max(log.highWatermark, offset)
            news.append(.committed(below: offset))
        case .leaderChanged(let leader):
            guard leader.leaderID != replica.local.id else { break }
            leaderEpoch = nil
            news.append(.following)
        case .leadershipEstablished(let epoch, _):
            leaderEpoch = epoch
            news.append(.leading)
        case .halted(.truncationBelowHighWatermark(let offset, _)): throw Self.contradiction(at: offset)
        case .halted(.secondLeader): throw Self.contradiction(at: endOffset)
        case .halted(let fault): throw MetadataLoadError(offset: endOffset, reason: "the quorum halted: \(fault)")
        case .shutdownCompleted: isDone = true
        }
    }

    private static func contradiction(at offset: Offset) -> MetadataLoadError {
        MetadataLoadError(
            offset: offset,
            reason:
                "the quorum's leader lacks what was committed here. If voters have started without their directories, give those "
                + "back. To go on without what was changed since, \(MetadataLog.wayBack), and on a "
                + "node that does not vote delete the folder \(MetadataLog.directory); keep all else. \(MetadataLog.costOfGoingBack)"
        )
    }
}

extension ElectionState {
    init(_ file: QuorumStateFile) {
        self.init(
            epoch: file.leaderEpoch, leaderID: file.leaderID < 0 ? nil : file.leaderID,
            votedFor: file.votedID < 0 ? nil : ReplicaKey(id: file.votedID, directoryID: file.votedDirectoryID))
    }
}

extension QuorumStateFile {
    init(_ state: ElectionState) {
        self.init(
            leaderID: state.leaderID ?? -1, leaderEpoch: state.epoch, votedID: state.votedFor?.id ?? -1,
            votedDirectoryID: state.votedFor?.directoryID ?? .zero)
    }
}
