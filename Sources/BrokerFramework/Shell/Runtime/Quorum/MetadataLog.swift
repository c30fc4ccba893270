package import BrokerCommitLog
package import BrokerConsensus
package import BrokerModel
package import BrokerPluginAPI
package import BrokerPrimitives
package import BrokerWire
import NIOCore

/// The metadata log, `__cluster_metadata-0`: a partition's log whose records are the cluster's metadata.
///
/// Confined to the controller's thread; everything may block.
package final class MetadataLog {
    package static let partition = TopicPartition(topic: TopicName.clusterMetadata, partition: 0)
    package static let directory = partition.description
    package static let topicID = KafkaUUID.one
    /// Followers must get a batch in one answer: half of `OutboundConfiguration.maximumResponseByteCount`.
    private static let largestChangeByteCount = 64 << 20

    package private(set) var log: PartitionLog
    package let snapshots: MetadataSnapshots
    let reserve: DiskReserve?

    /// - Parameters:
    ///   - reserve: the room that `storage` keeps for this log, if it does.
    ///   - hasOthers: whether the configuration names other nodes that have the log.
    package init(
        storage: any StorageBackend, reserve: DiskReserve? = nil, configuration: LogConfiguration,
        facts: LogRecoveryFacts, hasOthers: Bool = false, now: Timestamp
    ) throws {
        func open(isAlwaysFlushed: Bool) throws -> PartitionLog {
            var facts = facts
            facts.isAlwaysFlushed = isAlwaysFlushed
            return try PartitionLog.open(
                Self.partition, topicID: Self.topicID, directory: Self.directory, storage: storage,
                configuration: configuration, facts: facts, now: now)
        }
        log = try open(isAlwaysFlushed: true)
        self.reserve = reserve
        snapshots = MetadataSnapshots(storage: storage, directory: Self.directory)
        // Of batches that shared a flush a power cut may leave the later ones alone. The leader has all that count.
        if !facts.wasClean, let gap = log.recovery.firstGap, gap >= facts.recoveryPoint,
            try hasOthers || membership(below: gap).voters?.voters.count ?? 1 > 1
        {
            log = try open(isAlwaysFlushed: false)
            try log.truncate(to: gap, now: now)
        }
        // A dropped prefix may share its segment with records that count. Its epochs went with it: taken for a part of the
        // log, it would not match the snapshot that stands for it.
        if let first = log.leaderEpochs.entries.first { _ = try log.advanceLogStart(to: first.startOffset) }
        try checkWholeness(recoveryPoint: facts.recoveryPoint)
        // Raft vouches for all of the log, and what a killed process wrote may be in the page cache alone.
        if !facts.wasClean { try log.flush(now: now) }
        log.highWatermark = facts.recoveryPoint
    }

    static let wayBack =
        "put 0 for the last number in the line of \(partition.topic) in the file recovery-point-offset-checkpoint"
    static let costOfGoingBack =
        "That costs nothing on a node that does not vote, while the voters have all. "
        + "Otherwise topics that ever had partitioner.mode=route must be made anew after that: they would take records for repeats. "
        + "So may other topics until producer.id.expiration.ms has passed, since producers' ids are given out again. "
        + "Partitions with several replicas may lose what came since, and stop replicating: restore their brokers, too."

    /// A cluster must not come up with less metadata than it had: topics that are missing would be put aside.
    private func checkWholeness(recoveryPoint: Offset) throws {
        let newest = try snapshots.list().last?.offset ?? 0
        // A crash may have come while the log gave way to a snapshot.
        guard max(log.logEndOffset, newest) >= recoveryPoint else {
            throw BrokerStartError(
                "The metadata log in \(Self.directory) ends at offset \(log.logEndOffset), but this broker has had it up "
                    + "to \(recoveryPoint): it is an older copy, or has lost its end. Restore the newest copy there is. To "
                    + "go on with this one, and without what was changed since, \(Self.wayBack). \(Self.costOfGoingBack)"
            )
        }
        if let damage = log.recovery.damage.first {
            throw BrokerStartError(
                "The metadata log in \(Self.directory) is damaged: \(damage.reason). Restore the directory from a "
                    + "copy; or, to go on with what comes before the damage, cut the file there. \(Self.costOfGoingBack)"
            )
        }
        if log.logStartOffset > newest {
            throw BrokerStartError(
                "The metadata log in \(Self.directory) begins at offset \(log.logStartOffset), and there is no "
                    + "snapshot of what came before. Restore the missing .checkpoint file.")
        }
    }

    /// Appends all of the records of a leader of `epoch`, or none; answers the offset after them.
    ///
    /// - Parameter batchByteCount: more is a transaction of several batches (KIP-868), since followers have only so long for each.
    package func append(
        _ records: [MetadataRecord], epoch: LeaderEpoch, metadataVersion: Int16, batchByteCount: Int = .max,
        now: Timestamp
    ) throws -> Offset {
        var byteCount = 0
        func encode(_ record: MetadataRecord) throws -> ByteBuffer {
            let value = try MetadataRecordVersion.encode(record, metadataVersion: metadataVersion)
            byteCount += value.readableBytes
            guard byteCount <= Self.largestChangeByteCount else {
                throw KafkaError(.policyViolation, "Too much for one change of the metadata: ask for less at a time.")
            }
            // Readers bound the memory that a record may take, beyond an allowance; one that they refuse would stop every node.
            if value.readableBytes > 256, (try? MetadataRecord.decodeFramed(value)) == nil {
                throw KafkaError(.policyViolation, "Too many small things for one record of the metadata.")
            }
            return value
        }
        var values = try records.map(encode)
        // Transactions came with version 13 (3.6-IV1). Piece by piece, what has no room would use the reserve up.
        let isSplit =
            byteCount > batchByteCount && metadataVersion >= 13 && reserve?.isFull(after: Int64(2 * byteCount)) != true
        if isSplit { values = try [encode(.beginTransaction(.init()))] + values + [encode(.endTransaction(.init()))] }
        var builder = RecordBatchBuilder()
        let begun = log.logEndOffset
        do {
            for value in values {
                if isSplit, !builder.isEmpty, builder.byteCount > batchByteCount {
                    _ = try append(exchange(&builder, with: RecordBatchBuilder()), epoch: epoch, now: now)
                }
                builder.append(timestamp: now, key: nil, value: value)
            }
            return try append(builder, epoch: epoch, now: now)
        } catch {
            _ = try? log.truncate(to: begun, now: now)
            throw error
        }
    }

    /// Appends the record that a leader begins its epoch with.
    package func append(_ change: LeaderChange, now: Timestamp) throws {
        // Kafka reads and writes version 0 of it, whatever the quorum's version.
        let message = LeaderChangeMessage(
            leaderID: change.leaderID, voters: change.voters.map { .init(voterID: $0.id) },
            grantingVoters: change.grantingVoters.map { .init(voterID: $0.id) })
        var builder = RecordBatchBuilder(attributes: .control)
        builder.append(timestamp: now, key: ControlRecordType.leaderChange.key, value: try message.encode(version: 0))
        _ = try append(builder, epoch: change.epoch, now: now)
    }

    /// Appends the control records that say who votes.
    func append(_ voters: VoterSet, epoch: LeaderEpoch, now: Timestamp) throws -> Offset {
        var builder = RecordBatchBuilder(attributes: .control)
        for (type, value) in try voters.controlRecords() { builder.append(timestamp: now, key: type.key, value: value) }
        return try append(builder, epoch: epoch, now: now)
    }

    private func append(_ builder: RecordBatchBuilder, epoch: LeaderEpoch, now: Timestamp) throws -> Offset {
        var bytes = builder.build()
        try rollIfDue(before: try RecordBatch(bytes), now: now)
        return try log.append(&bytes, leaderEpoch: epoch, origin: .raftLeader, now: now).lastOffset + 1
    }

    /// Appends the whole batches that came from the leader, as they are.
    func appendFetched(_ bytes: ByteBuffer, now: Timestamp) throws {
        var batches = RecordBatchSequence(bytes)
        while let batch = try? batches.next() {
            try rollIfDue(before: batch, now: now)
            _ = try log.appendReplicated(batch.buffer, contiguous: true, now: now)
        }
    }

    /// A segment is begun when all before it is on the disk: then what is broken in front of another one is damage.
    private func rollIfDue(before batch: RecordBatch, now: Timestamp) throws {
        guard log.rolls(before: batch.header, now: now) else { return }
        try log.flush(now: now)
        try log.roll(now: now)
    }

    /// The bytes that go with an answer to another replica.
    func bytes(for reply: RaftResponse) throws -> ByteBuffer {
        switch reply {
        case .fetch(let fetch):
            guard case .range(let start, let end, let maxBytes) = fetch.content else { return ByteBuffer() }
            return try log.read(from: start, maxBytes: Int(maxBytes), upperBound: end).read()
        case .fetchSnapshot(let part) where part.byteCount > 0:
            return try snapshots.read(part.snapshotID, at: part.position, count: Int(part.byteCount))
        case .fetchSnapshot, .vote, .beginQuorumEpoch, .endQuorumEpoch: return ByteBuffer()
        }
    }

    /// Calls `body` with each batch from `start` up to `end`.
    package func forEachBatch(from start: Offset, to end: Offset, _ body: (RecordBatch) throws -> Void) throws {
        var offset = start
        while offset < end {
            let batches = try log.read(from: offset, maxBytes: 8 << 20, upperBound: end).batches()
            guard !batches.isEmpty else {
                throw LogError.corrupt(offset: offset, reason: "the metadata log has no batch there")
            }
            for batch in batches where batch.header.nextOffset > offset {
                guard batch.header.baseOffset <= offset else {
                    throw BrokerStartError(
                        "The metadata log in \(Self.directory) lacks the records \(offset) to "
                            + "\(batch.header.baseOffset - 1). Restore the directory from a copy.")
                }
                try body(batch)
                offset = batch.header.nextOffset
            }
        }
    }

    // MARK: What the quorum must know

    /// The log as Raft sees it.
    package func shape() throws -> LogShape {
        LogShape(
            startOffset: log.logStartOffset, endOffset: log.logEndOffset,
            epochs: log.leaderEpochs.entries.map { EpochStart(epoch: $0.epoch, startOffset: $0.startOffset) },
            snapshots: try snapshots.sizes())
    }

    /// The quorum's members, by the newest snapshot and the control records after it.
    package func membership(below end: Offset = .max) throws -> QuorumMembership {
        var membership = QuorumMembership()
        if let newest = try snapshots.list().last {
            for batch in try snapshots.read(newest.fileName) { try membership.apply(batch, at: newest.offset - 1) }
        }
        try forEachBatch(from: log.logStartOffset, to: min(end, log.logEndOffset)) { try membership.apply($0) }
        return membership
    }
}
